//! Several replica groups with failover. The scenario `replica_groups` has the faults.

use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::support::trio::Trio;
use crate::support::{
    HttpPort, Process, SMALL_FILES, Server, Tools, eventually_blocking, free_address, free_port, metaq, run_command,
    serve, set_flags, text,
};

const ONE_COPY: &str = "minInSyncReplicas=1";

/// A node that is the only controller, with TLS and users, and the folder of `metaq secure init`.
struct Secure {
    _node: Process,
    admin: Tools,
    directory: TempDir,
}

/// The arguments of the first line that `metaq secure …` prints.
fn printed_line(arguments: &str) -> Vec<String> {
    let printed = run_command(metaq(arguments), "");
    assert_eq!(printed.code, Some(0), "{printed:?}");
    let words = printed.out.lines().next().unwrap().split_whitespace().skip(2);
    words.map(|word| word.trim_matches('\'').to_owned()).collect()
}

/// Starts a printed line, in which `replaced` gets these values.
fn start(line: &[String], replaced: &[(&str, &str)], more: &[&str]) -> Process {
    let mut line: Vec<&str> = line.iter().map(String::as_str).collect();
    for (flag, value) in replaced {
        let at = line.iter().position(|word| word == flag).unwrap();
        line[at + 1] = value;
    }
    Process::start(&[&line[..], more, &set_flags(&SMALL_FILES), &["--set", ONE_COPY]].concat())
}

impl Secure {
    fn start() -> Secure {
        let directory = TempDir::new().unwrap();
        let (root, nameserver) = (text(directory.path()), format!("localhost:{}", free_port()));
        let line = printed_line(&format!("secure init --hosts {nameserver} {root}/secure"));
        let more = ["--grpc", "off", "--http", "off", "--set", "enableFailover=false"];
        let node = start(&line, &[("--broker", &free_address()), ("--data", &format!("{root}/a"))], &more);
        let admin =
            Secure::login(directory.path(), &nameserver, "admin", &directory.path().join("secure/admin.secret"));
        admin.until("cluster health", |ran| ran.code == Some(0));
        Secure { _node: node, admin, directory }
    }

    fn login(root: &Path, nameserver: &str, user: &str, secret: &Path) -> Tools {
        let ca = root.join("secure/ca.pem");
        let connection = ["--user", user, "--secret-file", text(secret), "--tls-ca", text(&ca)];
        Tools { connection: connection.map(str::to_owned).into(), ..Tools::new(nameserver) }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Logs in as `shop`, with the secret that a command prints.
    fn shop(&self, command: &str, file: &str) -> Tools {
        std::fs::write(self.path(file), self.admin.done(command)).unwrap();
        Secure::login(self.directory.path(), &self.admin.nameservers, "shop", &self.path(file))
    }

    /// Makes the folder of another host, and returns how to start `broker-b` there.
    fn add_host(&self) -> impl Fn() -> Process + '_ {
        let line = printed_line(&format!("secure add 127.0.0.1 {} --broker-name broker-b", text(&self.path("secure"))));
        let address = free_address();
        move || start(&line, &[("--data", text(&self.path("b"))), ("--advertise", &address)], &["--listen", &address])
    }

    /// A group of one member is formed only by force.
    fn form_second(&self) {
        self.admin.until("broker promote broker-b --force --yes", |ran| ran.code == Some(0));
        self.await_second("up");
    }

    fn await_second(&self, state: &str) {
        let listed = "cluster groups --format {broker}:{state}:{lacks}:";
        self.admin.until(listed, |ran| ran.out.contains(&format!("broker-b:{state}")));
    }
}

#[test]
#[ignore = "long tier"]
fn a_new_group_has_the_users_and_one_that_was_down_catches_up() {
    let cluster = Secure::start();
    let admin = &cluster.admin;
    let old = cluster.shop("user create shop", "old");
    admin.done("acl grant shop Pub Topic:*");
    admin.done("user create leaver");
    let start_second = cluster.add_host();
    let second = start_second();
    cluster.form_second();
    admin.done("topic create T -q 1");
    admin.done("topic create Gone -q 1");
    old.done("send T first --queue broker-b/0");

    second.stop();
    cluster.await_second("down");
    let new = cluster.shop("user update shop --reset-secret", "new");
    admin.done("user delete leaver --yes");
    admin.exits("topic delete Gone --yes", 0, "broker-b gets the change when it returns");
    admin.done("topic create New -q 1");
    admin.done("group create g --retries 3");
    std::fs::write(cluster.path("secure/admin.secret"), admin.done("user update admin --reset-secret")).unwrap();
    cluster.await_second("down:user shop user leaver topic Gone topic New group g user admin:");

    let _second = start_second();
    eventually_blocking(|| {
        assert_ne!(old.run("send T stolen --queue broker-b/0").code, Some(0));
        new.run("send New second --queue broker-b/0").code == Some(0)
    });
    cluster.await_second("up::");
    old.exits("send T stolen --queue broker-b/0", 1, "the secret is wrong");
    assert!(!admin.done("user list -b broker-b").contains("leaver"));
    assert_eq!(admin.rows("topic list -b broker-b", "{topic}"), "New|T");
    assert_eq!(admin.json("group show g -b broker-b")["retriesMax"], 3);
    // A master that is alone in its set confirms by itself.
    assert_eq!(admin.done("tail New --from begin --format {body}"), "second\n");
    let health = admin.exits("cluster health", 0, "healthy");
    assert!(!health.says("differ"), "{health:?}");

    admin.done("user update shop --reset-secret -b broker-a");
    admin.until("cluster health", |ran| ran.says("secrets differ between broker-a and broker-b"));
}

