//! [`Poller`] on Linux's epoll.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::time::Duration;

use super::{Acceptor, Socket};

/// The most events that one wait returns.
const EVENTS: usize = 256;

/// Waits until sockets are ready. Connections are edge-triggered: each is reported once when it becomes readable or
/// writable, so read until a read is short.
pub struct Poller {
    epoll: OwnedFd,
    events: Vec<libc::epoll_event>,
    /// False once `epoll_pwait2` was refused: by Linux before 5.11, or by a container's seccomp filter.
    has_pwait2: bool,
}

impl Poller {
    /// Creates a poller, and lowers the calling thread's timer slack, so that timeouts are exact to a few microseconds.
    pub fn new() -> io::Result<Self> {
        // SAFETY: takes no memory; the descriptor that comes back is owned by nobody else.
        let epoll = unsafe {
            let descriptor = libc::epoll_create1(libc::EPOLL_CLOEXEC);
            if descriptor < 0 {
                return Err(io::Error::last_os_error());
            }
            OwnedFd::from_raw_fd(descriptor)
        };
        // SAFETY: sets a number of the calling thread, no memory is passed. By default the kernel adds up to 50 µs.
        unsafe { libc::prctl(libc::PR_SET_TIMERSLACK, 1) };
        Ok(Poller { epoll, events: vec![libc::epoll_event { events: 0, u64: 0 }; EVENTS], has_pwait2: true })
    }

    /// Registers a connection until it is dropped. Its events are reported as `token`.
    pub fn watch(&self, socket: &Socket, token: u64) -> io::Result<()> {
        self.add(socket.0.as_raw_fd(), token, libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLET)
    }

    /// Registers a listener. Pending connections are reported as `token`.
    pub fn watch_acceptor(&self, acceptor: &Acceptor, token: u64) -> io::Result<()> {
        self.add(acceptor.0.as_raw_fd(), token, libc::EPOLLIN)
    }

    fn add(&self, descriptor: libc::c_int, token: u64, events: libc::c_int) -> io::Result<()> {
        let mut event = libc::epoll_event { events: events as u32, u64: token };
        // SAFETY: both descriptors are open, and the kernel copies `event` before the call returns.
        match unsafe { libc::epoll_ctl(self.epoll.as_raw_fd(), libc::EPOLL_CTL_ADD, descriptor, &mut event) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }

    /// Waits until a socket is ready, `limit` has passed or a signal arrives. Fills `tokens` with those of the ready
    /// sockets.
    pub fn wait(&mut self, limit: Option<Duration>, tokens: &mut Vec<u64>) -> io::Result<()> {
        tokens.clear();
        let limit = limit.map(|limit| libc::timespec {
            tv_sec: limit.as_secs() as libc::time_t,
            tv_nsec: libc::c_long::from(limit.subsec_nanos() as i32),
        });
        match self.take_events(limit.as_ref()) {
            Ok(count) => tokens.extend(self.events[..count].iter().map(|event| event.u64)),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Fills `events` and returns their number.
    fn take_events(&mut self, limit: Option<&libc::timespec>) -> io::Result<usize> {
        let limit = limit.map_or(std::ptr::null(), std::ptr::from_ref);
        let epoll = self.epoll.as_raw_fd();
        let events = self.events.as_mut_ptr();
        let max = EVENTS as libc::c_int;
        let no_mask = std::ptr::null::<libc::sigset_t>();
        if self.has_pwait2 {
            // SAFETY: `events` has room for EVENTS events and `limit` is null or points to a timespec; both outlive the
            // call. No signal mask is passed. The bare system call asks for no newer C library.
            match counted(unsafe { libc::syscall(libc::SYS_epoll_pwait2, epoll, events, max, limit, no_mask, 0_usize) })
            {
                Err(error) if matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EPERM)) => {
                    self.has_pwait2 = false
                }
                taken => return taken,
            }
        }
        // `epoll_wait` counts in milliseconds, too coarse to pace sends. So `ppoll` does the waiting.
        let mut readable = libc::pollfd { fd: epoll, events: libc::POLLIN, revents: 0 };
        // SAFETY: as above; `readable` is the one entry that is announced.
        counted(unsafe { libc::ppoll(&mut readable, 1, limit, no_mask) })?;
        // SAFETY: as above.
        counted(unsafe { libc::epoll_wait(epoll, events, max, 0) })
    }
}

/// The count that a system call has just returned, or its error.
fn counted(result: impl TryInto<usize>) -> io::Result<usize> {
    result.try_into().map_err(|_| io::Error::last_os_error())
}
