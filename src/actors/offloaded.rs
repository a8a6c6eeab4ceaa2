//! Actors whose work reads the store, and so may wait for the device.

use std::sync::Arc;

use crate::env::{offload, BoxFuture, Disk};

const IS_BACK: &str = "an actor ends if its work is dropped or panics";

/// The state of such an actor. It travels to a thread that may block, and comes back before the next message.
#[doc(hidden)]
pub struct Offloaded<S> {
    disk: Arc<dyn Disk>,
    state: Option<Box<S>>,
}

impl<S: Send + 'static> Offloaded<S> {
    pub(crate) fn new(disk: Arc<dyn Disk>, state: S) -> Offloaded<S> {
        Offloaded { disk, state: Some(Box::new(state)) }
    }

    /// For work that does not touch the disk.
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
