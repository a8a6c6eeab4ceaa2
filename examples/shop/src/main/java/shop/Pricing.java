package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Map;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.exception.RemotingException;

/** Replies to each request with the price of the item that it names. */
public final class Pricing {
    static final String TOPIC = "Quotes";

    private static final Map<String, String> PRICES = Map.of("book", "12 EUR", "lamp", "40 EUR");

    public static void main(String[] args) throws Exception {
        var producer = new DefaultMQProducer("pricing-replies");
        producer.start();

        var consumer = new DefaultMQPushConsumer("pricing");
        consumer.subscribe(TOPIC, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (requests, context) -> {
            requests.forEach(request -> reply(producer, request));
            // A failed reply gets no retry, because the requester will have stopped waiting by then.
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();

        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            consumer.shutdown();
            producer.shutdown();
        }));
        System.out.println("pricing: ready");
    }

    private static void reply(DefaultMQProducer producer, Message request) {
        var price = PRICES.getOrDefault(new String(request.getBody(), UTF_8), "not for sale");
        try {
            producer.send(MessageUtil.createReplyMessage(request, price.getBytes(UTF_8)));
        } catch (MQClientException | MQBrokerException | RemotingException failure) {
            System.err.println("pricing: cannot reply: " + failure.getMessage());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
