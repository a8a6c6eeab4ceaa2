use std::net::SocketAddr;

use super::*;
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Millis;
use crate::frontend::grpc::receive::rules::attempts::{Attempts, Command, Event};
use crate::frontend::grpc::receive::rules::lost_attempts::{ATTEMPTS_MAX, LostAttempts};

const NOW: Millis = Millis(1_000_000);

fn peer(port: u16) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], port))
}

fn repeat(id: &str) -> Command {
    Command::Repeat(id.into())
}

/// The attempts `first` and `second`, lost at broker `a`.
fn two_lost() -> LostAttempts {
    let mut lost = LostAttempts::default();
    for id in ["first", "second", "first"] {
        lost.note(&source("a"), id, peer(1), NOW);
    }
    lost
}

#[test]
fn lost_attempts_are_repeated_until_one_delivers_or_fails() {
    let source = source("a");
    let none = || Err(no_message());
    // The results of the attempts, the commands, what stays lost, and the attempt whose batch the client got.
    for (results, expected, still_lost, substitute) in [
        (vec![Ok(())], vec![repeat("first")], vec!["second"], Some("first")),
        (vec![Err(failure())], vec![repeat("first")], vec!["second", "first"], None),
        (vec![none(), Ok(())], vec![repeat("first"), repeat("second")], vec![], Some("second")),
        (vec![none(), none(), Ok(())], vec![repeat("first"), repeat("second"), Command::AttemptOwn], vec![], None),
        (vec![none(), none(), none()], vec![repeat("first"), repeat("second"), Command::AttemptOwn], vec![], None),
    ] {
        let mut lost = two_lost();
        let mut attempts = Attempts::new(&source, Some("own"), peer(1));
        let mut commands = vec![attempts.on(Event::Began, &mut lost, NOW)];
        for result in &results {
            commands.push(attempts.on(Event::Ended(result.clone()), &mut lost, NOW));
        }
        assert_eq!(commands.pop(), results.last().cloned().map(Command::Finish));
        assert_eq!(commands, expected);
        assert_eq!(lost.at(&source, NOW), still_lost, "{results:?}");
        assert_eq!(lost.substitute_of(&source, "own").as_deref(), substitute, "{results:?}");
    }
}

#[test]
fn an_attempt_is_repeated_only_at_its_source_on_its_connection_and_while_its_leases_last() {
    let expiry = NOW.plus(HELD_AFTER_LOSS_MS as i64);
    for (source, peer, now, expected) in [
        (source("a"), peer(1), expiry.plus(-1), repeat("first")),
        (source("a"), peer(1), expiry, Command::AttemptOwn),
        (source("a"), peer(2), NOW, Command::AttemptOwn),
        (source("b"), peer(1), NOW, Command::AttemptOwn),
        (Source::new("other", "topic", "a"), peer(1), NOW, Command::AttemptOwn),
    ] {
        let command = Attempts::new(&source, None, peer).on(Event::Began, &mut two_lost(), now);
        assert_eq!(command, expected, "{source:?} {peer} {now:?}");
    }
}

#[test]
fn two_receives_never_repeat_the_same_attempt() {
    let source = source("a");
    let mut lost = two_lost();
    let mut one = Attempts::new(&source, None, peer(1));
    let mut other = Attempts::new(&source, None, peer(1));
    assert_eq!(one.on(Event::Began, &mut lost, NOW), repeat("first"));
    assert_eq!(other.on(Event::Began, &mut lost, NOW), repeat("second"));
    assert_eq!(one.on(Event::Ended(Err(no_message())), &mut lost, NOW), Command::AttemptOwn);
}

#[test]
fn a_repeated_id_leads_to_the_batch_that_was_served_for_it() {
    let mut lost = LostAttempts::default();
    let a = source("a");
    lost.substitute(&a, Some("own"), "first");
    lost.substitute(&a, Some("first"), "second");
    assert_eq!(lost.substitute_of(&a, "own").as_deref(), Some("second"));
    lost.cancel_substitute(&a, Some("first"), "second");
    assert_eq!(lost.substitute_of(&a, "own").as_deref(), Some("first"));
    assert_eq!(lost.substitute_of(&source("b"), "own"), None);
}

#[test]
fn a_client_remembers_a_bounded_number_of_attempts() {
    let mut lost = LostAttempts::default();
    let a = source("a");
    for number in 0..=ATTEMPTS_MAX {
        lost.note(&a, &number.to_string(), peer(1), NOW);
        lost.substitute(&a, Some(&number.to_string()), "lost");
    }
    assert_eq!(lost.at(&a, NOW).len(), ATTEMPTS_MAX);
    assert_eq!(["0", "1"].map(|id| lost.substitute_of(&a, id).is_some()), [false, true]);
}
