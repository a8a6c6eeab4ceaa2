package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.MessageQueueSelector;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/** Places orders. A message's key is the order's id, and its body is the item. */
public final class Checkout {
    static final String TOPIC = "Purchases";

    private static final MessageQueueSelector BY_KEY =
            (queues, message, key) -> queues.get(Math.floorMod(key.hashCode(), queues.size()));

    public static void main(String[] args) throws Exception {
        if (args.length < 2) {
            System.err.println("usage: java shop.Checkout ITEM ORDER...");
            System.exit(2);
        }
        var producer = new DefaultMQProducer("checkout");
        // The first send also connects, which can take a new JVM more than the default of 3 s.
        producer.setSendMsgTimeout(10_000);
        producer.start();
        try {
            for (var order : List.of(args).subList(1, args.length)) {
                place(producer, order, args[0]);
            }
        } finally {
            producer.shutdown();
        }
    }

    private static void place(DefaultMQProducer producer, String order, String item) throws Exception {
        var message = new Message(TOPIC, item.getBytes(UTF_8));
        message.setKeys(order);
        var result = producer.send(message, BY_KEY, order);
        // The client does not throw if the message is stored, but its fsync or replication timed out.
        if (result.getSendStatus() != SendStatus.SEND_OK) {
            throw new IllegalStateException(order + " is not confirmed: " + result.getSendStatus());
        }
        System.out.println("placed " + order + " in queue " + result.getMessageQueue().getQueueId());
    }
}
