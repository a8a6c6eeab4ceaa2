//! `cluster health`, printed figures, escaping of clients' text, and the cost of many groups and members.

mod differences;
mod escaping;
mod figures;
mod groups;
mod states;

use std::process::Stdio;
use std::sync::Arc;

use metaq::env::real;
use serde_json::Value;
use tempfile::TempDir;

use crate::cli::process::{metaq, Process};
use crate::cli::tool::Ran;
use crate::cluster::support::{until, Broker, Client};
use crate::store::support::TestDisk;

/// A NameServer process, which the test's brokers register with.
struct Cluster {
    nameserver: Process,
    address: String,
    directory: TempDir,
}

impl Cluster {
    fn start() -> Cluster {
        let directory = TempDir::new().unwrap();
        let data = directory.path().to_str().unwrap();
        let mut nameserver = Process::start(&["nameserver", "--listen", "127.0.0.1:0", "--data", data]);
        let address = nameserver.line("nameserver ");
        nameserver.line("ready");
        Cluster { nameserver, address, directory }
    }

    /// A broker in this process, on a disk that is half full and can be made to fail.
    async fn broker_on(&self, disk: &Arc<TestDisk>, settings: &str) -> Broker {
        let mut env = real::env();
        env.disk = disk.clone();
        let broker = Broker::start_in(env, &format!("namesrvAddr={}\n{settings}", self.address)).await;
        broker.handle().registered().await;
        broker
    }

    async fn broker(&self, settings: &str) -> Broker {
        self.broker_on(&test_disk(), settings).await
    }

    /// A broker process with its store in `folder`, and its address.
    fn process(&self, folder: &str, settings: &[&str]) -> (Process, String) {
        let data = self.directory.path().join(folder);
        let mut args = vec!["broker", "-n", &self.address, "--listen", "127.0.0.1:0", "--data", data.to_str().unwrap()];
        let small = ["mappedFileSizeCommitLog=4194304", "mappedFileSizeConsumeQueue=20000", "brokerIP1=127.0.0.1"];
        args.extend(small.iter().chain(settings).flat_map(|setting| ["--set", setting]));
        let mut process = Process::start(&args);
        let address = process.line("broker ").split([' ', ',']).next().unwrap().to_owned();
        process.line("ready");
        (process, address)
    }

    /// Runs a command without blocking the brokers of this process.
    async fn run(&self, args: &[&str]) -> Ran {
        let mut command = metaq(args);
        command.env("NAMESRV_ADDR", &self.address).stdout(Stdio::piped()).stderr(Stdio::piped());
        let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Ran { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
    }

    async fn json(&self, args: &[&str]) -> Value {
        let ran = self.run(&[args, &["--json"]].concat()).await;
        serde_json::from_str(&ran.out).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
    }

    /// Waits until `cluster health` has a row for `address` that says this. Returns the row's state and the exit code.
    async fn health_says(&self, address: &str, what: &str) -> (String, Option<i32>) {
        until(&real::env(), async || {
            let ran = self.run(&["cluster", "health", "--format", "{state} {address} {what}"]).await;
            println!("{}", ran.out);
            let row = ran.out.lines().find(|row| row.split(' ').nth(1) == Some(address) && row.contains(what))?;
            Some((row.split(' ').next()?.to_owned(), ran.code))
        })
        .await
    }
}

fn test_disk() -> Arc<TestDisk> {
    Arc::new(TestDisk::new(real::env().disk))
}

async fn client_of(address: &str) -> Client {
    Client::connect(&real::env(), address.parse().unwrap()).await
}
