//! The file that reserves space for the writes that free a full disk.

use std::io::ErrorKind::{Other, StorageFull};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use metaq::actors::saved::Saved;
use metaq::env::{Space, real};
use metaq::ha::group::ReplicaGroup;
use metaq::store::FlushMode;
use metaq::store::retention::{DiskGuard, RetentionPolicy, RetentionSettings};

use super::support::{SEGMENT, World};
use crate::mem_disk::{MemDisk, Op};

#[tokio::test]
async fn retention_allocates_a_ballast_that_is_sparse_or_was_shed() {
    const WHOLE: u64 = 2 * SEGMENT;
    let world = World::new(FlushMode::Async);
    *world.disk.faults.space.lock() = Some(Space { total: 40 * SEGMENT, available: 32 * SEGMENT });
    // As in a copy of a store.
    std::fs::File::create(world.path("ballast")).unwrap().set_len(WHOLE).unwrap();
    let running = world.open().await;
    let policy = RetentionPolicy::new(&RetentionSettings::default(), &mut Vec::new());
    let mut guard = DiskGuard::new(policy, world.path("commitlog"), world.path("consumequeue"));
    let ballast = || world.path("ballast").metadata().unwrap();
    running.store.clean(&mut guard).await.unwrap();
    assert!(ballast().blocks() > 0);

    assert!(running.store.shed_ballast(&StorageFull.into()) && ballast().len() < WHOLE);
    running.store.clean(&mut guard).await.unwrap();
    assert_eq!(ballast().len(), WHOLE);
}

#[tokio::test]
async fn a_save_takes_from_the_ballast_only_on_a_full_disk_and_only_what_it_needs() {
    const WHOLE: usize = 64 << 10;
    let disk = MemDisk::new();
    disk.put("/store/ballast", &[0; WHOLE]);
    let left = || disk.get("/store/ballast").unwrap().len();
    let mut env = real::env();
    env.disk = disk.door();
    let (mut file, group) = Saved::open::<ReplicaGroup>(&env, Path::new("/store")).unwrap();

    disk.refuse(|op| matches!(op, Op::Write { .. }).then_some(Other));
    assert!(file.save(&group).await.is_err());
    assert_eq!(left(), WHOLE);

    let mut is_full = true;
    disk.refuse(move |op| {
        is_full &= !matches!(op, Op::SetLen { .. });
        (is_full && matches!(op, Op::Write { .. })).then_some(StorageFull)
    });
    file.save(&group).await.unwrap();
    assert!((WHOLE / 2..WHOLE).contains(&left()), "{}", left());
}
