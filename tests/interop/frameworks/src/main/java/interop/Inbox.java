package interop;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** What one listener got, in the order it got it. */
public class Inbox<T> {
    private record Delivery<T>(T message, long atMs) {}

    private final List<Delivery<T>> deliveries = new CopyOnWriteArrayList<>();

    public void add(T message) {
        deliveries.add(new Delivery<>(message, System.currentTimeMillis()));
    }

    public List<T> all() {
        return deliveries.stream().map(Delivery::message).toList();
    }

    /** Waits for at least so many deliveries, and returns all. */
    public List<T> await(int count) throws Exception {
        Checks.await(count + " deliveries", () -> deliveries.size() >= count);
        return all();
    }

    /** Waits for these messages, and insists that each came once and nothing else came. */
    public void awaitExactly(List<T> expected) throws Exception {
        List<T> got = await(expected.size());
        Checks.expectEqual(expected.stream().sorted().toList(), got.stream().sorted().toList(), "deliveries");
    }

    /** When the delivery with this index came, in ms since 1970. */
    public long arrivalMs(int index) {
        return deliveries.get(index).atMs();
    }
}
