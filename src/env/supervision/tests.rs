use std::future::{Future, pending, ready};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::{TaskScope, spawn_actor};
use crate::env::{BoxFuture, Clock, Millis, offload, real, spawn};

async fn bug() {
    panic!("a bug");
}

/// Runs `work` in a new scope, and waits until that fails.
async fn failure_of(work: impl Future<Output = ()>) -> String {
    let scope = TaskScope::nested();
    scope.enter(Box::pin(work)).await;
    tokio::time::timeout(Duration::from_secs(60), scope.failed()).await.expect("the scope fails").to_string()
}

/// Runs each message as its handler.
struct Runner;

impl Actor for Runner {
    type Msg = fn();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<fn()>, _: ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(&self, _: ActorRef<fn()>, handler: fn(), _: &mut ()) -> Result<(), ActorProcessingErr> {
        handler();
        Ok(())
    }
}

async fn in_actor(handler: fn()) {
    assert!(spawn_actor(Runner, (), None).await.unwrap().cast(handler).is_ok());
}

/// Every sleep is over at once.
struct NoWait;

impl Clock for NoWait {
    fn now(&self) -> Millis {
        Millis(0)
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
        Box::pin(ready(()))
    }
}

#[tokio::test]
async fn a_task_fails_the_scope_whether_a_task_an_actor_or_another_thread_has_started_it() {
    let env = real::env();
    let thread = env.net.start_thread("test".to_owned()).unwrap().unwrap();
    let start = || async { drop(spawn(bug())) };
    let failures = [
        failure_of(async { drop(spawn(start())) }).await,
        failure_of(in_actor(|| drop(spawn(bug())))).await,
        failure_of(offload(&*env.disk, start())).await,
        failure_of(async { thread.spawn(Box::pin(start())) }).await,
        failure_of(async { thread.spawn(Box::pin(bug())) }).await,
    ];
    assert_eq!(failures, ["a task has panicked: a bug"; 5]);
}

#[tokio::test]
async fn an_actor_without_a_supervisor_fails_the_scope_under_its_name() {
    let failure = failure_of(in_actor(|| panic!("a bug"))).await;
    assert!(failure.ends_with("Runner has panicked: a bug"), "{failure}");
}

#[tokio::test]
async fn the_first_failure_reaches_the_outer_scope_and_no_other_server() {
    let process = TaskScope::nested();
    let (broker, other) = process.enter(Box::pin(async { (TaskScope::nested(), TaskScope::nested()) })).await;
    let first = broker.run(&NoWait, Box::pin(bug())).await.unwrap_err();
    broker.fail("a consequence".to_owned());
    assert_eq!(process.failure(), Some(first));
    assert_eq!(other.failure(), None);
    assert_eq!(TaskScope::current().failure(), None, "the panic has left its scope entered");
}

#[tokio::test]
async fn a_stop_that_waits_for_a_dead_task_is_given_up() {
    let scope = TaskScope::nested();
    let failure = scope.fail("a bug".to_owned());
    assert_eq!(scope.run(&NoWait, ready(7)).await, Ok(7));
    assert_eq!(scope.run(&NoWait, pending::<()>()).await, Err(failure));
}

/// Runs its argument as its start.
struct Starter;

impl Actor for Starter {
    type Msg = ();
    type State = ();
    type Arguments = fn() -> Result<(), ActorProcessingErr>;

    async fn pre_start(&self, _: ActorRef<()>, start: Self::Arguments) -> Result<(), ActorProcessingErr> {
        start()
    }
}

#[tokio::test]
async fn an_actor_that_does_not_start_gives_its_cause_and_only_a_panic_is_called_one() {
    async fn failure(start: fn() -> Result<(), ActorProcessingErr>) -> String {
        let error = spawn_actor(Starter, start, None).await.unwrap_err();
        format!("{:#}", anyhow::Error::from(error))
    }
    assert_eq!(failure(|| Err("cannot read the consume queue".into())).await, "cannot read the consume queue");
    let line = failure(|| panic!("a bug")).await;
    assert!(line.contains("Starter has panicked") && line.contains("a bug"), "{line}");
}
