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
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Every kind of message, with the client's default settings, until the file INTEROP_STOP appears. No unordered send may
 * fail, all that was acknowledged has to be consumed, and each key of the ordered topic keeps its order.
 */
final class MoveLoad {
    private static final String PLAIN = "Plain";
    private static final String FIFO = "Fifo";
    private static final long PACE_MS = 10;
    private static final int KEYS = 5;

    private final Set<String> consumed = ConcurrentHashMap.newKeySet();
    private final Set<String> failedOnce = ConcurrentHashMap.newKeySet();
    private final List<String> problems = new CopyOnWriteArrayList<>();

    private MoveLoad() {}

    static void addTo(Map<String, Driver.Check> checks) {
        checks.put("move-after", scene -> new MoveLoad().run());
    }

    private void run() throws Exception {
        consume();
        consumeInOrder();
        DefaultMQProducer producer = new DefaultMQProducer("shop");
        producer.start();
        TransactionMQProducer seller = seller();
        Set<String> acknowledged = new HashSet<>();
        for (int n = 0; !Files.exists(Path.of(System.getenv("INTEROP_STOP"))); n++) {
            boolean isOrdered = n % 4 == 0;
            try {
                SendResult result = isOrdered ? sendInOrder(producer, n) : send(producer, seller, n);
                Scene.expect(result.getSendStatus() == SendStatus.SEND_OK, result.toString());
                acknowledged.add(Integer.toString(n));
                System.out.println("sent " + result.getMessageQueue().getTopic() + " " + result.getMessageQueue().getBrokerName());
            } catch (Exception | AssertionError problem) {
                if (!isOrdered) {
                    problems.add("send " + n + " failed: " + problem);
                }
            }
            Thread.sleep(PACE_MS);
        }
        Scene.await("all that was acknowledged", () -> consumed.containsAll(acknowledged));
        Scene.expect(problems.isEmpty(), problems.size() + " problems, first " + problems.stream().findFirst());
    }

    private static SendResult sendInOrder(DefaultMQProducer producer, int n) throws Exception {
        return producer.send(Scene.message(FIFO, Integer.toString(n)), (queues, message, key) -> queues.get(n % KEYS % queues.size()), null);
    }

    private static SendResult send(DefaultMQProducer producer, TransactionMQProducer seller, int n) throws Exception {
        Message message = Scene.message(PLAIN, Integer.toString(n));
        switch (n % 40) {
            case 1 -> message.setDelayTimeLevel(3);
            case 2 -> MessageAccessor.putProperty(message, "TIMER_DELAY_SEC", "20");
            case 3 -> {
                return seller.sendMessageInTransaction(message, null);
            }
            default -> { }
        }
        return producer.send(message);
    }

    /** It decides only at the back-check. */
    private static TransactionMQProducer seller() throws Exception {
        TransactionMQProducer seller = new TransactionMQProducer("seller");
        seller.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
                return LocalTransactionState.UNKNOW;
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                return LocalTransactionState.COMMIT_MESSAGE;
            }
        });
        seller.start();
        return seller;
    }

    /** It fails one message in a hundred once. */
    private void consume() throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("plain");
        consumer.subscribe(PLAIN, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (batch, context) -> {
            String body = Inbox.body(batch.get(0));
            if (body.endsWith("07") && failedOnce.add(body)) {
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            consumed.add(body);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
    }

    private void consumeInOrder() throws Exception {
        Map<Integer, Integer> newest = new ConcurrentHashMap<>();
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("fifo");
        consumer.subscribe(FIFO, "*");
        consumer.registerMessageListener((MessageListenerOrderly) (batch, context) -> {
            int n = Integer.parseInt(Inbox.body(batch.get(0)));
            if (consumed.add(Integer.toString(n)) && newest.merge(n % KEYS, n, Math::max) > n) {
                problems.add(n + " was overtaken");
            }
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();
    }
}
