//! The one check that sees every jump of a consumer (INV-ACC-2, INV-ACC-3).
//!
//! For each position the broker knows the *frontier*: the end of what it has handed to the group.
//!
//! | a pull or a commit is | the broker |
//! | --- | --- |
//! | above a [reused offset](super::reuse), and this log has not given that client the offset | leads it back |
//! | beyond the queue's end | leads it back to the frontier |
//! | below the queue's oldest message, from a broadcasting member | leads it there, since some ignore PULL_OFFSET_MOVED |
//! | above the position, on a new connection of a client that [drops failures](Visit::drops_failures) | leads it back to the position |
//! | above the frontier, and a member's choice of its first offset | leads it back to the frontier |
//! | above the frontier, from a push consumer | leads it back to the frontier |
//! | above the frontier, from a consumer that may have called `seek` | serves it, and records as missed what lies between the position and there |
//!
//! A commit that would be led back is ignored. A client that does not follow is served after [`RESET_GUARD_MS`], and the
//! range is recorded.
//!
//! Only PULL_OFFSET_MOVED resets a push consumer's commit, so a member that commits is led back with that code. What a
//! client reads without a heartbeat counts only once a member goes on from there, so that a tool neither hides nor
//! causes a miss. A pull of the C++ client is always a member's, because its pull consumer sends the first heartbeat
//! after 30 s.

use std::ops::Range;
use std::sync::Arc;

use super::misses::Misses;
use super::reuse::Reuse;
use super::{Position, RESET_GUARD_MS};
use crate::env::{ConnectionId, Millis};
use crate::proto::body::accounts::Provisional;
use crate::proto::body::misses::{Miss, MissCause};

/// For how long after offsets were marked as reused a commit without a heartbeat may be that of a member which has
/// reconnected. Later it is taken for a tool's.
const RECONNECT_MS: u64 = 120_000;
/// How long a client is remembered that has not followed, or has read without a heartbeat. Some pull seldom.
const REMEMBERED_MS: u64 = 86_400_000;
/// The most clients that are remembered as led back in one queue.
const LED_MAX: usize = 256;
/// The most connections of clients that drop failures which one queue remembers. They overlap only in a rebalance.
const RESUMED_MAX: usize = 8;

/// The kind of client that brings an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    /// A clustering push consumer, which never jumps by itself.
    Push,
    /// The push consumer of metaq's library, which has `seek`.
    SeekingPush,
    Pull,
    Broadcasting,
    /// A tool, or a consumer whose heartbeat is still to come.
    Anonymous,
}

/// The sender of a pull or a commit at a master, and the state of the queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Visit<'a> {
    pub reader: Reader,
    pub client: Option<&'a Arc<str>>,
    pub connection: ConnectionId,
    /// The client's heartbeat says that it is metaq's library.
    pub is_of_library: bool,
    /// The client goes on past a failed message that it cannot send back, as happens while its connection is lost.
    pub drops_failures: bool,
    /// The offset that a pull commits, even if it lies beyond the queue's end.
    pub finished: Option<i64>,
    /// The queue's oldest offset.
    pub min: i64,
    /// The offset after the queue's last stored message.
    pub end: i64,
    pub now: Millis,
    pub wall: Millis,
}

impl Visit<'_> {
    pub(super) fn client_hash(&self) -> Option<u32> {
        self.client.map(|client| crc32fast::hash(client.as_bytes()))
    }

    /// Whether the sender is a consumer whose group shares its positions.
    pub(super) fn shares_offsets(&self) -> bool {
        !matches!(self.reader, Reader::Broadcasting | Reader::Anonymous)
    }
}

/// How a pull is sent to another offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lead {
    /// With PULL_OFFSET_MOVED. A push consumer drops the messages that it holds, and commits this offset.
    Moved(i64),
    /// With PULL_RETRY_IMMEDIATELY. Foreign clients follow at once and drop nothing, but most keep their old commit.
    Retry(i64),
}

