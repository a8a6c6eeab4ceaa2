//! Session threads, and the threads that wait for the device.

use std::time::Duration;

use futures::future::{join, join_all};
use metaq::config::broker::BrokerSettings;
use metaq::env::real::process::evict;
use metaq::proto::remoting::{Command, request};

use crate::support::{Broker, bodies, messages};

#[tokio::test]
async fn long_polls_on_one_thread_get_all_that_is_sent_on_others_in_order() {
    const EACH: usize = 100;
    let broker = Broker::start("sessionThreads=3").await;
    broker.client().await.send("T", "first", &[]).await;
    let produce = async |producer: usize| {
        let client = broker.client().await;
        for number in 0..EACH {
            client.send("T", &format!("{producer} {number}"), &[]).await;
        }
    };
    let consume = async |group: &str| {
        let client = broker.client().await;
        let mut all = Vec::new();
        while all.len() < 4 * EACH {
            // A lost wake-up lets the pull end without a message.
            let answer = client.pull(group, "T", 1 + all.len() as i64, Duration::from_secs(15)).await;
            assert!(!answer.body.is_empty(), "{answer:?}");
            all.extend(messages(&answer.body));
        }
        all
    };
    let (_, groups) = join(join_all((0..4).map(produce)), join_all(["a", "b"].map(consume))).await;
    assert_eq!(bodies(&groups[0]), bodies(&groups[1]));
    for producer in 0..4 {
        let own = bodies(&groups[0]).into_iter().filter(|body| body.starts_with(&format!("{producer} ")));
        assert!(own.eq((0..EACH).map(|number| format!("{producer} {number}"))));
    }
    let name = |task: std::fs::DirEntry| std::fs::read_to_string(task.path().join("comm")).unwrap_or_default();
    assert!(std::fs::read_dir("/proc/self/task").unwrap().flatten().map(name).any(|name| name == "session-2\n"));
    broker.stop().await;
}

#[test]
fn session_threads_is_a_count_or_auto() {
    for (value, is_valid) in [("1", true), ("256", true), ("auto", true), ("0", false), ("257", false), ("all", false)]
    {
        let applied = BrokerSettings::default().apply(&format!("sessionThreads={value}"));
        assert_eq!(applied.is_ok(), is_valid, "{value}: {applied:?}");
    }
}

#[tokio::test]
async fn evicted_messages_are_pulled_and_found() {
    for ratio in [40, 0] {
        let broker = Broker::start(&format!("accessMessageInMemoryMaxRatio={ratio}")).await;
        let client = broker.client().await;
        let body = |number: usize| format!("{number:>20000}");
        for number in 0..60 {
            client.send(["T", "U"][number % 2], &body(number), &[("KEYS", &format!("k{number}"))]).await;
        }
        let broker = broker.restarted().await;
        evict(broker.directory()).unwrap();
        let client = broker.client().await;
        let mut all = Vec::new();
        while all.len() < 30 {
            all.extend(client.wait_messages("g", "T", all.len() as i64).await);
        }
        assert!(bodies(&all).into_iter().eq((0..60).step_by(2).map(body)));

        evict(broker.directory()).unwrap();
        let mut query = Command::request(request::QUERY_MESSAGE);
        let never = i64::MAX.to_string();
        let fields =
            [("topic", "U"), ("key", "k7"), ("maxNum", "8"), ("beginTimestamp", "0"), ("endTimestamp", &never)];
        fields.iter().for_each(|(name, value)| query.ext.set(name, value));
        assert_eq!(bodies(&messages(&client.get(query).await.body)), [body(7)]);
        broker.stop().await;
    }
}
