//! Tests the model's rules for snapshots of a server's state. Each rule gets a history that it must reject, and the
//! nearest one that it must allow.

use serde_json::{Value, json};

use super::archive::{RESTORED, Record, Records, SAME};
use super::rights::{Entry, User};
use super::*;
use crate::world::{NodeId, Verdict};

const TOPIC: Name = Name { broker: 0, name: "apples" };
const GROUP: Name = Name { broker: 0, name: "pullers" };
const NODE: NodeId = NodeId(1);
const MASTER: Server = Server::Master(0, NODE);
const COPY: Server = Server::Restored(0);

fn next(model: &mut Model) -> Call {
    model.instant(Duration::ZERO)
}

fn set(model: &mut Model, fact: Fact, value: i64) -> Call {
    let call = next(model);
    model.write(&call, fact, exactly(value), Hold::Saved);
    call
}

/// A model in which messages 0 and 1 were acknowledged at the queue offsets 0 and 1, and at the log positions 0 and
/// 100.
fn with_two_messages() -> Model {
    let mut model = Model::default();
    for offset in 0..2 {
        let call = next(&mut model).id;
        let places = vec![Place { broker: 0, queue: 0, offset }];
        let sent = Sent { call, broker: Some(0), places, position: Some(100 * offset), ..Sent::default() };
        model.messages.insert((TOPIC.name, offset), sent);
    }
    model
}

fn reading(server: Server, table: Table, key: &str, value: Value) -> Reading {
    Reading { rows: [((table, key.to_owned()), value)].into(), ..Reading::new(server) }
}

fn rejecter(verdict: Verdict) -> Option<&'static str> {
    verdict.err().map(|violation| violation.checker)
}

fn judge(model: &mut Model, reading: &Reading) -> Option<&'static str> {
    let read = next(model);
    rejecter(model.saw_all(&read, reading, false))
}

#[test]
fn each_fact_has_to_be_in_its_row() {
    let right = json!({ "policies": [{ "entries": [{ "resource": "Topic:apples", "decision": "Allow" }] }] });
    for (fact, table, key, row) in [
        (Fact::Queues(TOPIC), Table::Topics, "apples", json!({ "writeQueueNums": 1 })),
        (Fact::RefusesSends(TOPIC), Table::Topics, "apples", json!({ "perm": 4 })),
        (Fact::RefusesReads(TOPIC), Table::Topics, "apples", json!({ "perm": 2 })),
        (Fact::Retention(TOPIC), Table::Topics, "apples", json!({ "attributes": { "reserve.time": "1" } })),
        (Fact::Retries(GROUP), Table::Groups, "pullers", json!({ "retryMaxTimes": 1 })),
        (Fact::IsDisabled(GROUP), Table::Groups, "pullers", json!({ "consumeEnable": false })),
        (Fact::IsPaused(GROUP), Table::Groups, "pullers", json!({ "attributes": { "paused": "true" } })),
        (Fact::Rate(GROUP), Table::Groups, "pullers", json!({ "attributes": { "rate": "1" } })),
        (Fact::IsBanned(GROUP, "apples"), Table::Bans, "pullers apples", json!(4)),
        (Fact::Pops(GROUP, "apples"), Table::Modes, "apples pullers", json!({ "mode": "POP" })),
        (Fact::Offset(GROUP, "apples", 2), Table::Offsets, "apples@pullers 2", json!(1)),
        (Fact::Member(0, "ann".into()), Table::Members, "ann", json!({})),
        (Fact::IsDrained(0), Table::Settings, "brokerPermission", json!("4")),
        (Fact::Setting(NODE), Table::Settings, "popOpenMax", json!("700001")),
        (Fact::Right(TOPIC), Table::Users, "tenant", right),
        (Fact::SendRate(0), Table::Users, "tenant", json!({ "limits": { "sendRate": 1 } })),
        (Fact::Entry(NODE), Table::Entries, "key", json!("1")),
    ] {
        let server = if table == Table::Entries { Server::NameServer(NODE) } else { MASTER };
        let shown = reading(server, table, key, row);
        let model = &mut Model::default();
        model.declare(fact.clone());
        assert_eq!(judge(model, &shown), Some(FACTS), "nobody has written {fact:?}");
        set(model, fact.clone(), 1);
        assert_eq!(judge(model, &shown), None, "{fact:?}");
        assert_eq!(judge(model, &Reading::new(server)), Some(FACTS), "{fact:?} is lost");
        assert_eq!(judge(model, &Reading::new(Server::Master(1, NodeId(2)))), None, "{fact:?} is another's");
    }
}