/// What the check says of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    Admitted,
    /// The member will be led back at its next pull.
    Ignored,
    /// The sender may be a tool, which has to hear that nothing was changed.
    Refused,
}

/// What the check needs to know beyond one position.
#[derive(Clone, Copy, Debug)]
pub(super) struct Surroundings {
    /// This master has told the connection this very offset, as the queue's end or for a time.
    pub is_told: bool,
    /// The group has pulled a queue of the topic, or may have in a part of the log that is lost.
    pub has_pulled: bool,
    /// The group has a position in the topic that is not provisional.
    pub has_committed: bool,
}

/// The end of what a group was handed in a queue, as far as this process knows it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Frontier {
    handed: Option<i64>,
    /// Members may hold any offset up to this one, from an earlier master or from a slave.
    allowed: Option<i64>,
}

impl Frontier {
    /// The frontier of a group that may have read anywhere. Its next pull sets it.
    pub(super) const OPEN: Frontier = Frontier::allowing(i64::MAX);

    pub(super) const fn allowing(offset: i64) -> Frontier {
        Frontier { handed: None, allowed: Some(offset) }
    }

    /// Records that the group was handed all messages below `offset`.
    pub(super) fn raise(&mut self, offset: i64) {
        self.handed = self.handed.max(Some(offset));
    }

    pub(super) fn allow(&mut self, offset: i64) {
        self.allowed = self.allowed.max(Some(offset));
    }
}

/// The parts of a position that most positions lack.
#[derive(Debug, Default)]
pub(super) struct Account {
    pub provisional: Option<Provisional>,
    /// An offset query was answered with "not found", so the next pull shows what a member has chosen.
    pub is_choosing: bool,
    pub reuse: Option<Reuse>,
    pub misses: Misses,
    led: Vec<Led>,
    /// The connections of clients that drop failures, once they have pulled at the group's position or below.
    pub resumed: Vec<ConnectionId>,
    /// After a reset to a lower offset: where the group was before. Up to there, a commit counts only for what the group has
    /// been handed again, because a pull consumer goes on committing its old offset until its application gets a message.
    pub replays_to: Option<i64>,
    /// After a reset to a higher offset: its target. For the same reason, a member's commit below it counts only after a pull
    /// there.
    pub skips_to: Option<i64>,
    /// What a client has read without a heartbeat. It counts as handed to the group once a member goes on from there.
    read_aside: Option<ReadAside>,
    /// A saved part has changed since the table last looked.
    pub is_changed: bool,
    /// A miss of which health warns was recorded since then.
    pub has_new_warning: bool,
}

#[derive(Debug)]
struct ReadAside {
    connection: ConnectionId,
    offsets: Range<i64>,
    /// `None` until the next check.
    last: Option<Millis>,
}

/// A client that was led back.
#[derive(Debug)]
struct Led {
    connection: ConnectionId,
    client: Option<u32>,
    from: i64,
    to: i64,
    first: Millis,
    last: Millis,
    /// The last response was PULL_OFFSET_MOVED.
    is_moved: bool,
    /// The client has had both response codes.
    is_repeated: bool,
    has_followed: bool,
    /// `from` is an offset of another log, which the client may go on committing.
    is_stale: bool,
}

impl Led {
    fn is_of(&self, visit: &Visit<'_>) -> bool {
        self.connection == visit.connection || self.client.is_some() && self.client == visit.client_hash()
    }
}

/// The offset to which a client has to go back.
struct Target {
    offset: i64,
    is_stale: bool,
}

impl Account {
    pub(super) fn is_empty(&self) -> bool {
        !self.concerns_pulls() && self.misses.all().is_empty() && self.resumed.is_empty() && self.replays_to.is_none()
    }

    fn concerns_pulls(&self) -> bool {
        self.skips_to.is_some()
            || self.provisional.is_some()
            || self.reuse.is_some()
            || !self.led.is_empty()
            || self.read_aside.is_some()
    }

