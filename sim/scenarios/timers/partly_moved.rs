//! INV-DLY-1 when retention moves only the older part of a delay level to the timer.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use crate::checkers::Violation;
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::payload::message_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::STORE;
use crate::world::{Verdict, World};

pub const SCENARIO: Scenario = Scenario {
    name: "delays_partly_moved",
    mark: "a delay level was split between the timer and itself",
    story: "a segment expires under the older messages of a delay level, which move to the timer; the younger ones do not \
            overtake them",
    draft: |d| {
        d.lan().set("messageDelayLevel", "70m").set("fileReservedTime", 1).set("cleanResourceInterval", 1_000);
        d.set("deleteWhen", (0..24).map(|hour| hour.to_string()).collect::<Vec<_>>().join(";"));
        d.set("mappedFileSizeCommitLog", 32 << 10);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const MINUTE_MS: i64 = 60_000;
const IN_ORDER: &str = "due messages keep their order";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut lone = LoneBroker::start(&world, &plan).await;
    let mut random = world.random("partly moved");
    let broker = lone.broker;
    let began = lone.wall();
    let segments = || world.disk(broker).peek_names(&Path::new(STORE).join("commitlog"));
    let set_clock = |lone: &LoneBroker, after_ms: i64| world.shift_clock(broker, began + after_ms - lone.wall());

    // Fifteen of these fill the first segment.
    let mut sent = Vec::new();
    for _ in 0..random.between(16, 19) {
        let request = Request { queue: 0, bytes: 2_000, ..Request::new(&world) }.with("DELAY", 1);
        lone.cluster.ask(0, request.command()).await?;
        sent.push(request.message);
        world.sleep(Duration::from_millis(random.below(40))).await;
    }
    // A later write keeps the second segment young.
    set_clock(&lone, 30 * MINUTE_MS);
    lone.cluster.ask(0, Request { queue: 1, ..Request::new(&world) }.command()).await?;
    let before = segments();
    set_clock(&lone, 62 * MINUTE_MS);
    world.sleep(Duration::from_secs(30)).await;
    sometimes!(segments().first() == before.get(1), "a delay level was split between the timer and itself");

    set_clock(&lone, 70 * MINUTE_MS - 5_000);
    world.sleep(Duration::from_secs(15)).await;
    let mut delivered = Vec::new();
    let whole = |what| Violation::new("messages arrive whole", what);
    lone.read(0, &mut 0, |record| message_of(&record).map(|message| delivered.push(message)).map_err(whole)).await?;
    if delivered != sent {
        return Err(Violation::new(IN_ORDER, format!("one level got {sent:?} and delivered {delivered:?}")));
    }
    Ok(())
}
