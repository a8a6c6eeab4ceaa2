//! Faults that wait for an event instead of a time: "2 ms after the third commit".
//!
//! A [`Trigger`] is plan data like the fault itself, so `shrink` can remove it and `why` can leave it out.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use crate::faults::{Fault, role};
use crate::trace::{Noted, What};
use crate::world::{NodeId, World};

/// The event that sets off a fault. Events are counted from the fault's time in the plan on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    /// The kind of event.
    pub event: Moment,
    /// If set, only events on this machine are counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<String>,
    /// Which occurrence of the event fires the trigger, counted from 1.
    pub nth: u32,
    /// Time between the event and the fault.
    pub delay_us: u64,
    /// The minimum time that the run waits for the event. The trigger stays armed until [`end`] is called.
    pub within_us: u64,
}

/// The events that can trigger a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Moment {
    /// A producer gets SEND_OK.
    Acknowledged,
    /// A consumer gets a message.
    Consumed,
    /// A producer's half message is acknowledged.
    Prepared,
    /// A producer sends a commit.
    Commit,
    /// A producer sends a commit or a rollback.
    Decision,
    /// A broker prepares a back-check.
    Check,
    /// A broker appends delayed or timed messages that are due.
    Delivery,
    /// A broker writes to its commit log.
    LogWrite,
    /// A server writes to a file other than the commit log.
    OtherWrite,
    /// An fsync of the commit log ends.
    LogSync,
    /// An fsync of a file other than the commit log ends.
    OtherSync,
    /// A file whose path contains this text is replaced by a rename; any file if the text is empty.
    Save(String),
    /// The commit log gets a new segment.
    SegmentRoll,
    /// A consume queue, the index or the timer log gets a new file.
    FileRoll,
    /// A file is deleted.
    Removal,
    /// A process starts again, and recovery begins.
    Restart,
    /// A broker has started and serves requests.
    Serving,
    /// A slave begins one of the steps of its promotion.
    RoleChange,
    /// The product reaches this coverage mark, which is one of [`metaq::env::MARKS`].
    Mark(String),
    /// The scenario reaches this [`World::step`].
    Step(String),
}

impl Moment {
    /// True if the event happens at a server, false if at a client or in the scenario's code.
    pub fn is_at_server(&self) -> bool {
        use Moment::{Acknowledged, Commit, Consumed, Decision, Prepared, Step};
        !matches!(self, Acknowledged | Consumed | Prepared | Commit | Decision | Step(_))
    }

    fn is(&self, event: &Noted, segments: &Segments) -> bool {
        let what = event.what;
        let words = &*event.words;
        let is_mark = |name: &str| what == What::Mark && words == name;
        let in_log = || event.numbers.first().is_some_and(|file| segments.contains(&(event.node, *file)));
        let is_numbered = || words.rsplit('/').next().is_some_and(|name| name.bytes().all(|b| b.is_ascii_digit()));
        match self {
            Moment::Acknowledged => what == What::Acknowledged,
            Moment::Consumed => what == What::Consumed,
            Moment::Prepared => what == What::Prepared,
            Moment::Commit => what == What::Deciding && event.numbers.get(1) == Some(&1),
            Moment::Decision => what == What::Deciding,
            Moment::Check => is_mark("a producer is asked about a transaction"),
            Moment::Delivery => is_mark("due messages are delivered"),
            Moment::LogWrite => matches!(what, What::DiskWrite | What::DiskStore) && in_log(),
            Moment::OtherWrite => what == What::DiskWrite && !in_log(),
            Moment::LogSync => what == What::DiskSync && in_log(),
            Moment::OtherSync => what == What::DiskSync && !in_log(),
            Moment::Save(path) => what == What::DiskRename && words.contains(path.as_str()),
            Moment::SegmentRoll => is_new_segment(event),
            Moment::FileRoll => what == What::DiskCreate && !is_new_segment(event) && is_numbered(),
            Moment::Removal => what == What::DiskRemove,
            Moment::Restart => what == What::Restarted,
            Moment::Serving => what == What::BrokerServes,
            Moment::RoleChange => is_mark("a promotion takes a step"),
            Moment::Mark(name) => is_mark(name),
            Moment::Step(name) => what == What::Step && words == name,
        }
    }
}

/// The files of commit logs, by machine and inode.
type Segments = BTreeSet<(NodeId, u64)>;

fn is_new_segment(event: &Noted) -> bool {
    event.what == What::DiskCreate && event.words.contains("/commitlog/")
}

struct Armed {
    trigger: Trigger,
    on: Option<NodeId>,
    seen: u32,
    fault: Fault,
}

#[derive(Default)]
struct State {
    armed: Vec<Armed>,
    segments: Segments,
    /// When the last of the faults that were triggered so far ends.
    over_at: Duration,
    is_watching: bool,
    has_ended: bool,
}

