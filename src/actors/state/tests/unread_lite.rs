//! Which segments a lite group holds (INV-RET-3).

use super::Master;
use crate::actors::state::UnreadLite;
use crate::broker::pop::Incarnation;
use crate::config::broker::BrokerConfig;
use crate::store::testing::SEGMENT;

impl Master {
    /// Moves the group `web` to an offset of a lite topic.
    fn move_in(&self, name: &str, offset: u64) {
        let topic = self.log.store.lite.incarnation("Chat", name).unwrap();
        let incarnation = Incarnation { id: topic.id, name: topic.name };
        let ledgers = &self.tables.ledgers;
        ledgers.settle(|book| book.move_in_incarnation(&"web".into(), &topic.parent, incarnation, offset)).unwrap();
    }

    /// The number of the segment that the group holds.
    fn held(&self, searches: &mut UnreadLite, is_decisive: bool) -> Option<u64> {
        let store = &self.log.store;
        searches.holds(&self.tables, store, store.end().0, is_decisive).pop().map(|hold| hold.position.0 / SEGMENT)
    }
}

#[test]
fn a_lite_group_holds_the_whole_log_until_the_ledgers_are_loaded() {
    let master = Master::starting(BrokerConfig::default(), &["T", "Chat/a"]).with_lite_group();
    assert_eq!(master.held(&mut UnreadLite::default(), true), Some(0));
}

#[test]
fn a_lite_groups_hold_moves_on_with_its_oldest_unfinished_message() {
    let master = Master::of(&["Chat/a", "Chat/b", "Chat/a", "Chat/b"]).with_lite_group();
    let searches = &mut UnreadLite::default();
    assert_eq!(master.held(searches, false), Some(0));
    for (name, offset, held) in [("a", 1, Some(1)), ("b", 1, Some(2)), ("a", 2, Some(3)), ("b", 2, None)] {
        master.move_in(name, offset);
        assert_eq!(master.held(searches, false), held, "at {offset} of {name}");
    }
}

#[test]
fn a_deletion_spares_what_a_lite_group_has_gone_back_to_since_the_last_search() {
    let master = Master::of(&["Chat/a", "Chat/b"]).with_lite_group();
    let searches = &mut UnreadLite::default();
    master.move_in("a", 1);
    master.move_in("b", 1);
    assert_eq!(master.held(searches, true), None);
    for (name, held) in [("b", 1), ("a", 0)] {
        master.move_in(name, 0);
        assert_eq!(master.held(searches, true), Some(held));
    }
}

#[test]
fn a_lite_group_whose_message_is_deleted_holds_the_next_one_and_nothing_before_it() {
    let mut master = Master::of(&["Chat/a", "T", "Chat/a"]).with_lite_group();
    let searches = &mut UnreadLite::default();
    assert_eq!(master.held(searches, true), Some(0));
    master.log.delete_oldest();
    assert_eq!(master.held(searches, true), Some(2));
    master.log.delete_oldest();
    assert_eq!(master.held(&mut UnreadLite::default(), true), Some(2), "also as the log's first message");
}