    /// Drops what has ended by itself.
    pub(super) fn expire(&mut self, now: Millis, wall: Millis) {
        self.is_changed |= self.reuse.take_if(|reuse| reuse.is_over(now, wall)).is_some();
        self.led.retain(|led| now.since(led.last) <= if led.has_followed { RESET_GUARD_MS } else { REMEMBERED_MS });
        self.read_aside.take_if(|aside| now.since(*aside.last.get_or_insert(now)) > REMEMBERED_MS);
    }

    /// Records a miss, and returns how many of its messages were not recorded before.
    pub(super) fn add(&mut self, miss: Miss) -> i64 {
        let warns = miss.cause.warns();
        let added = self.misses.add(miss);
        self.is_changed |= added > 0;
        self.has_new_warning |= added > 0 && warns;
        added
    }

    /// Sends a client from `from` to `target`. Some clients follow only one of the two response codes, so the codes
    /// alternate while it comes again with the same offset. Returns `None` once the client has had its time to follow.
    fn lead(&mut self, visit: &Visit<'_>, from: i64, target: &Target, done: Done) -> Option<Lead> {
        let Visit { connection, now, .. } = *visit;
        let earlier = self.led.iter().position(|led| led.is_of(visit)).map(|at| self.led.remove(at));
        let earlier = earlier.filter(|led| led.from == from && !led.has_followed);
        let first = earlier.as_ref().map_or(now, |led| led.first);
        if earlier.as_ref().is_some_and(|led| led.is_repeated) && now.since(first) > RESET_GUARD_MS && from <= visit.end
        {
            return None;
        }
        let (finished, prefers_moved) = match done {
            Done::Below(done) => (done, true),
            Done::AtLeast(done) => (done, done >= target.offset),
            Done::Unknown => (target.offset, false),
        };
        let is_moved = earlier.as_ref().map_or(prefers_moved, |led| !led.is_moved);
        let lead =
            if is_moved { Lead::Moved(target.offset.min(finished).max(visit.min)) } else { Lead::Retry(target.offset) };
        let (Lead::Moved(to) | Lead::Retry(to)) = lead;
        if self.led.len() == LED_MAX {
            self.led.remove(0);
        }
        self.led.push(Led {
            connection,
            client: visit.client_hash(),
            from,
            to,
            first,
            last: now,
            is_moved,
            is_repeated: earlier.is_some(),
            has_followed: false,
            is_stale: target.is_stale,
        });
        Some(lead)
    }
}

/// How far a client that is led back has finished its messages. PULL_OFFSET_MOVED must not take it past the others.
#[derive(Clone, Copy)]
enum Done {
    /// By the commit that its pull carries.
    Below(i64),
    /// By the group's position.
    AtLeast(i64),
    Unknown,
}

impl Position {
    /// The highest offset at which a member can pull without a jump. `None` if the next pull sets it.
    #[inline]
    pub(super) fn frontier(&self) -> Option<i64> {
        let Frontier { handed, allowed } = self.frontier;
        let owed_from = self.provisional().map(|it| it.owed_from);
        handed.max(allowed).max(self.committed()).max(owed_from).filter(|frontier| *frontier != i64::MAX)
    }

    /// The first offset that the group is not known to have been handed.
    fn unhanded_from(&self) -> Option<i64> {
        self.frontier.handed.max(self.committed())
    }

    /// The first offset that the group is not known to have finished. A broadcasting group commits nothing, so it counts
    /// as having finished what it was handed.
    pub(super) fn unfinished_from(&self) -> Option<i64> {
        self.committed().or(self.frontier.handed)
    }

    /// Call it before a reset to `target`. Returns the highest offset that a member may go on committing, if that would
    /// undo the reset.
    pub(super) fn undone_by(&self, target: i64) -> Option<i64> {
        let stale = |account: &Account| account.led.iter().filter(|led| led.is_stale).map(|led| led.from).max();
        let earlier = self.account.as_deref().and_then(|account| account.replays_to.max(stale(account)));
        self.unhanded_from().max(earlier).filter(|offset| *offset > target)
    }

