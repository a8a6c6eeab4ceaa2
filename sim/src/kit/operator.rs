//! The operator, who runs `metaq` commands on a simulated machine.

use std::time::Duration;

use anyhow::Result;
use futures::channel::oneshot;
use metaq::client::ClientOptions;
use metaq::env::Env;
use serde_json::Value;

use crate::security;
use crate::stage::Stage;
use crate::trace::What;
use crate::world::{NodeId, World};

/// An operator who is about to run one command. Each command is a process of its own, with a new [`Env`].
pub struct Operator {
    world: World,
    node: NodeId,
    pub env: Env,
    nameservers: String,
    options: ClientOptions,
}

impl Operator {
    /// The administrator on `node`. The NameServers' addresses are separated by `;`.
    pub fn new(world: &World, node: NodeId, nameservers: String) -> Operator {
        Operator { world: world.clone(), node, env: world.env(node), nameservers, options: security::admin_options() }
    }

    /// The administrator on the machine that a stage has for it.
    pub fn of(stage: &Stage) -> Operator {
        Operator::new(&stage.world, stage.clients.admin, stage.nameservers().join(";"))
    }

    /// Connects as somebody else than the administrator.
    pub fn with_options(self, options: ClientOptions) -> Operator {
        Operator { options, ..self }
    }

    /// Runs a command in the caller's task, which has to be a local one. Returns its result as JSON.
    pub async fn run(self, command: &str, words: &[&str]) -> Result<Value> {
        self.run_noting(command, words, |_| {}).await
    }

    /// Like [`Operator::run`], and writes the command's warnings and hints to the trace.
    pub async fn run_traced(self, command: &str, words: &[&str]) -> Result<Value> {
        let world = self.world.clone();
        let node = self.node;
        self.run_noting(command, words, move |line| world.note(node, What::History, &[], line)).await
    }

    /// Like [`Operator::run`], and passes the command's warnings and hints to `note`.
    pub async fn run_noting(self, command: &str, words: &[&str], note: impl Fn(&str) + 'static) -> Result<Value> {
        Box::pin(metaq::simulated::run(self.env, (self.nameservers, self.options), (command, words), note)).await
    }

    /// Like [`Operator::run`], but in a task of its own on the operator's machine, which must not fail meanwhile.
    pub async fn run_in_task(self, command: &str, words: &[&str]) -> Result<Value> {
        self.launch(command, words, |_| {}).await.expect("the operator's machine does not fail")
    }

    /// Starts a command in a task of its own. The receiver is cancelled if the operator's machine is killed.
    pub fn launch(
        self,
        command: &str,
        words: &[&str],
        note: impl Fn(&str) + Send + 'static,
    ) -> oneshot::Receiver<Result<Value>> {
        let command = command.to_owned();
        let words = Vec::from_iter(words.iter().map(ToString::to_string));
        let world = self.world.clone();
        start_on(&world, self.node, move || async move {
            let words = Vec::from_iter(words.iter().map(String::as_str));
            self.run_noting(&command, &words, note).await
        })
    }
}

/// Runs an operator's work as a local task on `node`, which must not fail meanwhile.
pub async fn work_on<F>(world: &World, node: NodeId, work: impl FnOnce() -> F + Send + 'static) -> F::Output
where
    F: Future<Output: Send + 'static> + 'static,
{
    start_on(world, node, work).await.expect("the operator's machine does not fail")
}

fn start_on<F>(world: &World, node: NodeId, work: impl FnOnce() -> F + Send + 'static) -> oneshot::Receiver<F::Output>
where
    F: Future<Output: Send + 'static> + 'static,
{
    let (done, outcome) = oneshot::channel();
    world.spawn_local(node, move || async move { drop(done.send(work().await)) });
    outcome
}

/// Repeats `attempt` until it succeeds or `limit` has passed, and returns its last outcome. `pause` gets the time since
/// the first attempt began, and gives the wait before the next.
pub async fn repeat<T, E>(
    world: &World,
    limit: Duration,
    pause: impl Fn(Duration) -> Duration,
    mut attempt: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, E> {
    let began = world.now();
    loop {
        match attempt().await {
            Err(_) if world.now() < began + limit => world.sleep(pause(world.now() - began)).await,
            outcome => return outcome,
        }
    }
}
