//! Tests alternating large and small writes. The store fills the commit log's pages with zeros ahead of its writes, in
//! chunks whose size depends on the size of those writes. The scenarios' logs are too short to cover this.

use metaq::store::{FlushMode, Opened, StoreOptions, open};

use crate::scenarios::store::store_crash::read_one;
use crate::small_store::{self, KEY, append};
use crate::testing::simulate;

fn options() -> StoreOptions {
    let mut options = small_store::options();
    options.segment_size = 5 << 20;
    options.max_message_size = 1 << 20;
    options.flush = FlushMode::Async;
    options
}

/// The body length of a message. Large and small bodies alternate.
fn len(message: u64) -> usize {
    [256 << 10, 100][message as usize % 2]
}

/// Besides this test's assertions, the simulated disk asserts that the store never writes zeros ahead over an existing
/// record, or beyond the end of the file.
#[test]
fn synced_messages_survive_a_truncation_and_a_power_cut() {
    simulate(1, |world| async move {
        let node = world.add_node("broker");
        let env = world.env(node);
        let Opened { mut writer, .. } = open(&env, options()).await.unwrap();

        let mut ends = Vec::new();
        for message in 0..37 {
            ends.push(append(&env, &mut writer, message, len(message), KEY).await.unwrap().end);
        }
        writer.unconfirm(ends[33]).unwrap();
        writer.truncate(ends[33]).await.unwrap();
        writer.set_confirm_limit(None);
        for message in 34..42 {
            append(&env, &mut writer, message, len(message), KEY).await.unwrap();
        }
        let sync = writer.start_sync().expect("something to sync");
        writer.finish_sync(sync.await).unwrap();

        world.power_cut(node);
        world.restart(node);
        let Opened { store, .. } = open(&world.env(node), options()).await.unwrap();
        for message in 0..42 {
            assert_eq!(read_one(&store, 0, message).unwrap(), Some((message, message)));
        }
        assert_eq!(read_one(&store, 0, 42).unwrap(), None);
    });
}
