//! Consumer offsets, judged request by request: whose commit counts, what a restart keeps, and what a tool changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::proto::remoting::requests::CloneGroupOffset;
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::peer::{Peer, Pulled, pull_one};
use crate::client::requests::{self, Pull};
use crate::kit::exact::{DISK_SLACK, Restart, choices, crashes};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

/// Commits and saves.
pub const COMMITS: Scenario = Scenario {
    name: "offset_commits",
    mark: "a restart had to keep exactly the last commit",
    story: "members and a tool commit while the broker restarts; only the commits in the last save interval's pulls may be lost",
    draft: |d| {
        d.lan().draw("flushConsumerOffsetInterval", &[100, 1_000, 5_000]);
        // As many as are used, with the groups' retry queues and two of the broker's own for transactions: a leaked
        // entry fills the table.
        d.draw("offsetsMax", &[GROUPS.len() * (QUEUES.len() + 1) + 2, 2_000_000]);
        crashes(d, ROUNDS, 800);
    },
    play: |world, plan| commits(world, plan).boxed_local(),
};

/// Resets, clones and deletions.
pub const TOOLS: Scenario = Scenario {
    name: "offset_tools",
    mark: "a restart came right after a tool changed offsets",
    story: "a tool resets, clones and deletes offsets while the broker restarts; each change is durable, reaches the \
            members, and moves nothing else",
    draft: |d| {
        d.lan().draw("flushConsumerOffsetInterval", &[1_000, 5_000]);
        crashes(d, 2 * CHANGES, 600);
    },
    play: |world, plan| tools(world, plan).boxed_local(),
};

const EXACT: &str = "an offset is the last commit that counts";
/// Commits in the pulls of the last `flushConsumerOffsetInterval` and 3 s before a crash are exempt.
const SAVED: &str = "a restart undoes no commit that has got its response";
/// A held pull gets 3 s.
const MOVED: &str = "a reset moves the group's members";
const GROUPS: [&str; 2] = [GROUP, "shipping"];
const QUEUES: [u32; 2] = [0, 1];
/// The last one is no member.
const CLIENTS: [&str; 3] = ["member-0", "member-1", "tool"];
const TOOL: usize = 2;
/// Messages in each queue.
const END: u64 = 8;
const ROUNDS: u32 = 12;
const CHANGES: u32 = 6;
/// How long a reset guards against former owners after the group took it up.
const GUARD: Duration = Duration::from_secs(60);

/// One group in one queue.
#[derive(Debug, Default)]
struct Position {
    offset: Option<u64>,
    /// Earlier offsets that a crash may bring back, each with the time when it was replaced.
    former: Vec<(Option<u64>, Duration)>,
    /// The member that pulled last.
    owner: Option<usize>,
    /// The end of what each member was handed over its present connection, since the last reset.
    handed: [u64; TOOL],
}

impl Position {
    /// INV-OFF-1: no member but the last puller moves an offset back. Returns whether the commit counts.
    fn commit(&mut self, client: usize, offset: u64, now: Duration) -> bool {
        let is_former_owner = client != TOOL && self.owner.is_some_and(|owner| owner != client);
        let counts = !(is_former_owner && Some(offset) < self.offset);
        if counts {
            self.former.push((self.offset.replace(offset), now));
        }
        counts
    }

    /// The offsets that the broker may have after a restart.
    fn after(&self, restart: Restart, saved_within: Duration) -> Vec<Option<u64>> {
        let unsaved = |replaced: &Duration| !restart.was_clean && *replaced + saved_within > restart.down_at;
        let former = self.former.iter().filter(|(_, replaced)| unsaved(replaced)).map(|(offset, _)| *offset);
        let mut allowed = Vec::from_iter(former.chain([self.offset]));
        // The restart may have made room in the table for a first offset, at either end of the queue (INV-OFF-3).
        if allowed.contains(&None) {
            allowed.extend([Some(0), Some(END)]);
        }
        allowed
    }
}

