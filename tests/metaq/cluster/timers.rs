//! Messages with a time of delivery of their own.

use metaq::env::{Env, real};
use metaq::proto::PhysicalOffset;
use metaq::proto::message::batch::{Item, push_item};
use metaq::proto::message::{RecallHandle, properties};
use metaq::proto::remoting::requests::RecallMessage;
use metaq::proto::remoting::{Command, request, response};
use metaq::store::timer::{FILE_SIZE, TimerCheckpoint, TimerLog, UNIT_SIZE, Unit, UnitLog};

use crate::support::{Broker, Message, bodies, eventually, send_command, update_settings};

#[tokio::test]
async fn a_message_comes_in_the_second_it_asks_for_and_never_early() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let asked = broker.env.clock.now().plus(1_300);
    client.send("Orders", "at", &[("TIMER_DELIVER_MS", &asked.0.to_string()), ("TAGS", "T")]).await;
    client.send("Orders", "past", &[("TIMER_DELIVER_MS", "1000")]).await;
    let mut came = client.wait_messages("cg", "Orders", 0).await;
    assert_eq!(bodies(&came), ["past"], "what is over comes at once");
    came = client.wait_messages("cg", "Orders", 1).await;
    assert_eq!(bodies(&came), ["at"]);
    let late = came[0].stored.0 - asked.0;
    assert!((0..1_500).contains(&late), "{late} ms late");
    for (name, value) in [("TAGS", "T"), ("REAL_TOPIC", "Orders"), ("TIMER_QUEUE_OFFSET", "0")] {
        assert_eq!(came[0].property(name), Some(value));
    }
    let dequeued: i64 = came[0].property("TIMER_DEQUEUE_MS").and_then(|text| text.parse().ok()).unwrap();
    assert!(dequeued >= asked.0);
}

#[tokio::test]
async fn relative_times_count_from_the_arrival() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let sent = broker.env.clock.now();
    client.send("Orders", "sec", &[("TIMER_DELAY_SEC", "2")]).await;
    client.send("Orders", "ms", &[("TIMER_DELAY_MS", "500")]).await;
    let mut came = client.wait_messages("cg", "Orders", 0).await;
    came.extend(client.wait_messages("cg", "Orders", 1).await);
    assert_eq!(bodies(&came), ["ms", "sec"]);
    assert!(came[0].stored.since(sent) >= 500 && came[1].stored.since(sent) >= 2_000, "early");
}

/// A restart neither hurries nor forgets nor repeats what waits.
#[tokio::test]
async fn a_restart_keeps_what_has_a_time_of_its_own() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "done", &[("TIMER_DELAY_MS", "1")]).await;
    client.wait_messages("cg", "Orders", 0).await;
    let sent = broker.env.clock.now();
    client.send("Orders", "later", &[("TIMER_DELAY_MS", "1500")]).await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    let came = client.wait_messages("cg", "Orders", 1).await;
    assert_eq!(bodies(&came), ["later"], "and nothing before it again");
    assert!(came[0].stored.since(sent) >= 1_500, "early");
    let pending = || broker.backend().timer.pending();
    eventually(async || pending() == 0).await;
}

/// The timer log is derived: without it everything is found in the commit log.
#[tokio::test]
async fn a_lost_timer_log_is_built_again_and_nothing_comes_twice() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "done", &[("TIMER_DELAY_MS", "1")]).await;
    client.wait_messages("cg", "Orders", 0).await;
    client.send("Orders", "later", &[("TIMER_DELAY_MS", "1500")]).await;
    let broker =
        broker.restarted_after(async |_, directory| std::fs::remove_dir_all(directory.join("timer")).unwrap()).await;
    let client = broker.client().await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 1).await), ["later"]);
}

/// A message that is taken back does not come, wherever in its second what takes it back stands.
#[tokio::test]
async fn a_message_that_is_taken_back_does_not_come() {
    let broker = Broker::start("recallMessageEnable=true\n").await;
    let client = broker.client().await;
    let asked = broker.env.clock.now().plus(2_000).0.to_string();
    let timed = [("TIMER_DELIVER_MS", &*asked)];
    let mut handles = Vec::new();
    for body in ["one", "two", "three"] {
        let answer = client.get(send_command("Orders", body, &timed)).await;
        handles.push(answer.ext("recallHandle").unwrap().to_owned());
    }
    let answer = client.get(recall("Orders", &handles[1])).await;
    assert_eq!(answer.ext("MSG_REGION"), Some("DefaultRegion"));
    assert!(answer.ext("msgId").is_some_and(|id| !id.is_empty()));
    let mut came = client.wait_messages("cg", "Orders", 0).await;
    if came.len() < 2 {
        came.extend(client.wait_messages("cg", "Orders", came.len() as i64).await);
    }
    assert_eq!(bodies(&came), ["one", "three"]);
    let late = client.ask(recall("Orders", &handles[0])).await;
    assert_eq!((late.code, late.remark.as_deref()), (604, Some("recall failed, timestamp invalid")));
}

