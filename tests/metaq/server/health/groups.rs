//! Ten times the groups or members cost about ten times as much.

use std::ops::Range;
use std::path::Path;

use metaq::proto::body::{
    SubscriptionGroupConfig, SubscriptionGroupList, SubscriptionGroupWrapper, from_slice, to_vec,
};
use metaq::proto::remoting::requests::{DeleteSubscriptionGroup, UpdateAndGetGroupForbidden};
use metaq::proto::remoting::{Command, Language, request};

use crate::support::{Broker, Client, Server, eventually, set_flags, update_settings};

/// No periodic save folds the journal into the file during a test.
const NO_TICKS: &str = "flushConsumerOffsetInterval=600000";

async fn create(client: &Client, numbers: Range<usize>) {
    let group_config_list = numbers.map(|n| SubscriptionGroupConfig::new(format!("g{n:04}"))).collect();
    let list = to_vec(&SubscriptionGroupList { group_config_list });
    client.get(Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST).with_body(list)).await;
}

/// The file and its journal.
fn files(root: &Path) -> [Vec<u8>; 2] {
    let read = |name| std::fs::read(root.join("config").join(name)).unwrap_or_default();
    ["subscriptionGroup.json", "subscriptionGroup.json.changes"].map(read)
}

#[tokio::test]
async fn a_new_group_costs_the_same_bytes_among_300_and_among_3000() {
    let broker = Broker::start(NO_TICKS).await;
    let client = broker.client().await;
    for count in [300, 3000] {
        create(&client, 0..count).await;
        let [before, _] = files(broker.directory());
        for n in count..count + 20 {
            create(&client, n..n + 1).await;
        }
        let [after, journal] = files(broker.directory());
        assert!(after == before, "the file was rewritten");
        assert!((20..20 * 600).contains(&journal.len()), "{} bytes for 20 groups among {count}", journal.len());
    }
    let expected = client.groups().await;
    let (directory, _) = broker.stop_and_keep().await;
    let [file, journal] = files(directory.path());
    assert!(from_slice::<SubscriptionGroupWrapper>(&file).unwrap() == expected, "RocketMQ finds all in the file");
    assert!(journal.is_empty());
}

#[tokio::test]
async fn journaled_groups_reach_the_slave_and_survive_a_kill_of_both() {
    let cluster = Server::start_nameserver(&[]);
    let as_master = ["brokerName=broker-a", NO_TICKS];
    let as_slave = ["brokerName=broker-a", NO_TICKS, "brokerId=1", "brokerRole=SLAVE"];
    let master = cluster.start_broker("master", &set_flags(&as_master));
    let slave = cluster.start_broker("slave", &set_flags(&as_slave));
    let client = master.client().await;
    let copy = slave.client().await;
    let copied = async || {
        let expected = client.groups().await;
        eventually(async || copy.groups().await == expected).await;
        // The slave's keeper works in order: this is answered after the groups are saved.
        copy.get(update_settings("slaveReadEnable=true")).await;
        expected
    };
    create(&client, 0..300).await;
    copied().await;
    create(&client, 300..302).await;
    let delete = DeleteSubscriptionGroup { group_name: "g0007".into(), clean_offset: false };
    client.get(Command::request(request::DELETE_SUBSCRIPTIONGROUP).with_ext(&delete)).await;
    for (group, readable) in [("g0008", false), ("g0009", false), ("g0009", true)] {
        let forbid = UpdateAndGetGroupForbidden { group: group.into(), topic: "T".into(), readable: Some(readable) };
        client.get(Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with_ext(&forbid)).await;
    }
    let expected = copied().await;
    assert_eq!(expected.forbidden_table.keys().collect::<Vec<_>>(), ["g0008"]);
    drop((master, slave));
    for (folder, settings) in [("slave", &as_slave[..]), ("master", &as_master[..])] {
        assert!(!files(&cluster.directory().join(folder))[1].is_empty(), "the {folder} has a journal");
        let broker = cluster.start_broker(folder, &set_flags(settings));
        assert!(broker.client().await.groups().await == expected, "the {folder} lost a change");
    }
}

#[tokio::test]
async fn joins_are_told_together_and_the_last_one_reaches_everybody() {
    const MEMBERS: usize = 150;
    let broker = Broker::start("").await;
    let told = |member: &Client| member.asked(request::NOTIFY_CONSUMER_IDS_CHANGED).len();
    let mut members = Vec::new();
    let mut before_last = Vec::new();
    let begun = broker.env.clock.monotonic();
    for n in 0..MEMBERS {
        before_last = members.iter().map(told).collect();
        members.push(broker.client().await);
        members[n].join(&format!("member{n}"), "cg", "Orders", Language::Java).await;
    }
    before_last.push(0);
    let all_told = || members.iter().zip(&before_last).all(|(member, before)| told(member) > *before);
    eventually(async || all_told()).await;
    // One notice for each join and member would be 11,325.
    let seconds = (broker.env.clock.monotonic() - begun).as_secs() as usize + 2;
    let notices: usize = members.iter().map(told).sum();
    assert!(notices <= 256 * seconds, "{notices} notices within {seconds} s");
}
