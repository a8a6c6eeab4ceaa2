//! File systems and kernels other than this machine's.

use std::io;
use std::sync::atomic::Ordering;

use metaq::proto::remoting::response;

use super::*;
use crate::store::support::failing_world;
use crate::support::{bodies, send_command};

#[tokio::test]
async fn a_full_copy_on_write_disk_refuses_sends() {
    a_full_disk_refuses_sends(true).await;
}

#[tokio::test]
async fn a_full_disk_that_may_copy_blocks_refuses_sends() {
    a_full_disk_refuses_sends(false).await;
}

/// A write through the mapping would succeed here, and be a SIGBUS on the real file system.
async fn a_full_disk_refuses_sends(shows_copy_on_write: bool) {
    let (env, faults) = failing_world();
    faults.copies_blocks.store(true, Ordering::Relaxed);
    faults.shows_copy_on_write.store(shows_copy_on_write, Ordering::Relaxed);
    let root = TempDir::new().unwrap();
    let broker = BrokerHandle::start(&env, config(root.path(), ""), any_port(), None).await.unwrap();
    let client = Client::connect(broker.address()).await;
    client.send("Orders", "kept", &[]).await;
    faults.no_free_blocks.store(true, Ordering::Relaxed);
    assert_eq!(client.ask(send_command("Orders", "refused", &[])).await.code, response::SERVICE_NOT_AVAILABLE);
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["kept"]);
    let _ = broker.stop(LIMIT).await;
}

/// The way to the store leads through procfs, whose folders have no fsync, as those of a squashfs.
#[cfg(linux_calls)]
#[tokio::test]
async fn a_store_below_folders_that_cannot_be_synced_opens() {
    let unsynced = fs::File::open("/proc/self").unwrap().sync_all().unwrap_err();
    assert_eq!(unsynced.kind(), io::ErrorKind::InvalidInput);
    let root = filled().await;
    assert_whole(Path::new(&format!("/proc/self/root{}", root.path().display()))).await;
}

#[cfg(linux_calls)]
#[test]
fn the_bench_polls_without_epoll_pwait2() {
    use metaq::env::real::poll::{Acceptor, Poller, Socket};

    /// Makes the call fail in this thread, as an old kernel or a container does.
    fn refuse_epoll_pwait2(error: i32) {
        let step = |code: u32, jf, k| libc::sock_filter { code: code as u16, jt: 0, jf, k };
        let mut steps = [
            step(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0),
            step(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, 1, libc::SYS_epoll_pwait2 as u32),
            step(libc::BPF_RET | libc::BPF_K, 0, libc::SECCOMP_RET_ERRNO | error as u32),
            step(libc::BPF_RET | libc::BPF_K, 0, libc::SECCOMP_RET_ALLOW),
        ];
        let filter = libc::sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
        // SAFETY: the kernel copies the filter, which outlives the call.
        unsafe {
            assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_u64, 0_u64, 0_u64, 0_u64), 0);
            assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, u64::from(libc::SECCOMP_MODE_FILTER), &filter), 0);
        }
    }

    for error in [libc::ENOSYS, libc::EPERM] {
        let thread = std::thread::spawn(move || {
            refuse_epoll_pwait2(error);
            let mut poller = Poller::new().unwrap();
            let mut tokens = vec![1];
            let acceptor = Acceptor::listen(any_port()).unwrap();
            poller.watch_acceptor(&acceptor, 7).unwrap();
            poller.wait(Some(Duration::from_micros(200)), &mut tokens).unwrap();
            assert!(tokens.is_empty());
            let _socket = Socket::connect(acceptor.local_addr().unwrap(), LIMIT).unwrap();
            poller.wait(Some(LIMIT), &mut tokens).unwrap();
            assert_eq!(tokens, [7]);
        });
        thread.join().unwrap();
    }
}
