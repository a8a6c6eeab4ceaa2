use std::cell::Cell;
use std::future::pending;
use std::rc::Rc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use metaq::client::{Action, Client, ConsumeFrom, Message};
use metaq::simulation::{Error, Simulation, World};
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);

/// One seed without faults, which ends soon.
fn calm() -> Simulation {
    Simulation::new().seeds(0..1).faults(0).duration(2 * SECOND).settle_within(10 * SECOND)
}

fn report(simulation: Simulation, describe: impl Fn(&mut World) + Sync) -> String {
    simulation.try_run(describe).unwrap_err().to_string()
}

async fn send_one(client: Client, topic: &'static str) -> Result<(), Error> {
    client.admin().create_topic(topic, 1).await?;
    client.producer("shop").start()?.send(Message::new(topic, "a book").key("order-17")).await?;
    Ok(())
}

async fn consume(client: Client, topic: &'static str) -> Result<(), Error> {
    client.admin().create_topic(topic, 1).await?;
    let builder = client.push_consumer(format!("of-{topic}")).subscribe(topic, "*").consume_from(ConsumeFrom::First);
    let _consumer = builder.concurrently(|_| async { Action::Done }).await?;
    pending().await
}

#[test]
fn the_manual_shows_the_first_test_which_has_at_most_30_lines() {
    let test = include_str!("first_test.rs");
    assert!(include_str!("../../../docs/rust.md").contains(test));
    assert!(test.lines().count() <= 30);
}

#[test]
fn a_seed_repeats_exactly_after_other_seeds() {
    let describe = |world: &mut World| {
        world.service("shop", "Orders", send_one);
        world.service("billing", "Orders", consume);
    };
    let simulation = Simulation::new().duration(8 * SECOND);
    let both = simulation.clone().seeds(0..2).run(describe).digests;
    assert_ne!(both[0], both[1]);
    assert_eq!(simulation.seeds(0..1).run(describe).digests, both[..1]);
}

#[test]
fn a_run_that_does_not_repeat_is_reported() {
    let runs = AtomicU32::new(0);
    let describe = |world: &mut World| {
        world.service("shop", ["Orders", "Returns"][runs.fetch_add(1, Ordering::Relaxed) as usize], send_one);
    };
    let failure = calm().twice().try_run(describe).unwrap_err();
    assert!(!failure.repeats());
    assert!(failure.to_string().contains("does not replay exactly"), "{failure}");
}

#[test]
fn a_failed_check_tells_the_fate_of_the_message_that_it_names_and_how_to_replay() {
    let report = report(calm().seeds(7..8), |world| {
        world.service("shop", "Orders", send_one);
        world.service("billing", "Orders", consume);
        world.check(|| Err("order-17 has no bill".into()));
    });
    for part in [
        "seed 7 fails",
        "order-17 has no bill",
        "shop begins to send it",
        "stored at offset 0 of broker-a/Orders/0",
        "consumed by billing in the group of-Orders",
        "METAQ_SEEDS=7 cargo test",
        "a_failed_check_tells_the_fate",
    ] {
        assert!(report.contains(part), "no `{part}` in {report}");
    }
    assert!(!report.contains("does not replay"), "{report}");
}

#[test]
fn a_stuck_group_fails_although_it_filters_and_messages_keep_coming() {
    let report = report(calm(), |world| {
        world.service("billing", (), async |client, ()| {
            client.admin().create_topic("Orders", 1).await?;
            let builder = client.push_consumer("billing").subscribe("Orders", "book");
            let _consumer = builder.concurrently(|_| pending()).await?;
            let producer = client.producer("shop").start()?;
            loop {
                producer.send(Message::new("Orders", "a book").tag("book")).await?;
                sleep(SECOND).await;
            }
        });
    });
    assert!(report.contains("billing has lag"), "{report}");
}

#[test]
fn a_group_that_skips_a_message_fails_without_any_check() {
    let report = report(calm().settle_within(35 * SECOND), |world| {
        world.service("billing", (), async |client, ()| {
            client.admin().create_topic("Orders", 1).await?;
            let queue = client.admin().queues("Orders").await?.remove(0);
            let builder = client.push_consumer("billing").subscribe("Orders", "*");
            let _consumer = builder.concurrently(|_| pending()).await?;
            sleep(SECOND).await;
            send_one(client.clone(), "Orders").await?;
            client.admin().commit("billing", &queue, 1).await?;
            pending().await
        });
    });
    assert!(report.contains("consumers get everything: billing never received"), "{report}");
    assert!(report.contains("found at offset 0 of broker-a/Orders/0"), "{report}");
}

#[test]
fn a_group_need_not_get_the_messages_of_another_topic() {
    calm().run(|world| {
        for topic in ["Orders", "Returns"] {
            world.service(&format!("to-{topic}"), topic, send_one);
            world.service(&format!("of-{topic}"), topic, consume);
        }
    });
}

#[test]
fn a_panic_in_any_task_fails_the_run_at_once() {
    let report = report(calm().duration(3_600 * SECOND), |world| {
        world.service("shop", (), async |_, ()| {
            tokio::spawn(async { panic!("a bug") });
            pending().await
        });
    });
    assert!(report.contains("simulation.rs") && report.contains("a bug"), "{report}");
}

#[test]
fn a_service_starts_again_after_an_error_with_its_state() {
    calm().run(|world| {
        let starts = Rc::new(Cell::new(0));
        world.service("shop", Rc::clone(&starts), async |_, starts| {
            starts.set(starts.get() + 1);
            if starts.get() < 2 { Err("not yet".into()) } else { Ok(()) }
        });
        world.check(move || if starts.get() == 2 { Ok(()) } else { Err(format!("{starts:?} starts").into()) });
    });
}

#[test]
fn a_service_that_always_fails_fails_the_run() {
    let report = report(calm(), |world| world.service("shop", (), async |_, ()| Err("no database".into())));
    assert!(report.contains("shop keeps failing: no database"), "{report}");
}

#[test]
fn a_misspelt_setting_fails_the_run() {
    let report = report(calm().settings("flushDiskTyp=SYNC_FLUSH"), |_| {});
    assert!(report.contains("node-1 has failed") && report.contains("flushDiskTyp"), "{report}");
}

#[test]
fn a_delayed_message_comes_in_simulated_time() {
    calm().settle_within(40 * SECOND).run(|world| {
        let waited = Rc::new(Cell::new(Duration::ZERO));
        world.service("shop", Rc::clone(&waited), async |client, waited| {
            client.admin().create_topic("Orders", 1).await?;
            let mut consumer = client.pull_consumer("expiry").subscribe("Orders", "*").start().await?;
            let began = Instant::now();
            client.producer("shop").start()?.send(Message::new("Orders", "expire").delay(20 * SECOND)).await?;
            while consumer.poll(SECOND).await?.is_empty() {}
            waited.set(began.elapsed());
            consumer.commit().await?;
            Ok(())
        });
        let is_on_time = move || (20..23).contains(&waited.get().as_secs());
        world.check(move || if is_on_time() { Ok(()) } else { Err("it has not come on time".into()) });
    });
}