    /// Whether a pull shows a consumer that its group's start may not reflect yet.
    #[inline]
    pub(super) fn awaits_start(&self, visit: &Visit<'_>) -> bool {
        match visit.reader {
            Reader::Anonymous => false,
            Reader::Broadcasting => self.provisional().is_some() || self.unhanded_from().is_none(),
            _ => self.committed().is_none(),
        }
    }

    /// Whether a pull needs no [check](Self::check_pull). Nearly all pulls end here.
    #[inline]
    pub(super) fn is_plain(&self, from: i64, commit: Option<i64>, visit: &Visit<'_>) -> bool {
        if self.account.as_ref().is_some_and(|account| account.concerns_pulls()) || self.may_have_dropped(visit) {
            return false;
        }
        if visit.reader == Reader::Anonymous && self.committed().is_none() {
            // Only C++'s broadcasting consumer pulls before its heartbeat. Beyond the end, its offset is another store's.
            return !visit.drops_failures || from <= visit.end;
        }
        let is_handed = self.frontier.handed >= Some(from.max(commit.unwrap_or(0)));
        is_handed && (visit.min..=visit.end).contains(&from) && visit.reader != Reader::Anonymous
    }

    /// Whether the sender may have dropped failed messages above the group's position since it last reached this master.
    #[inline]
    fn may_have_dropped(&self, visit: &Visit<'_>) -> bool {
        visit.drops_failures
            && matches!((visit.reader, visit.client), (Reader::Push, _) | (Reader::Pull | Reader::Anonymous, None))
            && !self.account.as_ref().is_some_and(|account| account.resumed.contains(&visit.connection))
    }

    /// The group's position, if `offset` lies above it and may stand for dropped messages.
    fn dropped_from(&self, offset: i64, visit: &Visit<'_>) -> Option<i64> {
        let position = self.committed().filter(|_| self.is_firm() && self.may_have_dropped(visit))?.max(visit.min);
        (offset > position).then_some(position)
    }

    /// Judges a pull at `from`. With `None` it is served.
    pub(super) fn check_pull(&mut self, from: i64, visit: &Visit<'_>, around: Surroundings) -> Option<Lead> {
        self.account().expire(visit.now, visit.wall);
        self.adopt_read_aside(from, visit);
        // Of a broadcasting group, only the member that has read furthest shows what nobody was handed.
        let is_behind = visit.reader == Reader::Broadcasting && from < visit.min && self.frontier.handed == Some(from);
        // The group's position may be older than what a member has committed at an earlier master.
        let resumes = visit.finished >= Some(visit.min) && self.frontier.allowed >= Some(from);
        if visit.shares_offsets() && !resumes || is_behind {
            self.note_deleted(visit.min, visit.wall);
        }
        if let Some(target) = self.target(from, visit, around) {
            let done = match visit.finished {
                _ if visit.reader == Reader::Broadcasting => Done::Unknown,
                Some(commit) => Done::Below(commit),
                None if self.is_out_of_range(from, visit) => Done::Below(target.offset),
                None => Done::AtLeast(self.committed().unwrap_or(0).max(visit.min)),
            };
            if let Some(lead) = self.account().lead(visit, from, &target, done) {
                crate::sometimes!(!target.is_stale, "a member that chose its first offset was moved back");
                return Some(lead);
            }
            let handed = self.frontier.handed.filter(|_| visit.reader != Reader::Broadcasting);
            self.pass(handed.unwrap_or(0).max(target.offset)..from, MissCause::NotFollowed, visit);
        } else if visit.shares_offsets() {
            self.pass_frontier(from, visit);
        }
        self.on_served(from, visit, around);
        None
    }

