package interop.oldstarter;

import static interop.Checks.expectEqual;

import interop.Checks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.apache.rocketmq.spring.support.RocketMQUtil;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.messaging.MessagingException;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Component;

/**
 * An application on rocketmq-spring-boot-starter 2.2.1 with default settings. That starter puts WAIT=false on every message.
 *
 * <p>It sends until the file INTEROP_STOP appears, and prints each result and each first delivery. All that was
 * acknowledged has to be consumed.
 */
@SpringBootApplication
public class Application {
    private static final String TOPIC = "Orders";
    private static final long PACE_MS = 20;

    @Component
    @RocketMQMessageListener(topic = TOPIC, consumerGroup = "orders")
    static class Orders implements RocketMQListener<String> {
        final Set<String> consumed = ConcurrentHashMap.newKeySet();

        @Override
        public void onMessage(String body) {
            if (consumed.add(body)) {
                print("consumed", body);
            }
        }
    }

    private final RocketMQTemplate template;
    private final Orders orders;

    Application(RocketMQTemplate template, Orders orders) {
        this.template = template;
        this.orders = orders;
    }

    public static void main(String[] arguments) throws Exception {
        var context = new SpringApplicationBuilder(Application.class).profiles("oldstarter").run();
        new Checks().add("cut-off-master", context.getBean(Application.class)::losesNothing).runAndExit();
    }

    private void losesNothing() throws Exception {
        // With a starter that lacks the mistake, the check would prove nothing.
        var sample = RocketMQUtil.convertToRocketMessage(
            template.getMessageConverter(), template.getCharset(), TOPIC, MessageBuilder.withPayload("sample").build());
        expectEqual("false", sample.getProperty("WAIT"), "the property WAIT");

        List<String> acknowledged = sendUntil(Path.of(System.getenv("INTEROP_STOP")));

        try {
            Checks.await("the listener", () -> orders.consumed.containsAll(acknowledged));
        } catch (AssertionError timeout) {
            long lost = acknowledged.stream().filter(body -> !orders.consumed.contains(body)).count();
            throw new AssertionError(lost + " of " + acknowledged.size() + " acknowledged messages were not consumed", timeout);
        }
    }

    /** Returns the bodies that got SEND_OK. */
    private List<String> sendUntil(Path stop) throws InterruptedException {
        List<String> acknowledged = new ArrayList<>();
        for (int number = 0; !Files.exists(stop); number++) {
            String body = Integer.toString(number);
            try {
                SendStatus status = template.syncSend(TOPIC, body).getSendStatus();
                if (status == SendStatus.SEND_OK) {
                    acknowledged.add(body);
                    print("sent", body);
                } else {
                    print("failed", body + " " + status);
                }
            } catch (MessagingException problem) {
                print("failed", body + " " + problem.toString().replaceAll("\\s+", " "));
            }
            Thread.sleep(PACE_MS);
        }
        return acknowledged;
    }

    private static void print(String event, String detail) {
        System.out.println(event + " " + System.currentTimeMillis() + " " + detail);
    }
}
