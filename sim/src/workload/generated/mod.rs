//! The generated workload. A plan lists [`Step`]s, which are drawn from a [`table`] of all that the servers serve. Several
//! [clients](client) take them side by side, and one [`model`] judges each response, and all state at the [`ending`].

mod client;
mod draw;
mod ending;
mod hand_over;
mod intent;
pub(crate) mod model;
pub(crate) mod read_back;
mod rows;
mod table;

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::ensure;
use serde::{Deserialize, Serialize};

use self::client::Client;
pub(crate) use self::client::IN_TIME;
pub(crate) use self::draw::{focus_of, Choice};
use self::model::{Call, Model, Name};
pub(crate) use self::model::{
    BEGUN, CHOSEN, FACTS, IN_TURN, KEPT, LEASES, LOCKS, RECORDED, SHOWN, TOLD, UNCHANGED, VALID,
};
use self::read_back::Modelled;
use self::rows::library::Subscriber;
pub(crate) use self::table::Setting;
pub use self::table::{served, UNDRAWN};
use crate::plan::{is_default, Plan};
use crate::scenarios::Verdict;
use crate::stage::lasting::Phase;
use crate::stage::Stage;
use crate::world::NodeId;

/// INV-OP-4.
pub(crate) const HEALTH_IS_TRUE: &str = "while health says `healthy`, a client can work";
const TOPICS: [&str; 3] = ["apples", "pears", "plums"];
/// The most that a topic has.
const QUEUES: u32 = 4;
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// What the clients of the generated workload do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Script {
    /// Their machines are `client-0` and so on.
    pub(crate) clients: usize,
    /// So many topics exist at first, with two queues each.
    pub(crate) topics: usize,
    /// The last broker is new: steps do not name it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_spare: bool,
    pub(crate) steps: Vec<Step>,
}

/// One operation of one client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Step {
    #[serde(skip_serializing_if = "is_default")]
    pub phase: Phase,
    /// After the beginning of that phase, or when the client is through with its step before.
    pub at_us: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub client: usize,
    /// A row of the table.
    pub row: String,
    #[serde(skip_serializing_if = "is_default")]
    pub broker: usize,
    #[serde(skip_serializing_if = "is_default")]
    pub topic: usize,
    /// Fixes the row's other choices.
    pub dice: u32,
}

/// What outlives the clients' processes.
#[derive(Default)]
struct Shared {
    model: Model,
    subscribers: Vec<Subscriber>,
    /// By client: how many of its steps it has begun, and whether it is through.
    progress: Vec<(usize, bool)>,
    /// An operator is at work, and another one waits.
    is_operating: bool,
    /// A run has one replacement and one restore at most.
    has_replaced: bool,
    has_restored: bool,
    /// When an operator last stopped a master. It is [`model::NEVER`] until the broker works again.
    disturbed_until: Duration,
    /// The master of each broker, as last seen.
    masters: Vec<Option<u64>>,
    is_over: bool,
}

/// A script on its stage.
#[derive(Clone)]
struct Run {
    stage: Stage,
    script: Arc<Script>,
    shared: Arc<Mutex<Shared>>,
}

impl Script {
    pub(super) fn machines(&self) -> Vec<String> {
        (0..self.clients).map(|index| format!("client-{index}")).collect()
    }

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

/// The names of the table's rows, each with what a plan needs for it.
pub fn rows() -> impl Iterator<Item = (&'static str, &'static str)> {
    table::ROWS.iter().map(|row| (row.name, row.setting.words()))
}

/// Makes the topics and groups, and then lets the clients take their steps.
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

/// A run whose topics exist.
pub(crate) struct Prepared(Run);

pub(super) async fn run(Prepared(run): Prepared) -> Verdict {
    let world = &run.stage.world;
    for (index, name) in run.script.machines().iter().enumerate() {
        let node = world.find(name).expect("it was added when the run was prepared");
        // That workload has let hours pass, perhaps before this machine was added.
        if run.stage.plan.workloads.contains(&super::Work::Retention) {
            world.shift_clock(node, world.oscillator(run.stage.clients.admin).now().0 - world.oscillator(node).now().0);
        }
        let run = run.clone();
        world.set_program(node, move |world| {
            let run = run.clone();
            world.spawn_local(node, move || async move { run.stage.object(run.take_steps(index, node).await) });
        });
        world.run_program(node);
    }
    let steps = async {
        while !run.shared().progress.iter().all(|(_, is_through)| *is_through) {
            world.sleep(LOOK_EVERY).await;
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
        self.shared.lock().expect("no holder panics")
    }

    /// The brokers that steps name.
    fn brokers(&self) -> std::ops::Range<usize> {
        0..self.stage.members.len() - usize::from(self.script.has_spare)
    }

    /// The topics at one broker.
    fn topics(&self, broker: usize) -> impl Iterator<Item = Name> + use<> {
        TOPICS.into_iter().take(self.script.topics).map(move |name| Name { broker, name })
    }

    /// A client that is started again goes on with its next step. Those of a phase that has passed are left out.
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
                client.tell(&format!("leaves out the step {}, whose phase is over", step.row));
            }
        }
        stage.reach(Phase::Settled).await;
        client.leave_all().await;
        self.shared().progress[index].1 = true;
        Ok(())
    }
}
