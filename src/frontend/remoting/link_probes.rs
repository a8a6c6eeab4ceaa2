//! Probes *links*, the connections that other brokers open on a client's behalf, if its user has a connection limit.
//!
//! A host that loses power leaves its links open, and its clients reconnect elsewhere. So a link does not count while it is
//! silent. It stays open, because its broker may only be slow.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use crate::access::Meter;
use crate::env::Clock;
use crate::net::{Answer, ConnectionHandle};
use crate::proto::remoting::{Command, own_request};

/// The request code of a probe. Any response shows that the link is alive.
pub(super) const PROBE: i32 = own_request::GET_STANDING;

const PROBE_EVERY: Duration = Duration::from_secs(1);
const SILENT_AFTER: Duration = Duration::from_secs(1);
/// The timeout of a probe. It exceeds the idle timeout, since a further probe would keep a dead connection open.
const PROBE_LIMIT: Duration = Duration::from_secs(3_600);

/// Probes a link while its user is near the connection limit. Runs in the link's session, and ends with it.
pub(super) async fn run(clock: Arc<dyn Clock>, link: ConnectionHandle, meter: Arc<Meter>) -> Option<Answer> {
    while !link.is_closed() {
        clock.sleep(PROBE_EVERY).await;
        if !meter.is_near_connection_limit() {
            continue;
        }
        let mut response = pin!(link.call(&*clock, Command::request(PROBE), PROBE_LIMIT));
        if clock.timeout(SILENT_AFTER, response.as_mut()).await.is_none() {
            crate::sometimes!("a silent link stopped counting for its user");
            let _silence = meter.silence();
            let _ = response.await;
        }
    }
    None
}
