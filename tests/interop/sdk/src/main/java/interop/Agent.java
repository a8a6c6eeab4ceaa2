package interop;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.zip.CRC32;

/** Makes the calls that the harness asks for. harness/sdk/agent.py describes the protocol. */
abstract class Agent {
    private static final Gson JSON = new Gson();
    private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    private static final Map<String, CompletableFuture<Void>> RELEASES = new ConcurrentHashMap<>();

    static final class Request {
        long id;
        String op;
        String client;
        String endpoint;
        String user;
        String secret;
        String group;
        String topic;
        String filter;
        boolean sql;
        boolean assigned;
        boolean defaults;
        boolean held;
        boolean brief;
        boolean orderly;
        boolean broadcast;
        boolean fromFirst;
        boolean allQueues;
        boolean ownOffsets;
        boolean shortWaits;
        String instance;
        String unreachable;
        String fails;
        String hangs;
        int pauseMs;
        Integer threads;
        Integer retries;
        Integer queues;
        Letter message;
        String transaction;
        String handle;
        List<String> names;
        String lite;
        String start;
        long offset;
        int queue;
        int count;
        int seconds;
        int pollSeconds;
    }

    /** A message, sent or received. */
    static final class Letter {
        String topic;
        String body;
        String tag;
        List<String> keys = List.of();
        Map<String, String> properties = Map.of();
        String group;
        String lite;
        Long at;
        Integer level;
        Integer priority;
        String id;
        int attempt;
        String handle;
        boolean failed;

        byte[] bytes() {
            return body.getBytes(StandardCharsets.UTF_8);
        }

        boolean refused() {
            return body.startsWith("refuse") || body.startsWith("once") && attempt == 1;
        }
    }

    abstract Object perform(Request request) throws Exception;

    /** Completes when the harness releases the request's client. */
    static CompletableFuture<Void> release(Request request) {
        return RELEASES.computeIfAbsent(request.client, _ -> new CompletableFuture<>());
    }

    /** Reports a message to the client that {@code start} has made. */
    static void tell(Request start, Letter message) {
        Object told = message;
        if (start.brief) {
            CRC32 checksum = new CRC32();
            checksum.update(message.bytes());
            told = Map.of("body", message.body.split(" ", 2)[0] + " " + checksum.getValue());
        }
        OUT.println(JSON.toJson(Map.of("client", start.client, "message", told)));
    }

    /** Reports a message, and works on it. Returns whether the listener succeeds. */
    static boolean consume(Request start, Letter message) {
        message.failed = !start.broadcast && message.refused();
        tell(start, message);
        return work(start, message) && !message.failed;
    }

    /** Reports a message that a pull consumer's application has got, and works on it. It cannot hand the message back. */
    static void take(Request start, Letter message) {
        tell(start, message);
        work(start, message);
    }

    /** Takes as long over a message as the listener of {@code start} should. Returns whether it succeeds. */
    private static boolean work(Request start, Letter message) {
        try {
            if (start.hangs != null && message.body.startsWith(start.hangs)) {
                release(start).get();
            } else if (start.pauseMs > 0) {
                Thread.sleep(start.pauseMs);
            }
        } catch (InterruptedException | ExecutionException closed) {
            Thread.currentThread().interrupt();
            return false;
        }
        return start.fails == null || !message.body.startsWith(start.fails);
    }

    void serve() throws IOException {
        ExecutorService pool = Executors.newCachedThreadPool();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            Request request = JSON.fromJson(line, Request.class);
            pool.execute(() -> answer(request));
        }
        // Some client threads are no daemons.
        Runtime.getRuntime().halt(0);
    }

    private void answer(Request request) {
        Map<String, Object> answer = new HashMap<>(Map.of("id", request.id));
        try {
            answer.put("result", request.op.equals("release") ? release(request).complete(null) : perform(request));
        } catch (Throwable problem) {
            StringBuilder text = new StringBuilder(problem.toString());
            for (Throwable cause = problem.getCause(); cause != null; cause = cause.getCause()) {
                text.append("; ").append(cause);
            }
            answer.put("error", text.toString());
        }
        OUT.println(JSON.toJson(answer));
    }
}
