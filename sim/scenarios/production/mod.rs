//! All features together, with clients that behave like the foreign ones.

pub(crate) mod cuts;
mod drawn;
pub(crate) mod replica_groups;

use super::{Scenario, Subject};
use crate::faults::role::MASTER;
use crate::faults::{ClockFault, Fault, SiteFault};
use crate::plan::{Consumes, Sends, Via, Work};
use crate::security::Security;

pub const SUBJECT: Subject = Subject {
    name: "production",
    about: "All features together",
    scenarios: &[
        (drawn::GENERATED, 1_232),
        (drawn::LITE_MODEL, 120),
        (drawn::FAULT_MATRIX, 160),
        (drawn::EVERY_ROW, 4),
        (drawn::PRODUCTION, 160),
        (drawn::ALLOWED_LOSS, 20),
        (replica_groups::REPLICA_GROUPS, 40),
        (cuts::SINGLE_CUT, 20),
        (cuts::BRIEF_CUT, 10),
        (cuts::LARGE_PACKETS, 10),
        (drawn::FLOWS, 150),
        (RIGHTS, 100),
        (GRPC_RULES, 40),
        (WRONG_CLOCK, 4),
        (FIFO_CUT_OFF, 2),
    ],
};

const AFTER_LOSS: &str = "workloads were judged after an allowed loss";
const JUDGED: &str = "all workloads were judged";

const RIGHTS: Scenario =
    Scenario::new("rights", "users with random policies try every request, while brokers crash", |d| {
        d.lan().brokers(1..=2).slaves(0..=1).security(Security::Users).work(Work::Rights);
        d.faults(1..=2, &["kill", "power_cut"]);
    })
    .reaches(JUDGED);

const GRPC_RULES: Scenario =
    Scenario::new("grpc_rules", "gRPC calls get their documented responses, also when forwarded", |d| {
        d.lan().brokers(2..=2).slaves(0..=1).security(Security::Users).work(Work::Rules).rest(0);
    })
    .reaches("all steps of the gRPC rules were taken");

/// `production` seldom has this fault at a master that holds timed messages.
const WRONG_CLOCK: Scenario =
    Scenario::new("wrong_clock", "timed messages wait while the master's clock is days ahead", |d| {
        d.failover();
        d.flow((Sends::Timed, Via::Remoting), (Consumes::Pull, Via::Remoting));
        let random = &mut d.random("wrong clock");
        let by_ms = random.between(2, 30) as i64 * 86_400_000;
        let at_us = random.between(0, 3_000_000);
        d.push(at_us, None, Fault::Clock(ClockFault::ClockJump { machine: MASTER.into(), by_ms }));
        d.faults(0..=1, &["kill"]);
    })
    .reaches("the controllers' time overruled a member's clock");

/// The example of sim/README.md.
const FIFO_CUT_OFF: Scenario = Scenario::new("fifo_cut_off", "FIFO over gRPC and TLS; the master stays cut off", |d| {
    d.failover();
    d.security(Security::Tls);
    d.flow((Sends::Ordered, Via::Grpc), (Consumes::Fifo, Via::Proxy));
    d.faults(1..=2, &["kill", "slow_names"]);
    d.never_heals(Fault::Site(SiteFault::CutFromServers { machine: MASTER.into(), for_us: 0 }));
})
.reaches("workloads finished while a fault lasted");
