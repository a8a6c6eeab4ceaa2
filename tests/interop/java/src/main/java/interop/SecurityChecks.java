package interop;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.impl.MQClientManager;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.exception.RemotingException;
import org.apache.rocketmq.remoting.netty.TlsSystemConfig;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/** TLS and credentials. The users, their rights and the topics are those of harness/security/clients.py. */
@SuppressWarnings("deprecation")
final class SecurityChecks {
    private static final int NO_PERMISSION = 16;
    private static final int QUERY_MESSAGE = 12;
    private static final String GUARDED = "Guarded";
    private static final MessageQueue GUARDED_QUEUE = new MessageQueue(GUARDED, "broker-a", 0);
    private static final RPCHook WRITER = signing("the-writer", "the-writer-secret");
    private static final RPCHook READER = signing("the-reader", "the-reader-secret");
    private static final RPCHook MEMBER = signing("the-member", "the-member-secret");

    private SecurityChecks() {}

    static void addTo(Map<String, Driver.Check> checks) {
        checks.put("secure-consume-after", SecurityChecks::consume);
        checks.put("secure-transaction-after", SecurityChecks::transaction);
        checks.put("secure-query-after", SecurityChecks::query);
        checks.put("secure-refused-after", SecurityChecks::refused);
        checks.put("secure-plain-after", SecurityChecks::plain);
        checks.put("secure-certificate-after", SecurityChecks::certificate);
    }

