//! Runs your services, the real client and real brokers under seeded faults, in an ordinary `#[test]`.
//!
//! All machines share one thread, and time, network and disks are simulated, on [turmoil](https://docs.rs/turmoil). A
//! seed draws kills, power cuts, stalls and partitions, and replays them exactly. `tokio::spawn`, `tokio::time` and
//! `tokio::sync` work as usual. docs/rust.md in the repository lists what escapes the simulation.
//!
//! ```
//! use std::sync::Arc;
//! use std::sync::atomic::{AtomicBool, Ordering};
//!
//! use metaq::client::Message;
//! use metaq::simulation::Simulation;
//!
//! Simulation::new().seeds(0..2).run(|world| {
//!     // State that is created here outlives the processes of a service, as a database does.
//!     let is_sent = Arc::new(AtomicBool::new(false));
//!     world.service("shop", is_sent.clone(), async |client, is_sent| {
//!         client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
//!         is_sent.store(true, Ordering::Relaxed);
//!         Ok(())
//!     });
//!     world.check(move || if is_sent.load(Ordering::Relaxed) { Ok(()) } else { Err("nothing is sent".into()) });
//! });
//! ```

mod audit;
mod disk;
mod faults;
mod machines;
mod net;
mod panics;
mod process;
mod report;
mod run;
#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use futures::future::LocalBoxFuture;

use self::report::Outcome;
pub use self::report::{Failure, Passed};
use crate::client::Client;

/// The environment variable that replaces a test's seeds: `17`, or `0..200`.
const SEEDS_VARIABLE: &str = "METAQ_SEEDS";
/// A debug build has large futures, and turmoil polls them deep in its own stack.
const STACK_BYTES: usize = 16 << 20;

/// The error of a service or a check. `?` converts any error to it, and `into` a text.
pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// The cluster, the faults and the seeds of a test.
///
/// A run starts the cluster, and then the services. Faults come and go for a [duration](Simulation::duration). The run
/// passes as soon as, after that:
///
/// - each [check](World::check) holds;
/// - no service keeps failing, and no consumer group has lag;
/// - the checkers of `metaq audit` accept what the clients have sent and consumed.
///
/// It fails if that has not happened [in time](Simulation::settle_within), and at once at any panic.
#[derive(Clone, Debug)]
#[must_use = "call `run` to run the seeds"]
pub struct Simulation {
    nodes: usize,
    settings: String,
    seeds: Range<u64>,
    faults: usize,
    duration: Duration,
    settle_limit: Duration,
    runs_twice: bool,
}

impl Default for Simulation {
    fn default() -> Simulation {
        Simulation {
            nodes: 1,
            settings: String::new(),
            seeds: 0..10,
            faults: 6,
            duration: Duration::from_secs(60),
            settle_limit: Duration::from_secs(300),
            runs_twice: false,
        }
    }
}

impl Simulation {
    /// One node with a NameServer and a broker, and ten seeds. Each has six faults in a minute.
    pub fn new() -> Simulation {
        Simulation::default()
    }

    /// Three nodes with automatic failover, as `metaq up --peers` runs them.
    pub fn failover(self) -> Simulation {
        Simulation { nodes: 3, ..self }
    }

    /// Lines of broker.conf for each node.
    pub fn settings(self, settings: impl Into<String>) -> Simulation {
        Simulation { settings: settings.into(), ..self }
    }

    /// The seeds to run. The environment variable `METAQ_SEEDS` replaces them with one seed (`17`) or a range (`0..200`).
    pub fn seeds(self, seeds: Range<u64>) -> Simulation {
        Simulation { seeds, ..self }
    }

    /// The most faults of a seed. Half of them hit the nodes, and half the services.
    pub fn faults(self, faults: usize) -> Simulation {
        Simulation { faults, ..self }
    }

    /// The simulated time during which faults happen. Give the services work for about as long.
    pub fn duration(self, duration: Duration) -> Simulation {
        Simulation { duration, ..self }
    }

    /// How much simulated time may pass after the faults until all is well. Default 5 min: a broker takes up to two to
    /// notice a consumer whose machine has lost power. Add the longest delay of your messages and retries.
    pub fn settle_within(self, limit: Duration) -> Simulation {
        Simulation { settle_limit: limit, ..self }
    }

    /// Runs each seed twice, and fails if the runs differ. Without this, only a seed that fails is repeated.
    pub fn twice(self) -> Simulation {
        Simulation { runs_twice: true, ..self }
    }