#[tokio::test]
async fn what_cannot_be_taken_back_is_refused_with_rocketmqs_words() {
    let broker = Broker::start("recallMessageEnable=false\n").await;
    let client = broker.client().await;
    let answer = client.get(send_command("Orders", "a", &[("TIMER_DELAY_SEC", "60")])).await;
    let handle = answer.ext("recallHandle").unwrap().to_owned();
    let refused = client.ask(recall("Orders", &handle)).await;
    assert_eq!(
        (refused.code, refused.remark.as_deref()),
        (16, Some("recall failed, operation is forbidden: recallMessageEnable is false"))
    );
    assert_eq!(refused.ext("MSG_REGION"), Some("DefaultRegion"));

    client.get(update_settings("recallMessageEnable=true")).await;
    client.send("Others", "a", &[]).await;
    for (topic, handle, code, remark) in [
        ("Nowhere", &*handle, 17, "recall failed, the topic[Nowhere] not exist"),
        ("Orders", "nonsense", 604, "recall handle is invalid"),
        ("Others", &*handle, 604, "recall failed, topic not match"),
    ] {
        let refused = client.ask(recall(topic, handle)).await;
        assert_eq!((refused.code, refused.remark.as_deref()), (code, Some(remark)), "{topic} {handle}");
    }
    client.get(recall("Orders", &handle)).await;
}

#[tokio::test]
async fn a_recall_stores_no_zero_byte_and_no_separator() {
    let broker = Broker::start("recallMessageEnable=true\n").await;
    let client = broker.client().await;
    let sent = client.get(send_command("Orders", "a", &[("TIMER_DELAY_SEC", "60")])).await;
    let handle = sent.ext("recallHandle").unwrap().to_owned();
    for text in ["\0\0\0", "p\u{2}TIMER_DEL_UNIQKEY\u{1}B+K1"] {
        let mut by_group = recall("Orders", &handle);
        by_group.ext.set("producerGroup", text);
        let forged = RecallHandle { unique_key: text.to_owned(), ..RecallHandle::decode(&handle).unwrap() };
        for command in [by_group, recall("Orders", &forged.encode())] {
            let refused = client.ask(command).await;
            assert_eq!(refused.code, 604, "{text:?}");
            assert!(refused.remark.unwrap().contains("control character"));
        }
    }
    client.get(recall("Orders", &handle)).await;
}

/// A consumer that passes a timed message on, with all its properties, says that another broker's record was delivered.
#[tokio::test]
async fn no_client_can_say_that_a_timed_message_was_delivered() {
    let broker = Broker::start("").await;
    broker.client().await.send("Others", "passed on", &[("TIMER_QUEUE_OFFSET", "0")]).await;
    broker.client().await.send("Orders", "waits", &[("TIMER_DELAY_MS", "1500")]).await;
    let broker = broker.restarted().await;
    assert_eq!(bodies(&broker.client().await.wait_messages("cg", "Orders", 0).await), ["waits"]);
}

#[tokio::test]
async fn what_waits_needs_room_for_the_properties_of_its_copy() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let long = "x".repeat(32_560);
    let half = [("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "k"), ("P", &long)];
    for properties in [&[("TIMER_DELAY_MS", "1"), ("P", &long)][..], &half] {
        assert_eq!(client.ask(send_command("Orders", "a", properties)).await.code, response::MESSAGE_ILLEGAL);
    }
    client.send("Orders", "fits", &[("TIMER_DELAY_MS", "1"), ("P", &long[300..])]).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["fits"]);
}

#[tokio::test]
async fn seconds_that_are_overdue_come_at_once_though_each_has_a_recall() {
    let broker = Broker::start("recallMessageEnable=true\ncleanResourceInterval=600000\n").await;
    let client = broker.client().await;
    let now = broker.env.clock.now();
    for due in [now.plus(2_000), now.plus(3_000)] {
        let timed = [("TIMER_DELIVER_MS", &*due.0.to_string())];
        client.send("Orders", "comes", &timed).await;
        let sent = client.get(send_command("Orders", "taken back", &timed)).await;
        client.get(recall("Orders", sent.ext("recallHandle").unwrap())).await;
    }
    let overdue = |env: &Env| env.clock.now() > now.plus(4_000);
    let broker = broker.restarted_after(async |env, _| eventually(async || overdue(env)).await).await;
    let client = broker.client().await;
    client.wait_messages("cg", "Orders", 0).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 1).await), ["comes"]);
}

#[tokio::test]
async fn a_timer_file_that_cannot_be_made_at_first_moves_no_unit() {
    let root = tempfile::tempdir().unwrap();
    let mut log = TimerLog::open(real::env().disk, root.path()).await.unwrap();
    let unit = |number| Unit::Mark(TimerCheckpoint { scan_from: PhysicalOffset(number), ..TimerCheckpoint::default() });
    let in_a_file = FILE_SIZE / UNIT_SIZE as u64;
    (0..in_a_file).for_each(|number| _ = log.append(&unit(number)));
    let last = log.append(&unit(in_a_file));
    let obstacle = root.path().join(format!("timer/{FILE_SIZE:020}"));
    std::fs::create_dir(&obstacle).unwrap();
    assert!(log.write().is_err());
    std::fs::remove_dir(&obstacle).unwrap();
    log.write().unwrap();
    assert_eq!(log.read(last).unwrap(), Some(unit(in_a_file)));
}

