//! What else changes a group's ledgers: resets, deletions, pulls.

use std::sync::atomic::Ordering;

use super::*;
use crate::released::unpack;
use crate::store::support::failing_world;
use crate::support::{Broker, bodies, commit_offset, create_topic, eventually, heartbeat, send_command};

const HOUR: u64 = 3_600_000;

#[tokio::test]
async fn a_reset_ends_the_leases_and_stands_after_a_restart() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 4, &[]).await;
    let before = receive(&client, pop(4, HOUR, 0)).await;
    let reset = of_queue(request::INVOKE_BROKER_TO_RESET_OFFSET, 0).with("group", GROUP).with("offset", "2");
    client.get(reset.with("timestamp", "-1").with("isForce", "true")).await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    assert_eq!(offsets(&receive(&client, pop(4, HOUR, 0)).await), [2, 3]);
    ack(&client, &before[2]).await;
    assert_eq!(lag(&client).await, (2, 2));
}

#[tokio::test]
async fn a_topic_that_is_made_again_starts_anew() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 3, &[]).await;
    let before = receive(&client, pop(3, HOUR, 0)).await;
    client.get(of_queue(request::DELETE_TOPIC_IN_BROKER, 0)).await;
    send_many(&client, 2, &[]).await;
    assert_eq!(offsets(&receive(&client, pop(3, HOUR, 0)).await), [3, 4]);
    assert_eq!(client.ask(about(request::ACK_MESSAGE, &before[0])).await.code, response::NO_MESSAGE);
    let broker = broker.restarted().await;
    assert_eq!(lag(&broker.client().await).await, (2, 2));
}

#[tokio::test]
async fn a_group_changes_between_pop_and_pull_without_a_gap() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 6, &[]).await;
    let batch = receive(&client, pop(4, HOUR, 0)).await;
    for at in [0, 1, 3] {
        ack(&client, &batch[at]).await;
    }
    eventually(async || {
        pause(&client, 50).await;
        field(&client.get(of_queue(request::QUERY_CONSUMER_OFFSET, 0)).await, "offset") == "2"
    })
    .await;
    client.get(of_queue(request::UPDATE_CONSUMER_OFFSET, 0).with("commitOffset", "5")).await;
    let broker = broker.restarted().await;
    assert_eq!(offsets(&receive(&broker.client().await, pop(4, HOUR, 0)).await), [5]);
}

/// After a restart, the ledger would replace the offset.
#[tokio::test]
async fn a_commit_that_ends_a_ledger_fails_if_the_log_cannot_store_that_end() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "flushDiskType=SYNC_FLUSH\nsyncFlushTimeout=600000\n").await;
    let client = broker.client().await;
    send_many(&client, 2, &[]).await;
    receive(&client, pop(1, HOUR, 0)).await;
    // The log stays unwritable after a failed fsync. The file of offsets does not.
    faults.syncs_fail.store(true, Ordering::Relaxed);
    assert_ne!(client.ask(send_command(TOPIC, "refused", &[])).await.code, response::SUCCESS);
    faults.syncs_fail.store(false, Ordering::Relaxed);
    assert_ne!(client.ask(commit_offset(GROUP, 1)).await.code, response::SUCCESS);
}

#[tokio::test]
async fn the_receive_that_makes_its_group_orderly_fails_if_that_cannot_be_saved() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "").await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 1, "+message.type=FIFO")).await;
    // The group begins beforehand, so that the receive has nothing else to save.
    client.get(heartbeat("c", GROUP, TOPIC, ("*", 0))).await;
    faults.quota_used_up.store(true, Ordering::Relaxed);
    let answer = client.ask(pop(1, HOUR, 0).with("orderByGroup", "true")).await;
    assert!(![response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code), "{answer:?}");
}

