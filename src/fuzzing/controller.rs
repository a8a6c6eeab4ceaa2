//! Fuzz checks for the bodies of a controller's requests and responses.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::actors::controller::fuzzing as raft;
use crate::controller::{Change, Groups, Judge, Ordered, TICK_MS};
use crate::env::{Canaries, Millis};
use crate::proto::controller::{ControllerChange, Group, Heartbeat, HeartbeatAnswer, MasterRequest, Order, Overview};

/// Short, so that a few lines reach an adoption and an election.
const TIMEOUT_MS: u64 = 4 * TICK_MS;
const DRAWN: u64 = 0x1234_5678_9abc_def0;

/// Lines that each hold a word for the kind of body, a space and the body. A leader handles one in each tick.
pub fn controller(bytes: &[u8]) -> bool {
    let now = Millis(0);
    let mut leader = Leader { judge: Judge::new(TIMEOUT_MS, Canaries::default(), now), groups: Groups::default(), now };
    let mut is_valid = true;
    for line in bytes.trim_ascii_end().split(|byte| *byte == b'\n') {
        is_valid &= leader.on_line(line).is_some();
        leader.on_tick();
    }
    let mut overview = Overview::default();
    overview.groups.extend(leader.judge.reports(&leader.groups, leader.now));
    assert_round_trip(&overview);
    is_valid
}

/// A controller whose proposals are committed at once.
struct Leader {
    judge: Judge,
    groups: Groups,
    now: Millis,
}

impl Leader {
    fn on_line(&mut self, line: &[u8]) -> Option<()> {
        let (kind, body) = line.split_at(memchr::memchr(b' ', line)?);
        match kind {
            b"heartbeat" => self.on_heartbeat(&decode(body)?),
            b"request" => self.on_request(&decode(body)?),
            b"order" => self.on_order(&decode(body)?),
            b"call" => raft::call(body, &mut self.groups),
            b"reply" => raft::reply(body),
            b"answer" => decode::<HeartbeatAnswer>(body).map(drop),
            b"group" => decode::<Group>(body).map(drop),
            b"overview" => decode::<Overview>(body).map(drop),
            b"controllers" => decode::<ControllerChange>(body).map(drop),
            _ => None,
        }
    }

    fn on_heartbeat(&mut self, heartbeat: &Heartbeat) -> Option<()> {
        let connection = heartbeat.store;
        self.judge.on_heartbeat(connection, heartbeat, self.now).ok()?;
        assert_round_trip(&self.judge.answer(&self.groups, heartbeat, true, self.now));
        Some(())
    }

    fn on_request(&mut self, request: &MasterRequest) -> Option<()> {
        match self.judge.on_request(&self.groups, request, self.now).ok()? {
            Some(change) => self.commit(&change),
            None => Some(()),
        }
    }

    fn on_order(&mut self, order: &Order) -> Option<()> {
        match self.judge.on_order(&self.groups, order, self.now, DRAWN).ok()? {
            Ordered::Propose(change) | Ordered::First(change) => self.commit(&change),
            Ordered::Await { .. } => Some(()),
        }
    }

    fn on_tick(&mut self) {
        self.now = self.now.plus(TICK_MS as i64);
        self.judge.on_tick(&self.groups, self.now);
        let decide = |name| self.judge.decide(&self.groups, name, self.now, DRAWN);
        let changes: Vec<_> = self.judge.names().filter_map(decide).collect();
        for change in &changes {
            self.commit(change);
        }
    }

    fn commit(&mut self, change: &Change) -> Option<()> {
        let before = self.groups.clone();
        let outcome = self.groups.apply(change, &Canaries::default());
        assert!(outcome.is_ok() || self.groups == before, "a refused change has altered the groups");
        outcome.ok()
    }
}

fn decode<T: Serialize + DeserializeOwned + PartialEq + Debug>(body: &[u8]) -> Option<T> {
    serde_json::from_slice(body).ok().inspect(assert_round_trip)
}

fn assert_round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) {
    let json = serde_json::to_vec(value).expect("a body can be encoded");
    assert_eq!(serde_json::from_slice::<T>(&json).ok().as_ref(), Some(value));
}
