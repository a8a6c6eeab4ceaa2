//! Confirms with an HTTP/2 ping that the client has read a response. Only then are its leases auto-renewed; otherwise a
//! lost response could hide messages for 3 h.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Canary;
use crate::frontend::grpc::calls::Call;
use crate::frontend::grpc::exchange::Responder;

/// Calls `on_read` on drop if the response was read. The drop also happens when the connection closes.
struct Verdict<F: FnMut()> {
    is_read: bool,
    on_read: F,
}

impl<F: FnMut()> Drop for Verdict<F> {
    fn drop(&mut self) {
        if self.is_read {
            (self.on_read)();
        }
    }
}

/// Calls `on_read` if the client reads the response before its deadline. The proof is the ack of a ping sent after the
/// response.
pub(super) async fn once_read(
    call: &Call,
    written: oneshot::Receiver<()>,
    responder: &mut Responder,
    on_read: impl FnMut(),
) {
    let node = call.node();
    let connection = &call.connection;
    let mut verdict = Verdict { is_read: node.env.canary(Canary::PopLateResponseRenewed), on_read };
    if verdict.is_read {
        return;
    }
    let _responded = Arc::clone(&connection.responded);
    let left_ms = call.deadline.map_or(u64::MAX, |deadline| deadline.since(node.now()));
    let mut late = node.env.clock.sleep(Duration::from_millis(left_ms.min(HELD_AFTER_LOSS_MS)));
    let mut left = pin!(call.client.until_receives_end());
    let is_read = {
        let mut read = pin!(async {
            let _ = written.await;
            // A proxy with a connection for each call closes it after the response, and acknowledges no ping.
            verdict.is_read = !connection.is_multiplexed.load(Ordering::Relaxed);
            connection.round_trip().await;
        });
        poll_fn(|cx| {
            if left.as_mut().poll(cx).is_ready()
                || responder.poll_cancelled(cx).is_ready()
                || late.as_mut().poll(cx).is_ready()
            {
                return Poll::Ready(false);
            }
            read.as_mut().poll(cx).map(|()| true)
        })
        .await
    };
    verdict.is_read = is_read;
}
