package interop;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.MessageModel;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.autoconfigure.RocketMQAutoConfiguration;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQPushConsumerLifecycleListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/** The consumers of the Spring Boot starter. Each is an application of its own, and its endpoint is a NameServer. */
public final class SpringAgent extends Agent {
    private final Map<String, ConfigurableApplicationContext> applications = new ConcurrentHashMap<>();

    abstract static class Listener implements RocketMQListener<MessageExt>, RocketMQPushConsumerLifecycleListener {
        @Autowired
        Request start;

        @Override
        public void prepareStart(DefaultMQPushConsumer consumer) {
            consumer.setInstanceName(start.instance == null ? start.client : start.instance);
            if (start.retries != null) {
                consumer.setMaxReconsumeTimes(start.retries);
            }
        }

        @Override
        public void onMessage(MessageExt message) {
            if (!consume(start, RemotingAgent.letter(message))) {
                throw new IllegalStateException("fails on purpose");
            }
        }
    }

    @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}")
    static class Concurrent extends Listener {}

    @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", consumeMode = ConsumeMode.ORDERLY)
    static class Orderly extends Listener {}

    @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", messageModel = MessageModel.BROADCASTING)
    static class Broadcasting extends Listener {}

    public static void main(String[] none) throws Exception {
        // Spring would log to the standard output, amid the agent's lines.
        System.setOut(System.err);
        new SpringAgent().serve();
    }

    @Override
    Object perform(Request request) {
        switch (request.op) {
            case "push" -> start(request, Map.of(), listener(request));
            case "lite" -> pull(request);
            case "close" -> applications.remove(request.client).close();
            default -> throw new IllegalArgumentException("no such operation: " + request.op);
        }
        return null;
    }

    private static Class<?> listener(Request request) {
        if (request.broadcast) {
            return Broadcasting.class;
        }
        return request.orderly ? Orderly.class : Concurrent.class;
    }

    /** One at a time, because each start configures the process's logging. */
    private synchronized ConfigurableApplicationContext start(Request request, Map<String, Object> more, Class<?>... beans) {
        Map<String, Object> properties = new HashMap<>(more);
        properties.putAll(Map.of("rocketmq.name-server", request.endpoint, "topic", request.topic, "group", request.group));
        if (request.user != null) {
            for (String kind : new String[] {"consumer", "pull-consumer"}) {
                properties.put("rocketmq." + kind + ".access-key", request.user);
                properties.put("rocketmq." + kind + ".secret-key", request.secret);
            }
        }
        ConfigurableApplicationContext application = new SpringApplicationBuilder(RocketMQAutoConfiguration.class)
            .sources(beans)
            .properties(properties)
            .initializers(context -> context.getBeanFactory().registerSingleton("start", request))
            .run();
        applications.put(request.client, application);
        return application;
    }

    private void pull(Request request) {
        ConfigurableApplicationContext application =
            start(request, Map.of("rocketmq.pull-consumer.topic", request.topic, "rocketmq.pull-consumer.group", request.group));
        RocketMQTemplate template = application.getBean(RocketMQTemplate.class);
        new Thread(() -> {
            while (application.isActive()) {
                template.receive(MessageExt.class).forEach(message -> take(request, RemotingAgent.letter(message)));
            }
        }).start();
    }
}
