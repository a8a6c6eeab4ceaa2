//! Saved roles, addresses and registration.

mod addresses;
mod promotions;
mod running;
mod signals;

use std::path::Path;

use metaq::actors::nameserver::NameServerHandle;
use metaq::config::nameserver::NameServerSettings;
use metaq::env::real;
use metaq::proto::body::{from_slice, TopicRouteData};
use metaq::proto::remoting::{request, response, Command};
use tempfile::TempDir;

use crate::cli::process::Process;
use crate::cluster::support::{until, Client};

const ANY: &str = "127.0.0.1:0";
/// Small files, as lines of a settings file.
const SMALL: &str =
    "mappedFileSizeCommitLog=4194304\nmappedFileSizeConsumeQueue=20000\nmaxHashSlotNum=1000\nmaxIndexNum=4000\n";

/// A NameServer in this process.
struct NameServer {
    address: String,
    client: Client,
    _handle: NameServerHandle,
    _directory: TempDir,
}

impl NameServer {
    async fn start() -> NameServer {
        let (env, directory) = (real::env(), TempDir::new().unwrap());
        let settings = NameServerSettings::default();
        let handle = NameServerHandle::start(&env, settings, ANY.parse().unwrap(), directory.path()).await.unwrap();
        let client = Client::connect(&env, handle.address()).await;
        NameServer { address: handle.address().to_string(), client, _handle: handle, _directory: directory }
    }

    /// Empty if there is none.
    async fn route(&self, topic: &str) -> TopicRouteData {
        let answer = self.client.ask(Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", topic)).await;
        match answer.code {
            response::TOPIC_NOT_EXIST => TopicRouteData::default(),
            _ => from_slice(&answer.body).unwrap(),
        }
    }

    /// Waits until the topic's route has exactly these brokers.
    async fn wait_route(&self, topic: &str, brokers: &[&str]) {
        until(&self.client.env, async || {
            let mut names: Vec<_> = self.route(topic).await.queue_datas.into_iter().map(|it| it.broker_name).collect();
            names.sort();
            (names == brokers).then_some(())
        })
        .await;
    }
}

/// The response's remark.
async fn update(client: &Client, text: &str) -> Option<String> {
    client.get(Command::request(request::UPDATE_BROKER_CONFIG).with_body(text)).await.remark
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Stops a server, which has to end well.
fn stop(process: Process) -> crate::cli::process::Ended {
    process.signal(libc::SIGTERM);
    let ended = process.ended();
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended
}
