package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;

/** Asks {@link Pricing} for an item's price, and waits for the reply. */
public final class Quote {
    private static final long TIMEOUT_MS = 10_000;

    public static void main(String[] args) throws Exception {
        if (args.length != 1) {
            System.err.println("usage: java shop.Quote ITEM");
            System.exit(2);
        }
        var item = args[0];
        var producer = new DefaultMQProducer("quote");
        producer.start();
        try {
            var reply = producer.request(new Message(Pricing.TOPIC, item.getBytes(UTF_8)), TIMEOUT_MS);
            System.out.println(item + ": " + new String(reply.getBody(), UTF_8));
        } finally {
            producer.shutdown();
        }
    }
}