    /// The response to a pull that a reset sends to `target`. Some broadcasting clients ignore PULL_OFFSET_MOVED.
    pub(super) fn lead_to_reset(&mut self, from: i64, target: i64, visit: &Visit<'_>) -> Lead {
        if visit.shares_offsets() && from > visit.end {
            // The member may go on committing that offset of another log.
            self.account().lead(visit, from, &Target { offset: target, is_stale: true }, Done::Below(target));
        }
        if visit.shares_offsets() && (target + 1..=visit.end).contains(&from) {
            // An earlier master may have handed it that offset.
            let account = self.account();
            account.replays_to = account.replays_to.max(Some(from));
        }
        if visit.reader != Reader::Broadcasting || from == target {
            return Lead::Moved(target);
        }
        let lead = self.account().lead(visit, from, &Target { offset: target, is_stale: false }, Done::Below(target));
        lead.unwrap_or(Lead::Retry(target))
    }

    /// Judges a commit of `offset`.
    pub(super) fn check_commit(&mut self, offset: i64, visit: &Visit<'_>, around: Surroundings) -> Admission {
        self.account().expire(visit.now, visit.wall);
        self.adopt_read_aside(offset, visit);
        let unhanded = self.unhanded_from();
        let account = self.account();
        account.replays_to.take_if(|to| unhanded >= Some(*to));
        let ends_replay = Some(offset) > unhanded && Some(offset) <= account.replays_to;
        if visit.shares_offsets() && (ends_replay || Some(offset) < account.skips_to) {
            crate::sometimes!(ends_replay, "a commit from before a reset was ignored during the replay");
            return Admission::Ignored;
        }
        account.skips_to = None;
        let led = account.led.iter_mut().find(|led| led.is_stale && led.is_of(visit));
        if let Some(led) = led {
            if led.from == offset {
                return Admission::Ignored;
            }
            led.is_stale = offset > led.to && offset < led.from;
        }
        let is_young = account.reuse.as_ref().is_some_and(|reuse| reuse.age_ms(visit.now) < RECONNECT_MS);
        if self.dropped_from(offset, visit).is_some() {
            return Admission::Ignored;
        }
        let is_reused = self.reuse_limit(offset, visit, around).is_some();
        if visit.reader == Reader::Anonymous {
            return if is_reused && is_young { Admission::Refused } else { Admission::Admitted };
        }
        if is_reused || self.jump_target(offset, visit, around).is_some() {
            return Admission::Ignored;
        }
        if visit.shares_offsets() {
            self.pass_frontier(offset, visit);
        }
        Admission::Admitted
    }

    /// Records that a pull has been answered with the offsets `read`, including those that its filter passed over.
    #[inline]
    pub(super) fn on_handed(&mut self, read: Range<i64>, reader: Reader, connection: ConnectionId) {
        // A reset may have lowered the frontier while the pull was under way.
        let is_current = self.frontier.handed >= Some(read.start);
        let counts = match reader {
            Reader::Anonymous => false,
            Reader::Broadcasting => self.committed().is_none(),
            _ => is_current,
        };
        if counts {
            self.frontier.raise(read.end);
        }
        if reader == Reader::Anonymous && self.committed().is_some() {
            // The group may have begun while this pull waited.
            self.account().read_aside.get_or_insert(ReadAside { connection, offsets: read.clone(), last: None });
        }
        let Some(account) = &mut self.account else { return };
        if let Some(reuse) = &mut account.reuse {
            reuse.on_handed(connection, read.end);
        }
        match (reader, &mut account.read_aside) {
            (Reader::Anonymous, Some(aside)) if aside.connection == connection => {
                aside.offsets.end = aside.offsets.end.max(read.end);
            }
            (Reader::Anonymous | Reader::Broadcasting, _) => {}
            _ => account.is_changed |= account.misses.end(read, |miss| miss.cause != MissCause::Retention),
        }
    }

