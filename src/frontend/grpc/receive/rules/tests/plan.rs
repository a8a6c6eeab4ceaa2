use super::*;
use crate::frontend::grpc::receive::rules::plan::{Command, Event, Named, Planner, Scope};

const SIMPLE: Planner = Planner { is_push: false, has_poll_time: true, is_known_lite: false };
const PUSH: Planner = Planner { is_push: true, ..SIMPLE };

#[test]
fn each_consumer_gets_its_plan_with_the_fewest_lookups() {
    for (planner, kind, brokers, expected) in [
        (PUSH, Plain, 3, "group, named master"),
        (PUSH, Fifo, 3, "group, named master"),
        (PUSH, Lite, 3, "group, named master"),
        (Planner { is_known_lite: true, ..PUSH }, Lite, 3, "group, named master"),
        (SIMPLE, Plain, 0, "group, count, named master"),
        (SIMPLE, Plain, 1, "group, count, named master"),
        (SIMPLE, Plain, 2, "group, count, all masters"),
        (SIMPLE, Fifo, 2, "group, count, all masters"),
        (SIMPLE, Lite, 1, "group, all masters"),
        (Planner { has_poll_time: false, ..SIMPLE }, Plain, 3, "group, named master"),
        (Planner { has_poll_time: false, ..SIMPLE }, Lite, 3, "group, all masters"),
        (Planner { is_known_lite: true, ..SIMPLE }, Lite, 3, "all masters"),
    ] {
        let mut steps = Vec::new();
        let mut event = Event::Began;
        let plan = loop {
            event = match planner.on(event) {
                Command::FindGroup => {
                    steps.push("group");
                    Event::GroupFound(Named { place: Place::Here, kind })
                }
                Command::CountBrokers(named) => {
                    steps.push("count");
                    Event::BrokersCounted { named, brokers }
                }
                Command::Receive(plan) => break plan,
            };
        };
        steps.push(if plan.scope == Scope::AllMasters { "all masters" } else { "named master" });
        assert_eq!((plan.kind, &*steps.join(", ")), (kind, expected), "{planner:?}, {brokers} brokers");
    }
}
