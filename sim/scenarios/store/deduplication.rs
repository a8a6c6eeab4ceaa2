//! De-duplication against its rules: within the window and the table's bound a key is known, and beyond them it is not.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::remoting::response;

use crate::checkers::Violation;
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const WINDOW: Scenario = Scenario {
    name: "deduplication_window",
    mark: "a key was known after a restart",
    story: "keys are sent again, across restarts; a send is a repetition exactly while its window lasts and the table has its key",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).set("messageDelayLevel", "1h");
        d.draw("deduplicationWindowMs", &[1_500, 4_000]).draw("deduplicationMaxKeys", &[6, 9]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// The 50 ms around the window's end are exempt.
/// INV-DUP-1.
const EXACT: &str = "a key is known for its window and no longer";
/// A response takes less than this.
const MARGIN_MS: i64 = 50;

/// A send that was stored.
struct Stored {
    key: (&'static str, u64),
    wall: i64,
    life: u64,
    /// Message id, queue and offset.
    result: [Option<String>; 3],
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut lone = LoneBroker::start(&world, &plan).await;
    let mut random = world.random("keys");
    let config = lone.cluster.config.clone();
    let window_ms = config.deduplication_window_ms as i64;
    let mut stored = Vec::<Stored>::new();
    for _ in 0..160 {
        // In some stretches the window ends first, in others the table is full first.
        world.sleep(Duration::from_millis(if random.chance(100) { random.below(window_ms as u64) } else { 5 })).await;
        if random.chance(40) {
            lone.restart(&plan, &mut random).await?;
        }
        // The same key in another topic is another send.
        let key = (if random.chance(200) { "invoices" } else { TOPIC }, random.below(8));
        let mut request = Request { topic: key.0, ..Request::new(&world) }.with("UNIQ_KEY", format!("key-{}", key.1));
        match key.1 {
            0 => request = request.with("DELAY", 1),
            1 => request = request.with("TIMER_DELAY_SEC", 3_000),
            _ => {}
        }
        let wall = lone.wall();
        let life = world.incarnation(lone.broker);
        let response = lone.call(request.command()).await?;
        let result = ["msgId", "queueId", "queueOffset"].map(|name| response.ext(name).map(str::to_owned));
        let is_repetition = stored.iter().any(|earlier| earlier.result[0] == result[0]);
        let first = stored.iter().rev().take(config.deduplication_max_keys).find(|earlier| earlier.key == key);
        let age_ms = first.map(|first| wall - first.wall);
        let is_right = match first {
            Some(first) if is_repetition => first.result == result && age_ms <= Some(window_ms + MARGIN_MS),
            Some(_) => age_ms >= Some(window_ms - MARGIN_MS),
            None => !is_repetition,
        };
        if response.code != response::SUCCESS || !is_right {
            let code = response.code;
            let first = first.map(|first| &first.result);
            let finding =
                format!("{key:?} got code {code} and {result:?}; the table should have {first:?}, {age_ms:?} ms old");
            return Err(Violation::new(EXACT, finding));
        }
        sometimes!(is_repetition && first.is_some_and(|first| first.life < life), "a key was known after a restart");
        if !is_repetition {
            stored.push(Stored { key, wall, life, result });
        }
    }
    Ok(())
}
