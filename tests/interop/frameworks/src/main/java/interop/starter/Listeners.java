package interop.starter;

import interop.Inbox;
import java.nio.charset.StandardCharsets;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.core.RocketMQReplyListener;
import org.springframework.messaging.Message;
import org.springframework.stereotype.Component;

/** The application's annotated beans. */
final class Listeners {
    record Order(int id, String item) {}

    abstract static class Texts extends Inbox<String> implements RocketMQListener<String> {
        @Override
        public void onMessage(String body) {
            add(body);
        }
    }

    @Component
    @RocketMQMessageListener(topic = "Orders", consumerGroup = "orders")
    static class Orders extends Inbox<Order> implements RocketMQListener<Order> {
        @Override
        public void onMessage(Order order) {
            add(order);
        }
    }

    @Component
    @RocketMQMessageListener(topic = "Tagged", consumerGroup = "tagged", selectorExpression = "red || blue")
    static class Tagged extends Texts {}

    @Component
    @RocketMQMessageListener(topic = "Ordered", consumerGroup = "ordered", consumeMode = ConsumeMode.ORDERLY)
    static class Ordered extends Texts {}

    @Component
    @RocketMQMessageListener(topic = "Delayed", consumerGroup = "delayed")
    static class Delayed extends Texts {}

    @Component
    @RocketMQMessageListener(topic = "Timed", consumerGroup = "timed")
    static class Timed extends Texts {}

    @Component
    @RocketMQMessageListener(topic = "Payments", consumerGroup = "payments")
    static class Payments extends Texts {}

    /** Fails every delivery, and notes its number of retries. */
    @Component
    @RocketMQMessageListener(topic = "Poison", consumerGroup = "poison", maxReconsumeTimes = 2)
    static class Poison extends Inbox<Integer> implements RocketMQListener<MessageExt> {
        @Override
        public void onMessage(MessageExt message) {
            add(message.getReconsumeTimes());
            throw new IllegalStateException("fails on purpose");
        }
    }

    @Component
    @RocketMQMessageListener(topic = "Questions", consumerGroup = "questions")
    static class Questions implements RocketMQReplyListener<String, String> {
        @Override
        public String onMessage(String question) {
            return "re: " + question;
        }
    }

    /** Ends a transaction as the send's argument says. It commits at a back-check, and notes the body. */
    @RocketMQTransactionListener
    static class BackChecks extends Inbox<String> implements RocketMQLocalTransactionListener {
        @Override
        public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object outcome) {
            return (RocketMQLocalTransactionState) outcome;
        }

        @Override
        public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
            add(new String((byte[]) message.getPayload(), StandardCharsets.UTF_8));
            return RocketMQLocalTransactionState.COMMIT;
        }
    }
}
