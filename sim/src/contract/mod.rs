//! A conformance suite for the I/O traits of `metaq::env`. The same checks run on the simulator and on the real system:
//! loopback TCP, a real file system, the system's clock. A simulator that is more lenient or behaves differently would
//! prove nothing.
//!
//! The suite leaves out two operations that the product does not use, and in which the two differ: opening a directory
//! as a file, and a second file lock of one process (a real lock excludes other processes only).

mod clock;
mod disk;
mod net;
mod worlds;

use std::path::{Path, PathBuf};

use futures::future::LocalBoxFuture;
use metaq::env::Env;

/// The fixture of one conformance check: an empty directory, and two machines, which may be the same.
#[derive(Clone)]
pub(crate) struct Place {
    /// The environment of the machine that listens and has the directory.
    pub(crate) server: Env,
    /// The environment of the machine that connects.
    pub(crate) client: Env,
    /// The host name or address at which the client reaches the server.
    pub(crate) host: String,
    directory: PathBuf,
}

impl Place {
    /// The path of `name` in the check's directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        if name.is_empty() { self.directory.clone() } else { self.directory.join(Path::new(name)) }
    }
}

/// One behaviour that the product may expect of its environment. `check` panics if the behaviour differs.
pub(crate) struct Contract {
    pub(crate) name: &'static str,
    pub(crate) check: fn(Place) -> LocalBoxFuture<'static, ()>,
}

/// All conformance checks of disk, network and clock.
pub(crate) fn all() -> impl Iterator<Item = &'static Contract> {
    [disk::CONTRACTS, net::CONTRACTS, clock::CONTRACTS].into_iter().flatten()
}

/// Defines the constant `CONTRACTS` from the names of async check functions and their descriptions.
macro_rules! contracts {
    ($($name:ident: $text:literal,)+) => {
        /// The conformance checks of this module.
        pub(super) const CONTRACTS: &[$crate::contract::Contract] =
            &[$($crate::contract::Contract { name: $text, check: |place| Box::pin($name(place)) }),+];
    };
}
use contracts;