struct Offsets {
    stage: Stage,
    random: Stream,
    clients: [Peer; 3],
    positions: BTreeMap<(&'static str, u32), Position>,
}

async fn commits(world: World, plan: Arc<Plan>) -> Verdict {
    let mut offsets = Offsets::start(&world, &plan).await?;
    for _ in 0..ROUNDS {
        for _ in 0..offsets.random.below(12) {
            offsets.act().await?;
        }
        // The table is saved as a whole, so only a commit that comes alone shows that it marks the table as changed.
        for _ in 0..offsets.random.below(3) {
            offsets.act().await?;
            world.sleep(offsets.stage.saved_within()).await;
        }
        offsets.crash_point().await?;
    }
    Ok(())
}

async fn tools(world: World, plan: Arc<Plan>) -> Verdict {
    let mut offsets = Offsets::start(&world, &plan).await?;
    let first = offsets.random.below(5);
    for change in 0..u64::from(CHANGES) {
        for (group, queue) in keys() {
            let offset = offsets.random.between(1, END - 1);
            offsets.pull(0, group, queue, Some(offset)).await?;
        }
        // No save is due when the tool's change comes, so the change has to ask for its own.
        world.sleep(offsets.stage.saved_within()).await;
        offsets.change((first + change) % 5).await?;
    }
    Ok(())
}

fn keys() -> impl Iterator<Item = (&'static str, u32)> {
    GROUPS.into_iter().flat_map(|group| QUEUES.map(|queue| (group, queue)))
}

/// Resets the first group: one queue or, with -1, all.
pub(super) fn reset(queue_id: i32, timestamp: i64, offset: Option<u64>) -> Command {
    requests::reset(GROUPS[0], TOPIC, queue_id, offset, timestamp)
}

impl Offsets {
    async fn start(world: &World, plan: &Arc<Plan>) -> Result<Offsets, Violation> {
        let stage = Stage::without_workload(world, plan).await;
        // A heartbeat begins its group in every queue of the topic, and `offsetsMax` has room only for those that are used.
        stage.peer(CLIENTS[TOOL]).ask(requests::make_topic(TOPIC, QUEUES.len() as u32)).await?;
        let positions = keys().map(|key| (key, Position::default())).collect();
        let mut offsets =
            Offsets { clients: CLIENTS.map(|name| stage.peer(name)), stage, random: choices(world), positions };
        for queue in QUEUES.repeat(END as usize) {
            offsets.clients[TOOL].send(queue, world.next_message(), "a").await?;
        }
        offsets.join().await?;
        Ok(offsets)
    }

    async fn join(&mut self) -> Verdict {
        for member in &mut self.clients[..TOOL] {
            member.join(&GROUPS).await?;
        }
        // A heartbeat begins a group at either end of a queue, if the table has room (INV-OFF-3).
        for (group, queue) in keys() {
            if self.position(group, queue).offset.is_none()
                && let Some(first @ (0 | END)) = self.clients[TOOL].offset(group, queue).await?
            {
                let now = self.stage.world.now();
                self.position(group, queue).commit(TOOL, first, now);
            }
        }
        Ok(())
    }

    fn position(&mut self, group: &'static str, queue: u32) -> &mut Position {
        self.positions.entry((group, queue)).or_default()
    }

    async fn act(&mut self) -> Verdict {
        let random = &mut self.random;
        let client = random.below(3) as usize;
        let group = *random.pick(&GROUPS);
        let queue = *random.pick(&QUEUES);
        let offset = if random.chance(300) { *random.pick(&[0, END, END + 1]) } else { random.below(END) };
        match random.below(5) {
            0 => self.pull(client, group, queue, None).await,
            1 | 2 => self.pull(client, group, queue, Some(offset)).await,
            _ => self.commit(client, group, queue, offset).await,
        }
    }

    /// Lets a member pull the messages below `end` that it lacks. The broker ignores its commit past them (INV-ACC-2).
    async fn read_up_to(&mut self, client: usize, group: &'static str, queue: u32, end: u64) -> Verdict {
        let position = self.position(group, queue);
        if client == TOOL || end > END {
            return Ok(());
        }
        for from in position.handed[client].max(position.offset.unwrap_or(0))..end {
            self.pull_at(client, (group, queue), from, None).await?;
        }
        Ok(())
    }

    async fn commit(&mut self, client: usize, group: &'static str, queue: u32, offset: u64) -> Verdict {
        self.read_up_to(client, group, queue, offset).await?;
        let accepted = self.clients[client].commit(group, queue, offset).await?;
        let what = format!("{} committed {offset}", CLIENTS[client]);
        if accepted != (offset <= END) {
            return Err(Violation::new(EXACT, format!("{what} in a queue of {END} messages; accepted: {accepted}")));
        }
        let now = self.stage.world.now();
        let position = self.position(group, queue);
        if accepted && position.commit(client, offset, now) {
            // INV-OFF-6: no crash brings an earlier offset back.
            position.former.iter_mut().for_each(|(former, _)| *former = Some(offset));
        }
        self.check(group, queue, &what).await
    }

