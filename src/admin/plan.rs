//! Two special results of admin operations: a [`Plan`] of destructive changes to confirm, and [`Partial`] data with a
//! failure.

use std::future::Future;

use anyhow::Result;
use futures::future::LocalBoxFuture;

/// What a destructive operation is about to do. Nothing changes until `apply` is awaited.
pub struct Plan<Changes, Done = ()> {
    /// One sentence, such as `delete topic Orders on 2 brokers`, and what changes in detail. `None` if there is nothing to
    /// confirm: then `apply` changes nothing, and a dry run awaits it too.
    pub question: Option<(String, Changes)>,
    pub apply: LocalBoxFuture<'static, Result<Done>>,
}

impl<Changes, Done> Plan<Changes, Done> {
    pub fn new(what: String, changes: Changes, apply: impl Future<Output = Result<Done>> + 'static) -> Self {
        Plan { question: Some((what, changes)), apply: Box::pin(apply) }
    }

    pub fn without_change(outcome: impl Future<Output = Result<Done>> + 'static) -> Self {
        Plan { question: None, apply: Box::pin(outcome) }
    }

    /// Returns this plan with `then` applied to its result.
    pub fn and_then<T>(self, then: fn(Done) -> Result<T>) -> Plan<Changes, T>
    where
        Done: 'static,
        T: 'static,
    {
        let apply = self.apply;
        Plan { question: self.question, apply: Box::pin(async move { then(apply.await?) }) }
    }
}

/// Data that the command line prints even though the operation has failed.
pub struct Partial<T> {
    pub data: T,
    pub outcome: Result<()>,
}

impl<T> Partial<T> {
    pub fn complete(self) -> Result<T> {
        self.outcome.map(|()| self.data)
    }
}
