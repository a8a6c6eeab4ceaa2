//! Masters and slaves.

mod bit_rot;
pub(crate) mod copies;
mod data_lost;
pub(crate) mod lost_masters;
mod slave_disks;
pub(crate) mod slave_metadata;
mod slave_reads;
mod slave_topics;
pub(crate) mod slaves;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "replication",
    about: "Masters and slaves",
    scenarios: &[
        (slave_metadata::METADATA, 2),
        (slaves::PROMOTION, 2),
        (bit_rot::ROT, 2),
        (bit_rot::LAST, 2),
        (lost_masters::SWAPPED, 2),
        (slave_reads::READS, 2),
        (slave_topics::AGAIN, 2),
        (slave_topics::PROMOTED, 2),
        (copies::COPIES, 2),
        (copies::TAIL_LOST, 2),
        (copies::LAGGING, 2),
        (copies::MASTER_LOST, 2),
        (copies::MASTER_LOST_UNSYNCED, 2),
        (copies::EXPIRED, 2),
        (copies::ALL_CUT, 2),
        (copies::SLAVE_CUT, 2),
        (lost_masters::CUT, 2),
        (data_lost::DERIVED, 2),
        (data_lost::SLAVE_DISK, 2),
        (slave_disks::COUNTED, 2),
        (data_lost::REPLICATED, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