    async fn pull(&mut self, client: usize, group: &'static str, queue: u32, commit: Option<u64>) -> Verdict {
        self.read_up_to(client, group, queue, commit.unwrap_or(0)).await?;
        let from = self.position(group, queue).offset.unwrap_or(0);
        // A pull that commits counts as a consumer's, so the tool cannot skip messages with one.
        let commit = commit.filter(|offset| client != TOOL || *offset <= from);
        self.pull_at(client, (group, queue), from, commit).await
    }

    async fn pull_at(
        &mut self,
        client: usize,
        (group, queue): (&'static str, u32),
        from: u64,
        commit: Option<u64>,
    ) -> Verdict {
        let pull = Pull { commit, ..pull_one(group, queue, from) };
        // After a restart, a connection that has pulled may commit only what it was handed. So the tool uses another.
        let pulled = match client {
            TOOL => self.stage.peer(CLIENTS[TOOL]).pull(pull).await?,
            _ => self.clients[client].pull(pull).await?,
        };
        let what = format!("{} pulled at {from} with the commit {commit:?}", CLIENTS[client]);
        if pulled.code != if from < END { response::SUCCESS } else { response::PULL_NOT_FOUND } {
            return Err(Violation::new(MOVED, format!("{what} in queue {queue} of {group} and got {pulled:?}")));
        }
        let now = self.stage.world.now();
        let position = self.position(group, queue);
        position.owner = (client != TOOL).then_some(client);
        if let Some(handed) = position.handed.get_mut(client) {
            *handed = pulled.next.unwrap_or(0).max(*handed);
        }
        if let Some(offset) = commit.filter(|offset| *offset <= END) {
            position.commit(client, offset, now);
        }
        self.check(group, queue, &what).await
    }

    async fn check(&mut self, group: &'static str, queue: u32, after: &str) -> Verdict {
        let found = self.clients[TOOL].offset(group, queue).await?;
        let expected = self.position(group, queue).offset;
        if found != expected {
            let finding = format!("queue {queue} of {group} is at {found:?}, not {expected:?}, after {after}");
            return Err(Violation::new(EXACT, finding));
        }
        Ok(())
    }

    /// True if the broker restarted.
    async fn crash_point(&mut self) -> Result<bool, Violation> {
        let restart = self.stage.crash_point().await?;
        if restart.is_some() {
            self.clients = CLIENTS.map(|name| self.stage.peer(name));
        }
        for (group, queue) in keys() {
            let Some(restart) = restart else {
                self.check(group, queue, "requests about other queues").await?;
                continue;
            };
            let found = self.clients[TOOL].offset(group, queue).await?;
            let saved_within = self.stage.saved_within();
            let position = self.position(group, queue);
            let allowed = position.after(restart, saved_within);
            sometimes!(
                allowed.iter().all(|offset| *offset == position.offset) && !position.former.is_empty(),
                "a restart had to keep exactly the last commit"
            );
            if !allowed.contains(&found) {
                let finding =
                    format!("queue {queue} of {group} is at {found:?}, not one of {allowed:?}: {restart:.3?}");
                return Err(Violation::new(SAVED, finding));
            }
            *position = Position { offset: found, ..Position::default() };
        }
        self.join().await?;
        Ok(restart.is_some())
    }

    /// The tool changes the offsets of the first group, whose queues member 0 has.
    async fn change(&mut self, kind: u64) -> Verdict {
        let [group, other] = GROUPS;
        let all = |target| QUEUES.map(|queue| (queue, target)).to_vec();
        let (command, targets) = match kind {
            0 => {
                let target = self.random.below(END);
                (reset(0, 0, Some(target)), vec![(0, Some(target))])
            }
            1 => (reset(-1, -1, None), all(Some(END))),
            2 => (reset(-1, 0, None), all(Some(0))),
            3 => {
                let header =
                    CloneGroupOffset { src_group: other.into(), dest_group: group.into(), topic: None, offline: true };
                let targets = QUEUES.map(|queue| (queue, self.position(other, queue).offset));
                (Command::request(request::CLONE_GROUP_OFFSET).with_ext(&header), targets.to_vec())
            }
            _ => (requests::delete_group(group, true), all(None)),
        };
        let what = format!("request {} of the tool", command.code);
        self.read_up_to(0, group, 0, END).await?;
        self.ask_during_pull(command, targets[0].1).await?;
        for (queue, offset) in &targets {
            *self.position(group, *queue) = Position { offset: *offset, ..Position::default() };
            self.check(group, *queue, &what).await?;
        }
        if targets[0].1 == Some(END) {
            // The owner may have pulled that far already, and still has to hear that what it holds is void.
            self.is_moved(0, END, END).await?;
        }
        sometimes!(self.crash_point().await?, "a restart came right after a tool changed offsets");
        let targets: Vec<_> = targets.into_iter().filter_map(|(queue, target)| Some((queue, target?))).collect();
        // Without a further commit, taking the reset up has to get saved by itself.
        let goes_on = self.random.chance(500);
        for (queue, target) in &targets {
            self.take_up(*queue, *target).await?;
            if goes_on {
                self.commit(1, group, *queue, END.min(target + 1)).await?;
            }
        }
        self.stage.world.sleep(self.stage.saved_within()).await;
        // A restart ends the guard too.
        if !self.crash_point().await? && !targets.is_empty() {
            self.stage.world.sleep(GUARD * 3 / 4).await;
            self.commit_late(0, END - 1, "shortly before the reset's guard ends").await?;
            self.stage.world.sleep(GUARD / 4).await;
        }
        self.commit(TOOL, group, 0, END - 1).await?;
        self.join().await
    }

    /// A pull of member 0 at `from` has to be sent to `to`, and its commit ignored.
    async fn is_moved(&mut self, queue: u32, from: u64, to: u64) -> Verdict {
        let pulled = self.clients[0].pull(Pull { commit: Some(from), ..pull_one(GROUP, queue, from) }).await?;
        if pulled != Pulled::empty(response::PULL_OFFSET_MOVED, to) {
            return Err(Violation::new(
                MOVED,
                format!("queue {queue} is reset to {to}; a pull at {from} got {pulled:?}"),
            ));
        }
        Ok(())
    }

    /// Member 0 waits at the end of queue 0 when the tool's request comes, and has to be sent to `target` at once.
    async fn ask_during_pull(&mut self, command: Command, target: Option<u64>) -> Verdict {
        let world = &self.stage.world;
        let [member, _, tool] = &mut self.clients;
        let Some(target) = target.filter(|target| *target < END) else { return tool.ask(command).await.map(drop) };
        let began = world.now();
        let pull = Pull { hold: Some(Duration::from_secs(15)), ..pull_one(GROUPS[0], 0, END) };
        let waiting = member.pull(pull).map(|pulled| (pulled, world.now() - began));
        let asking = world.sleep(Duration::from_millis(100)).then(|()| tool.ask(command));
        let ((pulled, took), asked) = join(waiting, asking).await;
        asked?;
        if pulled != Ok(Pulled::empty(response::PULL_OFFSET_MOVED, target)) || took > DISK_SLACK {
            return Err(Violation::new(
                MOVED,
                format!("reset to {target}: a held pull got {pulled:?} after {took:.3?}"),
            ));
        }
        Ok(())
    }

    /// Member 0 is still at an old offset, and member 1 begins at the target.
    async fn take_up(&mut self, queue: u32, target: u64) -> Verdict {
        let group = GROUPS[0];
        let old = if target < END { END } else { 0 };
        self.commit_late(queue, old, "before its next pull").await?;
        self.is_moved(queue, old, target).await?;
        self.commit_late(queue, old, "after it was told of the reset").await?;
        self.pull(1, group, queue, None).await?;
        self.is_moved(queue, old, target).await?;
        self.commit_late(queue, old, "after member-1 took the reset up").await
    }

    /// Neither the former owner's commit counts, nor one over a connection that names no member.
    async fn commit_late(&mut self, queue: u32, offset: u64, when: &str) -> Verdict {
        for client in [0, TOOL] {
            self.clients[client].commit(GROUPS[0], queue, offset).await?;
            self.check(GROUPS[0], queue, &format!("{} committed {offset} {when}", CLIENTS[client])).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn only_a_former_owner_cannot_move_an_offset_back() {
        let after = |owner, client, offset| {
            let mut position = Position { offset: Some(5), owner, ..Position::default() };
            position.commit(client, offset, s(1));
            position.offset
        };
        assert_eq!([after(Some(0), 0, 3), after(Some(0), TOOL, 3), after(None, 1, 3)], [Some(3); 3]);
        assert_eq!([after(Some(0), 1, 3), after(Some(0), 1, 7)], [Some(5), Some(7)]);
    }

    #[test]
    fn a_crash_may_undo_only_recent_commits_and_a_clean_stop_none() {
        let mut position = Position::default();
        position.commit(0, 1, s(10));
        position.commit(0, 2, s(20));
        let after = |at, was_clean| position.after(Restart { down_at: s(at), up_at: s(at), was_clean }, s(8));
        assert_eq!(after(21, false), [Some(1), Some(2)]);
        assert_eq!([after(29, false), after(21, true)], [[Some(2)], [Some(2)]]);
        assert_eq!(
            Position::default().after(Restart { down_at: s(1), up_at: s(1), was_clean: false }, s(8)),
            [None, Some(0), Some(END)]
        );
    }
}
