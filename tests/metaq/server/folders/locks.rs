//! One writer for each folder.

use std::os::fd::AsRawFd;
use std::os::unix::fs::symlink;

use metaq::Embedded;
use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::nameserver::NameServerSettings;
use metaq::config::security::SecurityConfig;

use super::*;
use crate::support::{bodies, run};

#[tokio::test]
async fn a_second_broker_on_one_commit_log_does_not_start() {
    let [first, second, log] = [(); 3].map(|()| TempDir::new().unwrap());
    let shared = format!("storePathCommitLog={}", log.path().display());
    let (broker, client) = start(first.path(), &shared).await;
    client.send("Orders", "a0", &[]).await;

    let args = ["broker", "--listen", "127.0.0.1:0", "--data", text(second.path()), "--set", &shared];
    let ended = run(&args);
    assert_eq!(ended.code, Some(1));
    assert!(ended.says(&format!("{} is in use by another broker", log.path().display())));
    assert_eq!(contents(second.path()).len(), 0);

    client.send("Orders", "a1", &[]).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 1).await), ["a1"]);
    // Apache's broker does not start with any other file there.
    for entry in fs::read_dir(log.path()).unwrap() {
        assert!(entry.unwrap().file_name().to_str().unwrap().parse::<u64>().is_ok());
    }
    broker.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_folder_that_is_shared_by_a_link_is_locked() {
    let first = filled().await;
    let (broker, _) = start(first.path(), "").await;
    for folder in ["commitlog", "consumequeue", "config"] {
        let second = TempDir::new().unwrap();
        symlink(first.path().join(folder), second.path().join(folder)).unwrap();
        let started = BrokerHandle::start(&real::env(), config(second.path(), ""), any_port(), None).await;
        let error = started.err().expect("a refusal").to_string();
        assert!(error.ends_with(&format!("{folder} is in use by another broker")), "{error}");
    }
    broker.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_second_nameserver_on_one_folder_does_not_start() {
    let env = real::env();
    let data = TempDir::new().unwrap();
    let security = SecurityConfig::default();
    let start = || {
        NameServerHandle::start(
            &env,
            NameServerSettings::default(),
            &security,
            any_port(),
            data.path(),
            Beside::default(),
        )
    };
    let first = start().await.unwrap();
    let error = start().await.err().expect("a refusal").to_string();
    assert!(error.contains("kvConfig.json is in use by another NameServer"), "{error}");
    first.stop().await;
    start().await.unwrap().stop().await;
}

#[tokio::test]
async fn the_lock_holds_within_one_process() {
    let env = real::env();
    let data = TempDir::new().unwrap();
    let first = Embedded::start(data.path(), "").await.unwrap();
    assert!(Embedded::start(data.path(), "").await.is_err());
    let second = BrokerHandle::start(&env, config(data.path(), ""), any_port(), None).await;
    assert!(matches!(second.err().expect("a refusal").downcast_ref(), Some(OpenError::Locked { .. })));
    // The refused starts have opened and closed the lock file.
    assert!(run(&["store", "check", text(data.path())]).says("a broker is running"));
    first.stop().await.unwrap();
    Embedded::start(data.path(), "").await.unwrap().stop().await.unwrap();
}

/// Java takes a record lock that belongs to its process.
#[tokio::test]
async fn the_lock_conflicts_with_the_one_of_apaches_broker() {
    let root = apaches().await;
    let file = fs::OpenOptions::new().write(true).open(root.path().join("lock")).unwrap();
    // SAFETY: an all-zero `flock` is valid, the descriptor is open, and the kernel only reads the request.
    let lock_as_java = || unsafe {
        let mut request: libc::flock = std::mem::zeroed();
        request.l_type = libc::F_WRLCK as libc::c_short;
        request.l_len = 1;
        libc::fcntl(file.as_raw_fd(), libc::F_SETLK, &request) == 0
    };
    let (broker, _) = start(root.path(), "").await;
    assert!(!lock_as_java());
    broker.stop(LIMIT).await.unwrap();
    assert!(lock_as_java());
    let started = BrokerHandle::start(&real::env(), config(root.path(), ""), any_port(), None).await;
    assert!(matches!(started.err().expect("a refusal").downcast_ref(), Some(OpenError::Locked { .. })));
}
