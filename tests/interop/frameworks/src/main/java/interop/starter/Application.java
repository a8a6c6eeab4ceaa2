package interop.starter;

import static interop.Checks.expectAtLeast;
import static interop.Checks.expectEqual;
import static interop.Checks.numbered;

import interop.Checks;
import interop.Inbox;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;

/** Checks rocketmq-spring-boot-starter: RocketMQTemplate sends, and the beans in Listeners consume. */
@SpringBootApplication
public class Application {
    private static final long TIMEOUT_MS = 20_000;

    private final ApplicationContext context;
    private final RocketMQTemplate template;

    Application(ApplicationContext context, RocketMQTemplate template) {
        this.context = context;
        this.template = template;
    }

    public static void main(String[] arguments) throws Exception {
        var context = new SpringApplicationBuilder(Application.class).profiles("starter").run();
        var application = context.getBean(Application.class);
        new Checks()
            .add("listener", application::listener)
            .add("tags", application::tags)
            .add("order", application::order)
            .add("delay-level", application::delayLevel)
            .add("delivery-time", application::deliveryTime)
            .add("transaction", application::transaction)
            .add("dead-letter", application::deadLetter)
            .add("request-reply", application::requestReply)
            .runAndExit();
    }

    private void listener() throws Exception {
        var order = new Listeners.Order(7, "a book");
        template.syncSend("Orders", order);

        expectEqual(List.of(order), context.getBean(Listeners.Orders.class).await(1), "orders");
    }

    private void tags() throws Exception {
        // They share a queue, so the listener has passed "green" when it gets the others.
        for (String tag : List.of("green", "red", "blue")) {
            template.syncSendOrderly("Tagged:" + tag, tag, "one queue");
        }

        context.getBean(Listeners.Tagged.class).awaitExactly(List.of("red", "blue"));
    }

    private void order() throws Exception {
        List<String> keys = List.of("a", "b", "c");
        int perKey = 10;
        for (int index = 0; index < perKey; index++) {
            for (String key : keys) {
                template.syncSendOrderly("Ordered", numbered(key, perKey).get(index), key);
            }
        }

        List<String> got = context.getBean(Listeners.Ordered.class).await(keys.size() * perKey);
        for (String key : keys) {
            expectEqual(numbered(key, perKey), got.stream().filter(body -> body.startsWith(key)).toList(), "key " + key);
        }
    }

    private void delayLevel() throws Exception {
        Inbox<String> inbox = context.getBean(Listeners.Delayed.class);
        // A listener that is still starting would make any message look delayed.
        template.syncSend("Delayed", "at once");
        inbox.await(1);

        long sentMs = System.currentTimeMillis();
        template.syncSend("Delayed", message("later"), TIMEOUT_MS, 2);

        inbox.awaitExactly(List.of("at once", "later"));
        expectAtLeast(2_000, inbox.arrivalMs(1) - sentMs, "delay of level 2 in ms");
    }

    private void deliveryTime() throws Exception {
        Inbox<String> inbox = context.getBean(Listeners.Timed.class);
        template.syncSend("Timed", "at once");
        inbox.await(1);

        long dueMs = System.currentTimeMillis() + 4_000;
        template.syncSendDeliverTimeMills("Timed", "later", dueMs);

        inbox.awaitExactly(List.of("at once", "later"));
        expectAtLeast(dueMs, inbox.arrivalMs(1), "time of delivery");
    }

    private void transaction() throws Exception {
        template.sendMessageInTransaction("Payments", message("rolled back"), RocketMQLocalTransactionState.ROLLBACK);
        template.sendMessageInTransaction("Payments", message("committed"), RocketMQLocalTransactionState.COMMIT);
        template.sendMessageInTransaction("Payments", message("in doubt"), RocketMQLocalTransactionState.UNKNOWN);

        context.getBean(Listeners.Payments.class).awaitExactly(List.of("committed", "in doubt"));
        expectEqual(true, context.getBean(Listeners.BackChecks.class).all().contains("in doubt"), "a back-check came");
    }

    private void deadLetter() throws Exception {
        template.syncSend("Poison", "poison");
        Inbox<Integer> retries = context.getBean(Listeners.Poison.class);
        retries.await(3);

        expectEqual(List.of("poison"), awaitBodies("%DLQ%poison"), "dead letters");
        expectEqual(List.of(0, 1, 2), retries.all(), "retries of each delivery");
    }

    private void requestReply() {
        String reply = template.sendAndReceive("Questions", "in stock?", String.class, TIMEOUT_MS);

        expectEqual("re: in stock?", reply, "reply");
    }

    /** Reads a topic that may not exist yet. A listener would look for it only every 30 s. */
    private List<String> awaitBodies(String topic) throws Exception {
        var reader = new DefaultLitePullConsumer("reader");
        reader.setNamesrvAddr(template.getProducer().getNamesrvAddr());
        reader.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        reader.start();
        Checks.await("a route of " + topic, () -> {
            try {
                reader.assign(reader.fetchMessageQueues(topic));
                return true;
            } catch (MQClientException notYet) {
                return false;
            }
        });

        List<MessageExt> messages = new ArrayList<>();
        Checks.await("a message in " + topic, () -> messages.addAll(reader.poll()));
        reader.shutdown();
        return messages.stream().map(message -> new String(message.getBody(), StandardCharsets.UTF_8)).toList();
    }

    private static Message<String> message(String body) {
        return MessageBuilder.withPayload(body).build();
    }
}
