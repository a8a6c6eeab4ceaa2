//! Members of a group join, leave, reconnect and stop their heartbeats. The broker has to list exactly the living ones, and
//! to notify them of each change and of nothing else.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::small::GetConsumerListByGroupResponseBody;
use metaq::proto::body::{HeartbeatData, ProducerConnection, ProducerData, from_slice};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::peer::{Peer, pull_one, subscriber};
use crate::client::requests::Pull;
use crate::kit::exact::{DISK_SLACK, choices};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

/// Membership and notifications.
pub const HEARTBEATS: Scenario = Scenario {
    name: "member_heartbeats",
    mark: "a member without heartbeats expired while the others stayed",
    story: "members join, leave, reconnect and stop their heartbeats; exactly the living ones are listed and notified",
    draft: |d| {
        d.lan().draw("realTimeNotifyConsumerChange", &[true, true, false]);
        // One more than there are members, for a reconnect: a leaked registration fills the table.
        d.draw("clientsMax", &[MEMBERS + 1, 500_000]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const MEMBERS: usize = 4;
/// It tolerates 13 s for the scan and a slow disk. A leave is checked 4 s later.
const LISTED: &str = "exactly the living members are listed";
/// It tolerates 3 s, or 18 s with `realTimeNotifyConsumerChange=false`.
const NOTIFIED: &str = "members are notified of each change and of nothing else";
/// A client expires this long after its last heartbeat, at the next scan.
const EXPIRY: Duration = Duration::from_secs(120);
const SCAN: Duration = Duration::from_secs(10);
/// How often changes are sent with `realTimeNotifyConsumerChange=false`.
const BATCHED: Duration = Duration::from_secs(15);
const ROUND: Duration = Duration::from_secs(4);
const ROUNDS: u64 = 45;

struct Seat {
    peer: Peer,
    /// When its last heartbeat was sent and answered; `None` while it is no member.
    heartbeat: Option<(Duration, Duration)>,
    period: Duration,
    /// It leaves out subscriptions that did not change (heartbeat v2).
    is_brief: bool,
    topics: Vec<String>,
    notices: Notices,
}

/// The notifications that one member is owed.
#[derive(Default)]
struct Notices {
    /// The first change that it has not heard of.
    owed_since: Option<Duration>,
    last_change: Duration,
    last_look: Duration,
}

impl Notices {
    fn on_change(&mut self, at: Duration) {
        self.owed_since.get_or_insert(at);
        self.last_change = at;
    }

    /// The member read its connection at `now` and found a notification or none. The error says what is wrong.
    fn on_look(&mut self, now: Duration, heard: bool, limit: Duration) -> Result<(), String> {
        let before = std::mem::replace(&mut self.last_look, now);
        match self.owed_since {
            _ if heard && self.last_change + limit < before => {
                Err(format!("was notified after {before:.1?}; the last change was at {:.1?}", self.last_change))
            }
            Some(since) if !heard && since + limit < now => {
                Err(format!("has no notification at {now:.1?} of the change at {since:.1?}"))
            }
            _ => {
                self.owed_since.take_if(|_| heard);
                Ok(())
            }
        }
    }
}

/// Whether a list that was requested and answered at these times may name, or omit, a client with this last heartbeat.
fn is_listed_rightly(
    heartbeat: Option<(Duration, Duration)>,
    (asked, told): (Duration, Duration),
    listed: bool,
) -> bool {
    match heartbeat {
        None => !listed,
        Some((_, answered)) if listed => asked <= answered + EXPIRY + SCAN + DISK_SLACK,
        Some((sent, _)) => told > sent + EXPIRY,
    }
}

struct Group {
    stage: Stage,
    random: Stream,
    seats: Vec<Seat>,
    observer: Peer,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let mut random = choices(&world);
    let seat = |index| Seat {
        peer: stage.peer(&format!("member-{index}")),
        heartbeat: None,
        period: Duration::from_secs(*random.pick(&[30, 30, 100])),
        is_brief: random.chance(500),
        topics: vec![TOPIC.to_owned()],
        notices: Notices::default(),
    };
    let seats = (0..MEMBERS).map(seat).collect();
    let mut group = Group { observer: stage.peer("observer"), stage, random, seats };
    // Member 0 stays for the whole run, and member 1 falls silent. The others come and go.
    for index in 0..3 {
        group.beat(index, true).await?;
    }
    let silent_from = group.random.below(10);
    let per_mille = if group.stage.clients.config.real_time_notify_consumer_change { 400 } else { 200 };
    for round in 0..ROUNDS {
        for index in (0..MEMBERS).filter(|index| *index != 1 || round < silent_from) {
            let seat = &group.seats[index];
            if seat.heartbeat.is_some_and(|(sent, _)| sent + seat.period <= world.now()) {
                group.beat(index, false).await?;
            }
        }
        // Nothing else happens around the expiry, so that only its own notification can tell of it.
        let expires = group.seats[1].heartbeat.is_some_and(|(sent, _)| sent + EXPIRY < world.now() + ROUND);
        if group.random.chance(per_mille) && !expires {
            group.change(round).await?;
        }
        world.sleep(ROUND).await;
        group.look().await?;
    }
    Ok(())
}

impl Group {
    /// Sends a heartbeat; `changes` says that it brings a new member or a new topic.
    async fn beat(&mut self, index: usize, changes: bool) -> Verdict {
        let seat = &mut self.seats[index];
        let world = &self.stage.world;
        let without_sub = seat.is_brief && !changes;
        let topics: Vec<&str> = seat.topics.iter().filter(|_| !without_sub).map(String::as_str).collect();
        let data = HeartbeatData {
            consumer_data_set: vec![subscriber(GROUP, &topics, "*", 1)],
            producer_data_set: vec![ProducerData { group_name: GROUP.to_owned() }],
            heartbeat_fingerprint: if seat.is_brief { seat.topics.len() as i32 } else { 0 },
            without_sub,
            ..HeartbeatData::default()
        };
        let sent = world.now();
        seat.peer.ask(seat.peer.heartbeat(data)).await?;
        seat.heartbeat = Some((sent, world.now()));
        if changes {
            self.changed();
        }
        Ok(())
    }

    fn changed(&mut self) {
        let now = self.stage.world.now();
        self.seats.iter_mut().filter(|seat| seat.heartbeat.is_some()).for_each(|seat| seat.notices.on_change(now));
    }

    async fn change(&mut self, round: u64) -> Verdict {
        let index = self.random.between(2, MEMBERS as u64 - 1) as usize;
        let seat = &mut self.seats[index];
        if seat.heartbeat.is_none() {
            seat.peer = self.stage.peer(&seat.peer.name);
            seat.notices = Notices::default();
            return self.beat(index, true).await;
        }
        match self.random.below(4) {
            0 => {
                seat.topics.push(format!("extra-{round}"));
                return self.beat(index, true).await;
            }
            1 => {
                // The old connection closes after the new one has registered, which must not remove the member.
                let new = self.stage.peer(&seat.peer.name);
                let _old = std::mem::replace(&mut seat.peer, new);
                return self.beat(index, true).await;
            }
            2 => seat.peer.leave(GROUP).await?,
            _ => seat.peer.remote.disconnect(),
        }
        seat.heartbeat = None;
        self.changed();
        Ok(())
    }

    async fn look(&mut self) -> Verdict {
        let world = self.stage.world.clone();
        let mut heard = Vec::new();
        for seat in &mut self.seats {
            heard.push((world.now(), seat.listen(&world).await?));
        }
        let consumers = self.list(request::GET_CONSUMER_LIST_BY_GROUP).await?;
        self.list(request::GET_PRODUCER_CONNECTION_LIST).await?;
        let silent = &mut self.seats[1];
        if silent.heartbeat.take_if(|_| !consumers.contains(&silent.peer.name)).is_some() {
            sometimes!("a member without heartbeats expired while the others stayed");
            self.changed();
        }
        let at_once = self.stage.clients.config.real_time_notify_consumer_change;
        let limit = if at_once { DISK_SLACK } else { BATCHED + DISK_SLACK };
        for (seat, (at, heard)) in self.seats.iter_mut().zip(heard) {
            let Some(heard) = heard.filter(|_| seat.heartbeat.is_some()) else { continue };
            let judged = seat.notices.on_look(at, heard, limit);
            judged.map_err(|what| Violation::new(NOTIFIED, format!("{} {what}", seat.peer.name)))?;
        }
        Ok(())
    }

    /// Requests the group's consumers or producers, and checks the list.
    async fn list(&mut self, code: i32) -> Result<BTreeSet<String>, Violation> {
        let world = &self.stage.world;
        let of_consumers = code == request::GET_CONSUMER_LIST_BY_GROUP;
        let role = if of_consumers { "consumerGroup" } else { "producerGroup" };
        let asked = world.now();
        let body = self.observer.call(Command::request(code).with(role, GROUP)).await?.body;
        // A group without members is answered with an error and no body.
        let listed: BTreeSet<String> = if of_consumers {
            let list = from_slice::<GetConsumerListByGroupResponseBody>(&body);
            list.into_iter().flat_map(|list| list.consumer_id_list).collect()
        } else {
            let list = from_slice::<ProducerConnection>(&body);
            list.into_iter().flat_map(|list| list.connection_set).map(|one| one.client_id).collect()
        };
        for Seat { peer, heartbeat, .. } in &self.seats {
            if !is_listed_rightly(*heartbeat, (asked, world.now()), listed.contains(&peer.name)) {
                let state = heartbeat.map_or("is gone".into(), |(sent, _)| format!("sent a heartbeat at {sent:.1?}"));
                let finding =
                    format!("broker-0 lists {listed:?} in {role} {GROUP} at {asked:.1?}; {} {state}", peer.name);
                return Err(Violation::new(LISTED, finding));
            }
        }
        Ok(listed)
    }
}

impl Seat {
    /// Pulls by the registered subscription and says whether a notification came before the response. `None` if it is no
    /// member, or may have expired. A pull is no heartbeat.
    async fn listen(&mut self, world: &World) -> Result<Option<bool>, Violation> {
        let Some((sent, _)) = self.heartbeat else { return Ok(None) };
        match self.peer.pull(Pull { tags: None, ..pull_one(GROUP, 0, 0) }).await {
            Ok(pulled) if pulled.code == response::PULL_NOT_FOUND => {
                Ok(Some(self.peer.remote.take_requests().contains(&request::NOTIFY_CONSUMER_IDS_CHANGED)))
            }
            _ if world.now() > sent + EXPIRY => Ok(None),
            other => {
                let finding = format!("{} sent a heartbeat at {sent:.1?}, and its pull got {other:?}", self.peer.name);
                Err(Violation::new(LISTED, finding))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn a_client_is_listed_until_it_expires_and_no_longer() {
        let right = |at, listed| is_listed_rightly(Some((s(10), s(11))), (s(at), s(at)), listed);
        assert!(right(12, true) && right(140, true) && right(131, false) && right(200, false));
        assert!(!right(12, false) && !right(130, false) && !right(145, true));
        assert!(is_listed_rightly(None, (s(1), s(1)), false) && !is_listed_rightly(None, (s(1), s(1)), true));
    }

    #[test]
    fn a_notification_is_neither_late_nor_needless() {
        let judge = |looks: &[(u64, bool)]| {
            let mut notices = Notices::default();
            notices.on_change(s(10));
            looks.iter().all(|(at, heard)| notices.on_look(s(*at), *heard, s(3)).is_ok())
        };
        assert!(judge(&[(14, true), (18, false)]) && judge(&[(12, false), (16, true)]));
        assert!(!judge(&[(14, false)]) && !judge(&[(14, true), (18, true)]));
    }
}