/// `-b` leaves what an interruption after the first request does.
#[test]
fn the_same_line_finishes_a_change_of_the_own_secret() {
    let cluster = Secure::start();
    let admin = &cluster.admin;
    let _second = cluster.add_host()();
    cluster.form_second();
    std::fs::write(cluster.path("given"), "a given one").unwrap();
    let given = format!("user update admin --reset-secret --new-secret-file {}", text(&cluster.path("given")));
    for line in [given.as_str(), "user update admin --reset-secret", "user rotate admin"] {
        admin.done(&format!("{line} -b broker-b"));
        admin.until("cluster health", |ran| ran.says("repeat"));
        let printed = admin.done(line);
        let secret = if line == given { "a given one" } else { &printed };
        std::fs::write(cluster.path("secure/admin.secret"), secret).unwrap();
        cluster.await_second("up::");
        admin.until("cluster health", |ran| ran.code == Some(0) && !ran.says("repeat"));
    }
}

#[test]
fn a_retired_group_stops_and_its_store_is_refused_until_that_is_undone() {
    let cluster = Secure::start();
    let start_second = cluster.add_host();
    let second = start_second();
    cluster.form_second();
    cluster.admin.done("broker drain broker-b");
    cluster.admin.done("broker retire broker-b --yes");
    assert!(second.ended().says("its group was retired"));
    cluster.admin.until("cluster health", |ran| ran.code == Some(0) && !ran.says("broker-b"));

    let refused = start_second().ended();
    assert!(refused.code == Some(1) && refused.says("`metaq broker retire broker-b --undo`"), "{refused:?}");
    cluster.admin.done("broker retire broker-b --undo --yes");
    let second = start_second();
    cluster.await_second("up::");
    assert!(!cluster.admin.run("cluster health").says("unfinished"));

    second.stop();
    cluster.admin.until("cluster health", |ran| ran.code == Some(1) && ran.says("`metaq broker retire broker-b`"));
    cluster.admin.done("broker retire broker-b --yes");
    cluster.admin.until("cluster health", |ran| ran.code == Some(0));
}

#[test]
#[ignore = "long tier"]
fn three_nodes_grow_one_by_one_and_a_host_is_vacated() {
    let mut trio = Trio::new(&[]);
    // Addresses that no other test has, because each group takes further ports.
    let hosts = [1, 2, 3].map(|n| format!("127.{}.9.{n}", 1 + std::process::id() % 250));
    for (node, host) in trio.nodes.iter_mut().zip(&hosts) {
        node.broker = format!("{host}:11211");
    }
    trio.start_all();
    trio.whole();
    for (n, host) in hosts.iter().enumerate() {
        trio.stop(n);
        let http = HttpPort(format!("{host}:11082"));
        let exporter =
            ["metricsExporterType=PROM", "metricsPromExporterPort=11082", &format!("metricsPromExporterHost={host}")];
        let flags = [&["--peers", &trio.nameservers, "--groups", "3"][..], &set_flags(&exporter)].concat();
        let mut process = trio.up(n, &flags);
        process.line("ready");
        trio.nodes[n].process = Some(process);
        eventually_blocking(|| http.get("/readyz").status == 200);
    }
    trio.until("cluster health", |ran| ran.err.ends_with("healthy\n"));
    let masters = || trio.rows("cluster groups", "{master}");
    let vacated = masters().split('|').next().unwrap().to_owned();
    assert!(!trio.exits(&format!("cluster vacate {vacated}"), 0, "has no master").says("may not stop"));
    trio.exits(&format!("cluster may-stop {vacated} --wait 60s --next-groups 3"), 0, "may stop");
    trio.exits(&format!("cluster may-stop {vacated} --wait 60s --next-groups 2"), 1, "needs `--groups 3`");
    let now = masters();
    assert!(hosts.iter().all(|host| now.contains(host) == (*host != vacated)), "{now}");
    trio.fails("cluster vacate nowhere", 1, &["has a member on `nowhere`"]);
    // The balancer sends the NameServer's and the gRPC port to the hosts that have any master.
    let passes = |host: &String| HttpPort(format!("{host}:11082")).get("/masterz?any").status == 200;
    assert!(hosts.iter().all(|host| passes(host) == (*host != vacated)));
    trio.kill(hosts.iter().position(|host| *host == vacated).unwrap());
    let next = hosts.iter().find(|host| **host != vacated).unwrap();
    trio.until(&format!("cluster may-stop {next}"), |ran| ran.code == Some(1) && ran.says("sends to broker-a need 2"));
}

