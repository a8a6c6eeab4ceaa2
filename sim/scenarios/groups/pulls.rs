//! Pulls, judged request by request: what they return, how long they are held, and what wakes them.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{join, join3};
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::body::{ConsumeType, ConsumerData, HeartbeatData, SubscriptionGroupConfig};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::peer::{Peer, Pulled, pull_one, subscriber};
use crate::client::requests::{self, Pull};
use crate::kit::exact::choices;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

/// Long polling to the millisecond.
pub const PULLS: Scenario = Scenario {
    name: "held_pulls",
    mark: "a held pull stayed held behind a message of another tag",
    story: "no fault: pulls with tags are held until a matching message comes or their time is up, and no longer",
    draft: |d| {
        d.lan().flush(&[SyncFlush, AsyncFlush]).draw("longPollingEnable", &[true, true, false]);
        d.draw("shortPollingTimeMills", &[8_000, 11_000]);
        // As many as are held at a time: a leaked entry fills the table.
        d.draw("parkedPullsMax", &[2, 100_000]);
        for switch in ["litePullMessageEnable", "rejectPullConsumerEnable", "autoCreateSubscriptionGroup"] {
            d.draw(switch, &[true, false]);
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// It tolerates 250 ms.
const HELD: &str = "a pull is held until a match or its deadline";
/// A response may be shorter than asked.
const READS: &str = "a pull returns exactly the matching messages";
const ALLOWED: &str = "groups and pulls are refused exactly as configured";
/// Member 0 subscribes to the first tag, member 1 to the second.
const TAGS: [&str; 2] = ["a", "b"];
/// The members' groups. In one group, neither would pass over the other's tag.
const GROUPS: [&str; 2] = [GROUP, "others"];
const KEPT: &str = "a pull skips no message that another member wants";
/// How often a pull that stands before such a message reads again.
const RECHECK: Duration = Duration::from_secs(1);
/// A round trip on a good network, with its rare slow packets.
const ROUND_TRIP: Duration = Duration::from_millis(250);

struct Pulls {
    stage: Stage,
    random: Stream,
    members: [Peer; 2],
    producer: Peer,
    /// Number and tag of each message in queue 0.
    stored: Vec<(u64, &'static str)>,
    /// Of the members' subscriptions.
    version: i64,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let members = ["member-0", "member-1"].map(|name| stage.peer(name));
    let producer = stage.peer("producer");
    let mut pulls = Pulls { stage, random: choices(&world), members, producer, stored: Vec::new(), version: 0 };
    pulls.put_group(true).await?;
    // The first pulls wait at a queue that does not exist yet.
    let first = pulls.random.below(3);
    for round in first..first + 9 {
        pulls.subscribe().await?;
        let before = pulls.stored.len() as u64;
        match round % 3 {
            0 => pulls.time_out().await?,
            1 => pulls.wake().await?,
            _ => pulls.resubscribe().await?,
        }
        // The broker would lead a group back to what it has not been handed.
        for (member, group) in pulls.members.iter_mut().zip(GROUPS) {
            member.read(group, 0, before..pulls.stored.len() as u64 + 1).await?;
        }
        for _ in 0..6 {
            pulls.read().await?;
        }
    }
    for _ in 0..3 {
        pulls.subscribe().await?;
        pulls.differ().await?;
    }
    pulls.switches().await
}

fn heartbeat(member: &Peer, consumer: ConsumerData) -> Command {
    member.heartbeat(HeartbeatData { consumer_data_set: vec![consumer], ..HeartbeatData::default() })
}

/// Whether a pull at `from` for `most` messages, of a tag or of any, may get this from a queue that holds `stored`.
fn is_right(pulled: &Pulled, stored: &[(u64, &str)], (from, most): (u64, u32), tag: Option<&str>) -> bool {
    let end = stored.len() as u64;
    if from == end {
        return *pulled == Pulled::empty(response::PULL_NOT_FOUND, end);
    }
    if from > end {
        // A member beyond the end is led back with either code. With the first, it would drop its messages and commit,
        // so that code leads to the group's offset, which stays 0 here.
        let leads =
            [Pulled::empty(response::PULL_OFFSET_MOVED, 0), Pulled::empty(response::PULL_RETRY_IMMEDIATELY, end)];
        return leads.contains(pulled);
    }
    let Some(next) = pulled.next.filter(|next| (from + 1..=end).contains(next)) else { return false };
    let passed = (from..next).map(|offset| (offset, stored[offset as usize]));
    let matching = passed.filter(|(_, (_, its))| tag.is_none_or(|tag| tag == *its));
    let messages: Vec<_> = matching.map(|(offset, (number, _))| (offset, number)).collect();
    let code = if messages.is_empty() { response::PULL_RETRY_IMMEDIATELY } else { response::SUCCESS };
    messages.len() <= most as usize && *pulled == Pulled { code, next: Some(next), messages }
}

impl Pulls {
    async fn put_group(&mut self, consume_enable: bool) -> Verdict {
        for group in GROUPS {
            let config = SubscriptionGroupConfig { consume_enable, ..SubscriptionGroupConfig::new(group) };
            self.producer.ask(requests::put_group(&config)).await?;
        }
        Ok(())
    }

    async fn subscribe(&mut self) -> Verdict {
        self.version += 1;
        for ((member, tag), group) in self.members.iter_mut().zip(TAGS).zip(GROUPS) {
            member.ask(heartbeat(member, subscriber(group, &[TOPIC], tag, self.version))).await?;
        }
        Ok(())
    }

    /// A pull at the end of the queue by the member's own subscription, and how long the broker may hold it.
    fn held(&mut self) -> (Pull<'static>, Duration) {
        let asked = Duration::from_millis(self.random.between(8_000, 15_000));
        let config = &self.stage.clients.config;
        let pull = pull_one(GROUP, 0, self.stored.len() as u64);
        let hold = if config.long_polling_enable { asked } else { Duration::from_millis(config.short_polling_time_ms) };
        (Pull { tags: None, sub_version: self.version, hold: Some(asked), ..pull }, hold)
    }

    async fn time_out(&mut self) -> Verdict {
        let (pull, hold) = self.held();
        let began = self.stage.world.now();
        let pulled = self.members[0].pull(pull).await?;
        let took = self.stage.world.now() - began;
        if pulled != Pulled::empty(response::PULL_NOT_FOUND, pull.from) || took.abs_diff(hold) > ROUND_TRIP {
            let finding = format!("a pull at {} to be held for {hold:?} got {pulled:?} after {took:.3?}", pull.from);
            return Err(Violation::new(HELD, finding));
        }
        Ok(())
    }

    /// Both members wait. A message for each comes, and each member gets its own at once.
    async fn wake(&mut self) -> Verdict {
        let (pull, _) = self.held();
        let world = self.stage.world.clone();
        let [first, second] = &mut self.members;
        let producer = &mut self.producer;
        let sending = async {
            let mut sent = Vec::new();
            for tag in TAGS {
                world.sleep(Duration::from_millis(500)).await;
                let message = world.next_message();
                sent.push((producer.send(0, message, tag).await?, message, world.now()));
            }
            Ok::<_, Violation>(sent)
        };
        let timed = |pulled| (pulled, world.now());
        let (first, second, sent) =
            join3(first.pull(pull).map(timed), second.pull(Pull { group: GROUPS[1], ..pull }).map(timed), sending)
                .await;
        for (((pulled, at), (offset, message, acknowledged)), tag) in [first, second].into_iter().zip(sent?).zip(TAGS) {
            self.stored.push((message, tag));
            let pulled = pulled?;
            if pulled.messages != [(offset, message)] || at > acknowledged + ROUND_TRIP {
                let finding = format!(
                    "{message} with tag {tag} was stored at offset {offset} by {acknowledged:.3?}; the held pull for that \
                     tag got {pulled:?} at {at:.3?}"
                );
                return Err(Violation::new(HELD, finding));
            }
        }
        sometimes!("a held pull stayed held behind a message of another tag");
        Ok(())
    }

    /// Member 0 subscribes to another tag while its pull is held, which must not pass over that tag's next message.
    async fn resubscribe(&mut self) -> Verdict {
        let (pull, _) = self.held();
        let world = self.stage.world.clone();
        let member = &mut self.members[0];
        let message = world.next_message();
        let mut requests = [pull.command(), heartbeat(member, subscriber(GROUP, &[TOPIC], "a || c", self.version + 1))];
        let mut answers = [None, None];
        let waiting = member.remote.call_all(&mut requests, &mut answers, Duration::from_secs(30));
        let sending = world.sleep(Duration::from_secs(1)).then(|()| self.producer.send(0, message, "c"));
        let (_, offset) = join(waiting, sending).await;
        self.stored.push((message, "c"));
        let pulled = answers[0].as_ref().map(Pulled::of).transpose()?;
        let offset = offset?;
        if pulled.as_ref().is_none_or(|pulled| pulled.messages != [(offset, message)]) {
            let finding =
                format!("member-0 subscribed to the tag of {message} at offset {offset}; its pull got {pulled:?}");
            return Err(Violation::new(HELD, finding));
        }
        self.subscribe().await
    }

    /// While member 0's pull is held, member 1 joins its group with a further tag, and a message of that tag comes. The
    /// pull stays before it until member 1 has left, has dropped the tag, or has lost its connection.
    async fn differ(&mut self) -> Verdict {
        let (pull, hold) = self.held();
        let pull = Pull { tags: self.random.chance(500).then_some("a"), ..pull };
        let world = self.stage.world.clone();
        let [first, second] = &mut self.members;
        let joining = async {
            world.sleep(Duration::from_millis(500)).await;
            second.ask(heartbeat(second, subscriber(GROUP, &[TOPIC], "a || b", self.version))).await?;
            for tag in ["c", "b", "a"] {
                let message = world.next_message();
                self.producer.send(0, message, tag).await?;
                self.stored.push((message, tag));
            }
            Ok::<_, Violation>(())
        };
        let (pulled, joined) = join(first.pull(pull), joining).await;
        joined?;
        let pulled = pulled?;
        let wanted = pull.from + 1;
        if !pulled.messages.is_empty() || pulled.next != Some(wanted) {
            return Err(Violation::new(KEPT, format!("member-1 wants offset {wanted}; member-0 got {pulled:?}")));
        }

        let pull = Pull { from: wanted, ..pull };
        let began = world.now();
        let pulled = first.pull(pull).await?;
        let took = world.now() - began;
        if pulled != Pulled::empty(response::PULL_NOT_FOUND, wanted) || took.abs_diff(hold) > ROUND_TRIP {
            return Err(Violation::new(
                KEPT,
                format!("a pull at {wanted} got {pulled:?} after {took:.3?} of {hold:?}"),
            ));
        }

        let yielding = async {
            world.sleep(Duration::from_millis(self.random.between(100, 3_000))).await;
            match self.random.below(3) {
                0 => second.leave(GROUP).await?,
                1 => drop(second.ask(heartbeat(second, subscriber(GROUP, &[TOPIC], "a", self.version + 1))).await?),
                _ => second.remote.disconnect(),
            }
            Ok::<_, Violation>(world.now())
        };
        let ((pulled, at), yielded) = join(first.pull(pull).map(|pulled| (pulled, world.now())), yielding).await;
        let pulled = pulled?;
        let own = (wanted + 1, self.stored[wanted as usize + 1].0);
        if pulled.messages != [own] || at > yielded? + RECHECK + ROUND_TRIP {
            return Err(Violation::new(
                HELD,
                format!("nobody wants offset {wanted}; member-0 got {pulled:?} at {at:.3?}"),
            ));
        }
        second.leave(GROUP).await
    }

    /// A pull that may not wait, anywhere in the queue or beyond its end.
    async fn read(&mut self) -> Verdict {
        let random = &mut self.random;
        let member = random.below(2) as usize;
        let most = *random.pick(&[1, 2, 32]);
        let pull = Pull {
            most,
            sub_version: self.version,
            ..pull_one(GROUPS[member], 0, random.below(self.stored.len() as u64 + 2))
        };
        let (pull, tag) = match random.below(4) {
            0 => (pull, None),
            1 => (Pull { tags: Some("c"), ..pull }, Some("c")),
            2 => (Pull { tags: None, ..pull }, Some(TAGS[member])),
            // The heartbeat with this subscription is still on its way, so the old filter must not skip anything.
            _ => (Pull { tags: None, sub_version: self.version + 1, ..pull }, None),
        };
        let began = self.stage.world.now();
        let pulled = self.members[member].pull(pull).await?;
        let took = self.stage.world.now() - began;
        if !is_right(&pulled, &self.stored, (pull.from, most), tag) || took > ROUND_TRIP {
            let finding =
                format!("{pull:?} of member-{member} got {pulled:?} after {took:.3?}; the queue is {:?}", self.stored);
            return Err(Violation::new(READS, finding));
        }
        Ok(())
    }

    async fn switches(&mut self) -> Verdict {
        let config = self.stage.clients.config.clone();
        let pull = pull_one(GROUP, 0, 0).command();
        let lite = Command { code: request::LITE_PULL_MESSAGE, ..pull.clone() };
        self.expect("a lite pull", lite, config.lite_pull_message_enable).await?;
        let unknown = pull_one("unknown", 0, 0).command();
        self.expect("a pull of an unknown group", unknown, config.auto_create_subscription_group).await?;
        for enabled in [false, true] {
            self.put_group(enabled).await?;
            self.expect(&format!("a pull with consumeEnable={enabled}"), pull.clone(), enabled).await?;
        }
        for member in &mut self.members {
            member.leave(GROUP).await?;
        }
        let active = ConsumerData { consume_type: ConsumeType::ConsumeActively, ..subscriber(GROUP, &[TOPIC], "*", 1) };
        self.producer.ask(heartbeat(&self.producer, active)).await?;
        let list = requests::members(GROUP);
        self.expect("the list of a group of one pull consumer", list, !config.reject_pull_consumer_enable).await
    }

    async fn expect(&mut self, what: &str, command: Command, is_allowed: bool) -> Verdict {
        let answer = self.members[0].call(command).await?;
        if (answer.code == response::SUCCESS) != is_allowed {
            return Err(Violation::new(ALLOWED, format!("{what} got code {} {:?}", answer.code, answer.remark)));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_holds_all_matches_before_its_next_offset() {
        let stored = [(10, "a"), (11, "b"), (12, "a")];
        let right = |from, most, code, next, messages: &[(u64, u64)]| {
            is_right(&Pulled { code, next: Some(next), messages: messages.to_vec() }, &stored, (from, most), Some("a"))
        };
        assert!(
            right(0, 2, response::SUCCESS, 3, &[(0, 10), (2, 12)]) && right(0, 2, response::SUCCESS, 1, &[(0, 10)])
        );
        assert!(right(1, 1, response::PULL_RETRY_IMMEDIATELY, 2, &[]) && right(3, 1, response::PULL_NOT_FOUND, 3, &[]));
        assert!(
            right(4, 1, response::PULL_OFFSET_MOVED, 0, &[]) && right(4, 1, response::PULL_RETRY_IMMEDIATELY, 3, &[])
        );
        assert!(!right(0, 2, response::SUCCESS, 3, &[(0, 10)]), "skipped");
        assert!(!right(0, 1, response::SUCCESS, 3, &[(0, 10), (2, 12)]), "too many");
        assert!(!right(1, 1, response::SUCCESS, 2, &[(1, 11)]), "another tag");
        assert!(!right(1, 1, response::PULL_RETRY_IMMEDIATELY, 1, &[]), "no progress");
        assert!(!right(4, 1, response::PULL_OFFSET_MOVED, 3, &[]), "past what is not committed");
        assert!(!right(4, 1, response::PULL_RETRY_IMMEDIATELY, 0, &[]), "rewound");
    }
}
