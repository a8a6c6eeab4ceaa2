//! Brokers with a bucket, as processes: a folder, or a scripted S3 server.

mod accounts;
mod clocks;
mod faults;
mod keeping;
mod orders;
mod owning;
mod reading;
mod restoring;
mod s3;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use metaq::proto::remoting::response;
use tempfile::TempDir;

use crate::support::{
    Client, Ended, Message, Server, create_topic, eventually_blocking, messages, run, serve, set_flags, text,
};

/// They fill five segments.
const COUNT: usize = 100;
const FILES: [&str; 2] = ["mappedFileSizeCommitLog=16384", "mappedFileSizeConsumeQueue=400"];
/// Segments go as soon as they may.
const EXPIRED: [&str; 3] = [
    "fileReservedTime=0",
    "cleanResourceInterval=100",
    "deleteWhen=00;01;02;03;04;05;06;07;08;09;10;11;12;13;14;15;16;17;18;19;20;21;22;23",
];

/// A data folder, and the settings that name its bucket.
struct Site {
    directory: TempDir,
    bucket: Vec<String>,
}

impl Site {
    fn with_folder() -> Site {
        Site::around(TempDir::new().unwrap())
    }

    fn around(directory: TempDir) -> Site {
        let bucket = vec![format!("tieredStoreUrl=file://{}", directory.path().join("bucket").display())];
        Site { directory, bucket }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn flags<'a>(&'a self, more: &[&'a str]) -> Vec<&'a str> {
        set_flags(&[&FILES[..], &Vec::from_iter(self.bucket.iter().map(String::as_str)), more].concat())
    }

    fn command(&self, settings: &[&str]) -> Command {
        serve::up(&self.path("data"), &[&["--http", "127.0.0.1:0"], &self.flags(settings)[..]].concat())
    }

    fn start(&self, settings: &[&str]) -> Server {
        Server::spawn(self.command(settings))
    }

    /// Starts a broker, and fills `Orders`, which stays for a year.
    async fn filled(&self, settings: &[&str]) -> Server {
        let server = self.start(settings);
        let client = server.client().await;
        client.get(create_topic("Orders", 1, "+reserve.time=8760")).await;
        fill(&client, "Orders").await;
        server
    }

    /// Starts again, and waits until the first segments are only in the bucket.
    fn aged(&self, server: Server, settings: &[&str]) -> Server {
        server.until("tier flush", |ran| ran.code == Some(0));
        server.stop();
        let server = self.start(&[&EXPIRED[..], settings].concat());
        eventually_blocking(|| !self.has_segment(2));
        server
    }

    fn has_segment(&self, number: u64) -> bool {
        self.path(&format!("data/commitlog/{:020}", number * 16_384)).exists()
    }

    fn restore(&self, into: &Path, flags: &[&str]) -> Ended {
        run(&[&["store", "restore", text(into)], &self.flags(&[])[..], flags].concat())
    }

    /// The files of one kind in a folder that is a bucket, oldest first within each store.
    fn objects(&self, kind: &str) -> Vec<PathBuf> {
        let list = |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().map(|it| it.unwrap().path());
        let stores = list(self.path("bucket")).flat_map(list).flat_map(list);
        let mut all: Vec<_> = stores.flat_map(|store| list(store.join(kind))).collect();
        all.sort();
        all
    }
}

async fn fill(client: &Client, topic: &str) {
    for number in 0..COUNT {
        client.send(topic, &format!("{number:0600}"), &[("KEYS", &format!("key{number}"))]).await;
    }
}

/// Queue 0 from offset 0 on. Every pull has to succeed.
async fn read_all(client: &Client, topic: &str) -> Vec<Message> {
    let mut all = Vec::new();
    loop {
        let answer = client.pull("readers", topic, all.len() as i64, Duration::ZERO).await;
        if answer.code == response::PULL_NOT_FOUND {
            return all;
        }
        assert_eq!(answer.code, response::SUCCESS, "at {}: {:?}", all.len(), answer.remark);
        all.extend(messages(&answer.body));
    }
}

#[track_caller]
fn assert_filled(messages: &[Message]) {
    let numbers: Vec<usize> = messages.iter().map(|message| message.body.parse().unwrap()).collect();
    assert_eq!(numbers, Vec::from_iter(0..COUNT));
}

/// An object of one block with this content.
fn sealed(content: &[u8]) -> Vec<u8> {
    let data = lz4_flex::block::compress(content);
    let mut block = [&(data.len() as u32).to_be_bytes()[..], &(content.len() as u32).to_be_bytes(), &data].concat();
    block.extend(crc32fast::hash(&block).to_be_bytes());
    block
}
