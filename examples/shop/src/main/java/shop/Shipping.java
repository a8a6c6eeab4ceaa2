package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/** One member of the consumer group that ships orders. */
public record Shipping(String name, Warehouse warehouse) implements MessageListenerConcurrently {
    public static void main(String[] args) throws Exception {
        if (args.length != 2) {
            System.err.println("usage: java shop.Shipping NAME WAREHOUSE");
            System.exit(2);
        }
        var shipping = new Shipping(args[0], new Warehouse(Path.of(args[1])));

        var consumer = new DefaultMQPushConsumer("shipping");
        consumer.setInstanceName(shipping.name());
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        // One retry keeps the tutorial short. The default is 16.
        consumer.setMaxReconsumeTimes(1);
        consumer.setAwaitTerminationMillisWhenShutdown(5_000);
        consumer.subscribe(Checkout.TOPIC, "*");
        consumer.registerMessageListener(shipping);
        consumer.setMessageQueueListener((topic, all, assigned) -> shipping.logRebalance(topic, assigned));
        consumer.start();

        // A shutdown finishes the messages in progress, commits, and leaves the group.
        Runtime.getRuntime().addShutdownHook(new Thread(consumer::shutdown));
    }

    @Override
    public ConsumeConcurrentlyStatus consumeMessage(List<MessageExt> messages, ConsumeConcurrentlyContext context) {
        for (var message : messages) {
            var order = message.getKeys();
            try {
                var isNew = warehouse.ship(order, new String(message.getBody(), UTF_8));
                log(isNew ? "shipped " + order : "skipped " + order + ", a duplicate");
            } catch (Warehouse.Refused | IOException failure) {
                log("attempt " + (message.getReconsumeTimes() + 1) + " at " + order + " failed: " + failure.getMessage());
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
        }
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    }

    private void logRebalance(String topic, Set<MessageQueue> assigned) {
        // The client also subscribes to the group's retry topic.
        if (topic.equals(Checkout.TOPIC)) {
            log("reads queues " + assigned.stream().map(MessageQueue::getQueueId).sorted().toList());
        }
    }

    private void log(String event) {
        System.out.println(name + ": " + event);
    }
}
