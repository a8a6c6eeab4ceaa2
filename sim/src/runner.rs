//! Executes one plan in the current process, which must not have executed another.
//!
//! ractor's registries and actor ids, the keys of hash maps and other state are global to a process, so a second run in
//! the same process would differ from the first.

use std::fmt;
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::{Either, select};
use madsim::runtime::Runtime;
use madsim::time::TimeHandle;
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::files::{Stopwatch, cpu_ms};
use crate::inspect::last_look;
use crate::plan::Plan;
use crate::reach::reach;
use crate::scenarios::Scenario;
use crate::trace::tap::{self, Observed};
use crate::trace::{Recording, What};
use crate::transcript::{Filter, replay_watched};
use crate::world::{NodeId, Options, Verdict, World, current_machine};

/// A run that takes longer in simulated time has failed.
const TIME_LIMIT: Duration = Duration::from_secs(3_600);
/// A run that uses more CPU time is taken to spin without advancing simulated time. Real time would be unreliable on a
/// busy or suspended machine. The longest checked-in plans take over a minute in a debug build at 2 GHz.
const CPU_LIMIT: Duration = Duration::from_secs(180);
/// A run that takes more real time is taken to be blocked on something outside the simulation.
const REAL_TIME_LIMIT: Duration = Duration::from_secs(480);
/// How often a run is checked against its limits of CPU time and real time.
const LIMIT_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The stack size of the simulation's thread. Actors nest futures deeply in debug builds.
const STACK_BYTES: usize = 64 << 20;

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The checker's failure, or `None` if the run passed.
    pub violation: Option<Violation>,
    /// Hash of all events.
    pub hash: u64,
    /// Number of events.
    pub events: u64,
    /// The simulated duration of the run.
    pub simulated: Duration,
    /// When the workload began. The times in the plan are relative to this.
    pub began: Duration,
    /// The events of the run.
    pub recording: Recording,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = if self.violation.is_none() { "ok" } else { "FAIL" };
        let seconds = self.simulated.as_secs_f64();
        write!(f, "{verdict} hash={:016x} simulated={seconds:.3}s events={}", self.hash, self.events)?;
        if let Some(violation) = &self.violation {
            write!(f, " {}", violation.to_string().replace('\n', " "))?;
        }
        Ok(())
    }
}

/// Options for observing a run: whether its trace is printed, and whether it branches off the original run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch {
    /// Prints every event.
    pub print: bool,
    /// A time and a branch number. From that time on, the run uses other random streams, which the number selects.
    pub branch: Option<(Duration, u64)>,
}

/// The first panic of the run. ractor catches panics of actors, so without this they would pass unseen.
static FIRST_PANIC: OnceLock<Mutex<Option<String>>> = OnceLock::new();

fn first_panic() -> &'static Mutex<Option<String>> {
    FIRST_PANIC.get_or_init(Mutex::default)
}

fn latch_panics() {
    first_panic();
    std::panic::set_hook(Box::new(move |info| {
        // A panic outside the simulation has no simulated time or machine. Inside it, every panic belongs to some task.
        let place = TimeHandle::try_current().map_or(String::new(), |time| {
            let at = time.elapsed();
            let (node, name) = current_machine();
            tap::send(|| Observed::Logged { at, node, what: "panic", text: format!("PANIC {info}") });
            format!("at {:.6} s on {name}: ", at.as_secs_f64())
        });
        first_panic().lock().get_or_insert(format!("{place}{info}"));
    }));
}

/// Runs a plan to its end.
///
/// # Panics
/// If the plan's scenario does not exist. A plan that was parsed or drawn from a seed always has a valid one.
pub fn run(plan: &Plan, watch: Watch) -> Outcome {
    if !watch.print {
        return run_observed(plan, watch, None);
    }
    replay_watched(plan, watch, &Filter::default(), &mut |line| drop(writeln!(std::io::stdout(), "{line}")))
}

