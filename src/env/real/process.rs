//! Process-level calls: resource usage, limits, allocator tuning, signals and child processes. Servers and
//! `metaq bench` use them.
//!
//! Most of it needs Linux. Elsewhere those functions return an error or nothing.

#[cfg(linux_calls)]
mod cgroup;
#[cfg(feature = "tokio")]
pub(crate) mod files;
#[cfg_attr(linux_calls, path = "process/linux.rs")]
#[cfg_attr(not(linux_calls), path = "process/other.rs")]
mod system;

use std::fs;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

pub use system::{cpus, evict, memory, pin, spawn};

/// Tells systemd that the start is over. Does nothing unless it waits for that.
#[cfg(feature = "tokio")]
pub(crate) fn notify_ready() -> io::Result<()> {
    sd_notify::notify(&[sd_notify::NotifyState::Ready])
}

/// CPU time that a process has used, user and kernel, with all its threads.
pub fn cpu_time(process: u32) -> io::Result<Duration> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat"))?;
    // The second field is the program's name in parentheses and may hold anything.
    let fields = stat.rsplit(')').next().unwrap_or_default();
    let ticks: Option<u64> = fields.split_whitespace().skip(11).take(2).map(|field| field.parse::<u64>().ok()).sum();
    let ticks = ticks.ok_or(io::ErrorKind::InvalidData)?;
    // SAFETY: reads a constant of the system.
    let per_second = unsafe { libc::sysconf(libc::_SC_CLK_TCK) }.max(1) as u64;
    Ok(Duration::from_nanos(ticks * 1_000_000_000 / per_second))
}

/// Anonymous memory that a process holds, in bytes: without mapped files.
pub fn anonymous_memory(process: u32) -> io::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status"))?;
    bytes_of(&status, "RssAnon:")
}

/// Resident memory of this process in bytes, with mapped files.
#[cfg(feature = "tokio")]
pub(crate) fn resident_memory() -> io::Result<u64> {
    bytes_of(&fs::read_to_string("/proc/self/status")?, "VmRSS:")
}

/// Runs `work` on one of the runtime's blocking threads, where it may start a runtime of its own. `None` if it panics.
#[cfg(feature = "tokio")]
pub(crate) async fn on_blocking_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let ended = tokio::task::spawn_blocking(work).await;
    if let Some(error) = ended.as_ref().err().filter(|error| error.is_panic()) {
        tracing::error!(%error, "a job on a blocking thread has panicked");
    }
    ended.ok()
}

/// Runs a program and returns its standard output, which must fit a pipe's buffer. Kills it after `limit`. `command` is
/// split at white space outside quotes, and no shell runs it.
#[cfg(feature = "tokio")]
pub(crate) async fn output_of(command: String, limit: Duration) -> io::Result<Vec<u8>> {
    const PAUSE: Duration = Duration::from_millis(10);
    let run = move || {
        let mut words = words_of(&command).ok_or_else(|| io::Error::other("a quote is not closed"))?.into_iter();
        let mut program = std::process::Command::new(words.next().unwrap_or_default());
        let mut child =
            program.args(words).stdin(std::process::Stdio::null()).stdout(std::process::Stdio::piped()).spawn()?;
        for _ in 0..limit.as_millis() / PAUSE.as_millis() {
            match child.try_wait()? {
                Some(status) if status.success() => return Ok(child.wait_with_output()?.stdout),
                Some(status) => return Err(io::Error::other(format!("it ended with {status}"))),
                None => std::thread::sleep(PAUSE),
            }
        }
        child.kill().and_then(|()| child.wait())?;
        Err(io::Error::other(format!("it did not end within {} s", limit.as_secs())))
    };
    on_blocking_thread(run).await.unwrap_or_else(|| Err(io::Error::other("it could not be started")))
}

