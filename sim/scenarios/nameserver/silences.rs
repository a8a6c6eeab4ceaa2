//! When a NameServer must name a living broker that it does not hear, and when it must not.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::bounds::{Bounds, TCP_TIMEOUT};
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{self, Fault, NetFault};
use crate::judge::judge;
use crate::plan::Plan;
use crate::routes::{STAYS, watch_routes};
use crate::sometimes;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::workload::{Workload, all_take_messages};
use crate::world::{Verdict, World};

/// A NameServer keeps a silent broker for this long.
const TIMEOUT: Duration = Duration::from_secs(120);
/// A broker's connection attempt takes up to 3 s, and it tries again 5 s after a failure.
const RETRY: Duration = Duration::from_secs(8);
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// One silence between a broker and a NameServer.
#[derive(Clone, Debug)]
struct Silence {
    during: Range<Duration>,
    /// `registerNameServerPeriod`
    period: Duration,
    /// `scanNotActiveBrokerInterval`
    scan: Duration,
    /// The NameServer sent something that was not acknowledged, so TCP ends the connection before the timeout.
    loses_connection: bool,
}

impl Silence {
    /// When the broker must be in the route again. A registration may hang until TCP gives up.
    fn over_at(&self) -> Duration {
        let unnoticed = if self.loses_connection { self.period } else { Duration::ZERO };
        self.during.end + TCP_TIMEOUT + RETRY + LOOK_EVERY + unnoticed
    }

    /// The broker gets one more period to return if the NameServer lost the connection. Other scenarios allow more.
    fn judge(&self, at: Duration, is_named: bool) -> Verdict {
        let Range { start, end } = self.during;
        // The broker was last heard within one period before the silence.
        let kept_until = if self.loses_connection { start } else { start + TIMEOUT - self.period - LOOK_EVERY };
        let silent_s = at.saturating_sub(start).as_secs();
        if !is_named && at < kept_until.min(end) {
            return Err(Violation::new(STAYS, format!("the broker is out of the route after {silent_s} s of silence")));
        }
        if !is_named && at > self.over_at() {
            let finding = format!("the broker is out of the route {} s after the silence", (at - end).as_secs());
            return Err(Violation::new("routes become true", finding));
        }
        let heard_until = if self.loses_connection { start + self.period } else { start };
        if is_named && (heard_until + TIMEOUT + self.scan + LOOK_EVERY..end).contains(&at) {
            return Err(Violation::new("a silent broker expires", format!("it is in the route after {silent_s} s")));
        }
        Ok(())
    }
}

/// Plays a plan with one broker, one NameServer and one silence, and looks at the route every second.
pub(crate) async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    let bounds = Bounds::of(&plan);
    world.spawn_here(watch_routes(cluster.clone(), bounds));
    begin_faults(&world, &plan);
    let began = world.now();
    let mut silence = Silence {
        during: began + Duration::from_micros(plan.faults.first().map_or(0, |timed| timed.at_us))
            ..began + plan.faults_end(),
        period: Duration::from_millis(cluster.config.register_name_server_period),
        scan: Duration::from_millis(plan.nameserver_config().unwrap_or_default().scan_not_active_broker_interval),
        loses_connection: matches!(plan.faults.first().map(|timed| &timed.fault),
            Some(Fault::Net(NetFault::CutOneWay { from, .. })) if from.starts_with("ns-")),
    };
    let mut was_gone = false;
    while world.now() < silence.over_at() + silence.period {
        world.sleep(LOOK_EVERY).await;
        let Some(known) = cluster.brokers_known_to(0).await else {
            return Err(Violation::new("a NameServer without faults answers", "it does not tell the route"));
        };
        if known.is_empty() && !std::mem::replace(&mut was_gone, true) {
            let gave_up = world.noted(cluster.nameservers[0], |noted| (noted.what == What::NetGaveUp).then_some(()));
            silence.loses_connection |= !gave_up.is_empty();
        }
        sometimes!(was_gone && !known.is_empty(), "a living broker left the route and came back");
        silence.judge(world.now(), !known.is_empty())?;
    }
    workload.finished().await;
    faults::heal(&world);
    all_take_messages(&cluster, &[0], bounds.registered, "a healed broker takes messages").await?;
    world.sleep(TCP_TIMEOUT + RETRY).await;
    cluster.find_all().await;
    judge(&plan, &world, workload.acknowledged())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_lasts_as_long_as_the_timeout_and_comes_back_soon() {
        let seconds = Duration::from_secs;
        let silence = Silence {
            during: seconds(10)..seconds(200),
            period: seconds(30),
            scan: seconds(5),
            loses_connection: false,
        };
        for (at, is_named) in [(5, false), (50, false), (98, false), (137, true), (199, true), (226, false)] {
            assert!(silence.judge(seconds(at), is_named).is_err(), "{at} {is_named}");
        }
        for (at, is_named) in [(5, true), (101, false), (135, true), (150, false), (201, true), (220, false)] {
            assert_eq!(silence.judge(seconds(at), is_named), Ok(()), "{at} {is_named}");
        }
    }
}
