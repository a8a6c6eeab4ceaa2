/** Prints what MetaqContainer asks of an engine and tells its user: a line for each, with tabs between the words. */
public class Recorder extends MetaqContainer {
    private static final int PORT_SHIFT = 20000;

    Recorder() {
        super("metaq:test");
    }

    public static void main(String[] arguments) {
        Recorder it = new Recorder();
        print("command", it.getCommandParts());
        print("ports", it.getExposedPorts().stream().map(port -> it.getMappedPort(port) + ":" + port).toArray(String[]::new));
        print("wait", READY_LINE);
        it.containerIsStarted(null);
        print("addresses", it.getNamesrvAddr(), it.getEndpoints());
    }

    @Override
    public String getHost() {
        return "localhost";
    }

    @Override
    public Integer getMappedPort(int port) {
        return port + PORT_SHIFT;
    }

    @Override
    public ExecResult execInContainer(String... command) {
        print("exec", command);
        try {
            var constructor = ExecResult.class.getDeclaredConstructor(int.class, String.class, String.class);
            constructor.setAccessible(true);
            return constructor.newInstance(0, "", "");
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    private static void print(String name, String... words) {
        System.out.println(name + "\t" + String.join("\t", words));
    }
}
