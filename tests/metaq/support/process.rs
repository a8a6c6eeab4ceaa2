//! A running `metaq` and what it says.

use std::cell::RefCell;
use std::io::{BufRead, BufReader, Read};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};

use super::wait::PROCESS_LIMIT;
use super::{Args, HttpPort, metaq};

/// Runs a command to its end. One that falls silent without ending, such as a server that should not start, is killed.
pub fn run<'a>(args: impl Args<'a>) -> Ended {
    Process::start(args).ended()
}

/// Killed when it is dropped. A failing test shows what it said.
pub struct Process {
    child: Child,
    incoming: Receiver<Line>,
    received: RefCell<Vec<Line>>,
    /// How many lines [`Process::line`] and [`Process::line_with`] have passed.
    passed: usize,
}

struct Line {
    is_stderr: bool,
    text: String,
}

/// What is left of a process.
#[derive(Debug)]
pub struct Ended {
    /// `None` if a signal ended it.
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl Ended {
    /// All lines with this in them, on whichever stream.
    pub fn lines_with<'a>(&'a self, what: &'a str) -> impl Iterator<Item = &'a str> {
        self.out.lines().chain(self.err.lines()).filter(move |line| line.contains(what))
    }

    /// Whether it said so, on whichever stream.
    pub fn says(&self, what: &str) -> bool {
        self.out.contains(what) || self.err.contains(what)
    }
}

impl Process {
    pub fn start<'a>(args: impl Args<'a>) -> Process {
        Process::spawn(metaq(args))
    }

    pub fn spawn(command: Command) -> Process {
        Process::reading(command, true)
    }

    /// Nobody reads its standard error: the reader has gone.
    pub fn spawn_unheard(command: Command) -> Process {
        Process::reading(command, false)
    }

    fn reading(mut command: Command, reads_stderr: bool) -> Process {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let (sender, incoming) = channel();
        if let Some(stderr) = child.stderr.take().filter(|_| reads_stderr) {
            forward(stderr, true, sender.clone());
        }
        forward(child.stdout.take().unwrap(), false, sender);
        Process { child, incoming, received: RefCell::default(), passed: 0 }
    }

    /// Waits for the next line that begins like this, and returns the rest of it.
    pub fn line(&mut self, begins: &str) -> String {
        self.next(begins, |line| line.starts_with(begins))[begins.len()..].trim().to_owned()
    }

    /// Waits for the next line with this in it.
    pub fn line_with(&mut self, what: &str) -> String {
        self.next(what, |line| line.contains(what))
    }

    /// As [`Process::line`], for a line that a server prints before it is ready, however many lines have been passed.
    pub fn announced(&self, label: &str) -> String {
        let (_, line) = self.find(0, label, |line| line.starts_with(label) || line.starts_with("ready"));
        line.strip_prefix(label).unwrap_or_else(|| panic!("it is ready without `{label}`")).trim().to_owned()
    }

    /// As [`Process::line_with`], but the line may have come at any time.
    pub fn wait_for(&self, what: &str) {
        self.find(0, what, |line| line.contains(what));
    }

    /// The address that a server announces under a label such as `broker` or `grpc`.
    pub fn address(&self, label: &str) -> SocketAddr {
        self.announced(&format!("{label} ")).split([' ', ',']).next().unwrap().parse().unwrap()
    }

    /// The port in the URL that a server announces under `console` or `metrics`.
    pub fn http_port(&self, label: &str) -> HttpPort {
        HttpPort(self.announced(&format!("{label} ")).split(['/', ' ']).nth(2).unwrap().to_owned())
    }

    /// All that it has said so far. Its latest lines may be on their way: what it must not say is checked on [`Ended`].
    pub fn log(&self) -> String {
        self.received.borrow_mut().extend(self.incoming.try_iter());
        self.text_of(|_| true)
    }

    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Its anonymous resident memory in bytes.
    pub fn memory(&self) -> u64 {
        metaq::env::real::process::anonymous_memory(self.id()).unwrap()
    }

    pub fn signal(&self, signal: i32) {
        // SAFETY: a call without pointers. The process is a child that has not been waited for, so the id is its own.
        let sent = unsafe { libc::kill(self.child.id() as libc::pid_t, signal) };
        assert_eq!(sent, 0);
    }

    /// Sends a signal and waits for its end.
    pub fn end(self, signal: i32) -> Ended {
        self.signal(signal);
        self.ended()
    }

    /// SIGTERM; it has to stop cleanly.
    #[track_caller]
    pub fn stop(self) -> Ended {
        let ended = self.end(libc::SIGTERM);
        assert_eq!(ended.code, Some(0), "{ended:?}");
        ended
    }

    pub fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Waits for its end.
    pub fn ended(mut self) -> Ended {
        while self.receive("its end") {}
        let out = self.text_of(|line| !line.is_stderr);
        let err = self.text_of(|line| line.is_stderr);
        Ended { code: self.child.wait().unwrap().code(), out, err }
    }

    fn next(&mut self, wanted: &str, matches: impl Fn(&str) -> bool) -> String {
        let (index, line) = self.find(self.passed, wanted, matches);
        self.passed = index + 1;
        line
    }

    fn find(&self, mut index: usize, wanted: &str, matches: impl Fn(&str) -> bool) -> (usize, String) {
        loop {
            let is_there = index < self.received.borrow().len();
            assert!(is_there || self.receive(wanted), "it ended without a line with `{wanted}`");
            let line = &self.received.borrow()[index].text;
            if matches(line) {
                return (index, line.clone());
            }
            index += 1;
        }
    }

    /// Waits for one more line; false if none can come any more.
    fn receive(&self, wanted: &str) -> bool {
        match self.incoming.recv_timeout(PROCESS_LIMIT) {
            Ok(line) => self.received.borrow_mut().push(line),
            Err(RecvTimeoutError::Disconnected) => return false,
            Err(RecvTimeoutError::Timeout) => panic!("waited in vain for `{wanted}`"),
        }
        true
    }

    fn text_of(&self, is_wanted: impl Fn(&&Line) -> bool) -> String {
        self.received.borrow().iter().filter(is_wanted).map(|line| line.text.as_str()).collect()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Both fail only for a process that has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            self.received.get_mut().extend(self.incoming.iter());
            eprintln!("process {} said:\n{}", self.id(), self.log());
        }
    }
}

/// Passes on the lines of a stream until it is closed.
fn forward(stream: impl Read + Send + 'static, is_stderr: bool, to: Sender<Line>) {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    std::thread::spawn(move || lines.try_for_each(|text| to.send(Line { is_stderr, text: text + "\n" })).is_ok());
}
