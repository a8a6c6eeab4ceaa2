//! Decides whether a receive goes to the master that it names, or to all masters of its topic.
//!
//! | consumer | goes to |
//! | --- | --- |
//! | push | the named master, since it runs a receive for each broker itself |
//! | simple, of a lite group | all masters |
//! | simple, with a poll time | all masters, if the topic is on several |
//! | simple, without | the named master |

use crate::frontend::grpc::places::{ConsumeKind, Place};

/// What is known of a receive from its request and its client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Planner {
    /// The consumer is a push consumer: the broker renews its leases.
    pub is_push: bool,
    pub has_poll_time: bool,
    /// An earlier call of this client has shown that the group is a lite group.
    pub is_known_lite: bool,
}

/// The named master, and how the group consumes according to the settings there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Named {
    pub place: Place,
    pub kind: ConsumeKind,
}

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Began,
    GroupFound(Named),
    /// `brokers` have readable queues of the topic, with a master or without.
    BrokersCounted {
        named: Named,
        brokers: usize,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Find the named master, and the group's settings there.
    FindGroup,
    CountBrokers(Named),
    Receive(Plan),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    pub kind: ConsumeKind,
    pub scope: Scope,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    NamedMaster(Place),
    AllMasters,
}

impl Planner {
    pub(crate) fn on(self, event: Event) -> Command {
        let at_all = |kind| Command::Receive(Plan { kind, scope: Scope::AllMasters });
        let at_named = |Named { place, kind }| Command::Receive(Plan { kind, scope: Scope::NamedMaster(place) });
        match event {
            // A lite consumer always names the same broker, and must not depend on that one being up.
            Event::Began if self.is_known_lite && !self.is_push => at_all(ConsumeKind::Lite),
            Event::Began => Command::FindGroup,
            Event::GroupFound(named) if self.is_push => at_named(named),
            Event::GroupFound(named) if named.kind == ConsumeKind::Lite => at_all(named.kind),
            Event::GroupFound(named) if self.has_poll_time => Command::CountBrokers(named),
            Event::GroupFound(named) => at_named(named),
            Event::BrokersCounted { named, brokers } if brokers > 1 => at_all(named.kind),
            Event::BrokersCounted { named, .. } => at_named(named),
        }
    }
}
