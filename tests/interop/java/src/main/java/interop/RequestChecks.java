package interop;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.RequestCallback;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** Messages that wait for a reply. */
final class RequestChecks {
    private RequestChecks() {}

    static void addTo(Map<String, Driver.Check> checks) {
        checks.put("request", RequestChecks::request);
    }

    /** Each request gets its own reply, from another client. */
    private static void request(Scene scene) throws Exception {
        String topic = scene.topic();
        DefaultMQProducer replier = scene.producer("_replies");
        DefaultMQPushConsumer consumer = scene.pushConsumer();
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (requests, context) -> {
            try {
                for (MessageExt request : requests) {
                    byte[] body = ("re: " + Inbox.body(request)).getBytes(StandardCharsets.UTF_8);
                    replier.send(MessageUtil.createReplyMessage(request, body));
                }
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            } catch (Exception failed) {
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
        });
        consumer.start();
        DefaultMQProducer asker = scene.producer();
        for (String body : List.of("first", "second")) {
            // With a callback: the waiting call of client 5.3.2 gives up as soon as its request is stored.
            CompletableFuture<Message> reply = new CompletableFuture<>();
            asker.request(Scene.message(topic, body), new RequestCallback() {
                @Override
                public void onSuccess(Message message) {
                    if (message != null) {
                        reply.complete(message);
                    }
                }

                @Override
                public void onException(Throwable problem) {
                    reply.completeExceptionally(problem);
                }
            }, 60_000);
            Scene.await("the reply", reply::isDone);
            Scene.expectEqual("re: " + body, Inbox.body(reply.get()), "reply");
        }
    }
}
