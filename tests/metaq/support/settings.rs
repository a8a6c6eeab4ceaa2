//! Settings and addresses that keep tests small, and independent of each other and of the machine.

use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;

/// No test takes a gigabyte.
pub const SMALL_FILES: [&str; 2] = ["mappedFileSizeCommitLog=4194304", "mappedFileSizeConsumeQueue=20000"];
/// What brokers in this process have as well.
pub const SMALL_INDEX: [&str; 2] = ["maxHashSlotNum=1000", "maxIndexNum=4000"];
/// A line of settings by which no test depends on how full the real disk is.
pub const ANY_DISK_SPACE: &str = "diskSpaceEnoughBytes=1\n";
/// The same for a process and its children.
pub const ANY_DISK_SPACE_VARIABLE: (&str, &str) = ("METAQ_SET_diskSpaceEnoughBytes", "1");
/// The system chooses the port.
pub const ANY: &str = "127.0.0.1:0";

/// `--set` before each `key=value`.
pub fn set_flags<'a>(settings: &[&'a str]) -> Vec<&'a str> {
    settings.iter().flat_map(|setting| ["--set", setting]).collect()
}

/// The value of `sessionThreads` for brokers whose test does not set it: `METAQ_TEST_SESSION_THREADS`, or 1.
pub fn session_threads() -> String {
    std::env::var("METAQ_TEST_SESSION_THREADS").unwrap_or_else(|_| "1".to_owned())
}

/// [`ANY`] as an address.
pub fn any_port() -> SocketAddr {
    ANY.parse().unwrap()
}

/// For a server that keeps its address over a restart, or whose address others need before it starts.
pub fn free_address() -> String {
    format!("127.0.0.1:{}", free_port())
}

/// A port that nobody has, nor its neighbours on which a broker listens as well: two below and one above.
pub fn free_port() -> u16 {
    // Below the ports that the system gives out, or another test's connection may take it while a broker restarts.
    static TRIED: AtomicU32 = AtomicU32::new(0);
    loop {
        let port = 12_002 + 4 * ((std::process::id() * 500 + TRIED.fetch_add(1, Ordering::Relaxed)) % 4_000) as u16;
        if owns_hundred(port)
            && (port - 2..=port + 1).all(|port| std::net::TcpListener::bind(("127.0.0.1", port)).is_ok())
        {
            return port;
        }
    }
}

/// Tests can run in several processes at once. A process owns a hundred TCP ports while it holds the first of them for UDP.
fn owns_hundred(port: u16) -> bool {
    static OWNED: Mutex<Vec<(u16, UdpSocket)>> = Mutex::new(Vec::new());
    let first = port - port % 100;
    let mut owned = OWNED.lock();
    owned.iter().any(|(held, _)| *held == first)
        || UdpSocket::bind(("127.0.0.1", first)).map(|socket| owned.push((first, socket))).is_ok()
}
