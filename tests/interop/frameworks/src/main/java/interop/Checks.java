package interop;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;

/** The checks of one application. They run side by side, and report as every driver does. */
public final class Checks {
    private static final Duration DEADLINE = Duration.ofSeconds(90);

    public interface Check {
        void run() throws Exception;
    }

    private final Map<String, Check> checks = new LinkedHashMap<>();
    private volatile boolean failed;

    public Checks add(String name, Check check) {
        checks.put(name, check);
        return this;
    }

    public void runAndExit() throws InterruptedException {
        System.out.println("plan " + String.join(" ", checks.keySet()));
        List<Thread> threads = checks.keySet().stream().map(name -> new Thread(() -> run(name))).toList();
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }

        // Some client threads are no daemons.
        System.out.flush();
        Runtime.getRuntime().halt(failed ? 1 : 0);
    }

    public static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + DEADLINE.toNanos();
        while (!condition.call()) {
            if (System.nanoTime() - deadline > 0) {
                throw new AssertionError("waited " + DEADLINE.toSeconds() + " s for " + what);
            }
            Thread.sleep(100);
        }
    }

    public static void expectEqual(Object expected, Object actual, String what) {
        if (!expected.equals(actual)) {
            throw new AssertionError(what + ": expected " + expected + ", got " + actual);
        }
    }

    public static void expectAtLeast(long least, long actual, String what) {
        if (actual < least) {
            throw new AssertionError(what + ": expected at least " + least + ", got " + actual);
        }
    }

    /** Bodies whose alphabetical order is also their numerical order. */
    public static List<String> numbered(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(number -> "%s-%03d".formatted(prefix, number)).toList();
    }

    private void run(String name) {
        String driver = System.getenv("INTEROP_DRIVER");
        try {
            checks.get(name).run();
            System.out.println("ok " + driver + " " + name);
        } catch (Throwable problem) {
            failed = true;
            problem.printStackTrace();
            System.out.println("FAIL " + driver + " " + name + ": " + problem.toString().replaceAll("\\s+", " "));
        }
    }
}
