//! File systems and kernels other than this machine's.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use metaq::env::{BoxFuture, DirEntry, Disk, File, FileLock, Mapping, Metadata, OpenMode, Space};
use metaq::proto::remoting::response;

use super::*;
use crate::support::{bodies, send_command};

/// The real disk as a copy-on-write file system: once it is full every write fails, also into space that was taken.
struct CopyOnWrite<T: ?Sized> {
    /// It does not show as one, like btrfs below an overlay, or XFS with shared blocks.
    is_hidden: bool,
    is_full: Arc<AtomicBool>,
    inner: Arc<T>,
}

impl Disk for CopyOnWrite<dyn Disk> {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(CopyOnWrite {
            is_hidden: self.is_hidden,
            is_full: Arc::clone(&self.is_full),
            inner: self.inner.open(path, mode)?,
        }))
    }
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.inner.create_dir_all(path)
    }
    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.inner.read_dir(path)
    }
    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.inner.metadata(path)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.inner.rename(from, to)
    }
    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.inner.remove_file(path)
    }
    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.inner.remove_dir_all(path)
    }
    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        self.inner.sync_dir(path)
    }
    /// As retention last saw it.
    fn space(&self, _: &Path) -> io::Result<Space> {
        Ok(Space { total: 1 << 30, available: 1 << 29 })
    }
    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.inner.lock(path)
    }
}

impl File for CopyOnWrite<dyn File> {
    fn is_copy_on_write(&self) -> bool {
        !self.is_hidden
    }
    fn writes_in_place(&self) -> bool {
        false
    }
    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        match self.is_full.load(Ordering::Relaxed) {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => self.inner.write_at(at, bytes),
        }
    }
    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }
    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.inner.read_at(at, into)
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.inner.set_len(len)
    }
    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        self.inner.allocate(len)
    }
    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        self.inner.sync()
    }
    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        self.inner.map(len)
    }
}

#[tokio::test]
async fn mm_7_a_full_copy_on_write_disk_refuses_sends() {
    a_full_disk_refuses_sends(false).await;
}

#[tokio::test]
async fn st_2_a_full_disk_that_may_copy_blocks_refuses_sends() {
    a_full_disk_refuses_sends(true).await;
}

/// A write through the mapping would succeed here, and be a SIGBUS on the real file system.
async fn a_full_disk_refuses_sends(is_hidden: bool) {
    let mut env = real::env();
    let root = TempDir::new().unwrap();
    let is_full = Arc::new(AtomicBool::new(false));
    env.disk = Arc::new(CopyOnWrite { is_hidden, is_full: Arc::clone(&is_full), inner: env.disk });
    let broker = BrokerHandle::start_with(&env, config(root.path(), ""), any_port()).await.unwrap();
    let client = Client::connect(broker.address()).await;
    client.send("Orders", "kept", &[]).await;
    is_full.store(true, Ordering::Relaxed);
    assert_eq!(client.ask(send_command("Orders", "refused", &[])).await.code, response::SERVICE_NOT_AVAILABLE);
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["kept"]);
    let _ = broker.stop(LIMIT).await;
}

/// The way to the store leads through procfs, whose folders have no fsync, as those of a squashfs.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn mm_13_a_store_below_folders_that_cannot_be_synced_opens() {
    let unsynced = fs::File::open("/proc/self").unwrap().sync_all().unwrap_err();
    assert_eq!(unsynced.kind(), io::ErrorKind::InvalidInput);
    let root = filled().await;
    assert_whole(Path::new(&format!("/proc/self/root{}", root.path().display()))).await;
}

#[cfg(target_os = "linux")]
#[test]
fn mm_15_the_bench_polls_without_epoll_pwait2() {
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
