//! Joins two connections, as a TCP load balancer does.

use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll, ready};

use metaq::env::Stream;

/// Copies both ways until either stream ends.
pub(crate) async fn join(mut client: Box<dyn Stream>, mut server: Box<dyn Stream>) {
    let mut requests = Vec::new();
    let mut responses = Vec::new();
    let closed = poll_fn(|cx| match forward(cx, &mut *client, &mut *server, &mut requests) {
        Poll::Pending => forward(cx, &mut *server, &mut *client, &mut responses),
        ended => ended,
    });
    let _ = closed.await;
}

fn forward(
    cx: &mut Context<'_>,
    from: &mut dyn Stream,
    to: &mut dyn Stream,
    unwritten: &mut Vec<u8>,
) -> Poll<io::Result<()>> {
    loop {
        if unwritten.is_empty() {
            let mut chunk = [0; 4096];
            match ready!(from.poll_read(cx, &mut chunk))? {
                0 => return Poll::Ready(Ok(())),
                len => unwritten.extend_from_slice(&chunk[..len]),
            }
        }
        let written = ready!(to.poll_write(cx, unwritten))?;
        unwritten.drain(..written);
    }
}
