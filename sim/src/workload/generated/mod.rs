//! The generated workload. A plan lists [`Step`]s, drawn at random from a [`table`] of the operations that the servers
//! support. Several [clients](client) run them concurrently. A reference [`model`] checks each response, and all state
//! at the [`ending`].

mod client;
mod draw;
mod ending;
mod hand_over;
mod intent;
pub(crate) mod model;
pub(crate) mod read_back;
mod rows;
mod table;

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use parking_lot::{Mutex, MutexGuard};

use self::client::Client;
pub(crate) use self::client::IN_TIME;
pub(crate) use self::draw::{Choice, focus_of};
pub(crate) use self::model::{
    BEGUN, CHOSEN, FACTS, IN_TURN, KEPT, LEASES, LOCKS, RECORDED, SHOWN, TOLD, UNCHANGED, VALID,
};
use self::model::{Call, Model, Name};
use self::read_back::Modelled;
use self::rows::library::Subscriber;
pub(crate) use self::table::Setting;
pub use self::table::{UNDRAWN, served};
use crate::plan::Script;
use crate::plan::{Phase, Plan, Step, Work};
use crate::stage::Stage;
use crate::world::{NodeId, Verdict};

/// The name of the checker that clients can send and consume while the cluster's health check reports `healthy` without
/// a warning (INV-OP-4).
pub(crate) const HEALTH_IS_TRUE: &str = "while health says `healthy`, a client can work";
const TOPICS: [&str; 3] = ["apples", "pears", "plums"];
/// The most queues that a topic of this workload has at one broker.
const QUEUES: u32 = 4;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The state that the workload's clients share. It survives crashes of their processes.
#[derive(Default)]
struct Shared {
    model: Model,
    subscribers: Vec<Subscriber>,
    /// For each client: how many of its steps it has begun, and whether it has finished them all.
    progress: Vec<(usize, bool)>,
    /// Whether a step that acts as an operator, such as a restart, is running. Other such steps are skipped meanwhile.
    is_operating: bool,
    /// Whether the command `broker replace` has run. Like the restore of a backup, it runs at most once in a run.
    has_replaced: bool,
    has_restored: bool,
    /// When a broker last recovered from an operator's restart or promotion. [`model::NEVER`] while one is in progress.
    disturbed_until: Duration,
    /// For each broker, a number that identifies its master's process, as last seen. `None` if no master was running.
    masters: Vec<Option<u64>>,
    is_over: bool,
}

/// A running generated workload: its script, the cluster, and the clients' shared state.
#[derive(Clone)]
struct Run {
    stage: Stage,
    script: Arc<Script>,
    shared: Arc<Mutex<Shared>>,
}

impl Script {
    fn has_lite_steps(&self) -> bool {
        self.steps.iter().any(|step| table::find(&step.row).is_some_and(|row| row.family == "lite"))
    }

    /// Refuses steps that cannot be taken in this plan.
    pub(super) fn validate(&self, plan: &Plan) -> anyhow::Result<()> {
        ensure!((1..=TOPICS.len()).contains(&self.topics), "`topics` is 1 to {}", TOPICS.len());
        ensure!(plan.brokers > usize::from(self.has_spare), "`has_spare` needs a second broker");
        for Step { row, client, topic, .. } in &self.steps {
            ensure!(table::find(row).is_some(), "there is no row {row:?}; `sim rows` lists them");
            ensure!(*client < self.clients, "a step names client {client}, and there are {}", self.clients);
            ensure!(*topic < self.topics, "a step names topic {topic}, and there are {}", self.topics);
        }
        Ok(())
    }
}

/// The names of all operations (the table's rows), each with a description of what a plan needs to run it.
pub fn rows() -> impl Iterator<Item = (&'static str, &'static str)> {
    table::ROWS.iter().map(|row| (row.name, row.setting.words()))
}