/// What Apache's broker leaves: the group's offset and, if its timer is on, how far that has come.
fn stay_at_apache(root: &std::path::Path, offset: i64, timer: Option<(i64, i64)>) {
    let offsets = format!(r#"{{"offsetTable":{{"{TOPIC}@{GROUP}":{{0:{offset}}}}}}}"#);
    std::fs::write(root.join("config/consumerOffset.json"), offsets).unwrap();
    if let Some((time, taken_in)) = timer {
        std::fs::write(root.join("config/timercheck"), [time, 0, taken_in].map(i64::to_be_bytes).concat()).unwrap();
    }
}

#[tokio::test]
async fn after_a_stay_at_apache_a_group_goes_on_at_the_offset_that_it_left() {
    // The second is a reset at Apache.
    for (offset, has_timer) in [(6, false), (1, true)] {
        let broker = Broker::start("").await;
        let client = broker.client().await;
        send_many(&client, 8, &[]).await;
        ack(&client, &receive(&client, pop(3, HOUR, 0)).await[0]).await;
        pause(&client, 5).await;
        let stay = async |env: &metaq::env::Env, root: &std::path::Path| {
            stay_at_apache(root, offset, has_timer.then(|| (env.clock.now().0, 0)));
        };
        let broker = broker.restarted_after(stay).await;
        assert_eq!(offsets(&receive(&broker.client().await, pop(1, HOUR, 0)).await), [offset]);
        let broker = broker.restarted().await;
        assert_eq!(
            offsets(&receive(&broker.client().await, pop(1, HOUR, 0)).await),
            [offset + 1],
            "the journal counts again"
        );
    }
}

#[tokio::test]
async fn a_timed_message_that_apache_has_delivered_meanwhile_does_not_come_again() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let due = client.env.clock.now().0 + 4_000;
    for body in ["delivered", "not taken in"] {
        client.send(TOPIC, body, &[("TIMER_DELIVER_MS", &due.to_string())]).await;
    }
    pause(&client, 200).await;
    let broker = broker.restarted_after(async |_, root| stay_at_apache(root, 0, Some((due + 2_000, 1)))).await;
    assert_eq!(bodies(&broker.client().await.wait_messages(GROUP, TOPIC, 0).await), ["not taken in"]);
}

/// `tests/released/write_pop_store.py` says what the fixture holds.
#[tokio::test]
async fn a_store_of_version_4_opens_with_its_pop_state() {
    let files = "mappedFileSizeCommitLog=16384\nmappedFileSizeConsumeQueue=400\nmaxHashSlotNum=64\nmaxIndexNum=64\n";
    let broker = Broker::start_again(unpack("4/pop.tar.gz"), &format!("{files}fileReservedTime=876000\n")).await;
    let client = broker.client().await;
    for (group, is_ordered, expected) in [
        ("cg", "false", &[(0, 1), (2, 1), (4, 0), (5, 0)][..]),
        ("fifo", "true", &[(1, 1), (2, 1)]),
        ("hopeless", "false", &[(1, 0), (2, 0), (3, 0), (4, 0), (5, 0)]),
        ("pulls", "false", &[(5, 0)]),
    ] {
        let mut command = pop(32, HOUR, 0).with("order", is_ordered);
        command.ext.set("consumerGroup", group);
        let received = receive(&client, command).await;
        let found: Vec<_> =
            received.iter().map(|one| (one.message.queue_offset, one.message.reconsume_times)).collect();
        assert_eq!(found, expected, "{group}");
    }
    assert_eq!(client.wait_messages("reader", "%DLQ%hopeless", 0).await.len(), 1);
    let modes = client.get(Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE)).await;
    assert!(String::from_utf8_lossy(&modes.body).contains(r#""mode":"POP""#));
}

#[tokio::test]
async fn a_change_of_the_invisible_time_fails_if_its_fsync_does() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "flushDiskType=SYNC_FLUSH\nsyncFlushTimeout=600000\n").await;
    let client = broker.client().await;
    send_many(&client, 1, &[]).await;
    let received = receive(&client, pop(1, HOUR, 0)).await;
    client.get(change(&received[0], 600_000)).await;
    // Once this send is answered, no earlier fsync is left to fail.
    send_many(&client, 1, &[]).await;
    faults.syncs_fail.store(true, Ordering::Relaxed);
    let answer = client.ask(change(&received[0], 900_000)).await;
    assert!(![response::SUCCESS, response::NO_MESSAGE].contains(&answer.code), "{answer:?}");
}
