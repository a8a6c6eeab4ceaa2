package interop;

import java.util.Map;
import java.util.TreeMap;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.PullStatus;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * The usual application of {@code DefaultMQPullConsumer}. It first asks for the group's offset in all queues, and takes a
 * queue's end where there is none. Then it reads one queue after the other, and commits after each batch.
 */
@SuppressWarnings("deprecation")
final class PullLoop {
    private static final int BATCH_MESSAGES = 32;
    private static final int REST_MS = 500;

    private final DefaultMQPullConsumer consumer;
    private final Agent.Request start;
    private final Map<MessageQueue, Long> offsets = new TreeMap<>();
    private volatile boolean running = true;

    PullLoop(DefaultMQPullConsumer consumer, Agent.Request start) throws MQClientException {
        this.consumer = consumer;
        this.start = start;
        for (MessageQueue queue : consumer.fetchSubscribeMessageQueues(start.topic)) {
            long offset = consumer.fetchConsumeOffset(queue, true);
            offsets.put(queue, offset < 0 ? consumer.maxOffset(queue) : offset);
        }
        new Thread(this::run).start();
    }

    void close() {
        running = false;
        consumer.shutdown();
    }

    private void run() {
        while (running) {
            try {
                Thread.sleep(REST_MS);
                for (MessageQueue queue : offsets.keySet()) {
                    readToEnd(queue);
                }
            } catch (Exception problem) {
                problem.printStackTrace();
            }
        }
    }

    private void readToEnd(MessageQueue queue) throws Exception {
        PullResult result;
        do {
            result = consumer.pull(queue, start.filter, offsets.get(queue), BATCH_MESSAGES);
            offsets.put(queue, result.getNextBeginOffset());
            if (result.getPullStatus() == PullStatus.FOUND) {
                result.getMsgFoundList().forEach(message -> Agent.take(start, RemotingAgent.letter(message)));
                consumer.updateConsumeOffset(queue, result.getNextBeginOffset());
                consumer.getOffsetStore().persist(queue);
            }
        } while (result.getPullStatus() != PullStatus.NO_NEW_MSG);
    }
}
