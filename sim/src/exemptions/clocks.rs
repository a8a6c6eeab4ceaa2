//! After a fault of a master's clock, the messages that this master delivers are exempt from timing checks. The
//! exemption does not end with the fault, because the clock's error stays.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::may_share_log;
use crate::history::{Event, Timed};
use crate::plan::{broker_name, Plan};
use crate::world::{NodeId, World};

/// When a machine's clock was first set or disturbed.
pub(crate) fn first_clock_fault(world: &World, node: NodeId) -> Option<Duration> {
    world.noted(node, |it| matches!(it.what, "clock shifted" | "clock disturbed").then_some(it.at)).first().copied()
}

/// For each broker name, the time from which its master may have used a wrong clock.
pub(crate) struct MovedClocks(BTreeMap<String, Duration>);

impl MovedClocks {
    pub fn of(plan: &Plan, world: &World) -> MovedClocks {
        let since = |broker: usize| {
            let roster = plan.roster();
            let mut machines = [roster.brokers, roster.slaves].concat();
            machines.retain(|name| may_share_log(name, &broker_name(broker)));
            if plan.failover.is_some() {
                // With automatic failover, brokers check their clocks against those of the controllers, which run in
                // the NameServers. So a NameServer's clock fault counts too.
                machines.extend(roster.nameservers);
            }
            let first = machines.iter().filter_map(|name| first_clock_fault(world, world.find(name)?)).min()?;
            Some((broker_name(broker), first))
        };
        MovedClocks((0..plan.brokers).filter(|_| plan.moves_clocks()).filter_map(since).collect())
    }

    /// Removes from the history all messages that a master delivered after a clock fault.
    pub fn without_excused(&self, history: &[Timed]) -> Vec<Timed> {
        let excused = BTreeSet::from_iter(history.iter().filter_map(|(at, event)| match event {
            Event::Consumed(_, message, (queue, _)) => (self.0.get(&*queue.broker)? <= at).then_some(*message),
            _ => None,
        }));
        history.iter().filter(|(_, event)| event.message().is_none_or(|it| !excused.contains(&it))).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::timed_on_time;
    use crate::history::Queue;

    #[test]
    fn a_clock_excuses_only_what_its_broker_delivers_after_the_fault() {
        let early = [
            (Duration::ZERO, Event::Sending(1)),
            (Duration::ZERO, Event::TimedFor(1, Duration::from_secs(60))),
            (Duration::from_secs(5), Event::Consumed("group".into(), 1, (Queue::new("broker-0", "orders", 0), 0))),
        ];
        for (broker, at, is_allowed) in [(0, 4, true), (0, 6, false), (1, 4, false)] {
            let clocks = MovedClocks([(broker_name(broker), Duration::from_secs(at))].into());
            assert_eq!(timed_on_time(&clocks.without_excused(&early), None).is_ok(), is_allowed, "{broker} at {at}");
        }
    }
}
