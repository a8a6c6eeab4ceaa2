//! What a promotion or a request saved, against settings that cannot be written or are stale.

use std::path::{Path, PathBuf};

use metaq::proto::remoting::requests::Standing;
use metaq::proto::remoting::{Command, own_request, request, response};
use tempfile::TempDir;

use super::update;
use crate::support::{Client, Cluster, Process, Server, eventually, free_address, run, send_command, serve, text};

/// Writes a settings file that the server cannot replace, even as root: a folder has the name of its temporary file.
fn unwritable(path: &Path, content: &str) {
    std::fs::write(path, content).unwrap();
    std::fs::create_dir_all(format!("{}.tmp", path.display())).unwrap();
}

/// A broker's machine: its settings file, its store and its address.
struct Machine {
    directory: TempDir,
    listen: String,
    nameserver: String,
}

/// A broker that runs.
struct Running {
    process: Process,
    client: Client,
}

impl Machine {
    fn new(cluster: &Cluster, settings: &str) -> Machine {
        let directory = TempDir::new().unwrap();
        let listen = free_address();
        let machine = Machine { directory, listen, nameserver: cluster.nameserver() };
        std::fs::write(machine.file(), format!("brokerName=broker-a\n{settings}")).unwrap();
        machine
    }

    fn file(&self) -> PathBuf {
        self.directory.path().join("broker.conf")
    }

    /// As a new ConfigMap would.
    fn mount(&self, settings: &str) {
        unwritable(&self.file(), &format!("brokerName=broker-a\n{settings}"));
    }

    async fn start(&self, more: &[&str]) -> Running {
        let file = self.file();
        let data = self.directory.path().join("store");
        let flags = ["-c", text(&file), "--listen", &self.listen, "-n", &self.nameserver];
        let process = Server::spawn(serve::broker(&data, &[&flags, more].concat())).process;
        Running { process, client: Client::connect(&self.listen).await }
    }
}

impl Running {
    async fn is_master(&self) -> bool {
        let answer = self.client.get(Command::request(own_request::GET_STANDING)).await;
        Standing::decode(&answer.ext_fields().unwrap()).unwrap().is_master
    }

    /// Waits until a send gets SEND_OK: at a SYNC_MASTER, until a slave follows.
    async fn wait_acknowledging(&self) {
        let is_acknowledged =
            async || self.client.ask(send_command("Orders", "a", &[])).await.code == response::SUCCESS;
        eventually(async || is_acknowledged().await).await;
    }

    /// Waits until this slave has its master's topics, and so knows its group.
    async fn wait_copied(&self) {
        let ask = || self.client.ask(Command::request(request::GET_TOPIC_CONFIG).with("topic", "Orders"));
        eventually(async || ask().await.code == response::SUCCESS).await;
    }
}

/// Waits until the NameServer names exactly these ids.
async fn wait_members(cluster: &Cluster, ids: &[i64]) {
    eventually(async || {
        let route = cluster.route("TBW102").await;
        route.broker_datas.first()?.broker_addrs.keys().eq(ids).then_some(())
    })
    .await;
}

