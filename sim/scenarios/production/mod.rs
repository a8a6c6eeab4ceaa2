//! All features together, with clients that behave like the foreign ones. These scenarios are only drafts.

mod drawn;

use super::{Scenario, Subject};
use crate::faults::role::MASTER;
use crate::faults::{Fault, SiteFault};
use crate::security::Security;
use crate::workload::{Consumes, Sends, Via};

pub const SUBJECT: Subject = Subject {
    name: "production",
    about: "All features together",
    scenarios: &[(drawn::PRODUCTION, 150), (FIFO_CUT_OFF, 2)],
};

/// The marks that only plans with workloads reach.
pub const MARKS: &[&str] = &[
    "all workloads were judged",
    "workloads finished while a fault lasted",
    "faults beyond the promise left workloads unjudged",
    "a back-check came over gRPC",
    "a push consumer worked for longer than a lease",
    "a right was used after an election",
    "all steps of the gRPC rules were taken",
    "segments expired under other workloads",
];

/// The example of sim/README.md.
const FIFO_CUT_OFF: Scenario = Scenario::new("fifo_cut_off", "FIFO over gRPC and TLS; the master stays cut off", |d| {
    d.failover();
    d.security(Security::Tls);
    d.flow((Sends::Ordered, Via::Grpc), (Consumes::Fifo, Via::Proxy));
    d.faults(1..=2, &["kill", "slow_names"]);
    d.never_heals(Fault::Site(SiteFault::CutFromServers { machine: MASTER.into(), for_us: 0 }));
})
.reaches("workloads finished while a fault lasted");