/// The triggers of one run.
#[derive(Default)]
struct Triggers(Mutex<State>);

impl Triggers {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    /// Counts an event for the armed triggers. The caller may hold any lock of the world, so a fault is only scheduled
    /// here, and applied later.
    fn see(&self, world: &World, event: &Noted) {
        let State { armed, segments, over_at, .. } = &mut *self.state();
        if is_new_segment(event) {
            segments.insert((event.node, event.numbers[0]));
        }
        armed.retain_mut(|armed| {
            let counts = armed.on.is_none_or(|node| node == event.node) && armed.trigger.event.is(event, segments);
            armed.seen += u32::from(counts);
            if !counts || armed.seen < armed.trigger.nth {
                return true;
            }
            let delay = Duration::from_micros(armed.trigger.delay_us);
            let fault = armed.fault.clone();
            *over_at = (*over_at).max(event.at + delay + fault.lasts());
            let here = event.node;
            let is_at_step = matches!(armed.trigger.event, Moment::Step(_));
            world.later(delay, move |world| {
                if !world.has_branched() {
                    crate::sometimes!("a fault struck at the event that it was aimed at");
                    // The run's last checks judge the names in all other faults.
                    if is_at_step && let Err(violation) = crate::faults::role::names_machines(&fault, world, &[]) {
                        world.violated_too(violation);
                    }
                    fault.apply_at(world, here);
                }
            });
            false
        });
    }
}

/// Applies `fault` when `trigger` fires, counting from now. A trigger on a machine that the run lacks never fires.
pub fn arm(world: &World, trigger: Trigger, fault: Fault) {
    let on = match trigger.on.as_deref().map(|name| role::find(world, name)) {
        Some(None) => return,
        on => on.flatten(),
    };
    let triggers = world.extension::<Triggers>();
    let mut state = triggers.state();
    if state.has_ended {
        return;
    }
    state.armed.push(Armed { trigger, on, seen: 0, fault });
    if !std::mem::replace(&mut state.is_watching, true) {
        let so_far = world.trace().collect(|event| is_new_segment(event).then(|| (event.node, event.numbers[0])));
        state.segments.extend(so_far);
        let watched = world.clone();
        let triggers = triggers.clone();
        world.trace().watch(move |event| triggers.see(&watched, event));
    }
}

/// Drops the triggers that have not fired, and waits until the faults of the others are over.
pub async fn end(world: &World) {
    let over_at = {
        let triggers = world.extension::<Triggers>();
        let mut state = triggers.state();
        state.has_ended = true;
        state.armed.clear();
        state.over_at
    };
    if over_at > world.now() {
        world.sleep(over_at - world.now()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::ProcessFault;
    use crate::testing::simulate;

    fn kill_after(event: Moment, on: Option<&str>, nth: u32) -> (Trigger, Fault) {
        let trigger = Trigger { event, on: on.map(str::to_owned), nth, delay_us: 2_000, within_us: 0 };
        (trigger, Fault::Process(ProcessFault::Kill { machine: "a".into(), down_us: 50_000 }))
    }

    fn in_world<F: std::future::Future<Output = ()>>(test: impl FnOnce(World, NodeId, NodeId) -> F) {
        simulate(1, |world| {
            let a = world.add_node("a");
            let b = world.add_node("b");
            test(world, a, b)
        });
    }

    #[test]
    fn a_fault_strikes_after_the_nth_event_on_its_machine() {
        in_world(|world, a, b| async move {
            world.note(b, What::DiskCreate, &[7], "/data/store/commitlog/00000000000000000000");
            let (trigger, fault) = kill_after(Moment::LogSync, Some("b"), 2);
            arm(&world, trigger, fault);
            for (node, file) in [(b, 7), (a, 7), (b, 8)] {
                world.note(node, What::DiskSync, &[file, 0], "");
            }
            world.sleep(Duration::from_millis(10)).await;
            assert!(world.is_alive(a), "only one of them was an fsync of b's commit log");
            world.note(b, What::DiskSync, &[7, 0], "");
            let fired = world.now();
            world.sleep(Duration::from_millis(1)).await;
            assert!(world.is_alive(a), "the delay has not passed");
            end(&world).await;
            assert!(!world.is_alive(a) && world.now() >= fired + Duration::from_millis(52));
        });
    }

    #[test]
    fn no_trigger_fires_after_the_end() {
        in_world(|world, a, _| async move {
            let (trigger, fault) = kill_after(Moment::Step("late".into()), None, 1);
            arm(&world, trigger, fault);
            end(&world).await;
            world.step("late");
            world.sleep(Duration::from_millis(10)).await;
            assert!(world.is_alive(a));
        });
    }
}
