//! `metaq up --standby`, as docs/standby.md uses it.

use std::fs;
use std::path::PathBuf;

use crate::support::trio::{NAME, Trio};
use crate::support::{Process, Tools, eventually_blocking, free_address, serve, set_flags, text};

/// Segments go as soon as they are full.
const EXPIRING: [&str; 4] = [
    "mappedFileSizeCommitLog=16384",
    "fileReservedTime=0",
    "cleanResourceInterval=100",
    "deleteWhen=00;01;02;03;04;05;06;07;08;09;10;11;12;13;14;15;16;17;18;19;20;21;22;23",
];

/// The host of the standby `d`. Its tools ask that host.
pub struct SecondSite {
    data: PathBuf,
    tools: Tools,
    settings: Vec<String>,
}

impl SecondSite {
    pub fn of(trio: &Trio) -> SecondSite {
        SecondSite {
            data: trio.directory.path().join("d"),
            tools: Tools::new(free_address()),
            settings: trio.settings.clone(),
        }
    }

    fn up(&self, more: &[&str]) -> Process {
        let settings = Vec::from_iter(self.settings.iter().map(String::as_str));
        let own = ["--nameserver", &self.tools.nameservers, "--http", "127.0.0.1:0"];
        Process::spawn(serve::up(&self.data, &[&own[..], &set_flags(&settings), more].concat()))
    }

    fn standby(&self, trio: &Trio) -> Process {
        self.up(&["--standby", "d", "--peers", &trio.nameservers])
    }

    /// Returns once the standby has all that the cluster has.
    pub fn caught_up_standby(&self, trio: &Trio) -> Process {
        let standby = self.standby(trio);
        trio.until("standby wait d", |ran| ran.code == Some(0));
        standby
    }

    fn take_over(&self, more: &[&str]) -> Process {
        self.tools.done(&["store", "recover", text(&self.data), "--alone", "--yes"]);
        self.up(&[&["--peers", &self.tools.nameservers], more].concat())
    }

    fn has_bodies(&self, expected: &[&str]) {
        let tail = "tail Orders --from begin --format {body}";
        self.tools.until(tail, |ran| expected.iter().all(|body| ran.out.lines().any(|line| line == *body)));
    }
}

