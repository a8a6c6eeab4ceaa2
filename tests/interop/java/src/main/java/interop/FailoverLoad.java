package interop;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A producer and an orderly consumer with the client's default settings: it asks for routes every 30 s.
 *
 * <p>They run until the file INTEROP_STOP appears. Each send and delivery is printed with its time, from
 * which the harness takes the pauses. All that was acknowledged has to be consumed, and no queue may skip.
 */
final class FailoverLoad {
    private static final long PACE_MS = 20;

    private FailoverLoad() {}

    static void addTo(Map<String, Driver.Check> checks) {
        checks.put("failover-after", FailoverLoad::run);
    }

    private static void run(Scene scene) throws Exception {
        Path stop = Path.of(System.getenv("INTEROP_STOP"));
        String topic = System.getenv("INTEROP_TOPIC");
        Set<String> acknowledged = new HashSet<>();
        Set<String> consumed = ConcurrentHashMap.newKeySet();
        Map<Integer, Long> next = new ConcurrentHashMap<>();
        List<String> skips = new CopyOnWriteArrayList<>();

        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(scene.group());
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerOrderly) (batch, context) -> {
            for (MessageExt message : batch) {
                long offset = message.getQueueOffset();
                if (offset > next.getOrDefault(message.getQueueId(), 0L)) {
                    skips.add(message.getQueueId() + "@" + offset);
                }
                next.merge(message.getQueueId(), offset + 1, Math::max);
                if (consumed.add(Inbox.body(message))) {
                    print("consumed", "queue " + message.getQueueId());
                }
            }
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();

        DefaultMQProducer producer = new DefaultMQProducer("P_" + scene.group());
        producer.start();
        for (int n = 0; !Files.exists(stop); n++) {
            String body = Integer.toString(n);
            try {
                Scene.send(producer, topic, body);
                acknowledged.add(body);
                print("sent", "");
            } catch (Exception | AssertionError problem) {
                print("failed", (problem + ", cause " + problem.getCause()).replaceAll("\\s+", " "));
            }
            Thread.sleep(PACE_MS);
        }
        Scene.await("all that was acknowledged", () -> consumed.containsAll(acknowledged));
        Scene.expect(skips.isEmpty(), "the consumer skipped messages before " + skips);
    }

    private static void print(String event, String detail) {
        System.out.println(event + " " + System.currentTimeMillis() + " " + detail);
    }
}
