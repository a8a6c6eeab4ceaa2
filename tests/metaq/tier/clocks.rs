//! Wrong clocks, in servers that run in this process.

use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::Embedded;
use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;
use metaq::env::real;
use metaq::proto::remoting::response;
use metaq::server::BrokerHandle;

use super::faults::client_of;
use super::{EXPIRED, FILES, Site, assert_filled, fill, read_all};
use crate::support::{
    Client, Tools, commit_offset, create_group, create_topic, eventually, free_address, machine, messages, send_command,
};

const WEEK_MS: i64 = 7 * 86_400_000;

fn settings() -> String {
    [&FILES[..], &EXPIRED[1..], &["diskSpaceEnoughBytes=1", "keepUnreadMessages=false"]].concat().join("\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_master_whose_clock_jumps_stamps_the_right_time_and_hands_over() {
    let site = Site::with_folder();
    let peers = [(); 3].map(|()| free_address());
    let mut of_nameserver = NameServerSettings::default();
    of_nameserver.set("controllerPeers", &peers.join(";")).unwrap();
    let mut nodes = Vec::new();
    for (number, peer) in peers.iter().enumerate() {
        let (env, error_ms) = machine();
        let data = site.path(&number.to_string());
        std::fs::create_dir(&data).unwrap();
        let (address, security) = (peer.parse().unwrap(), Default::default());
        let nameserver =
            NameServerHandle::start(&env, of_nameserver.clone(), &security, address, &data, Beside::default());
        let nameserver = nameserver.await.unwrap();
        let mut all = BrokerSettings::default();
        let own = format!("storePathRootDir={}/store\nnamesrvAddr={}", data.display(), peers.join(";"));
        all.apply(&format!("{}\n{own}\nenableFailover=true\nbrokerName=a\nbrokerIP1=127.0.0.1", settings())).unwrap();
        let broker = BrokerHandle::start(&env, all, free_address().parse().unwrap(), None).await.unwrap();
        nodes.push((broker, error_ms, nameserver));
    }
    let tools = Tools::new(peers.join(";"));
    let health = async || tools.run_async("cluster health").await;
    eventually(async || health().await.says("2 of 2 slaves in sync")).await;
    let master = async || {
        let listed = tools.run_async(&["cluster", "list", "--format", "{id} {address}"]).await.out;
        nodes.iter().position(|(broker, ..)| listed.lines().any(|line| line == format!("0 {}", broker.address())))
    };
    let old = master().await.unwrap();
    let client = Client::connect(nodes[old].0.address()).await;
    eventually(async || client.ask(create_topic("Orders", 1, "")).await.code == response::SUCCESS).await;
    client.get(create_topic("Stamps", 1, "")).await;
    client.send("Tomorrow", "timed", &[("TIMER_DELAY_SEC", "86400")]).await;
    fill(&client, "Orders").await;

    nodes[old].1.store(WEEK_MS, Ordering::Relaxed);
    client.get(send_command("Stamps", "now", &[])).await;
    eventually(async || health().await.says("s ahead of the controllers'")).await;
    eventually(async || master().await.is_some_and(|new| new != old)).await;
    let client = Client::connect(nodes[master().await.unwrap()].0.address()).await;
    assert_filled(&read_all(&client, "Orders").await);
    assert_eq!(messages(&client.pull("g", "Tomorrow", 0, Duration::ZERO).await.body).len(), 0);
    let search = format!("offset search Stamps --time @{}ms --format {{since}}", real::env().clock.now().0);
    let found = tools.run_async(&*search).await;
    assert_eq!(found.out, "0\n", "{found:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_broker_deletes_nothing_after_a_step_until_it_is_confirmed_and_then_names_the_loss() {
    let site = Site::with_folder();
    let (env, error_ms) = machine();
    std::fs::create_dir(site.path("data")).unwrap();
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings()).await.unwrap();
    let client = client_of(&cluster).await;
    client.get(create_topic("Orders", 1, "")).await;
    fill(&client, "Orders").await;
    client.get(create_group(r#"{"groupName":"billing"}"#)).await;
    client.get(commit_offset("billing", 3)).await;
    // The stop syncs the queues, which a deletion waits for.
    cluster.stop().await.unwrap();
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings()).await.unwrap();
    let tools = Tools::new(cluster.nameserver());

    error_ms.store(WEEK_MS, Ordering::Relaxed);
    let health = tools.run_async("cluster health").await;
    assert!(
        health.says("its clock was set forward by 604") && health.says("ahead of that of this command"),
        "{health:?}"
    );
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert!(site.has_segment(0));

    tools.run_async("broker clean all expired-log --yes").await;
    eventually(async || tools.run_async("cluster health").await.says("of Orders for group billing")).await;
    // A running consumer skips the gap at once.
    client_of(&cluster).await.get(commit_offset("billing", 100)).await;
    assert!(tools.run_async("group explain billing").await.says("Retention has already deleted"));
}
