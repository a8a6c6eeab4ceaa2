package interop;

import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/** The remoting client: plain, ordered and transactional sends, push and pull consumers. Its endpoint is a NameServer. */
public class RemotingAgent extends Agent {
    private static final String LITE_TOPIC = "__LITE_TOPIC";

    final Map<String, DefaultMQProducer> producers = new ConcurrentHashMap<>();
    private final Map<String, Runnable> closers = new ConcurrentHashMap<>();

    public static void main(String[] none) throws Exception {
        new RemotingAgent().serve();
    }

    @Override
    Object perform(Request request) throws Exception {
        switch (request.op) {
            case "producer" -> producer(request);
            case "push", "lite" -> consumer(request);
            case "classic" -> classic(request);
            case "send" -> {
                return send(producers.get(request.client), request.message);
            }
            case "close" -> closers.remove(request.client).run();
            default -> throw new IllegalArgumentException("no such operation: " + request.op);
        }
        return null;
    }

    private static void configure(ClientConfig client, Request request) {
        client.setNamesrvAddr(request.endpoint);
        client.setInstanceName(request.instance == null ? request.client : request.instance);
        if (!request.defaults) {
            client.setMqClientApiTimeout(request.seconds * 1000);
            client.setClientCallbackExecutorThreads(2);
        }
    }

    private static RPCHook signing(Request request) {
        if (request.user == null) {
            return null;
        }
        return new AclClientRPCHook(new SessionCredentials(request.user, request.secret)) {
            @Override
            public void doBeforeRequest(String address, RemotingCommand command) {
                if (request.unreachable != null && address.endsWith(request.unreachable)) {
                    throw new IllegalStateException(address + " is unreachable");
                }
                super.doBeforeRequest(address, command);
            }
        };
    }

    private void producer(Request request) throws Exception {
        DefaultMQProducer producer =
            request.held ? undecided(request) : new DefaultMQProducer(request.client, signing(request));
        configure(producer, request);
        if (!request.defaults) {
            producer.setSendMsgTimeout(request.seconds * 1000);
        }
        producer.start();
        producers.put(request.client, producer);
        closers.put(request.client, producer::shutdown);
    }