#[test]
#[ignore = "long tier"]
fn a_send_waits_for_the_elections_when_all_masters_die_at_once() {
    let mut trio = Trio::new(&[]);
    let hosts = [1, 2, 3].map(|n| format!("127.{}.14.{n}", 1 + std::process::id() % 250));
    for (n, host) in hosts.iter().enumerate() {
        trio.nodes[n].broker = format!("{host}:11311");
        trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.nameservers, "--groups", "3"]));
    }
    trio.until("cluster health", |ran| ran.err.ends_with("healthy\n"));
    trio.done(&["topic", "create", "Orders"]);
    for host in &hosts[1..] {
        trio.until(&format!("cluster vacate {host}"), |ran| ran.says("has no master"));
    }
    assert_eq!(trio.rows("cluster groups", "{master}").matches(&hosts[0]).count(), 3);

    trio.kill(0);
    trio.done(&["send", "Orders", "during the elections", "--timeout", "25s"]);
}

#[test]
fn health_begins_with_the_host_that_is_down() {
    let mut trio = Trio::new(&[]);
    let hosts = [1, 2, 3].map(|n| format!("127.{}.13.{n}", 1 + std::process::id() % 250));
    for (node, host) in trio.nodes.iter_mut().zip(&hosts) {
        (node.nameserver, node.broker) = (format!("{host}:11176"), format!("{host}:11211"));
    }
    trio.tools = Tools::new(trio.nodes.each_ref().map(|node| node.nameserver.as_str()).join(";"));
    trio.start_all();
    trio.whole();
    trio.kill(2);
    let lost = &hosts[2];
    let ran =
        trio.until("cluster health", |ran| ran.err.ends_with("healthy, but with 1 warning\n") && ran.says("is down"));
    let first = ran.out.lines().nth(1).unwrap();
    assert!(first.contains(&format!("host {lost} is down")) && first.contains("sends go on without it"), "{ran:?}");
    let rows = trio.rows("cluster health", "{kind} {host}");
    let folded = ["nameserver", "controller", "controller", "replicas", "broker"].map(|kind| format!("{kind} {lost}"));
    assert_eq!(rows.split('|').skip(1).take(folded.len()).collect::<Vec<_>>(), folded, "{ran:?}");
}

#[test]
fn a_master_of_another_cluster_takes_no_route() {
    let [(own, own_broker), (foreign, foreign_broker)] = [(); 2].map(|()| {
        let address = free_address();
        let server = Server::start_nameserver(&["--listen", &address, "--peers", &address]);
        let flags = ["--failover", "--set", "brokerName=broker-a", "--set", ONE_COPY];
        let mut broker = serve::broker(&server.directory().join("store"), &flags);
        // Unlike `-n`, this variable lets a request change the NameServers.
        broker.env("NAMESRV_ADDR", &address);
        let broker = Server::spawn(broker);
        server.until("broker promote broker-a --force --yes", |ran| ran.code == Some(0));
        server.until("send T x", |ran| ran.code == Some(0));
        (server, broker)
    });
    let both = format!("{};{}", foreign.nameserver(), own.nameserver());
    foreign.done(&["cluster", "config", "set", "broker-a", &format!("namesrvAddr={both}")]);
    foreign.done("topic create Later");
    foreign_broker.process.wait_for("belongs to another cluster");
    assert_eq!(own.rows("cluster list", "{address}"), own_broker.broker().to_string());
    Tools::new(both).exits("topic create Mixed", 2, "clusters");
}

#[test]
fn a_cluster_of_version_7_keeps_its_groups_marks_and_queues_of_keys() {
    let folder = crate::released::unpack("7/groups.tar.gz");
    let peer = "127.0.5.7:11876";
    let settings = set_flags(&[&crate::released::SETTINGS[..], &[ONE_COPY]].concat());
    let flags = [&["--nameserver", peer, "--peers", peer, "--groups", "2"][..], &settings].concat();
    let node = Server::in_directory(&folder.path().join("node"), &flags);
    let await_groups = |expected: &str| {
        node.until("cluster groups --format {broker}:{state}:{lacks}", |ran| ran.out == expected);
    };
    await_groups("broker-a:up:\nbroker-b:up:\nbroker-d:down:topic Missed\n");
    node.until("cluster health", |ran| ran.says("has missed changes of topic Missed"));
    assert_eq!(node.rows("topic order Fifo", "{broker}:{queues}"), "broker-a:2|broker-b:2|broker-d:2");
    node.exits("broker retire broker-c --undo --dry-run", 0, "let the members of broker-c return");

    let flags = [&["-n", peer, "--failover", "--set", "brokerName=broker-d"][..], &settings].concat();
    let _returned = Process::spawn(serve::broker(&folder.path().join("d"), &flags));
    await_groups("broker-a:up:\nbroker-b:up:\nbroker-d:up:\n");
    assert_eq!(node.rows("topic list -b broker-d", "{topic}"), "Fifo|Missed");
    assert_eq!(node.done("tail Fifo --from begin").lines().count(), 6);
}
