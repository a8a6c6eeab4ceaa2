package interop;

import java.io.Closeable;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumerBuilder;
import org.apache.rocketmq.client.apis.consumer.LiteSimpleConsumer;
import org.apache.rocketmq.client.apis.consumer.MessageListener;
import org.apache.rocketmq.client.apis.consumer.OffsetOption;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.consumer.PushConsumerBuilder;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;
import org.apache.rocketmq.client.java.impl.producer.SendReceiptImpl;

/** The gRPC SDK, with its default of TLS. */
public final class GrpcAgent extends Agent {
    /** So many of the newest messages can be acknowledged. All of a soak would not fit into the heap. */
    private static final int RECEIVED_MAX = 10_000;
    private static final int LISTENER_THREADS = 4;

    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final Map<String, Closeable> clients = new ConcurrentHashMap<>();
    private final Map<String, MessageView> received = Collections.synchronizedMap(new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, MessageView> eldest) {
            return size() > RECEIVED_MAX;
        }
    });

    public static void main(String[] none) throws Exception {
        new GrpcAgent().serve();
    }

    @Override
    Object perform(Request request) throws Exception {
        Closeable client = clients.get(request.client);
        Duration time = Duration.ofSeconds(request.seconds);
        switch (request.op) {
            case "producer" -> clients.put(request.client, producer(request));
            case "simple" -> clients.put(request.client, simple(request));
            case "push" -> clients.put(request.client, push(request));
            case "liteSimple" -> clients.put(request.client, liteSimple(request));
            case "litePush" -> clients.put(request.client, litePush(request));
            case "subscribe" -> subscribe(client, request);
            case "unsubscribe" -> unsubscribe(client, request);
            case "names" -> {
                return client instanceof LitePushConsumer push
                    ? push.getLiteTopicSet()
                    : ((LiteSimpleConsumer) client).getLiteTopicSet();
            }
            case "send" -> {
                return send((Producer) client, request);
            }
            case "recall" -> {
                return ((Producer) client).recallMessage(request.topic, request.handle).getMessageId().toString();
            }
            case "receive" -> {
                return receive(client, request.count, time).stream().map(this::keep).toList();
            }
            case "ack" -> ack(client, received.get(request.handle));
            case "change" -> change(client, received.get(request.handle), time);
            case "close" -> clients.remove(request.client).close();
            default -> throw new IllegalArgumentException("no such operation: " + request.op);
        }
        return null;
    }

    private static ClientConfiguration configuration(Request request) {
        ClientConfigurationBuilder builder = ClientConfiguration.newBuilder().setEndpoints(request.endpoint);
        if (!request.defaults) {
            builder.setRequestTimeout(Duration.ofSeconds(request.seconds));
        }
        if (request.user != null) {
            builder.setCredentialProvider(new StaticSessionCredentialsProvider(request.user, request.secret));
        }
        return builder.build();
    }

    private static Map<String, FilterExpression> subscription(Request request) {
        FilterExpressionType type = request.sql ? FilterExpressionType.SQL92 : FilterExpressionType.TAG;
        return Map.of(request.topic, new FilterExpression(request.filter, type));
    }

    private Producer producer(Request request) throws ClientException {
        return provider.newProducerBuilder()
            .setClientConfiguration(configuration(request))
            .setTopics(request.topic)
            .setTransactionChecker(view -> {
                Letter letter = letter(view);
                tell(request, letter);
                return letter.refused() ? TransactionResolution.ROLLBACK : TransactionResolution.COMMIT;
            })
            .build();
    }

    private SimpleConsumer simple(Request request) throws ClientException {
        return provider.newSimpleConsumerBuilder()
            .setClientConfiguration(configuration(request))
            .setConsumerGroup(request.group)
            .setSubscriptionExpressions(subscription(request))
            .setAwaitDuration(Duration.ofSeconds(request.pollSeconds))
            .build();
    }

    private PushConsumer push(Request request) throws ClientException {
        PushConsumerBuilder builder = provider.newPushConsumerBuilder();
        if (!request.defaults) {
            builder.setConsumptionThreadCount(LISTENER_THREADS);
        }
        return builder
            .setClientConfiguration(configuration(request))
            .setConsumerGroup(request.group)
            .setSubscriptionExpressions(subscription(request))
            .setMessageListener(listener(request))
            .build();
    }

    private LiteSimpleConsumer liteSimple(Request request) throws ClientException {
        return provider.newLiteSimpleConsumerBuilder()
            .setClientConfiguration(configuration(request))
            .setConsumerGroup(request.group)
            .bindTopic(request.topic)
            .setAwaitDuration(Duration.ofSeconds(request.pollSeconds))
            .build();
    }

    private LitePushConsumer litePush(Request request) throws ClientException {
        LitePushConsumerBuilder builder = provider.newLitePushConsumerBuilder();
        if (!request.defaults) {
            builder.setConsumptionThreadCount(LISTENER_THREADS);
        }
        return builder
            .setClientConfiguration(configuration(request))
            .setConsumerGroup(request.group)
            .bindTopic(request.topic)
            .setMessageListener(listener(request))
            .build();
    }

    private MessageListener listener(Request request) {
        return view -> {
            boolean succeeds = consume(request, letter(view));
            if (request.held) {
                release(request).join();
            }
            return succeeds ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
        };
    }

    // The SDK's consumers have methods of the same names, but share no interface.

    private static void subscribe(Closeable client, Request request) throws ClientException {
        for (String name : request.names) {
            if (client instanceof LitePushConsumer push) {
                push.subscribeLite(name, offsetOption(request));
            } else {
                ((LiteSimpleConsumer) client).subscribeLite(name, offsetOption(request));
            }
        }
    }

    private static void unsubscribe(Closeable client, Request request) throws ClientException {
        if (client instanceof LitePushConsumer push) {
            push.unsubscribeLite(request.lite);
        } else {
            ((LiteSimpleConsumer) client).unsubscribeLite(request.lite);
        }
    }

    private static List<MessageView> receive(Closeable client, int count, Duration time) throws ClientException {
        return client instanceof LiteSimpleConsumer lite
            ? lite.receive(count, time)
            : ((SimpleConsumer) client).receive(count, time);
    }

    private static void ack(Closeable client, MessageView view) throws ClientException {
        if (client instanceof LiteSimpleConsumer lite) {
            lite.ack(view);
        } else {
            ((SimpleConsumer) client).ack(view);
        }
    }

    private static void change(Closeable client, MessageView view, Duration time) throws ClientException {
        if (client instanceof LiteSimpleConsumer lite) {
            lite.changeInvisibleDuration(view, time);
        } else {
            ((SimpleConsumer) client).changeInvisibleDuration(view, time);
        }
    }

    private static OffsetOption offsetOption(Request request) {
        if (request.start == null) {
            return null;
        }
        return switch (request.start) {
            case "last" -> OffsetOption.LAST_OFFSET;
            case "min" -> OffsetOption.MIN_OFFSET;
            case "max" -> OffsetOption.MAX_OFFSET;
            case "offset" -> OffsetOption.ofOffset(request.offset);
            case "tail" -> OffsetOption.ofTailN(request.offset);
            case "time" -> OffsetOption.ofTimestamp(request.offset);
            default -> throw new IllegalArgumentException("no such start: " + request.start);
        };
    }

    private Map<String, String> send(Producer producer, Request request) throws ClientException {
        Message message = message(request.message);
        Transaction transaction = request.transaction == null ? null : producer.beginTransaction();
        SendReceipt receipt = transaction == null ? producer.send(message) : producer.send(message, transaction);
        if ("commit".equals(request.transaction)) {
            transaction.commit();
        } else if ("rollback".equals(request.transaction)) {
            transaction.rollback();
        }
        return Map.of("id", receipt.getMessageId().toString(), "handle", receipt.getRecallHandle(),
            "transaction", ((SendReceiptImpl) receipt).getTransactionId());
    }

    private Message message(Letter letter) {
        MessageBuilder builder = provider.newMessageBuilder().setTopic(letter.topic).setBody(letter.bytes());
        builder.setKeys(letter.keys.toArray(String[]::new));
        letter.properties.forEach(builder::addProperty);
        if (letter.tag != null) {
            builder.setTag(letter.tag);
        }
        if (letter.group != null) {
            builder.setMessageGroup(letter.group);
        }
        if (letter.lite != null) {
            builder.setLiteTopic(letter.lite);
        }
        if (letter.at != null) {
            builder.setDeliveryTimestamp(letter.at);
        }
        if (letter.priority != null) {
            builder.setPriority(letter.priority);
        }
        return builder.build();
    }

    private Letter keep(MessageView view) {
        Letter letter = letter(view);
        letter.handle = UUID.randomUUID().toString();
        received.put(letter.handle, view);
        return letter;
    }

    private static Letter letter(MessageView view) {
        Letter letter = new Letter();
        letter.topic = view.getTopic();
        letter.body = StandardCharsets.UTF_8.decode(view.getBody()).toString();
        letter.tag = view.getTag().orElse(null);
        letter.keys = List.copyOf(view.getKeys());
        letter.properties = view.getProperties();
        letter.group = view.getMessageGroup().orElse(null);
        letter.lite = view.getLiteTopic().orElse(null);
        letter.at = view.getDeliveryTimestamp().orElse(null);
        letter.priority = view.getPriority().orElse(null);
        letter.id = view.getMessageId().toString();
        letter.attempt = view.getDeliveryAttempt();
        return letter;
    }
}
