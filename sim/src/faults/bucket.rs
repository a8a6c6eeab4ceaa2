//! Faults of the object storage bucket. Only runs with the workload `tier`, which tests tiered storage, use the bucket.

use std::time::Duration;

use super::{Draw, Fault, Harm, Kind};
use crate::bucket::BucketFault;
use crate::world::World;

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
    fn name(self) -> &'static str {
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
        world.bucket().disturb(self, BucketFault::name, Duration::from_micros(self.lasts_us()));
        true
    }
}
