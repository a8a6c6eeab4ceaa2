//! The registry of consume queues.

use std::sync::{Arc, Barrier};

use crate::proto::PhysicalOffset;
use crate::store::QueueEntry;
use crate::store::old_ends::{OldEnd, OldEnds};
use crate::store::queues::Queues;

/// Queue `T/0` was deleted with five messages.
fn after_deletion() -> Queues {
    let queues = Queues::new(usize::MAX, OldEnds::default());
    queues.note_end("T", 0, OldEnd { next: 5, position: 500 });
    queues
}

#[test]
fn the_handle_of_a_queue_at_an_old_end_gets_the_new_messages_or_counts_as_deleted() {
    let queues = after_deletion();
    let outdated = queues.get("T", 0).unwrap();
    queues.note_end("T", 0, OldEnd { next: 6, position: 600 });
    assert!(outdated.is_deleted());
    let current = queues.get("T", 0).unwrap();
    assert!(Arc::ptr_eq(&current, &queues.get_or_create("T", 0).unwrap()));
}

#[test]
fn a_queue_whose_messages_have_expired_leaves_its_end_too() {
    let queues = after_deletion();
    queues.get_or_create("T", 0).unwrap().begin_at(9);
    queues.remove("T", 4096, |_| true);
    assert_eq!(queues.get("T", 0).unwrap().next(), 9);
}

#[test]
fn a_deleted_record_proves_an_end_only_if_the_log_before_it_has_room_for_its_offset() {
    let queues = Queues::new(usize::MAX, OldEnds::default());
    for (number, at) in [(0, 0), (9, 100)] {
        let entry = QueueEntry { physical: PhysicalOffset(at), size: 100, tags_code: 0 };
        queues.note_deleted_record("T", 0, number, &entry);
        assert_eq!(queues.end_of("T", 0), Some(OldEnd { next: 1, position: 100 }));
    }
}

#[test]
fn threads_that_create_a_queue_at_once_get_the_same() {
    let queues = Queues::new(usize::MAX, OldEnds::default());
    let start = Barrier::new(4);
    let create = || {
        start.wait();
        Vec::from_iter((0..10_000).map(|id| queues.get_or_create("T", id).unwrap().serial()))
    };
    let serials = std::thread::scope(|scope| [(); 4].map(|()| scope.spawn(create)).map(|it| it.join().unwrap()));
    assert!(serials.iter().all(|it| *it == serials[0]));
}