    /// Runs the seeds. `describe` is called anew for each run, to add its services and checks.
    ///
    /// # Panics
    /// With the report of the first seed that fails.
    #[track_caller]
    pub fn run(&self, describe: impl Fn(&mut World) + Sync) -> Passed {
        match self.try_run(describe) {
            Ok(passed) => passed,
            Err(failure) => panic!("{failure}"),
        }
    }

    /// [`Simulation::run`] for a test that expects a failure.
    ///
    /// # Errors
    /// The first seed that fails.
    ///
    /// # Panics
    /// If there is no seed, `METAQ_SEEDS` is malformed, or `describe` or a check panics.
    pub fn try_run(&self, describe: impl Fn(&mut World) + Sync) -> Result<Passed, Failure> {
        let seeds = match std::env::var(SEEDS_VARIABLE) {
            Ok(text) => {
                parse_seeds(&text).unwrap_or_else(|| panic!("{SEEDS_VARIABLE}={text} is not like 17 or 0..200"))
            }
            Err(_) => self.seeds.clone(),
        };
        assert!(!seeds.is_empty(), "{seeds:?} has no seed");
        let mut passed = Passed::default();
        for seed in seeds {
            let first = self.run_seed(seed, &describe);
            if first.finding.is_some() || self.runs_twice {
                let second = self.run_seed(seed, &describe);
                if first.finding.is_some() || first != second {
                    return Err(Failure::new(&first, &second));
                }
            }
            passed.simulated += first.ended;
            passed.digests.push(first.digest);
        }
        Ok(passed)
    }

    /// Each run has a new thread, so that no thread-local value of an earlier run changes it.
    fn run_seed(&self, seed: u64, describe: &(dyn Fn(&mut World) + Sync)) -> Outcome {
        let thread = std::thread::Builder::new().name(format!("seed {seed}")).stack_size(STACK_BYTES);
        let ended = std::thread::scope(|scope| {
            thread.spawn_scoped(scope, || run::run(self, seed, describe)).expect("a thread starts").join()
        });
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

fn parse_seeds(text: &str) -> Option<Range<u64>> {
    if let Some((first, end)) = text.split_once("..") {
        return Some(first.parse().ok()?..end.parse().ok()?);
    }
    let seed: u64 = text.parse().ok()?;
    Some(seed..seed.checked_add(1)?)
}

/// The services and the checks of one run.
pub struct World {
    seed: u64,
    services: Vec<Service>,
    checks: Vec<Box<dyn Fn() -> Result<(), Error>>>,
}

struct Service {
    name: String,
    main: Rc<dyn Fn(Client) -> LocalBoxFuture<'static, Result<(), Error>>>,
}

impl World {
    /// Adds a service on a machine of its own. At each start, `main` gets a new client of the cluster, and a clone of
    /// `state`. So an `Arc` in `state` outlives the process, as a database does.
    ///
    /// When `main` returns, the process ends with all its tasks. After an error it starts again a second later, and after
    /// `Ok` it has finished. So a consumer's `main` must not return: end it with `std::future::pending().await`.
    ///
    /// # Panics
    /// If another machine has this name. The nodes are `node-1` to `node-3`.
    #[track_caller]
    pub fn service<S: Clone + 'static>(
        &mut self,
        name: &str,
        state: S,
        main: impl AsyncFn(Client, S) -> Result<(), Error> + 'static,
    ) {
        let is_taken = name.starts_with("node-") || self.services.iter().any(|service| service.name == name);
        assert!(!is_taken, "the name `{name}` is taken");
        let main = Rc::new(main);
        let start = move |client| -> LocalBoxFuture<'static, _> {
            let main = Rc::clone(&main);
            let state = state.clone();
            Box::pin(async move { main(client, state).await })
        };
        self.services.push(Service { name: name.to_owned(), main: Rc::new(start) });
    }

    /// Adds a condition that has to hold in the end. It is called every few seconds after the faults, so return an error
    /// while it does not hold, and do not panic.
    ///
    /// If the error's text has a message's id or key, the report tells what has happened to that message.
    pub fn check(&mut self, check: impl Fn() -> Result<(), Error> + 'static) {
        self.checks.push(Box::new(check));
    }

    /// The seed of this run, for the random numbers of a workload.
    pub fn seed(&self) -> u64 {
        self.seed
    }
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World").field("seed", &self.seed).finish_non_exhaustive()
    }
}
