//! `delayOffset.json`, from which a start after a crash searches the log for deliveries.

use std::path::Path;

use metaq::env::Env;
use metaq::proto::body::{DelayOffsetSerializeWrapper, from_slice, to_vec};

use crate::support::{Broker, eventually};

const FILE: &str = "config/delayOffset.json";

fn saved(root: &Path) -> Option<DelayOffsetSerializeWrapper> {
    from_slice(&std::fs::read(root.join(FILE)).ok()?).ok()
}

#[tokio::test]
async fn a_running_broker_saves_its_deliveries_and_a_position_within_its_log() {
    let mut broker = Broker::start("messageDelayLevel=1s\nflushDelayOffsetInterval=100\n").await;
    broker.client().await.send("Orders", "a", &[("DELAY", "1")]).await;
    eventually(async || saved(broker.directory()).is_some_and(|it| it.offset_table.get(&1) == Some(&1))).await;

    // An Apache broker saves no position, and a truncation can leave one beyond the log.
    for counted_to in [None, Some(1 << 40)] {
        let change = async |_: &Env, root: &Path| {
            let progress = DelayOffsetSerializeWrapper { counted_to, ..saved(root).unwrap() };
            std::fs::write(root.join(FILE), to_vec(&progress)).unwrap();
        };
        broker = broker.restarted_after(change).await;
        let is_within_log = |position: u64| position <= broker.backend().log.store.end().0;
        eventually(async || saved(broker.directory()).and_then(|it| it.counted_to).is_some_and(is_within_log)).await;
    }
}