/// Single or double quotes keep white space in a word. `None` if one is not closed.
#[cfg(feature = "tokio")]
fn words_of(command: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None::<char>;
    for letter in command.chars() {
        match quote {
            Some(open) if letter == open => quote = None,
            None if letter == '"' || letter == '\'' => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            None if letter.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

/// The number of file descriptors that a process has open.
pub fn open_files(process: u32) -> io::Result<usize> {
    fs::read_dir(format!("/proc/{process}/fd")).map(Iterator::count)
}

/// The machine's unused memory in bytes (`MemFree`). The page cache counts as used.
pub fn free_memory() -> io::Result<u64> {
    let text = fs::read_to_string("/proc/meminfo")?;
    bytes_of(&text, "MemFree:")
}

/// Parses the line `name` of a `/proc` file, and converts its KiB to bytes.
fn bytes_of(list: &str, name: &str) -> io::Result<u64> {
    let line = list.lines().find_map(|line| line.strip_prefix(name));
    let kib = line.and_then(|line| line.split_whitespace().next()).and_then(|kib| kib.parse::<u64>().ok());
    kib.map(|kib| kib * 1024).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Makes glibc's allocator return large buffers to the system when they are freed.
///
/// By default, freeing a large buffer raises the allocator's thresholds, and it keeps up to twice that size. 40
/// connections with frames of 15 MB left 300 MB behind; with this call, 2 to 7 MB. Ordinary buffers are smaller, and
/// are still reused.
pub fn give_back_large_buffers() {
    /// Allocations of at least this size get their own `mmap`.
    #[cfg(all(linux_calls, target_env = "gnu"))]
    const LARGE_BYTES: libc::c_int = 4 << 20;
    /// The heap is trimmed when more than this is free at its end.
    #[cfg(all(linux_calls, target_env = "gnu"))]
    const FREE_BYTES_MAX: libc::c_int = 8 << 20;
    // SAFETY: changes two numbers of the allocator; either call may be refused, which only leaves things as they are.
    #[cfg(all(linux_calls, target_env = "gnu"))]
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, LARGE_BYTES);
        libc::mallopt(libc::M_TRIM_THRESHOLD, FREE_BYTES_MAX);
    }
}

/// Gives the heap's free pages back to the system once a minute. On its own, the allocator gives back only the heap's end,
/// so one small allocation there would keep all that a burst has left below it.
#[cfg(feature = "tokio")]
pub(crate) async fn keep_trimming_heap() {
    loop {
        tokio::time::sleep(std::time::Duration::from_secs(60)).await;
        // SAFETY: touches only memory that is free.
        #[cfg(all(linux_calls, target_env = "gnu"))]
        unsafe {
            libc::malloc_trim(0);
        }
    }
}

/// Raises the soft limit of open files to the hard limit, and returns it.
///
/// The soft limit is usually 1,024, for the sake of programs that use `select`. A broker needs a descriptor for each
/// connection, each gigabyte of its log, and up to a thousand of its queues.
///
/// # Errors
/// If the system refuses. The limit is then unchanged.
pub fn raise_open_files() -> io::Result<u64> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel fills the structure, which outlives the call.
    if unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // macOS calls its hard limit infinite, and its manual says to ask for at most OPEN_MAX.
    let most = if cfg!(linux_calls) { limit.rlim_max } else { limit.rlim_max.min(10_240) };
    if limit.rlim_cur < most {
        limit.rlim_cur = most;
        // SAFETY: the kernel only reads the structure, which outlives the call.
        if unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &limit) } != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(limit.rlim_cur)
}

/// The process of this user that listens on a TCP port.
pub fn listening_on(port: u16) -> Option<u32> {
    const LISTEN: &str = "0A";
    let mut sockets = Vec::new();
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let Ok(table) = fs::read_to_string(table) else { continue };
        for line in table.lines().skip(1) {
            let fields: Vec<&str> = line.split_whitespace().collect();
            let [_, local, _, state, _, _, _, _, _, inode, ..] = fields[..] else { continue };
            let own = local.rsplit(':').next().and_then(|port| u16::from_str_radix(port, 16).ok());
            if state == LISTEN && own == Some(port) {
                sockets.push(PathBuf::from(format!("socket:[{inode}]")));
            }
        }
    }
    let processes = fs::read_dir("/proc").ok()?.flatten();
    processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok()).find(|process| {
        let descriptors = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        descriptors.into_iter().any(|entry| fs::read_link(entry.path()).is_ok_and(|target| sockets.contains(&target)))
    })
}

