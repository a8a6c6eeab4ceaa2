package interop.stream;

import static interop.Checks.expectAtLeast;
import static interop.Checks.expectEqual;
import static interop.Checks.numbered;

import interop.Checks;
import interop.stream.Functions.Placed;
import java.util.List;
import java.util.Map;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cloud.stream.function.StreamBridge;
import org.springframework.messaging.support.GenericMessage;

/** Checks Spring Cloud Stream's RocketMQ binder: StreamBridge sends, and the beans in Functions consume. */
@SpringBootApplication
public class Application {
    private static final int PARTITIONS = 4;

    private final StreamBridge bridge;
    private final Functions functions;

    Application(StreamBridge bridge, Functions functions) {
        this.bridge = bridge;
        this.functions = functions;
    }

    public static void main(String[] arguments) throws Exception {
        var context = new SpringApplicationBuilder(Application.class).profiles("stream").run();
        var application = context.getBean(Application.class);
        new Checks()
            .add("groups", application::groups)
            .add("partitions", application::partitions)
            .add("function", application::function)
            .add("delay", application::delay)
            .add("retry", application::retry)
            .runAndExit();
    }

    private void groups() throws Exception {
        List<String> bodies = numbered("order", 10);
        bodies.forEach(body -> send("orders", body, Map.of()));

        functions.billed.awaitExactly(bodies);
        functions.shipped.awaitExactly(bodies);
    }

    private void partitions() throws Exception {
        int perKey = 5;
        for (int key = 0; key < PARTITIONS; key++) {
            for (String body : numbered("key" + key, perKey)) {
                send("keyed", body, Map.of("key", key));
            }
        }

        // An integer is its own hash, so key N belongs in queue N.
        List<Placed> got = functions.partitioned.await(PARTITIONS * perKey);
        for (int key = 0; key < PARTITIONS; key++) {
            expectEqual(numbered("key" + key, perKey), bodiesIn(key, got), "queue " + key);
        }
    }

    private void function() throws Exception {
        send("words", "hello", Map.of());

        functions.shouted.awaitExactly(List.of("HELLO"));
    }

    private void delay() throws Exception {
        // A consumer that is still starting would make any message look delayed.
        send("reminders", "at once", Map.of());
        functions.delayed.await(1);

        long sentMs = System.currentTimeMillis();
        send("reminders", "later", Map.of("DELAY", 2));

        functions.delayed.awaitExactly(List.of("at once", "later"));
        expectAtLeast(2_000, functions.delayed.arrivalMs(1) - sentMs, "delay of level 2 in ms");
    }

    private void retry() throws Exception {
        send("jobs", "job", Map.of());

        functions.attempts.awaitExactly(List.of("job", "job", "job"));
        long pauseMs = functions.attempts.arrivalMs(2) - functions.attempts.arrivalMs(1);
        expectAtLeast(1_000, pauseMs, "pause before the second retry in ms");
    }

    // One at a time: the first send to a binding starts its producer.
    private synchronized void send(String binding, String body, Map<String, Object> headers) {
        expectEqual(true, bridge.send(binding, new GenericMessage<>(body, headers)), "sent to " + binding);
    }

    private static List<String> bodiesIn(int queue, List<Placed> deliveries) {
        return deliveries.stream().filter(placed -> placed.queue() == queue).map(Placed::body).toList();
    }
}
