package interop.stream;

import interop.Inbox;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Function;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.messaging.Message;

/** The application's functions. application-stream.yml binds them to topics. */
@Configuration
class Functions {
    record Placed(String body, int queue) {}

    final Inbox<String> billed = new Inbox<>();
    final Inbox<String> shipped = new Inbox<>();
    final Inbox<Placed> partitioned = new Inbox<>();
    final Inbox<String> shouted = new Inbox<>();
    final Inbox<String> delayed = new Inbox<>();
    final Inbox<String> attempts = new Inbox<>();

    @Bean
    Consumer<String> billing() {
        return billed::add;
    }

    @Bean
    Consumer<String> shipping() {
        return shipped::add;
    }

    @Bean
    Consumer<Message<String>> partitioned() {
        return message -> {
            int queue = message.getHeaders().get("ROCKET_MQ_QUEUE_ID", Integer.class);
            partitioned.add(new Placed(message.getPayload(), queue));
        };
    }

    @Bean
    Function<String, String> shout() {
        return word -> word.toUpperCase(Locale.ROOT);
    }

    @Bean
    Consumer<String> shouted() {
        return shouted::add;
    }

    @Bean
    Consumer<String> delayed() {
        return delayed::add;
    }

    /** Fails its first two deliveries. */
    @Bean
    Consumer<String> flaky() {
        return body -> {
            attempts.add(body);
            if (attempts.all().size() <= 2) {
                throw new IllegalStateException("fails on purpose");
            }
        };
    }
}
