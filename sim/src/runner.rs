//! One run: a plan, in this process, which must have run none before.
//!
//! ractor's registries and actor ids, hash keys and more are global to a process, so a second run in the same process
//! would differ from the first.

use std::fmt;
use std::io::Write as _;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::pin::pin;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::{select, Either};
use madsim::runtime::Runtime;
use madsim::time::TimeHandle;

use crate::checkers::Violation;
use crate::files::{cpu_ms, Stopwatch};
use crate::inspect::last_look;
use crate::plan::Plan;
use crate::reach::reach;
use crate::scenarios::{Scenario, Verdict};
use crate::trace::tap::{self, Observed};
use crate::trace::transcript::{replay_watched, Filter};
use crate::trace::Recording;
use crate::world::{current_machine, NodeId, Options, World};

/// A run that takes longer in simulated time has failed.
const TIME_LIMIT: Duration = Duration::from_secs(3_600);
/// A run that takes more processor time hangs: something goes round without letting time pass. Real time says little on a
/// machine that is busy, or was stopped for a while. The longest kept plans take over a minute in a debug build at 2 GHz.
const CPU_LIMIT: Duration = Duration::from_secs(180);
/// A run that takes longer in real time hangs as well: it waits for something outside of the simulation.
const REAL_TIME_LIMIT: Duration = Duration::from_secs(480);
/// How often the two are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Actors nest futures deeply in debug builds.
const STACK_BYTES: usize = 64 << 20;

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The broken promise, if any.
    pub violation: Option<Violation>,
    /// Hash of all events.
    pub hash: u64,
    /// Number of events.
    pub events: u64,
    /// Simulated time.
    pub simulated: Duration,
    /// When the workload began: the times of the plan count from here.
    pub began: Duration,
    /// What was noted.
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

/// How a run is watched, and whether it leaves its path.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch {
    /// Prints every event.
    pub print: bool,
    /// From this time on all that is random comes from other streams, of this number.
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
        // Outside a simulation the time is unknown, inside it every panic is one of some task.
        let place = TimeHandle::try_current().map_or(String::new(), |time| {
            let at = time.elapsed();
            let (node, name) = current_machine();
            tap::send(|| Observed::Said { at, node, what: "panic", text: format!("PANIC {info}") });
            format!("at {:.6} s on {name}: ", at.as_secs_f64())
        });
        first_panic().lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(format!("{place}{info}"));
    }));
}

/// Runs a plan to its end.
///
/// # Panics
/// If the plan names no scenario; a plan that was read or drawn does.
pub fn run(plan: &Plan, watch: Watch) -> Outcome {
    if !watch.print {
        return run_observed(plan, watch, None);
    }
    replay_watched(plan, watch, &Filter::default(), &mut |line| drop(writeln!(std::io::stdout(), "{line}")))
}

/// Runs a plan on a thread of its own. This thread hands what happens there to `reader`, if there is one.
pub(crate) fn run_observed(plan: &Plan, watch: Watch, mut reader: Option<&mut dyn FnMut(Observed)>) -> Outcome {
    let watch = Watch { print: reader.is_some(), ..watch };
    latch_panics();
    if !plan.canaries.iter().all(|canary| crate::canaries::may_panic(*canary)) {
        metaq::env::mute_invariants();
    }
    if watch.print {
        crate::logs::print();
    }
    // Each hash map changes the keys of the next one on its thread, and so the order in which ractor stops children.
    // Whether a run builds these tables would otherwise depend on how its plan was made.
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
            Some(read) => match observed.recv_timeout(LOOK_EVERY) {
                Ok(observed) => read(observed),
                Err(RecvTimeoutError::Disconnected) => reader = None,
                Err(RecvTimeoutError::Timeout) => {}
            },
            None => match outcome.recv_timeout(LOOK_EVERY) {
                Ok(outcome) => return outcome,
                Err(RecvTimeoutError::Disconnected) => break judge(None),
                Err(RecvTimeoutError::Timeout) => {}
            },
        }
        // A reader may take any time once the simulation has ended.
        let real = stopwatch.elapsed();
        if real < looked + LOOK_EVERY || thread.is_finished() {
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
            *keep.lock().unwrap_or_else(PoisonError::into_inner) = Some((world.clone(), TimeHandle::current()));
            play(scenario, world, plan).await
        })
    }));
    let (world, time) = world.lock().unwrap_or_else(PoisonError::into_inner).take().expect("the world began");
    let (hash, events) = world.digest();
    let violation = judge(verdict.ok());
    let simulated = time.elapsed();
    let began = world.began();
    let recording = world.take_recording();
    reach(&recording);
    let outcome = Outcome { violation, hash, events, simulated, began, recording };
    // The process ends now; taking apart what global registries still point to serves nothing.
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
        world.note(NodeId::WORLD, "violated", &[], &violation.to_string());
    }
    verdict
}

/// A panic counts before anything else: what came later may be its consequence.
fn judge(verdict: Option<Verdict>) -> Option<Violation> {
    let panic = first_panic().lock().unwrap_or_else(PoisonError::into_inner).take();
    match (panic, verdict) {
        (Some(text), _) => Some(Violation::new("panic", text)),
        (None, Some(Ok(()))) => None,
        (None, Some(Err(violation))) => Some(violation),
        (None, None) => Some(Violation::new("panic", "the run ended without a message")),
    }
}