    /** A producer that reports each back-check, and commits its transactions only after its release. */
    private static TransactionMQProducer undecided(Request request) {
        TransactionMQProducer producer = new TransactionMQProducer(request.client, signing(request));
        producer.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
                return LocalTransactionState.UNKNOW;
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                tell(request, letter(message));
                return release(request).isDone() ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.UNKNOW;
            }
        });
        return producer;
    }

    /** A start that fails late leaves the consumer running, as a member of its group. */
    private void consumer(Request request) throws Exception {
        try {
            if (request.op.equals("push")) {
                push(request);
            } else {
                lite(request);
            }
        } catch (Exception problem) {
            closers.getOrDefault(request.client, () -> {}).run();
            throw problem;
        }
    }

    private void push(Request request) throws Exception {
        DefaultMQPushConsumer consumer =
            new DefaultMQPushConsumer(request.group, signing(request), new AllocateMessageQueueAveragely());
        configure(consumer, request);
        if (request.assigned) {
            // Version 4 lacks this method.
            consumer.getClass().getMethod("setClientRebalance", boolean.class).invoke(consumer, false);
        }
        if (request.shortWaits) {
            shortenPopWaits(consumer);
        }
        if (!request.defaults) {
            consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
            consumer.setPersistConsumerOffsetInterval(1000);
            consumer.setAwaitTerminationMillisWhenShutdown(5000);
            consumer.setConsumeThreadMin(4);
            consumer.setConsumeThreadMax(4);
        }
        customize(consumer, request);
        consumer.subscribe(request.topic, request.filter);
        if (request.orderly) {
            consumer.registerMessageListener((MessageListenerOrderly) (one, context) ->
                consume(request, letter(one.get(0)))
                    ? ConsumeOrderlyStatus.SUCCESS
                    : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (one, context) ->
                consume(request, letter(one.get(0)))
                    ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS
                    : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        }
        closers.put(request.client, consumer::shutdown);
        consumer.start();
    }

    /** The client has no setting for the seconds between its retries in POP mode, which add up to hours. */
    private static void shortenPopWaits(DefaultMQPushConsumer consumer) throws ReflectiveOperationException {
        Object inner = consumer.getDefaultMQPushConsumerImpl();
        Field seconds = inner.getClass().getDeclaredField("popDelayLevel");
        seconds.setAccessible(true);
        Arrays.fill((int[]) seconds.get(inner), 1);
    }

    private static void customize(DefaultMQPushConsumer consumer, Request request) {
        if (request.threads != null) {
            consumer.setConsumeThreadMin(request.threads);
            consumer.setConsumeThreadMax(request.threads);
        }
        if (request.retries != null) {
            consumer.setMaxReconsumeTimes(request.retries);
        }
        if (request.broadcast) {
            // The package of this enum differs between versions 4 and 5.
            consumer.setMessageModel(Enum.valueOf(consumer.getMessageModel().getDeclaringClass(), "BROADCASTING"));
        }
        if (request.fromFirst) {
            consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        }
        if (request.queues != null) {
            consumer.setAllocateMessageQueueStrategy(new AllocateMessageQueueAveragely() {
                @Override
                public List<MessageQueue> allocate(String group, String id, List<MessageQueue> all, List<String> ids) {
                    return super.allocate(group, id, all, ids).stream().limit(request.queues).toList();
                }
            });
        }
    }

    private void lite(Request request) throws Exception {
        DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(request.group, signing(request));
        configure(consumer, request);
        consumer.setAutoCommit(!request.ownOffsets);
        closers.put(request.client, consumer::shutdown);
        if (request.allQueues) {
            consumer.start();
            consumer.assign(consumer.fetchMessageQueues(request.topic));
            consumer.registerTopicMessageQueueChangeListener(request.topic, (topic, queues) -> {
                if (!queues.isEmpty()) {
                    consumer.assign(queues);
                }
            });
        } else {
            consumer.subscribe(request.topic, request.filter);
            consumer.start();
        }
        new Thread(() -> {
            while (consumer.isRunning()) {
                consumer.poll().forEach(message -> take(request, letter(message)));
            }
        }).start();
    }

    @SuppressWarnings("deprecation")
    private void classic(Request request) throws Exception {
        DefaultMQPullConsumer consumer = new DefaultMQPullConsumer(request.group, signing(request));
        configure(consumer, request);
        consumer.getRegisterTopics().add(request.topic);
        consumer.start();
        closers.put(request.client, new PullLoop(consumer, request)::close);
    }

    private static Map<String, String> send(DefaultMQProducer producer, Letter letter) throws Exception {
        Message message = new Message(letter.topic, letter.tag, String.join(" ", letter.keys), letter.bytes());
        letter.properties.forEach(message::putUserProperty);
        if (letter.lite != null) {
            MessageAccessor.putProperty(message, LITE_TOPIC, letter.lite);
        }
        if (letter.level != null) {
            message.setDelayTimeLevel(letter.level);
        }
        SendResult result;
        if (producer instanceof TransactionMQProducer) {
            result = producer.sendMessageInTransaction(message, null);
        } else if (letter.group == null) {
            result = producer.send(message);
        } else {
            result = producer.send(message, new SelectMessageQueueByHash(), letter.group);
        }
        if (result.getSendStatus() != SendStatus.SEND_OK) {
            throw new IllegalStateException("status " + result.getSendStatus());
        }
        return Map.of("id", result.getMsgId());
    }

    static Letter letter(MessageExt message) {
        Letter letter = new Letter();
        letter.topic = message.getTopic();
        letter.body = new String(message.getBody(), StandardCharsets.UTF_8);
        letter.tag = message.getTags();
        letter.keys = message.getKeys() == null ? List.of() : List.of(message.getKeys().split(" "));
        letter.properties = new HashMap<>(message.getProperties());
        letter.lite = message.getProperty(LITE_TOPIC);
        letter.id = message.getMsgId();
        letter.attempt = message.getReconsumeTimes() + 1;
        letter.handle = message.getProperty("POP_CK");
        return letter;
    }
}
