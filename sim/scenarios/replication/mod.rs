//! Masters and slaves.

mod bit_rot;
mod copies;
mod data_lost;
mod default_role;
mod fenced_master;
mod flow_control;
mod histories;
mod quorum_rules;
mod slave_pulls;
mod slave_tables;
mod lost_masters;
mod slave_disks;
mod slave_metadata;
mod slave_reads;
mod slave_topics;
mod takeover;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "replication",
    about: "Masters and slaves",
    scenarios: &[
        (quorum_rules::RULES, 5),
        (default_role::DEFAULT_ROLE, 4),
        (flow_control::FLOW_CONTROL, 2),
        (fenced_master::FENCED, 3),
        (slave_pulls::PULLS, 4),
        (slave_tables::TABLES, 4),
        (slave_metadata::METADATA, 3),
        (takeover::PROMOTION, 2),
        (bit_rot::ROT, 2),
        (bit_rot::LAST, 1),
        (lost_masters::SWAPPED, 2),
        (slave_reads::READS, 1),
        (slave_topics::AGAIN, 3),
        (slave_topics::PROMOTED, 3),
        (copies::COPIES, 6),
        (copies::TAIL_LOST, 3),
        (copies::LAGGING, 2),
        (copies::MASTER_LOST, 3),
        (copies::MASTER_LOST_UNSYNCED, 2),
        (copies::EXPIRED, 2),
        (copies::ALL_CUT, 2),
        (copies::SLAVE_CUT, 2),
        (lost_masters::CUT, 2),
        (histories::FOREIGN, 4),
        (histories::FIRST_RECORD, 4),
        (data_lost::DERIVED, 2),
        (data_lost::SLAVE_DISK, 2),
        (slave_disks::COUNTED, 2),
        (data_lost::REPLICATED, 5),
    ],
};
