//! Faults of the object storage bucket. Only runs with the workload `tier`, which tests tiered storage, use the bucket.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::world::World;

/// Faults of object storage. Each affects the requests that are sent during `for_us`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[allow(clippy::enum_variant_names, reason = "a variant's name is its kind in plans")]
pub enum BucketFault {
    /// Requests get no response.
    BucketDown { for_us: u64 },
    /// Requests are refused, as with a wrong access key.
    BucketRefuses { for_us: u64 },
    /// Requests take effect, but their senders get an error.
    BucketLosesResponses { for_us: u64 },
    /// Requests arrive `later_us` late, which may be after their timeout.
    BucketSlow { later_us: u64, for_us: u64 },
    /// Objects that are read come truncated, or with a flipped bit.
    BucketCorrupts { for_us: u64 },
    /// Every object that is read is reported as missing.
    BucketForgets { for_us: u64 },
}

const fn kind(name: &'static str, draw: fn(&mut Draw<'_>) -> Fault) -> Kind {
    Kind { name, harm: Harm::Site, draw }
}

pub(super) const KINDS: &[Kind] = &[
    kind("bucket_down", |d| Fault::Bucket(BucketFault::BucketDown { for_us: seconds(d) })),
    kind("bucket_refuses", |d| Fault::Bucket(BucketFault::BucketRefuses { for_us: seconds(d) })),
    kind("bucket_loses_responses", |d| Fault::Bucket(BucketFault::BucketLosesResponses { for_us: seconds(d) })),
    kind("bucket_slow", |d| Fault::Bucket(BucketFault::BucketSlow { later_us: seconds(d), for_us: seconds(d) })),
    kind("bucket_corrupts", |d| Fault::Bucket(BucketFault::BucketCorrupts { for_us: seconds(d) })),
    kind("bucket_forgets", |d| Fault::Bucket(BucketFault::BucketForgets { for_us: seconds(d) })),
];

/// A random duration of a bucket fault, from 0.5 to 16 s, in microseconds. Some are long enough for a broker's request
/// to the bucket to time out.
fn seconds(d: &mut Draw<'_>) -> u64 {
    d.random.between(500_000, 16_000_000)
}

impl BucketFault {
    pub(crate) fn name(self) -> &'static str {
        Fault::Bucket(self).kind().name
    }

    pub(super) fn lasts_us(self) -> u64 {
        let (BucketFault::BucketDown { for_us }
        | BucketFault::BucketRefuses { for_us }
        | BucketFault::BucketLosesResponses { for_us }
        | BucketFault::BucketSlow { for_us, .. }
        | BucketFault::BucketCorrupts { for_us }
        | BucketFault::BucketForgets { for_us }) = self;
        for_us
    }

    pub(super) fn apply(self, world: &World) -> bool {
        world.bucket().disturb(self, Duration::from_micros(self.lasts_us()));
        true
    }
}