#[test]
fn a_lock_is_listed_while_it_is_trusted_and_not_after_its_unlock() {
    let model = &mut Model::default();
    let claim = Fact::Claim(TOPIC, 1, "ann".into());
    let held = reading(MASTER, Table::Locks, "lockers ann apples", json!([1]));
    let free = Reading::new(MASTER);
    set(model, claim.clone(), 1);
    assert_eq!([judge(model, &held), judge(model, &free)], [None, Some(LOCKS)]);
    assert_eq!(judge(model, &Reading { lacks_holders: true, ..free.clone() }), None);
    model.instant(Duration::from_secs(31));
    assert_eq!(judge(model, &free), None);
    set(model, claim, 0);
    assert_eq!([judge(model, &held), judge(model, &free)], [Some(FACTS), None]);
}

#[test]
fn a_user_is_listed_with_its_status_and_its_rules_until_it_is_deleted() {
    let model = &mut Model::default();
    let entry = Entry { is_custom: true, resource: "Topic:a", actions: &["Pub"], allows: true, from: None };
    let listed = |status: &str, allows| {
        let policy = Entry { allows, ..entry.clone() }.to_policy();
        reading(MASTER, Table::Users, "ann", json!({ "userStatus": status, "policies": [policy] }))
    };
    let readings = [listed("enable", true), listed("disable", true), listed("enable", false), Reading::new(MASTER)];
    for (secrets, allowed) in [(vec!["s".to_owned()], 0), (Vec::new(), 3)] {
        let call = next(model);
        model.write_user(
            &call,
            0,
            &User { name: "ann".into(), secrets, entries: vec![entry.clone()], ..User::default() },
        );
        assert_eq!(Vec::from_iter((0..4).filter(|index| judge(model, &readings[*index]).is_none())), [allowed]);
    }
}

#[test]
fn a_queue_ends_behind_its_last_message() {
    let model = &mut with_two_messages();
    let verdicts = [1, 2, 3].map(|end| judge(model, &reading(MASTER, Table::Ends, "apples 0", json!(end))));
    assert_eq!(verdicts, [Some(KEPT), None, Some(SHOWN)]);
}

#[test]
fn a_hand_over_keeps_rows_that_the_model_does_not_know() {
    let compare = |model: &mut Model, table, server, new: Value| {
        let before = (next(model), reading(MASTER, table, "apples", json!(5)));
        let after = (next(model), reading(server, table, "apples", new));
        rejecter(model.saw_hand_over(&before, &after))
    };
    let model = &mut Model::default();
    for table in [Table::Topics, Table::Groups, Table::Bans, Table::Modes, Table::Users, Table::Settings, Table::Ends] {
        let verdicts = [json!(5), json!(4), Value::Null].map(|new| compare(model, table, MASTER, new));
        assert_eq!(verdicts, [None, Some(UNCHANGED), Some(UNCHANGED)], "{table:?}");
    }
    assert_eq!(compare(model, Table::Ends, MASTER, json!(6)), None);
    assert_eq!(compare(model, Table::Settings, Server::Master(0, NodeId(2)), json!(4)), None);

    let unanswered = set(model, Fact::Queues(TOPIC), 4);
    model.calls[unanswered.id].ended = NEVER;
    assert_eq!(compare(model, Table::Topics, MASTER, json!(4)), None);
    assert_eq!(compare(model, Table::Groups, MASTER, json!(4)), Some(UNCHANGED));
    for (outcome, verdict) in [(Outcome::Unknown, None), (Outcome::Done, Some(UNCHANGED))] {
        model.calls[unanswered.id] = Call { outcome, ..unanswered };
        assert_eq!(compare(model, Table::Topics, MASTER, json!(4)), verdict);
    }
}

#[test]
fn only_another_machine_may_be_behind_with_transactions_and_delays() {
    let model = &mut Model::default();
    for (table, key, at_another) in [
        (Table::Offsets, "RMQ_SYS_TRANS_HALF_TOPIC@CID_RMQ_SYS_TRANS 0", None),
        (Table::DelayProgress, "1", None),
        (Table::Offsets, "apples@pullers 0", Some(UNCHANGED)),
    ] {
        let before = (next(model), reading(MASTER, table, key, json!(5)));
        let verdicts = [MASTER, Server::Master(0, NodeId(2))].map(|server| {
            let after = (next(model), reading(server, table, key, json!(4)));
            rejecter(model.saw_hand_over(&before, &after))
        });
        assert_eq!(verdicts, [Some(UNCHANGED), at_another], "{key}");
    }
}

