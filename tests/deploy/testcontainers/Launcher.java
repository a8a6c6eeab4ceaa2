/** Uses MetaqContainer as deploy/compose.md shows. Prints the container's id and addresses, and stops it at SIGTERM. */
public class Launcher {
    public static void main(String[] arguments) throws Exception {
        var metaq = new MetaqContainer(arguments[0]);
        Runtime.getRuntime().addShutdownHook(new Thread(metaq::close));
        metaq.start();
        metaq.execInContainer("metaq", "topic", "create", "Orders");
        System.out.println(String.join(" ", "started", metaq.getContainerId(), metaq.getNamesrvAddr(), metaq.getEndpoints()));
        Thread.currentThread().join();
    }
}
