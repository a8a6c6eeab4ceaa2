//! The commands that an operator runs against a cluster.

use std::process::Command;

use serde_json::Value;

use super::{Args, Ended, eventually_blocking, metaq, run_command, run_command_async};

/// Runs tools on one cluster.
pub struct Tools {
    pub nameservers: String,
    /// Added to the arguments of each tool.
    pub connection: Vec<String>,
    /// `TZ` of each tool.
    pub zone: &'static str,
}

impl Tools {
    pub fn new(nameservers: impl Into<String>) -> Tools {
        Tools { nameservers: nameservers.into(), connection: Vec::new(), zone: "UTC0" }
    }

    /// For a test that has to change the command, or to keep it running.
    pub fn command<'a>(&self, args: impl Args<'a>) -> Command {
        let mut command = metaq(args);
        command.args(&self.connection).env("NAMESRV_ADDR", &self.nameservers).env("TZ", self.zone);
        command
    }

    pub fn run<'a>(&self, args: impl Args<'a>) -> Ended {
        self.run_with(args, "")
    }

    /// Runs a tool with something on its standard input.
    pub fn run_with<'a>(&self, args: impl Args<'a>, input: impl AsRef<[u8]>) -> Ended {
        run_command(self.command(args), input)
    }

    /// Runs a tool without blocking the brokers of this process.
    pub async fn run_async<'a>(&self, args: impl Args<'a>) -> Ended {
        run_command_async(self.command(args)).await
    }

    /// Runs a tool that has to end with this code, and to say this on its standard error.
    #[track_caller]
    pub fn exits<'a>(&self, args: impl Args<'a>, code: i32, says: &str) -> Ended {
        let ran = self.run(args);
        assert!(ran.code == Some(code) && ran.err.contains(says), "{:?}: {code}, `{says}`? {ran:?}", args.words());
        ran
    }

    /// Runs a tool that has to succeed, and gives what it printed.
    #[track_caller]
    pub fn done<'a>(&self, args: impl Args<'a>) -> String {
        self.exits(args, 0, "").out
    }

    /// The same with `--json`.
    #[track_caller]
    pub fn json<'a>(&self, args: impl Args<'a>) -> Value {
        let out = self.done(&[args.words(), vec!["--json"]].concat());
        serde_json::from_str(&out).unwrap_or_else(|error| panic!("{:?} {error}: {out}", args.words()))
    }

    /// The rows of a list in the form of `template`, with `|` between them.
    #[track_caller]
    pub fn rows<'a>(&self, args: impl Args<'a>, template: &str) -> String {
        self.done(&[args.words(), vec!["--format", template]].concat()).lines().collect::<Vec<_>>().join("|")
    }

    /// Runs a tool that has to fail with an error before anything else, and to say all this.
    #[track_caller]
    pub fn fails<'a>(&self, args: impl Args<'a>, code: i32, says: &[&str]) {
        let ran = self.exits(args, code, "");
        for what in says {
            assert!(ran.err.contains(what), "{:?} does not say `{what}`: {ran:?}", args.words());
        }
        assert!(ran.err.starts_with("error: "), "{ran:?}");
    }

    /// Runs a tool until what it printed is as it should be: some things take a moment.
    #[track_caller]
    pub fn until<'a>(&self, args: impl Args<'a>, so: impl Fn(&Ended) -> bool) -> Ended {
        eventually_blocking(|| match self.run(args) {
            ran if so(&ran) => Ok(ran),
            ran => Err((args.words(), ran)),
        })
    }
}