#[test]
fn a_flushed_backup_has_the_length_of_every_queue_that_was_not_deleted() {
    let model = &mut Model::default();
    let flush = next(model);
    let before = reading(MASTER, Table::Ends, "unknown 0", json!(2));
    let compare = |restored: &Reading| rejecter(model.saw_flushed_backup(&flush, &before, restored));
    assert_eq!(compare(&reading(COPY, Table::Ends, "unknown 0", json!(2))), None);
    let mut emptied = reading(COPY, Table::Ends, "unknown 0", json!(0));
    assert_eq!(compare(&emptied), Some(RESTORED));
    emptied.rows.insert((Table::Deletions, "unknown".to_owned()), json!(700));
    assert_eq!(compare(&emptied), None);
}

#[test]
fn an_older_backup_has_the_offsets_below_its_end() {
    let model = &mut with_two_messages();
    let read = next(model);
    let restored = reading(COPY, Table::Ends, "apples 0", json!(1));
    assert_eq!(
        [100, 101].map(|end| rejecter(model.saw_backup(&read, &restored, &[TOPIC], end))),
        [None, Some(RESTORED)]
    );
}

fn records(offsets: &[u64], checksum: u32) -> Records {
    offsets.iter().map(|offset| (*offset, Record { message: Some(*offset), checksum })).collect()
}

#[test]
fn a_whole_queue_has_no_loss_no_gap_and_nothing_deleted() {
    let is_allowed = |model: &mut Model, offsets: &[u64], log_end| {
        let read = next(model);
        model.saw_queue(&read, (TOPIC, 0), &records(offsets, 0), log_end).is_ok()
    };
    let model = &mut with_two_messages();
    assert!(is_allowed(model, &[0, 1], u64::MAX));
    assert!(is_allowed(model, &[0], 100));
    assert!(!is_allowed(model, &[0], 101));
    assert!(!is_allowed(model, &[1], 0));
    set(model, Fact::Deletion(TOPIC), ABSENT);
    assert!(is_allowed(model, &[], u64::MAX));
    assert!(!is_allowed(model, &[0], u64::MAX));
}

#[test]
fn a_queue_begins_above_0_only_after_a_deletion_and_without_a_gap() {
    let origins = |model: &mut Model| {
        let read = next(model);
        [0, 2, 3].map(|origin| model.saw_origin(&read, TOPIC, 0, origin).is_ok())
    };
    let model = &mut with_two_messages();
    assert_eq!(origins(model), [true, false, false]);
    set(model, Fact::Deletion(TOPIC), ABSENT);
    assert_eq!(origins(model), [true, true, false]);
}

#[test]
fn a_record_keeps_its_bytes() {
    let model = &mut Model::default();
    let verdicts = [7, 7, 8].map(|checksum| {
        let read = next(model);
        rejecter(model.saw_records(&read, (TOPIC, 0), &records(&[0], checksum)))
    });
    assert_eq!(verdicts, [None, None, Some(SAME)]);
}

#[test]
fn an_update_creates_no_row_and_an_init_deletes_none() {
    let model = &mut Model::default();
    let fact = Fact::Retention(TOPIC);
    let source = Fact::Retention(Name { broker: 1, ..TOPIC });
    let values = |model: &mut Model| {
        let read = next(model);
        model.values(&fact, &read)
    };
    for (edit, has_succeeded, allowed) in [
        (Edit::Update(1), true, exactly(ABSENT)),
        (Edit::Put(2), false, ANY),
        (Edit::Delete, true, exactly(ABSENT)),
        (Edit::Put(3), true, exactly(3)),
        (Edit::Update(4), true, exactly(4)),
    ] {
        model.on_edit(Duration::ZERO, fact.clone(), edit, has_succeeded);
        assert_eq!(values(model), [allowed], "{edit:?}");
    }
    for (at_source, allowed) in [(ABSENT, 4), (5, 5)] {
        set(model, source.clone(), at_source);
        model.on_init(Duration::ZERO, fact.clone(), &source, true);
        assert_eq!(values(model), [exactly(allowed)]);
    }
}