    /** Pub is enough to send; Sub on topic and group is enough to consume and to send a message back. */
    private static void consume(Scene scene) throws Exception {
        DefaultMQProducer producer = producer(scene, WRITER);
        Scene.send(producer, scene.topicName(), "once");
        Scene.send(producer, scene.topicName(), "twice");
        Inbox accepted = new Inbox();
        Inbox sentBack = new Inbox();
        push(scene, (batch, context) -> {
            if (Inbox.body(batch.get(0)).equals("twice") && batch.get(0).getReconsumeTimes() == 0) {
                sentBack.add(batch);
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            accepted.add(batch);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        accepted.awaitExactly(List.of("once", "twice"));
        MessageExt first = sentBack.all().get(0);
        MessageExt second = accepted.all().get(accepted.bodies().indexOf("twice"));
        // If the send-back is refused, the client sends a copy that is born anew, or retries in memory.
        Scene.expectEqual(first.getBornTimestamp(), second.getBornTimestamp(), "birth of the retry");
        Scene.expect(second.getCommitLogOffset() > first.getCommitLogOffset(), "the retry was not stored");
    }

    /** Pub is enough to commit, at once and when the broker asks. Without it no local transaction runs. */
    private static void transaction(Scene scene) throws Exception {
        Set<String> executed = ConcurrentHashMap.newKeySet();
        Set<String> asked = ConcurrentHashMap.newKeySet();
        TransactionListener listener = new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object state) {
                executed.add(Inbox.body(message));
                return (LocalTransactionState) state;
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                asked.add(Inbox.body(message));
                return LocalTransactionState.COMMIT_MESSAGE;
            }
        };
        String topic = scene.topicName();
        LocalTransactionState commit = LocalTransactionState.COMMIT_MESSAGE;
        TransactionMQProducer reader = transactional(scene, READER, listener);
        expectRefusal("a transaction without Pub",
            () -> reader.sendMessageInTransaction(Scene.message(topic, "refused"), commit));
        TransactionMQProducer writer = transactional(scene, WRITER, listener);
        Scene.sent(writer.sendMessageInTransaction(Scene.message(topic, "commit"), commit));
        Scene.sent(writer.sendMessageInTransaction(Scene.message(topic, "asked"), LocalTransactionState.UNKNOW));

        Inbox inbox = new Inbox();
        push(scene, (batch, context) -> {
            inbox.add(batch);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        inbox.awaitExactly(List.of("commit", "asked"));
        Scene.expectEqual(Set.of("commit", "asked"), executed, "local transactions");
        Scene.expect(asked.contains("asked"), "the broker did not ask");
    }

    private static void query(Scene scene) throws Exception {
        Inbox found = new Inbox();
        found.add(producer(scene, READER).queryMessage(GUARDED, "key", 32, 0, Long.MAX_VALUE).getMessageList());
        Scene.expectEqual(List.of("kept"), found.bodies(), "what the reader finds");

        DefaultMQProducer writer = producer(scene, WRITER);
        expectFailure("a query without Sub", () -> writer.queryMessage(GUARDED, "key", 32, 0, Long.MAX_VALUE));
        // That call hides the broker's code, so the same request goes out once more by hand.
        RemotingCommand request = RemotingCommand.createRequestCommand(QUERY_MESSAGE, null);
        String end = Long.toString(Long.MAX_VALUE);
        Map.of("topic", GUARDED, "key", "key", "maxNum", "32", "beginTimestamp", "0", "endTimestamp", end)
            .forEach(request::addExtField);
        RemotingCommand response = MQClientManager.getInstance().getOrCreateMQClientInstance(writer)
            .getMQClientAPIImpl().getRemotingClient().invokeSync(System.getenv("BROKER_ADDR"), request, 20_000);
        Scene.expectEqual(NO_PERMISSION, response.getCode(), "code of a query without Sub");
        Scene.expect(response.getBody() == null, "the refusal has a body");
    }

    private static void refused(Scene scene) throws Exception {
        expectRefusal("a send without credentials", () -> intrude(producer(scene, null)));
        expectRefusal("a send with a wrong secret", () -> intrude(producer(scene, signing("the-writer", "wrong"))));
        expectRefusal("a send without Pub", () -> intrude(producer(scene, READER)));
        Scene.expectEqual(List.of("kept"), pull(scene, READER, GUARDED), "what the reader pulls");
        expectRefusal("a pull without credentials", () -> pull(scene, null, GUARDED));
        expectRefusal("a pull with a wrong secret", () -> pull(scene, signing("the-reader", "wrong"), GUARDED));
        expectRefusal("a pull without Sub on the topic", () -> pull(scene, MEMBER, GUARDED));
        expectRefusal("a pull without Sub on the group", () -> pull(scene, READER, "Foreign"));
    }

    /** The right credentials do not help a client without TLS. */
    private static void plain(Scene scene) throws Exception {
        // One with TLS gets through first, so that the failure is not that of a slow start.
        producer(scene, WRITER);
        DefaultMQProducer producer = new DefaultMQProducer("plain", WRITER);
        producer.setUseTLS(false);
        start(scene, producer);
        expectFailure("a send in plain text", () -> producer.send(Scene.message(GUARDED, "plain")));
    }

    /** It changes the TLS settings of the process, so it runs alone. A client reads them when it starts. */
    private static void certificate(Scene scene) throws Exception {
        Scene.send(producer(scene, null), scene.topicName(), "certified");

        TlsSystemConfig.tlsClientCertPath = System.getenv("INTEROP_FOREIGN_CERTIFICATE");
        TlsSystemConfig.tlsClientKeyPath = System.getenv("INTEROP_FOREIGN_KEY");
        DefaultMQProducer foreign = unconnected(scene, null);
        expectFailure("a send with a foreign certificate", () -> foreign.send(Scene.message(GUARDED, "foreign")));

        TlsSystemConfig.tlsClientCertPath = null;
        TlsSystemConfig.tlsClientKeyPath = null;
        DefaultMQProducer bare = unconnected(scene, null);
        expectFailure("a send without a certificate", () -> bare.send(Scene.message(GUARDED, "bare")));
    }

    private static RPCHook signing(String user, String secret) {
        return new AclClientRPCHook(new SessionCredentials(user, secret));
    }

    /** A producer that has reached the NameServer: a JVM that still loads classes may fail its first attempt. */
    private static DefaultMQProducer producer(Scene scene, RPCHook user) throws Exception {
        DefaultMQProducer producer = unconnected(scene, user);
        scene.awaitRoute(producer, GUARDED);
        return producer;
    }

    private static DefaultMQProducer unconnected(Scene scene, RPCHook user) throws Exception {
        return start(scene, new DefaultMQProducer("P" + scene.group(), user));
    }

    private static TransactionMQProducer transactional(Scene scene, RPCHook user, TransactionListener listener)
        throws Exception {
        TransactionMQProducer producer = new TransactionMQProducer("P" + scene.group(), user);
        producer.setTransactionListener(listener);
        scene.awaitRoute(start(scene, producer), GUARDED);
        return producer;
    }

    private static <P extends DefaultMQProducer> P start(Scene scene, P producer) throws Exception {
        configure(scene, producer);
        producer.setSendMsgTimeout(20_000);
        producer.start();
        scene.onClose(producer::shutdown);
        return producer;
    }

    private static void configure(Scene scene, ClientConfig client) {
        scene.configure(client);
        // The first handshake of a JVM on a busy machine outlasts the default of 3 s.
        client.setMqClientApiTimeout(20_000);
    }

    private static Object intrude(DefaultMQProducer producer) throws Exception {
        return producer.send(Scene.message(GUARDED, "from " + producer.getInstanceName()));
    }

    private static void push(Scene scene, MessageListenerConcurrently listener) throws Exception {
        DefaultMQPushConsumer consumer =
            new DefaultMQPushConsumer(scene.group(), READER, new AllocateMessageQueueAveragely());
        configure(scene, consumer);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(scene.topicName(), "*");
        consumer.registerMessageListener(listener);
        consumer.start();
        scene.onClose(consumer::shutdown);
    }

    private static List<String> pull(Scene scene, RPCHook user, String group) throws Exception {
        DefaultMQPullConsumer consumer = new DefaultMQPullConsumer(group, user);
        configure(scene, consumer);
        consumer.start();
        scene.onClose(consumer::shutdown);
        Inbox inbox = new Inbox();
        inbox.add(consumer.pull(GUARDED_QUEUE, "*", 0, 32).getMsgFoundList());
        return inbox.bodies();
    }

    private static void expectRefusal(String what, Callable<?> action) throws Exception {
        Exception failure = expectFailure(what, action);
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof MQBrokerException refusal && refusal.getResponseCode() == NO_PERMISSION) {
                return;
            }
        }
        throw new AssertionError(what + " fails without code 16: " + failure);
    }

    private static Exception expectFailure(String what, Callable<?> action) throws Exception {
        try {
            throw new AssertionError(what + " succeeds: " + action.call());
        } catch (MQClientException | MQBrokerException failure) {
            return failure;
        } catch (IllegalStateException failure) {
            // Version 5 says so that the NameServer has closed the connection.
            if (failure.getCause() instanceof RemotingException) {
                return failure;
            }
            throw failure;
        }
    }
}