#[test]
#[ignore = "long tier"]
fn a_planned_move_to_a_standby_that_has_followed_an_election_loses_nothing() {
    let mut trio = Trio::start(&[]);
    trio.send("before");
    trio.done("cluster kv put shop colour blue");
    let site = SecondSite::of(&trio);
    let standby = site.caught_up_standby(&trio);
    assert!(standby.announced("enforced ").starts_with("nothing"));
    assert_eq!(trio.rows("cluster list", "{broker}"), [NAME; 3].join("|"), "a standby is in no route");
    site.tools.exits("send Orders no", 1, "this is a standby");
    for tools in [&trio.tools, &site.tools] {
        tools.until("cluster health", |ran| ran.code == Some(0) && ran.says("s and 0 bytes behind"));
        assert_eq!(tools.rows("standby list", "{standby} {broker} {state}"), "d broker-a copying");
    }
    let metrics = standby.http_port("console").get("/metrics").body;
    assert!(metrics.contains(r#"metaq_standby_lag_bytes{standby="d",node_id="broker-a"} 0"#), "{metrics}");

    trio.done(&["broker", "promote", NAME, "--yes"]);
    trio.send("after");
    trio.until("group create billing", |ran| ran.code == Some(0));
    trio.until("group reset billing Orders --to end --yes", |ran| ran.code == Some(0));
    trio.send("last");
    let close = "cluster config set all --slaves --force startAcceptSendRequestTimeStamp=9999999999999";
    trio.until(close, |ran| ran.code == Some(0));
    assert_ne!(trio.run("send Orders refused").code, Some(0));
    trio.done("standby wait d");
    eventually_blocking(|| {
        fs::read_to_string(site.data.join("namesrv/kvConfig.json")).is_ok_and(|it| it.contains("blue"))
    });
    (0..3).for_each(|n| trio.kill(n));
    site.tools.exits(&["store", "recover", text(&site.data), "--yes"], 1, "a standby is running");
    standby.stop();

    let refused = site.up(&["--peers", &site.tools.nameservers]).ended();
    assert!(refused.code == Some(1) && refused.says("is a standby's folder"), "{refused:?}");
    let node = site.take_over(&[]);
    site.has_bodies(&["before", "after", "last"]);
    let unread = site.tools.until("tail Orders --group billing --format {body}", |ran| ran.code == Some(0));
    assert!(unread.says("last") && !unread.out.contains("before"), "{unread:?}");
    assert_eq!(site.tools.rows("cluster kv list shop", "{value}"), "blue");
    site.tools.until("send Orders new", |ran| ran.code == Some(0));

    node.stop();
    let refused = site.standby(&trio).ended();
    assert!(refused.code == Some(1) && refused.says("is a node's folder"), "{refused:?}");
}

#[test]
#[ignore = "long tier"]
fn a_new_standby_that_is_killed_once_it_has_caught_up_takes_over_without_force() {
    let trio = Trio::start(&[]);
    trio.send("done");
    trio.until("group create billing", |ran| ran.code == Some(0));
    trio.until("group reset billing Orders --to end --yes", |ran| ran.code == Some(0));
    trio.send("open");
    let site = SecondSite::of(&trio);
    site.caught_up_standby(&trio).end(libc::SIGKILL);

    let _node = site.take_over(&[]);
    site.has_bodies(&["done", "open"]);
    let unread = site.tools.until("tail Orders --group billing --format {body}", |ran| ran.code == Some(0));
    assert!(unread.out.contains("open") && !unread.out.contains("done"), "{unread:?}");
}

#[test]
#[ignore = "long tier"]
fn a_standby_goes_on_beside_a_copy_that_fails_and_may_stop_says_so() {
    let trio = Trio::start(&[]);
    let member = |n: usize| {
        let flags = ["--failover", "-n", &trio.nameservers];
        let flags = [&flags[..], &set_flags(&["brokerName=broker-b", "brokerIP1=127.0.0.1"])].concat();
        Process::spawn(serve::broker(&trio.directory.path().join(format!("b-{n}")), &flags))
    };
    let _members = [member(1), member(2)];
    let site = SecondSite::of(&trio);
    let states_become = |states: &str| trio.until("standby list --format {state}", |ran| ran.out == states);
    let standby = site.standby(&trio);
    states_become("copying\ncopying\n");
    let ran = trio.exits("cluster may-stop d --wait 60s --next-groups 1", 0, "d may stop");
    assert!(ran.says("the standby d copies nothing while it is down"), "{ran:?}");
    trio.exits("cluster vacate d", 0, "never has a master");
    trio.exits("cluster may-stop e", 1, "standby list");
    standby.stop();

    // The start fails when it saves a new table of topics, which is after it has opened the store.
    let config = site.data.join("standby/stores/broker-b/config");
    for name in ["topics.json", "topics.json.bak"] {
        let _ = fs::remove_file(config.join(name));
    }
    let obstacle = config.join("topics.json.tmp");
    fs::create_dir(&obstacle).unwrap();
    let standby = site.standby(&trio);
    states_become("copying\nfailing\n");
    trio.until("cluster may-stop d", |ran| ran.code == Some(0) && ran.says("the standby d does not copy broker-b"));
    site.tools.until("cluster health", |ran| ran.code == Some(1) && ran.says("the copy of broker-b did not start"));
    trio.done(&["broker", "promote", NAME, "--yes"]);
    trio.until("topic create Orders -b broker-a --replace", |ran| ran.code == Some(0));
    trio.send("after the election");
    let segment = site.data.join("standby/stores/broker-a/commitlog/00000000000000000000");
    eventually_blocking(|| {
        fs::read(&segment).is_ok_and(|log| String::from_utf8_lossy(&log).contains("after the election"))
    });

    fs::remove_dir(&obstacle).unwrap();
    // The pause before the next start may have grown to a minute.
    assert!((0..10).any(|_| trio.run("standby wait d --timeout 10s").code == Some(0)), "{}", standby.log());
    standby.stop();
}

#[test]
#[ignore = "long tier"]
fn a_standby_refuses_another_segment_size_another_cluster_and_one_without_failover() {
    let trio = Trio::start(&[]);
    trio.send("before");
    let site = SecondSite::of(&trio);
    let refused =
        site.up(&["--standby", "d", "--peers", &trio.nameservers, "--set", "mappedFileSizeCommitLog=8388608"]).ended();
    assert!(
        refused.code == Some(1) && refused.says("but its master has 4194304") && !refused.out.contains("ready"),
        "{refused:?}"
    );
    fs::remove_dir_all(&site.data).unwrap();
    site.caught_up_standby(&trio).stop();

    let other = Trio::start(&[]);
    let refused = site.standby(&other).ended();
    assert!(
        refused.code == Some(1) && refused.says("copy of another cluster") && !refused.out.contains("ready"),
        "{refused:?}"
    );
    other.until("standby list", |ran| ran.says("has no standby"));
    let plain = Process::spawn(serve::nameserver(&other.directory.path().join("plain"), &[]));
    let refused = site.up(&["--standby", "d", "--peers", &plain.announced("nameserver")]).ended();
    assert!(refused.code == Some(1) && refused.says("they need automatic failover"), "{refused:?}");

    let _node = site.take_over(&[]);
    site.has_bodies(&["before"]);
}

#[test]
fn health_names_a_setting_in_which_a_standby_promises_less() {
    let trio = Trio::start(&["fileReservedTime=720"]);
    let site = SecondSite { settings: Vec::new(), ..SecondSite::of(&trio) };
    let _standby = site.caught_up_standby(&trio);
    trio.until("cluster health", |ran| ran.code == Some(0) && ran.says("its fileReservedTime promises less"));
    trio.done("cluster config set all fileReservedTime=800");
    trio.until("cluster health", |ran| ran.says("0 bytes behind") && !ran.says("promises less"));
}

#[test]
fn a_standby_takes_no_flag_that_is_about_clients() {
    let trio = Trio::new(&[]);
    let site = SecondSite::of(&trio);
    for (flags, says) in [
        (&["--standby"][..], "needs --peers"),
        (&["--standby", "--peers", &trio.nameservers, "--groups", "3"], "cannot be used with"),
        (&["--standby", "--peers", &trio.nameservers, "--service-address", "mq:10911"], "cannot be used with"),
        (&["--standby", "--peers", &trio.nameservers, "--set", "storePathCommitLog=log"], "all its stores in --data"),
    ] {
        let refused = site.up(flags).ended();
        assert!(refused.code == Some(2) && refused.says(says), "{refused:?}");
    }
}

#[test]
#[ignore = "long tier"]
fn a_stopped_standby_is_expected_until_it_is_forgotten() {
    let mut trio = Trio::start(&[]);
    let site = SecondSite::of(&trio);
    let standby = site.caught_up_standby(&trio);
    trio.exits("standby forget d --yes", 1, "stop it first");
    trio.exits("standby wait e", 1, "has no standby `e`");
    standby.stop();
    trio.send("missed");
    trio.exits("standby wait d --timeout 1s", 1, "has not caught up with broker-a");
    assert_ne!(trio.rows("standby list", "{behindBytes}"), "0");

    (0..3).for_each(|n| trio.stop(n));
    trio.start_all();
    trio.whole();
    assert_eq!(trio.rows("standby list", "{standby}"), "d");
    trio.until("cluster health", |ran| ran.code == Some(0) && ran.says("not known to have a whole copy"));
    for _ in 0..2 {
        trio.done("standby forget d --yes");
    }
    trio.until("cluster health", |ran| ran.code == Some(0) && !ran.says("standby"));
}

#[test]
#[ignore = "long tier"]
fn a_standby_copies_a_later_group_and_names_the_store_that_up_does_not_run() {
    let trio = Trio::start(&[]);
    let site = SecondSite::of(&trio);
    let standby = site.caught_up_standby(&trio);
    let member = |name: &str, n: usize| {
        let flags = [
            "--failover",
            "-n",
            &trio.nameservers,
            "--set",
            &format!("brokerName={name}"),
            "--set",
            "brokerIP1=127.0.0.1",
        ];
        Process::spawn(serve::broker(&trio.directory.path().join(format!("{name}-{n}")), &flags))
    };
    let _members = [member("broker-b", 1), member("broker-b", 2), member("orders", 1), member("orders", 2)];
    trio.until("standby list --format {state}", |ran| ran.out.matches("copying").count() == 3);
    trio.done("standby wait d");
    standby.stop();

    let ran = site.tools.exits(&["store", "recover", text(&site.data), "--yes"], 0, "with `--groups 2`");
    assert!(ran.says("`metaq up` does not run orders"), "{ran:?}");
    for store in ["", "group-2", "brokers/orders"] {
        assert!(fs::read_to_string(site.data.join(store).join("config/member.json")).unwrap().contains("recovery"));
    }
    site.tools.exits(&["store", "recover", text(&site.data), "--yes"], 0, "the folder is ready");
}

#[test]
#[ignore = "long tier"]
fn a_standby_that_was_outrun_keeps_its_copy_until_the_new_one_is_whole() {
    let trio = Trio::start(&EXPIRING);
    trio.send("old");
    let site = SecondSite::of(&trio);
    site.caught_up_standby(&trio).stop();
    let first_segment = "commitlog/00000000000000000000";
    assert_eq!(trio.run_with("send Orders", ("x".repeat(1_000) + "\n").repeat(100)).code, Some(0));
    eventually_blocking(|| !trio.nodes[trio.master()].data.join("commitlog/00000000000000016384").exists());
    trio.send("new");

    // A file in the place of its folder keeps the new store from starting.
    let obstacle = site.data.join("standby/new");
    fs::write(&obstacle, "").unwrap();
    let failed = site.standby(&trio).ended();
    assert!(failed.code == Some(1) && failed.says("standby/new"), "{failed:?}");
    let kept = site.data.join("standby/stores/broker-a").join(first_segment);
    assert!(kept.exists());

    fs::remove_file(&obstacle).unwrap();
    let standby = site.caught_up_standby(&trio);
    assert!(standby.stop().says("the new copy is whole") && !kept.exists());
    let _node = site.take_over(&[]);
    site.has_bodies(&["new"]);
}

#[test]
#[ignore = "long tier"]
fn a_take_over_gets_the_bucket_and_a_rehearsal_does_not() {
    let mut trio = Trio::new(&[]);
    trio.settings.push(format!("tieredStoreUrl=file://{}", trio.directory.path().join("bucket").display()));
    trio.start_all();
    trio.whole();
    trio.send("before");
    trio.until("tier flush", |ran| ran.code == Some(0));
    let site = SecondSite::of(&trio);
    site.caught_up_standby(&trio).stop();

    let rehearsal = site.take_over(&["--set", "tieredStoreReadOnly=true"]);
    site.has_bodies(&["before"]);
    trio.send("meanwhile");
    trio.done("tier flush");
    rehearsal.stop();

    let _node = site.up(&["--peers", &site.tools.nameservers]);
    site.tools.until("send Orders there", |ran| ran.code == Some(0));
    site.tools.until("tier flush", |ran| ran.code == Some(0));
    trio.send("lost");
    trio.until("tier flush", |ran| ran.code != Some(0) && ran.says("has taken this bucket over"));
    site.tools.done("tier check");
}
