//! How long a cluster without automatic failover may take to recover.

use std::time::Duration;

use crate::cluster::START_LIMIT;
use crate::plan::Plan;

/// The time limits within which a cluster must recover once the faults have ended.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The time within which every broker is registered at every NameServer.
    pub registered: Duration,
    /// The time within which a NameServer removes an unreachable broker from its routes.
    pub expired: Duration,
    /// The time within which every consumer group receives every message.
    pub delivered: Duration,
}

/// The simulated TCP fails a connection within this time after its first unacknowledged byte.
pub const TCP_TIMEOUT: Duration = Duration::from_secs(16);
/// A NameServer expires a broker after this long without a registration. It scans for such brokers every 5 s.
const EXPIRY: Duration = Duration::from_secs(120);
const SCAN: Duration = Duration::from_secs(5);
/// The longest pull cycle of a simulated consumer: 5 s of long polling, 3 s more for the response, and a pause after an
/// error.
pub(crate) const CONSUMER_ROUND: Duration = Duration::from_secs(10);
/// The longest message delay that the simulated producers and consumers request.
const DELAY_MAX: Duration = Duration::from_secs(30);

impl Bounds {
    /// Derives the time limits from a plan's settings.
    pub fn of(plan: &Plan) -> Bounds {
        let config = plan.config().unwrap_or_default();
        let period = Duration::from_millis(config.register_name_server_period);
        let attempt = Duration::from_millis(config.register_broker_timeout_ms);
        Bounds {
            registered: period + attempt + TCP_TIMEOUT + SCAN,
            expired: EXPIRY + SCAN * 2 + period + TCP_TIMEOUT,
            delivered: START_LIMIT + TCP_TIMEOUT + CONSUMER_ROUND * 2 + DELAY_MAX,
        }
    }
}
