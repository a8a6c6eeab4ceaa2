//! A message that waits at a master while a fault moves its clock is exempt from timing checks
//! (docs/limits.md, "Clocks").

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use super::may_share_log;
use crate::history::{Event, Timed};
use crate::plan::{Plan, broker_name};
use crate::trace::What;
use crate::world::{NodeId, World};

type Period = RangeInclusive<Duration>;

/// The periods in which a machine's clock was set or disturbed.
pub(crate) fn clock_faults(world: &World, node: NodeId) -> Vec<Period> {
    world.noted(node, |it| match it.what {
        What::ClockShifted | What::ClockStepped => Some(it.at..=it.at),
        What::ClockDisturbed => Some(it.at..=it.at + Duration::from_micros(it.numbers[0])),
        _ => None,
    })
}

/// For each broker name, the periods in which the time of its master may have moved.
pub(crate) struct MovedClocks(BTreeMap<String, Vec<Period>>);

impl MovedClocks {
    pub fn of(plan: &Plan, world: &World) -> MovedClocks {
        let periods = |broker: usize| {
            let roster = plan.roster();
            let mut machines = [roster.brokers, roster.slaves].concat();
            machines.retain(|name| may_share_log(name, &broker_name(broker)));
            if plan.failover.is_some() {
                // With automatic failover, brokers check their clocks against those of the controllers, which run in
                // the NameServers. So a NameServer's clock fault counts too.
                machines.extend(roster.nameservers);
            }
            let nodes = machines.iter().filter_map(|name| world.find(name));
            let mut periods = Vec::from_iter(nodes.flat_map(|node| clock_faults(world, node)));
            if plan.failover.is_some() {
                // A clock's error stays, so each later election may move the master's time again.
                periods.iter_mut().for_each(|period| *period = *period.start()..=Duration::MAX);
            }
            (broker_name(broker), periods)
        };
        MovedClocks((0..plan.brokers).filter(|_| plan.moves_clocks()).map(periods).collect())
    }

    /// Removes from the history all messages between whose send and delivery the time of their master has moved.
    pub fn without_excused(&self, history: &[Timed]) -> Vec<Timed> {
        let mut sent_at = BTreeMap::new();
        let mut excused = BTreeSet::new();
        for (at, event) in history {
            match event {
                Event::Sending(message) => drop(sent_at.entry(*message).or_insert(*at)),
                Event::Consumed(_, message, (queue, _)) => {
                    let sent_at = sent_at.get(message).copied().unwrap_or_default();
                    let mut periods = self.0.get(&*queue.broker).into_iter().flatten();
                    if periods.any(|period| period.start() <= at && sent_at <= *period.end()) {
                        excused.insert(*message);
                    }
                }
                _ => {}
            }
        }
        history.iter().filter(|(_, event)| event.message().is_none_or(|it| !excused.contains(&it))).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::timed_on_time;
    use crate::history::Queue;

    #[test]
    fn a_clock_excuses_only_what_waits_at_its_broker_during_the_fault() {
        let seconds = Duration::from_secs;
        let early = [
            (seconds(2), Event::Sending(1)),
            (seconds(2), Event::TimedFor(1, seconds(60))),
            (seconds(5), Event::Consumed("group".into(), 1, (Queue::new("broker-0", "orders", 0), 0))),
        ];
        for (broker, from, to, is_allowed) in
            [(0, 4, 4, true), (0, 1, 3, true), (0, 0, 1, false), (0, 6, 6, false), (1, 4, 4, false)]
        {
            let clocks = MovedClocks([(broker_name(broker), vec![seconds(from)..=seconds(to)])].into());
            let verdict = timed_on_time(&clocks.without_excused(&early), None);
            assert_eq!(verdict.is_ok(), is_allowed, "broker {broker} from {from} to {to}");
        }
    }
}
