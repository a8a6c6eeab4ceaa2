//! Lets an actor handle a message in the blocking pool, because reading the store may wait for the disk.

use std::sync::Arc;

use crate::env::{BoxFuture, Disk, offload};

const IS_BACK: &str = "an actor ends if its work is dropped or panics";

/// An actor's state, which moves to a blocking thread for one message and returns before the next.
pub struct Offloaded<S> {
    disk: Arc<dyn Disk>,
    state: Option<Box<S>>,
}

impl<S: Send + 'static> Offloaded<S> {
    pub(crate) fn new(disk: Arc<dyn Disk>, state: S) -> Offloaded<S> {
        Offloaded { disk, state: Some(Box::new(state)) }
    }

    /// Borrows the state on the current thread, for work that does not touch the disk.
    pub(crate) fn here(&mut self) -> &mut S {
        self.state.as_mut().expect(IS_BACK)
    }

    /// Runs `work` on a thread that may block.
    pub(crate) async fn run<T: Send + 'static>(
        &mut self,
        work: impl for<'a> FnOnce(&'a mut S) -> BoxFuture<'a, T> + Send + 'static,
    ) -> T {
        let mut state = self.state.take().expect(IS_BACK);
        let (result, state) = offload(&*self.disk, async move { (work(&mut state).await, state) }).await;
        self.state = Some(state);
        result
    }
}
