//! A send that is tried again is answered with its first result, where a topic wants that.

use std::time::Duration;

use metaq::proto::remoting::{Command, response};

use crate::support::{Broker, Client, create_topic, delete_topic, messages, pull_command, send_command};

async fn make_topic(client: &Client, topic: &str, attributes: &str) -> Command {
    client.ask(create_topic(topic, 4, attributes)).await
}

/// A send to a queue, and where its answer says that the message is.
async fn send(client: &Client, topic: &str, queue: i32, pairs: &[(&str, &str)]) -> [Option<String>; 3] {
    let mut command = send_command(topic, "body", pairs);
    command.ext.set("e", &queue.to_string());
    let answer = client.get(command).await;
    ["msgId", "queueId", "queueOffset"].map(|name| answer.ext(name).map(str::to_owned))
}

/// A send to a queue, and what its answer says that no restart changes: queue, offset, what takes the message back.
async fn waiting(client: &Client, pairs: &[(&str, &str)]) -> [Option<String>; 3] {
    let answer = client.get(send_command("Orders", "body", pairs)).await;
    ["queueId", "queueOffset", "recallHandle"].map(|name| answer.ext(name).map(str::to_owned))
}

async fn stored(client: &Client, topic: &str) -> usize {
    let mut count = 0;
    for queue in 0..4 {
        let mut pull = pull_command("cg", topic, 0, Duration::ZERO);
        pull.ext.set("queueId", &queue.to_string());
        count += messages(&client.ask(pull).await.body).len();
    }
    count
}

#[tokio::test]
async fn a_repeated_send_gets_its_first_answer() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let made = make_topic(&client, "Orders", "+deduplication.window=600000").await;
    assert_eq!(made.code, response::SUCCESS, "{made:?}");
    let first = send(&client, "Orders", 1, &[("UNIQ_KEY", "k1")]).await;
    assert_eq!(send(&client, "Orders", 1, &[("UNIQ_KEY", "k1")]).await, first);
    assert_eq!(send(&client, "Orders", 3, &[("UNIQ_KEY", "k1")]).await, first, "also if it goes to another queue");
    assert_ne!(send(&client, "Orders", 1, &[("UNIQ_KEY", "k2")]).await, first);
    let keyless = (send(&client, "Orders", 0, &[]).await, send(&client, "Orders", 0, &[]).await);
    assert_ne!(keyless.0, keyless.1, "without a key every send is another message");
    assert_eq!(stored(&client, "Orders").await, 4);

    let delayed = send(&client, "Orders", 2, &[("UNIQ_KEY", "later"), ("DELAY", "18")]).await;
    assert_eq!(send(&client, "Orders", 0, &[("UNIQ_KEY", "later"), ("DELAY", "18")]).await, delayed);

    // What waits for a decision, or for a time of its own, which another attempt would set anew.
    let half = [("UNIQ_KEY", "half"), ("TRAN_MSG", "true"), ("PGROUP", "pg"), ("WAIT", "true")];
    let timed = [("UNIQ_KEY", "timed"), ("TIMER_DELAY_SEC", "3600")];
    let half_first = waiting(&client, &half).await;
    let timed_first = waiting(&client, &timed).await;
    assert!(half_first[2].is_none() && timed_first[2].is_some(), "{half_first:?} {timed_first:?}");
    assert_eq!(waiting(&client, &half).await, half_first);
    let later = [("UNIQ_KEY", "timed"), ("TIMER_DELAY_SEC", "7200")];
    assert_eq!(waiting(&client, &later).await, timed_first, "taken back by the same handle");
    let other = [("UNIQ_KEY", "half"), ("TRAN_MSG", "true"), ("PGROUP", "other"), ("WAIT", "true")];
    assert_ne!(waiting(&client, &other).await, half_first, "another group's transaction");

    let broker = broker.restarted().await;
    let client = broker.client().await;
    assert_eq!(waiting(&client, &half).await, half_first);
    assert_eq!(waiting(&client, &timed).await, timed_first);
    // The broker has another port now, which stands in ids.
    for (before, pairs) in [(first, &[("UNIQ_KEY", "k1")][..]), (delayed, &[("UNIQ_KEY", "later"), ("DELAY", "18")])] {
        let again = send(&client, "Orders", 0, pairs).await;
        assert_eq!(again[1..], before[1..], "after a restart");
    }
    assert_eq!(stored(&client, "Orders").await, 4);
}

#[tokio::test]
async fn a_topic_without_a_window_stores_every_send() {
    let broker = Broker::start("deduplicationWindowMs=600000\n").await;
    let client = broker.client().await;
    make_topic(&client, "Off", "+deduplication.window=0").await;
    make_topic(&client, "Usual", "").await;
    for (topic, copies) in [("Off", 2), ("Usual", 1)] {
        for _ in 0..2 {
            send(&client, topic, 1, &[("UNIQ_KEY", "k")]).await;
        }
        assert_eq!(stored(&client, topic).await, copies, "{topic}");
    }
    let refused = make_topic(&client, "Wrong", "+deduplication.window=soon").await;
    assert_ne!(refused.code, response::SUCCESS);
}

#[tokio::test]
async fn the_window_is_built_again_past_damage_and_with_what_was_passed_on() {
    let broker = Broker::start("deduplicationWindowMs=600000\n").await;
    let client = broker.client().await;
    let passed_on = [("UNIQ_KEY", "k"), ("REAL_TOPIC", "Others")];
    client.send("Orders", "a", &passed_on).await;
    for _ in 0..3 {
        client.send("Orders", &"x".repeat(3 << 20), &[]).await;
    }
    let damage = async |_: &_, directory: &std::path::Path| {
        let file = std::fs::File::options().write(true).open(directory.join(format!("commitlog/{:020}", 4 << 20)));
        std::io::Write::write_all(&mut file.unwrap(), &[0; 512]).unwrap();
    };
    let broker = broker.restarted_after(damage).await;
    assert_eq!(broker.client().await.send("Orders", "a", &passed_on).await.queue_offset, 0);
}

#[tokio::test]
async fn what_waited_for_a_deleted_topic_is_stored_when_it_is_sent_again() {
    let mut broker = Broker::start("deduplicationWindowMs=600000\n").await;
    let mut places = Vec::new();
    let later = [("UNIQ_KEY", "k"), ("DELAY", "18")];
    for restarts in [false, false, true] {
        let delete = delete_topic("Orders");
        broker.client().await.get(delete).await;
        if restarts {
            broker = broker.restarted().await;
        }
        places.push(broker.client().await.send("Orders", "a", &later).await.queue_offset);
    }
    assert_eq!(places, [0, 1, 2]);
}