fn promote(cluster: &Cluster, id: &str) {
    let promoted = run(&["broker", "promote", "broker-a", "--id", id, "--yes", "--force", "-n", &cluster.nameserver()]);
    assert_eq!(promoted.code, Some(0), "{promoted:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slave_with_a_read_only_file_is_promoted_and_stays_the_master() {
    let cluster = Cluster::without_brokers().await;
    let first = Machine::new(&cluster, "brokerRole=SYNC_MASTER\n");
    let second = Machine::new(&cluster, "");
    second.mount("brokerRole=SLAVE\nbrokerId=1\n");
    let master = first.start(&[]).await;
    wait_members(&cluster, &[0]).await;
    let slave = second.start(&[]).await;
    master.wait_acknowledging().await;
    slave.wait_copied().await;
    drop(master);
    wait_members(&cluster, &[1]).await;
    promote(&cluster, "1");
    assert!(slave.is_master().await && slave.client.has_setting("brokerId=0").await);

    drop(slave);
    let master = second.start(&[]).await;
    assert!(master.is_master().await && master.client.has_setting("brokerRole=SYNC_MASTER").await);
    wait_members(&cluster, &[0]).await;
    // The id that the new master had is free for the old one.
    let slave = first.start(&["--broker-id", "1"]).await;
    master.wait_acknowledging().await;
    drop(slave);
    assert!(!first.start(&["--broker-id", "1"]).await.is_master().await);
    assert!(master.process.stop().says("this broker starts as the master: its settings say slave 1"));

    second.mount("brokerRole=SLAVE\nbrokerId=5\n");
    assert!(!second.start(&[]).await.is_master().await, "another id demotes it");
    second.mount("brokerRole=SLAVE\nbrokerId=1\n");
    assert!(!second.start(&[]).await.is_master().await, "and the promotion is forgotten");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_promotion_wins_over_the_old_command_line_until_the_next_one() {
    let cluster = Cluster::without_brokers().await;
    let machines = [(); 3].map(|()| Machine::new(&cluster, ""));
    let master = machines[0].start(&[]).await;
    master.wait_acknowledging().await;
    wait_members(&cluster, &[0]).await;
    let one = machines[1].start(&["--broker-id", "1"]).await;
    let two = machines[2].start(&["--broker-id", "2"]).await;
    one.wait_copied().await;
    two.wait_copied().await;
    drop(master);
    wait_members(&cluster, &[1, 2]).await;
    promote(&cluster, "1");
    update(&one.client, "brokerRole=SYNC_MASTER").await;

    drop(one);
    let one = machines[1].start(&["--broker-id", "1"]).await;
    assert!(one.client.has_setting("brokerRole=SYNC_MASTER").await);
    one.wait_acknowledging().await;
    one.client.send("Second", "a", &[]).await;
    let copied = || two.client.ask(Command::request(request::GET_TOPIC_CONFIG).with("topic", "Second"));
    eventually(async || copied().await.code == response::SUCCESS).await;

    drop(one);
    wait_members(&cluster, &[2]).await;
    promote(&cluster, "2");
    wait_members(&cluster, &[0]).await;
    let one = machines[1].start(&["--broker-id", "1"]).await;
    assert!(!one.is_master().await);
    two.wait_acknowledging().await;
}

/// The other slave is told to leave the master at this address. It avoids that one for 60 s, longer than this test waits.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slaves_follow_a_new_master_at_the_address_of_the_old_one() {
    let cluster = Cluster::without_brokers().await;
    let machines = [(); 2].map(|()| Machine::new(&cluster, "brokerRole=SYNC_MASTER\ninSyncReplicas=2\n"));
    let master = machines[0].start(&[]).await;
    wait_members(&cluster, &[0]).await;
    let slave = machines[1].start(&["--broker-id", "1"]).await;
    master.wait_acknowledging().await;
    slave.wait_copied().await;
    master.process.stop();
    let again = machines[0].start(&["--broker-id", "9"]).await;
    wait_members(&cluster, &[1, 9]).await;
    promote(&cluster, "9");
    again.wait_acknowledging().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_that_the_file_cannot_take_is_kept_in_the_store_and_wins() {
    let cluster = Cluster::without_brokers().await;
    let machine = Machine::new(&cluster, "");
    machine.mount("fileReservedTime=48\n");
    let written = std::fs::read_to_string(machine.file()).unwrap();
    let broker = machine.start(&[]).await;
    update(&broker.client, "fileReservedTime=5").await;
    assert_eq!(std::fs::read_to_string(machine.file()).unwrap(), written);
    drop(broker);
    assert!(machine.start(&["--set", "fileReservedTime=6"]).await.client.has_setting("fileReservedTime=6").await);

    std::fs::remove_dir(format!("{}.tmp", machine.file().display())).unwrap();
    let broker = machine.start(&[]).await;
    assert!(broker.client.has_setting("fileReservedTime=5").await);
    update(&broker.client, "fileReservedTime=7").await;
    update(&broker.client, "traceOn=false").await;
    assert_eq!(std::fs::read_to_string(machine.file()).unwrap(), written + "traceOn=false\n");
    let ended = broker.process.stop();
    assert!(ended.lines_with("broker.overrides.properties").any(|line| line.contains("fileReservedTime")), "{ended:?}");
    assert!(
        machine.start(&[]).await.client.has_setting("fileReservedTime=7").await,
        "an old override hides no later change"
    );
}

#[tokio::test]
async fn a_nameserver_keeps_such_a_change_in_its_data_folder() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("namesrv.conf");
    let data = directory.path().join("data");
    unwritable(&file, "orderMessageEnable=false\n");
    for is_first in [true, false] {
        let server = Server::spawn(serve::nameserver(&data, &["-c", text(&file)]));
        let client = Client::connect(server.nameserver()).await;
        if is_first {
            client.get(Command::request(request::UPDATE_NAMESRV_CONFIG).with_body("orderMessageEnable=true")).await;
        }
        let shown = client.get(Command::request(request::GET_NAMESRV_CONFIG)).await;
        assert!(String::from_utf8(shown.body).unwrap().contains("orderMessageEnable=true\n"));
        assert!(server.stop().says("namesrv.overrides.properties"));
    }
}
