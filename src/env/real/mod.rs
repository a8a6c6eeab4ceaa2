//! The production [`Env`]: the only code that touches real sockets, files, mappings and clocks.
//!
//! Needs a tokio runtime. Work that may wait for the device runs on tokio's blocking threads.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod clock;
mod disk;
#[cfg(linux_calls)]
mod file_system;
#[cfg(feature = "embedded")]
mod isolated;
mod mapping;
mod net;
mod page_cache;
#[cfg(feature = "tokio")]
pub mod poll;
pub mod process;
mod residency;
mod rng;
mod thread;
mod zone;

use std::sync::{Arc, LazyLock};

#[cfg(feature = "embedded")]
pub(crate) use self::isolated::{Isolated, ReservedPort};
pub(crate) use self::zone::{local_zone, zone_problem};
use super::own_servers::OwnServers;
use super::{Descriptors, Env};

/// Returns an [`Env`] with the operating system's clocks, TCP, files and random numbers.
pub fn env() -> Env {
    // The limit belongs to the process, so all its servers share one budget.
    static DESCRIPTORS: LazyLock<Arc<Descriptors>> = LazyLock::new(|| Descriptors::new(open_files_max));
    static OWN_SERVERS: LazyLock<Arc<OwnServers>> = LazyLock::new(Arc::default);
    let env = Env::new(
        Arc::new(clock::SystemClock::default()),
        Arc::new(net::TcpNet),
        Arc::new(disk::FileDisk),
        Arc::new(rng::SystemRng::default()),
    );
    Env { descriptors: Arc::clone(&DESCRIPTORS), own_servers: Arc::clone(&OWN_SERVERS), ..env }
}

/// The soft limit of open files.
pub(crate) fn open_files_max() -> usize {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel fills the structure, which outlives the call.
    match unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) } {
        0 => usize::try_from(limit.rlim_cur).unwrap_or(usize::MAX),
        _ => usize::MAX,
    }
}

/// Runs a test's future on a runtime of its own.
#[cfg(test)]
pub(crate) fn block_on<T>(future: impl std::future::Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}