    /// Records as missed what retention has deleted before the group has finished it. `min` is the queue's oldest offset.
    pub(super) fn note_deleted(&mut self, min: i64, wall: Millis) -> i64 {
        let Some(unread) = self.unfinished_from().filter(|unread| *unread < min) else { return 0 };
        self.frontier.raise(min);
        self.account().add(Miss::new(unread..min, MissCause::Retention, wall))
    }

    /// Whether an application has pulled beyond the end of a queue that has lost no offsets. It expects
    /// PULL_OFFSET_MOVED, which commits nothing in a foreign pull consumer.
    fn is_out_of_range(&self, from: i64, visit: &Visit<'_>) -> bool {
        let commits_itself = match visit.reader {
            Reader::Pull => !visit.is_of_library,
            reader => reader == Reader::Anonymous,
        };
        commits_itself && from > visit.end && self.account.as_deref().is_none_or(|account| account.reuse.is_none())
    }

    /// Where a pull at `from` has to go on, if it is not served.
    fn target(&self, from: i64, visit: &Visit<'_>, around: Surroundings) -> Option<Target> {
        let account = self.account.as_deref()?;
        let is_first = account.reuse.as_ref().is_some_and(|reuse| !reuse.has_served(visit.connection));
        let reused = self.reuse_limit(from, visit, around).filter(|_| is_first);
        let of_broadcasters = account.reuse.as_ref().and_then(Reuse::broadcast_from);
        let own = account.read_aside.as_ref().filter(|aside| aside.connection == visit.connection);
        let read_to = own.filter(|_| self.is_out_of_range(from, visit)).map(|own| own.offsets.end);
        // A first pull beyond the end brings an offset of another store, so it is no choice of this log's end.
        let unchosen = self.committed().filter(|_| self.provisional().is_some_and(|it| !it.is_pulled));
        let known = of_broadcasters.or(unchosen.or(self.frontier()).max(read_to)).or(self.committed());
        let beyond_end = (from > visit.end).then_some(known.unwrap_or(visit.min));
        let dropped = self.dropped_from(from, visit).filter(|_| visit.shares_offsets());
        if let Some(offset) = reused.or(beyond_end) {
            let offset = dropped.map_or(offset, |dropped| dropped.min(offset));
            return Some(Target { offset: offset.min(visit.end).max(visit.min), is_stale: true });
        }
        if let Some(offset) = dropped {
            crate::sometimes!("a member that drops failed messages was moved back after a lost connection");
            return Some(Target { offset, is_stale: false });
        }
        if visit.reader == Reader::Broadcasting && from < visit.min {
            return Some(Target { offset: visit.min, is_stale: false });
        }
        // A broadcasting member is told of a reset once. This one has ignored that.
        let is_repeated = |led: &&Led| led.from == from && !led.has_followed && led.is_of(visit);
        let ignored = account.led.iter().find(is_repeated).filter(|_| visit.reader == Reader::Broadcasting);
        let offset = ignored.map(|led| led.to).or_else(|| self.jump_target(from, visit, around))?;
        Some(Target { offset, is_stale: false })
    }

    /// If `offset` may be one of an earlier log: the offset from which its client lacks this log's messages.
    fn reuse_limit(&self, offset: i64, visit: &Visit<'_>, around: Surroundings) -> Option<i64> {
        let limit = self.account.as_deref()?.reuse.as_ref()?.limit(visit)?;
        let finished = self.committed().filter(|_| visit.reader != Reader::Broadcasting);
        let limit = limit.max(finished.unwrap_or(0)).max(visit.min);
        (offset > limit && !around.is_told).then_some(limit)
    }