/// Adds the clients' machines, and creates the topics and groups. [`run`] then runs the steps.
pub(super) async fn prepare(stage: &Stage, script: Script) -> Result<Prepared, crate::checkers::Violation> {
    let progress = vec![(0, false); script.clients];
    let shared = Arc::new(Mutex::new(Shared { progress, ..Shared::default() }));
    let run = Run { stage: stage.clone(), script: Arc::new(script), shared };
    run.script.machines().iter().for_each(|name| _ = stage.world.add_node(name));
    let masters = (0..stage.members.len()).map(|broker| run.master(broker)).collect();
    run.shared().masters = masters;
    ending::set_up(&mut Client::new(&run, stage.clients.admin)).await?;
    Ok(Prepared(run))
}

/// A generated workload whose topics and groups exist, and whose steps have not started.
pub(crate) struct Prepared(Run);

pub(super) async fn run(Prepared(run): Prepared) -> Verdict {
    let world = &run.stage.world;
    for (index, name) in run.script.machines().iter().enumerate() {
        let node = world.find(name).expect("it was added when the run was prepared");
        // The retention workload moves all clocks ahead by hours, and may have done so before this machine was added.
        // So set this machine's clock to the admin machine's.
        if run.stage.plan.workloads.contains(&Work::Retention) {
            world.shift_clock(node, world.oscillator(run.stage.clients.admin).now().0 - world.oscillator(node).now().0);
        }
        let run = run.clone();
        world.set_program(node, move |world| {
            let run = run.clone();
            world.spawn_local(
                node,
                move || async move { run.stage.report_violation(run.take_steps(index, node).await) },
            );
        });
        world.run_program(node);
    }
    let steps = async {
        while !run.shared().progress.iter().all(|(_, is_through)| *is_through) {
            world.sleep(POLL_INTERVAL).await;
        }
    };
    run.watch(steps).await;
    let verdict = ending::judge(&mut Client::new(&run, run.stage.clients.admin)).await;
    run.shared().is_over = true;
    verdict
}

impl Modelled for Run {
    fn stage(&self) -> &Stage {
        &self.stage
    }

    fn modelled_brokers(&self) -> std::ops::Range<usize> {
        self.brokers()
    }

    fn look_at(&self, broker: usize) -> Call {
        self.note_masters();
        self.look(broker)
    }

    fn with_model<T>(&self, rule: impl FnOnce(&mut Model) -> T) -> T {
        let model = &mut self.shared().model;
        model.take_losses(self.stage.losses());
        rule(model)
    }
}

impl Run {
    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock()
    }

    /// The indexes of the brokers that steps address: all but a spare.
    fn brokers(&self) -> std::ops::Range<usize> {
        0..self.stage.members.len() - usize::from(self.script.has_spare)
    }

    /// The topics at one broker.
    fn topics(&self, broker: usize) -> impl Iterator<Item = Name> + use<> {
        TOPICS.into_iter().take(self.script.topics).map(move |name| Name { broker, name })
    }

    /// Runs the steps of client `index`. After a crash, the client continues with its next step. Steps whose phase has
    /// passed are skipped.
    async fn take_steps(&self, index: usize, node: NodeId) -> Verdict {
        let stage = &self.stage;
        let mut client = Client::new(self, node);
        let begun = self.shared().progress[index].0;
        for step in self.script.steps.iter().filter(|step| step.client == index).skip(begun) {
            stage.reach(step.phase).await;
            let began = match step.phase {
                Phase::Faults => stage.world.began(),
                Phase::Struck => stage.progress().struck_at,
                Phase::Settled => stage.progress().settled_at,
            };
            let at = began + Duration::from_micros(step.at_us);
            if stage.phase() == step.phase {
                stage.world.sleep(at.saturating_sub(stage.world.now())).await;
            }
            self.shared().progress[index].0 += 1;
            if stage.phase() == step.phase && !self.shared().is_over {
                client.take(step).await?;
            } else {
                client.trace(&format!("leaves out the step {}, whose phase is over", step.row));
            }
        }
        stage.reach(Phase::Settled).await;
        client.leave_all().await;
        self.shared().progress[index].1 = true;
        Ok(())
    }
}