/// Measures `count` consecutive 4 KiB writes to a preallocated file, each with its fsync.
pub fn sync_times(path: &Path, count: usize) -> io::Result<Vec<Duration>> {
    const PIECE: usize = 4096;
    let file = fs::OpenOptions::new().create(true).truncate(true).write(true).open(path)?;
    for piece in 0..count {
        file.write_all_at(&[1; PIECE], (piece * PIECE) as u64)?;
    }
    file.sync_all()?;
    let mut times = Vec::with_capacity(count);
    for piece in 0..count {
        let start = Instant::now();
        file.write_all_at(&[2; PIECE], (piece * PIECE) as u64)?;
        file.sync_data()?;
        times.push(start.elapsed());
    }
    Ok(times)
}

/// Does `work` every `period` on a thread of its own, for as long as this process lives.
#[cfg(feature = "tokio")]
pub(crate) fn every(period: Duration, mut work: impl FnMut() + Send + 'static) {
    std::thread::spawn(move || {
        loop {
            let start = Instant::now();
            work();
            std::thread::sleep(period.saturating_sub(start.elapsed()));
        }
    });
}

/// Sends SIGTERM to a child process.
pub fn terminate(child: &Child) {
    // SAFETY: no memory is passed. The child has not been waited for, so its number is still its own.
    unsafe { libc::kill(child.id() as libc::pid_t, libc::SIGTERM) };
}

static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Whether `signal` is ignored. A process inherits that from `nohup`, or from a shell that starts it in the background, and a
/// handler would undo it.
pub(crate) fn is_ignored(signal: libc::c_int) -> bool {
    // SAFETY: without a new action the call only writes the current one into the struct, which we own.
    unsafe {
        let mut current: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal, std::ptr::null(), &mut current) == 0 && current.sa_sigaction == libc::SIG_IGN
    }
}

#[cfg(feature = "tokio")]
static HANDLES_STOP_SIGNALS: AtomicBool = AtomicBool::new(false);

/// Lets SIGINT, SIGTERM and SIGHUP end the first process of a container, to which the kernel delivers only the signals
/// that it catches. The exit code is the one that a shell reports for the signal.
#[cfg(feature = "tokio")]
pub(crate) fn end_at_stop_signals_as_init() {
    extern "C" fn on_signal(signal: libc::c_int) {
        if !HANDLES_STOP_SIGNALS.load(Ordering::Relaxed) {
            // SAFETY: a signal handler may call `_exit`.
            unsafe { libc::_exit(128 + signal) }
        }
    }
    if std::process::id() != 1 {
        return;
    }
    let handler: extern "C" fn(libc::c_int) = on_signal;
    for signal in [libc::SIGINT, libc::SIGTERM, libc::SIGHUP].into_iter().filter(|signal| !is_ignored(*signal)) {
        // SAFETY: the handler only reads an atomic and exits.
        unsafe { libc::signal(signal, handler as libc::sighandler_t) };
    }
}

/// Turns [`end_at_stop_signals_as_init`] off for a command that stops by itself. tokio calls an earlier handler too.
#[cfg(feature = "tokio")]
pub(crate) fn leave_stop_signals_to_command() {
    HANDLES_STOP_SIGNALS.store(true, Ordering::Relaxed);
}

/// From now on Ctrl-C and SIGTERM, unless they are ignored, end waits and set [`interrupted`] instead of ending the process.
pub fn catch_interrupts() {
    extern "C" fn on_signal(_: libc::c_int) {
        INTERRUPTED.store(true, Ordering::Relaxed);
    }
    let handler: extern "C" fn(libc::c_int) = on_signal;
    for signal in [libc::SIGINT, libc::SIGTERM].into_iter().filter(|signal| !is_ignored(*signal)) {
        // SAFETY: the handler only stores into an atomic. Without SA_RESTART the calls it interrupts return.
        unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = handler as libc::sighandler_t;
            libc::sigaction(signal, &action, std::ptr::null_mut());
        }
    }
}

/// Whether Ctrl-C or SIGTERM came after [`catch_interrupts`].
pub fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

/// The user id that owns a file.
#[cfg(feature = "tokio")]
pub(crate) fn owner(path: &Path) -> Option<u32> {
    std::fs::metadata(path).ok().map(|found| std::os::unix::fs::MetadataExt::uid(&found))
}
