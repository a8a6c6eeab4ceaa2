use super::super::formats::Content;
use super::*;
use crate::env::real;

const BALLOT: Ballot = Ballot { term: 3, candidate: 9, won: true };

/// A folder in which voter 1 has saved a vote and an entry, and the bytes of its file.
async fn used_folder() -> (Arc<dyn Disk>, tempfile::TempDir, Vec<u8>) {
    let disk = real::env().disk;
    let folder = tempfile::tempdir().unwrap();
    let files = Files::open(&disk, folder.path(), 1).await.unwrap();
    let record = Record { place: Place { term: 3, leader: 9, index: 0 }, content: Content::Blank };
    *files.state() = Saved { voter: 1, cluster: 7, ballot: Some(BALLOT), records: vec![record], ..Saved::default() };
    files.save().await.unwrap();
    let bytes = disk.read_to_end(&folder.path().join(STATE), 1 << 20).unwrap();
    (disk, folder, bytes)
}

fn put(disk: &dyn Disk, path: &Path, bytes: &[u8]) {
    disk.open(path, OpenMode::Truncate).unwrap().write_at(0, bytes).unwrap();
}

#[tokio::test]
async fn a_torn_save_leaves_the_state_before_it() {
    let (disk, folder, bytes) = used_folder().await;
    put(&*disk, &folder.path().join(NEXT), &bytes[..bytes.len() / 2]);
    let files = Files::open(&disk, folder.path(), 2).await.unwrap();
    let state = files.state();
    assert_eq!((state.voter, state.bound(), state.ballot), (1, Some(7), Some(BALLOT)));
}

/// Leaves in `folder`, which has no state yet, that of a stopped controller with one replica group.
#[cfg(feature = "operations")]
async fn save_group(disk: &Arc<dyn Disk>, folder: &Path, name: &str) {
    use crate::controller::{Change, Step};

    let files = Files::open(disk, folder, 1).await.unwrap();
    let adoption = Change { name: name.to_owned(), step: Step::Adopt(Box::default()) };
    let place = Place { term: 3, leader: 9, index: 0 };
    files.state().records.push(Record { place, content: Content::Change(adoption) });
    files.save().await.unwrap();
    files.close().await;
}

#[cfg(feature = "operations")]
#[tokio::test]
async fn a_later_recovery_sets_aside_the_groups_of_the_cluster_that_ran_last() {
    let disk = real::env().disk;
    let data = tempfile::tempdir().unwrap();
    for name in ["broker-a", "broker-b"] {
        save_group(&disk, &folder_in(data.path()), name).await;
        set_state_aside(&*disk, data.path()).await.unwrap();
        assert!(former_groups(&*disk, data.path(), true).get(name).is_some(), "{name}");
    }
}

#[cfg(feature = "operations")]
#[tokio::test]
async fn a_recovery_fails_if_it_cannot_set_the_state_aside() {
    let disk = real::env().disk;
    let data = tempfile::tempdir().unwrap();
    let folder = folder_in(data.path());
    save_group(&disk, &folder, "broker-a").await;
    disk.create_dir_all(&folder.join(DISCARDED)).unwrap();
    assert!(set_state_aside(&*disk, data.path()).await.is_err());
    assert!(has_state(&*disk, data.path()));
}

#[cfg(feature = "operations")]
#[tokio::test]
async fn a_second_recovery_keeps_the_groups_that_the_first_has_set_aside() {
    let disk = real::env().disk;
    let data = tempfile::tempdir().unwrap();
    let folder = folder_in(data.path());
    save_group(&disk, &folder, "broker-a").await;
    for _ in 0..2 {
        set_state_aside(&*disk, data.path()).await.unwrap();
        assert!(!has_state(&*disk, data.path()));
        assert!(former_groups(&*disk, data.path(), true).get("broker-a").is_some());
        Files::open(&disk, &folder, 2).await.unwrap().close().await;
    }
}

#[tokio::test]
async fn inv_fo_9_no_id_outlives_a_cut_or_changed_file() {
    let (disk, folder, bytes) = used_folder().await;
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 4;
        for corrupt in [&bytes[..at], &changed] {
            put(&*disk, &folder.path().join(STATE), corrupt);
            assert!(load(&*disk, folder.path()).unwrap().is_none(), "byte {at}");
            assert_eq!(disk.read_to_end(&folder.path().join(DISCARDED), 1 << 20).unwrap(), corrupt);
        }
    }
    let files = Files::open(&disk, folder.path(), 2).await.unwrap();
    let state = files.state();
    assert_eq!((state.voter, state.bound(), state.ballot), (2, None, None));
}

#[tokio::test]
async fn a_newer_format_is_refused_and_kept() {
    let (disk, folder, _) = used_folder().await;
    put(&*disk, &folder.path().join(STATE), &encode(Kind { version: 2, ..KIND }, &Saved::default()).unwrap());
    let refusal = Files::open(&disk, folder.path(), 2).await.err().unwrap();
    assert_eq!(refusal.kind(), io::ErrorKind::Unsupported);
    assert!(disk.exists(&folder.path().join(STATE)));
}

#[tokio::test]
async fn discarded_files_are_not_saved_again() {
    let (disk, folder, _) = used_folder().await;
    let files = Files::open(&disk, folder.path(), 2).await.unwrap();
    files.discard().await.unwrap();
    assert!(files.save().await.is_err());
    assert_eq!(Files::open(&disk, folder.path(), 3).await.unwrap().state().voter, 3);
}