    /// The frontier, if `offset` lies above it and its client cannot have meant to skip.
    fn jump_target(&self, offset: i64, visit: &Visit<'_>, around: Surroundings) -> Option<i64> {
        let provisional = self.provisional();
        let is_choosing = self.account.as_deref().is_some_and(|account| account.is_choosing);
        let is_first_choice = provisional.is_some_and(|it| !it.is_pulled) && around.has_pulled;
        let limit = match visit.reader {
            Reader::Broadcasting => None,
            // A member that has asked for its offset holds none from an earlier master.
            _ if is_choosing => self.unhanded_from().max(provisional.map(|it| it.owed_from)),
            Reader::Push => self.frontier(),
            Reader::Pull | Reader::SeekingPush if is_first_choice => self.frontier(),
            Reader::Pull | Reader::SeekingPush | Reader::Anonymous => None,
        };
        limit.map(|limit| limit.max(visit.min)).filter(|limit| offset > *limit)
    }

    /// Lets a consumer go on at `offset`. If that is a jump, records all that the group has not finished below it: the
    /// member drops what it has fetched ahead.
    fn pass_frontier(&mut self, offset: i64, visit: &Visit<'_>) {
        let Some(frontier) = self.frontier().filter(|frontier| offset > visit.min.max(*frontier)) else { return };
        let unfinished = self.provisional().map(|it| it.owed_from).or(self.committed()).unwrap_or(frontier);
        self.pass(unfinished.max(visit.min)..offset, MissCause::Seek, visit);
    }

    fn pass(&mut self, passed: Range<i64>, cause: MissCause, visit: &Visit<'_>) {
        if !passed.is_empty() {
            self.frontier.raise(passed.end);
            self.account().add(Miss::new(passed, cause, visit.wall));
        }
    }

    /// Counts what was read without a heartbeat as handed, if the member that brings `offset` has read it. A consumer
    /// may come over another connection. Only for a push consumer is that doubted, at the price of a repeat.
    fn adopt_read_aside(&mut self, offset: i64, visit: &Visit<'_>) {
        if visit.reader == Reader::Anonymous {
            return;
        }
        let frontier = self.frontier().unwrap_or(offset);
        let is_own = |aside: &mut ReadAside| {
            let goes_on = offset > frontier && (aside.offsets.start..=aside.offsets.end).contains(&offset);
            aside.connection == visit.connection || goes_on && visit.reader != Reader::Push
        };
        let account = self.account();
        let own = account.read_aside.take_if(is_own);
        account.read_aside.take_if(|aside| aside.offsets.end < frontier);
        if let Some(ReadAside { offsets: read, .. }) = own.filter(|_| visit.shares_offsets()) {
            self.pass_frontier(read.start, visit);
            self.frontier.raise(read.end);
        }
    }

    fn on_served(&mut self, from: i64, visit: &Visit<'_>, around: Surroundings) {
        let resumes = self.may_have_dropped(visit) && visit.shares_offsets();
        let account = self.account();
        if resumes {
            account.resumed.insert(0, visit.connection);
            account.resumed.truncate(RESUMED_MAX);
        }
        for led in account.led.iter_mut().filter(|led| led.is_of(visit)) {
            led.has_followed = true;
            // metaq's library drops its old offset when it follows, and does not repeat a commit that was ignored.
            led.is_stale &= !visit.is_of_library;
            account.is_changed |= led.is_stale && account.reuse.as_mut().is_some_and(|it| it.on_followed(led.from));
        }
        account.is_changed |= account.reuse.as_mut().is_some_and(|reuse| reuse.on_served(visit, from, around.is_told));
        if visit.reader == Reader::Anonymous {
            let own = account.read_aside.take().filter(|it| (it.offsets.start..=it.offsets.end).contains(&from));
            let offsets = own.map_or(from..from, |own| own.offsets);
            account.read_aside = Some(ReadAside { connection: visit.connection, offsets, last: Some(visit.now) });
            account.is_choosing = false;
        } else if visit.shares_offsets() {
            account.skips_to.take_if(|to| from < *to);
            self.frontier.raise(from);
            self.frontier.allowed.take_if(|allowed| *allowed == i64::MAX);
            let will_commit = visit.reader != Reader::Pull || around.has_committed;
            self.follow_pull(from.max(visit.min), will_commit);
        }
    }
}