/// Runs a plan on a new thread. The calling thread passes the run's observations to `reader`, if there is one.
pub(crate) fn run_observed(plan: &Plan, watch: Watch, mut reader: Option<&mut dyn FnMut(Observed)>) -> Outcome {
    let watch = Watch { print: reader.is_some(), ..watch };
    latch_panics();
    if !plan.canaries.iter().all(|canary| crate::canaries::may_panic(*canary)) {
        metaq::env::mute_invariants();
    }
    if watch.print {
        crate::logs::print();
    }
    // Creating a hash map changes the keys of the next one on its thread, and so the order in which ractor stops
    // children. Build the settings tables here, or else whether the run builds them would depend on how its plan was
    // made.
    metaq::config::build_tables();
    let scenario = plan.scenario().expect("a plan of a scenario");
    let plan = plan.clone();
    let (send, outcome) = mpsc::channel();
    let (tap, observed) = mpsc::channel();
    let thread = std::thread::Builder::new().name("simulation".to_owned()).stack_size(STACK_BYTES);
    let simulation = move || {
        if watch.print {
            tap::install(tap);
        }
        drop(send.send(simulate(scenario, plan, watch)));
    };
    let thread = thread.spawn(simulation).expect("a thread starts");
    let stopwatch = Stopwatch::start();
    let mut looked = Duration::ZERO;
    let violation = loop {
        match &mut reader {
            Some(read) => match observed.recv_timeout(LIMIT_CHECK_INTERVAL) {
                Ok(observed) => read(observed),
                Err(RecvTimeoutError::Disconnected) => reader = None,
                Err(RecvTimeoutError::Timeout) => {}
            },
            None => match outcome.recv_timeout(LIMIT_CHECK_INTERVAL) {
                Ok(outcome) => return outcome,
                Err(RecvTimeoutError::Disconnected) => break judge(None),
                Err(RecvTimeoutError::Timeout) => {}
            },
        }
        // The time limits apply only while the simulation runs. The reader may take any time afterwards.
        let real = stopwatch.elapsed();
        if real < looked + LIMIT_CHECK_INTERVAL || thread.is_finished() {
            continue;
        }
        looked = real;
        let cpu = Duration::from_millis(cpu_ms());
        if cpu >= CPU_LIMIT || real >= REAL_TIME_LIMIT {
            let finding = format!("no end after {} s of processor time, {} s in all", cpu.as_secs(), real.as_secs());
            break Some(Violation::new("time limit", finding));
        }
    };
    let zero = Duration::ZERO;
    let recording = Recording::default();
    Outcome { violation, hash: 0, events: 0, simulated: zero, began: zero, recording }
}

fn simulate(scenario: &'static Scenario, plan: Plan, watch: Watch) -> Outcome {
    let options = Options {
        seed: plan.seed,
        print: watch.print,
        canaries: plan.canaries.clone(),
        network: Some(plan.network),
        no_quirks: !plan.quirks,
        thresholds: plan.thresholds.clone(),
        branch: watch.branch,
    };
    let runtime = Runtime::with_seed_and_config(plan.schedule, madsim::Config::default());
    let world: Arc<Mutex<Option<(World, TimeHandle)>>> = Arc::default();
    let keep = world.clone();
    let verdict = catch_unwind(AssertUnwindSafe(|| {
        runtime.block_on(async move {
            let world = World::start(&options);
            *keep.lock() = Some((world.clone(), TimeHandle::current()));
            play(scenario, world, plan).await
        })
    }));
    let (world, time) = world.lock().take().expect("the world began");
    let (hash, events) = world.digest();
    let violation = judge(verdict.ok());
    let simulated = time.elapsed();
    let began = world.began();
    let recording = world.take_recording();
    reach(&recording);
    let outcome = Outcome { violation, hash, events, simulated, began, recording };
    // Skip the destructors: the process is about to exit, and global registries still point into the runtime.
    std::mem::forget((runtime, world));
    outcome
}

async fn play(scenario: &'static Scenario, world: World, plan: Plan) -> Verdict {
    plan.security.enforce();
    let plan = Arc::new(plan);
    let story = pin!(async {
        (scenario.play)(world.clone(), Arc::clone(&plan)).await?;
        last_look(&world, &plan).await
    });
    let trouble = pin!(world.first_violation());
    let limit = world.sleep(TIME_LIMIT);
    let verdict = match select(select(story, trouble), limit).await {
        Either::Left((Either::Left((verdict, _)), _)) => verdict,
        Either::Left((Either::Right((violation, _)), _)) => Err(violation),
        Either::Right(_) => Err(Violation::new("time limit", format!("no end after {} s", TIME_LIMIT.as_secs()))),
    };
    let verdict = world.violation().map_or(verdict, Err);
    if let (Err(violation), None) = (&verdict, world.violation()) {
        world.note(NodeId::WORLD, What::Violated, &[], &violation.to_string());
    }
    verdict
}

/// Returns the run's violation, if any. A panic takes precedence, since any other failure may be its consequence.
fn judge(verdict: Option<Verdict>) -> Option<Violation> {
    let panic = first_panic().lock().take();
    match (panic, verdict) {
        (Some(text), _) => Some(Violation::new("panic", text)),
        (None, Some(Ok(()))) => None,
        (None, Some(Err(violation))) => Some(violation),
        (None, None) => Some(Violation::new("panic", "the run ended without a message")),
    }
}