/// What lies behind the mark is read again after a crash.
#[tokio::test]
async fn an_idle_timer_moves_its_mark_with_the_log() {
    let broker = Broker::start("flushDelayOffsetInterval=100\n").await;
    let client = broker.client().await;
    client.send("Others", "first", &[]).await;
    client.send("Orders", "tomorrow", &[("TIMER_DELAY_SEC", "86400")]).await;
    let written =
        || std::fs::metadata(broker.directory().join(format!("timer/{:020}", 0))).map_or(0, |file| file.len());
    let body = "x".repeat(1 << 20);
    for _ in 0..2 {
        let before = eventually(async || Some(written()).filter(|len| *len > 0)).await;
        for _ in 0..65 {
            client.send("Others", &body, &[]).await;
        }
        eventually(async || written() > before).await;
    }
}

fn recall(topic: &str, handle: &str) -> Command {
    Command::request(request::RECALL_MESSAGE).with_ext(&RecallMessage {
        producer_group: Some("pg".into()),
        topic: topic.into(),
        recall_handle: handle.into(),
    })
}

/// Sends a consumed message on to `Orders`, with `changes` to its properties.
fn sent_on(consumed: &Message, body: &str, changes: &[(&str, &str)]) -> Command {
    let kept = properties::iterate(&consumed.properties).filter(|(name, _)| changes.iter().all(|it| it.0 != *name));
    send_command("Orders", body, &Vec::from_iter(kept.chain(changes.iter().copied())))
}

#[tokio::test]
async fn a_consumed_message_waits_again_only_for_a_time_that_was_set_anew() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let client = broker.client().await;
    let now = || broker.env.clock.now();
    client.send("Relative", "a", &[("TIMER_DELAY_SEC", "1")]).await;
    client.send("Absolute", "a", &[("TIMER_DELIVER_MS", &now().plus(500).0.to_string())]).await;
    client.send("Level", "a", &[("DELAY", "1")]).await;
    let relative = client.wait_messages("cg", "Relative", 0).await.remove(0);
    let absolute = client.wait_messages("cg", "Absolute", 0).await.remove(0);
    let level = client.wait_messages("cg", "Level", 0).await.remove(0);
    assert_eq!(relative.property("TIMER_DELAY_SEC").map(str::parse), Some(Ok(1)));

    let is_timed = async |command: Command| client.get(command).await.ext("recallHandle").is_some();
    for consumed in [&relative, &absolute] {
        assert!(!is_timed(sent_on(consumed, "at once", &[])).await);
    }
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["at once"; 2]);
    let in_an_hour = now().plus(3_600_000).0.to_string();
    for consumed in [&relative, &absolute, &level] {
        for change in [("TIMER_DELAY_SEC", "600"), ("TIMER_DELAY_MS", "600000"), ("TIMER_DELIVER_MS", &in_an_hour)] {
            assert!(is_timed(sent_on(consumed, "much later", &[change])).await, "{change:?} on {consumed:?}");
        }
    }
    let sent = now();
    client.get(sent_on(&relative, "the same delay", &[("TIMER_DELAY_SEC", "1")])).await;
    let came = client.wait_messages("cg", "Orders", 2).await;
    assert_eq!(bodies(&came), ["the same delay"]);
    assert!(came[0].stored.since(sent) >= 1_000, "early");
}

#[tokio::test]
async fn a_delay_that_cannot_be_kept_is_refused() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let batch = |properties: &str| {
        let mut body = Vec::new();
        for properties in ["", properties] {
            push_item(&mut body, &Item { flag: 0, body: b"item", properties }).unwrap();
        }
        let mut command = send_command("Orders", "", &[]).with_body(body);
        command.code = request::SEND_BATCH_MESSAGE;
        command.ext.set("m", "true");
        command
    };
    for (command, why) in [
        (batch("DELAY\u{1}16\u{2}"), "a batch cannot be delayed"),
        (batch("TIMER_DELAY_SEC\u{1}600\u{2}"), "a batch cannot be delayed"),
        (batch("__STARTDELIVERTIME\u{1}9000000000000\u{2}"), "a batch cannot be delayed"),
        (send_command("Orders", "a", &[("DELAY", "10m")]), "is not a number"),
        (send_command("Orders", "a", &[("DELAY", "3"), ("TRAN_MSG", "true"), ("PGROUP", "pg")]), "a delay level"),
    ] {
        let answer = client.ask(command).await;
        assert_eq!(answer.code, response::MESSAGE_ILLEGAL, "{why}");
        assert!(answer.remark.as_ref().is_some_and(|remark| remark.contains(why)), "{answer:?}");
    }
    client.get(batch("DELAY\u{1}0\u{2}")).await;
    // A retry that a consumer sends on still has the level of its wait.
    client.get(batch("DELAY\u{1}3\u{2}REAL_TOPIC\u{1}%RETRY%g\u{2}")).await;
    assert_eq!(client.wait_messages("cg", "Orders", 0).await.len(), 4, "no item of a refused batch is stored");
}
