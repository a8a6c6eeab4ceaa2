//! The `metaq` binary as a command, apart from the environment in which the tests run.

use std::io::{ErrorKind, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use super::{ANY_DISK_SPACE_VARIABLE, Ended, session_threads};

const STOP_SIGNALS: [i32; 3] = [libc::SIGHUP, libc::SIGINT, libc::SIGTERM];

/// A command line: a string, which is split at blanks, or a list if an argument contains one.
pub trait Args<'a>: Copy {
    fn words(self) -> Vec<&'a str>;
}

impl<'a> Args<'a> for &'a str {
    fn words(self) -> Vec<&'a str> {
        self.split_whitespace().collect()
    }
}

impl<'a> Args<'a> for &'a String {
    fn words(self) -> Vec<&'a str> {
        self.as_str().words()
    }
}

impl<'a> Args<'a> for &'a [&str] {
    fn words(self) -> Vec<&'a str> {
        self.to_vec()
    }
}

impl<'a, const N: usize> Args<'a> for &'a [&str; N] {
    fn words(self) -> Vec<&'a str> {
        self.to_vec()
    }
}

impl<'a> Args<'a> for &'a Vec<&str> {
    fn words(self) -> Vec<&'a str> {
        self.to_vec()
    }
}

/// The command with nothing of this process's environment that it would heed.
pub fn metaq<'a>(args: impl Args<'a>) -> Command {
    let args = &args.words()[..];
    let mut command = Command::new(env!("CARGO_BIN_EXE_metaq"));
    command.args(args).env_remove("NAMESRV_ADDR").env_remove("METAQ_LOG").env("NO_COLOR", "1").stdin(Stdio::null());
    let serves = matches!(args, ["up" | "broker", ..]) && args.contains(&"--data") && !args.contains(&"-p");
    if serves && session_threads() != "1" {
        command.args(["--set", &format!("sessionThreads={}", session_threads())]);
    }
    if !args.contains(&"nameserver") && !args.contains(&"-p") {
        command.envs([ANY_DISK_SPACE_VARIABLE]);
    }
    // `-p` refuses the default address, a wildcard, without this choice.
    if args.contains(&"-p") && matches!(args, ["broker" | "nameserver" | "namesrv", ..]) {
        command.env("METAQ_SET_authenticationEnabled", "false");
    }
    // A broker's default store is in the home folder: no test may reach the user's.
    command.env("HOME", env!("CARGO_TARGET_TMPDIR"));
    for name in ["CONFIG", "CONTEXT", "USER", "SECRET", "SECRET_FILE", "NEW_SECRET", "TLS_CA", "LOG_FORMAT"] {
        command.env_remove(format!("METAQ_{name}"));
    }
    command.env_remove("XDG_CONFIG_HOME").env_remove("ROCKETMQ_HOME");
    ignoring(&[], command)
}

/// Has the command start with exactly these stop signals ignored, however the tests were started.
pub fn ignoring(ignored: &'static [i32], mut command: Command) -> Command {
    // With `pre_exec`, each start forks this large process, which costs more than most commands.
    if ignored.is_empty() && !STOP_SIGNALS.into_iter().any(is_ignored) {
        return command;
    }
    let set = move || {
        for signal in STOP_SIGNALS {
            // SAFETY: a call without pointers.
            unsafe { libc::signal(signal, if ignored.contains(&signal) { libc::SIG_IGN } else { libc::SIG_DFL }) };
        }
        Ok(())
    };
    // SAFETY: between fork and exec only `signal` is called, which is async-signal-safe.
    unsafe { command.pre_exec(set) };
    command
}

fn is_ignored(signal: i32) -> bool {
    // SAFETY: zeros are a valid `sigaction`, and without a new action the call only fills it in.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal, std::ptr::null(), &mut action);
        action.sa_sigaction == libc::SIG_IGN
    }
}

/// The command as a shell starts it after `ulimit` with these arguments.
pub fn under_ulimit(limit: &str, command: &Command) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("ulimit {limit}; exec \"$0\" \"$@\"")]).stdin(Stdio::null());
    shell.arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    ignoring(&[], shell)
}

/// Runs a command to its end with this on its standard input, and keeps its output byte for byte.
pub fn run_command(mut command: Command, input: impl AsRef<[u8]>) -> Ended {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    if let Err(error) = child.stdin.take().unwrap().write_all(input.as_ref()) {
        assert_eq!(error.kind(), ErrorKind::BrokenPipe, "only a command that refuses its input stops reading it");
    }
    let output = child.wait_with_output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    Ended { code: output.status.code(), out, err }
}

/// The same without input, and without blocking the brokers of this process.
pub async fn run_command_async(command: Command) -> Ended {
    tokio::task::spawn_blocking(move || run_command(command, "")).await.unwrap()
}
