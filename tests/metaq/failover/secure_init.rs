//! `metaq secure init`, and the cluster that its lines start.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Process, SMALL_FILES, Tools, free_port, metaq, run, set_flags};

/// Runs the command in `folder`, and returns what it printed.
#[track_caller]
fn init(folder: &Path, flags: &[&str]) -> String {
    let output = metaq(&[&["secure", "init", "made"], flags].concat()).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The arguments of a printed line, without its label and the program.
fn arguments(line: &str) -> Vec<String> {
    line.split_whitespace().skip(2).map(|word| word.trim_matches('\'').to_owned()).collect()
}

/// Starts a node with `arguments`, but with ports that no other test has and with small files.
fn start(folder: &Path, arguments: &[String], broker_port: u16) -> Process {
    let mut arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let at = arguments.iter().position(|word| *word == "--broker").unwrap();
    let broker = format!("127.0.0.1:{broker_port}");
    arguments[at + 1] = &broker;
    arguments.extend(["--grpc", "off", "--http", "off"]);
    arguments.extend(set_flags(&SMALL_FILES));
    let mut command = metaq(&arguments);
    command.current_dir(folder);
    Process::spawn(command)
}

#[test]
#[ignore = "long tier"]
fn the_printed_lines_start_a_secure_cluster_that_fails_over() {
    let directory = TempDir::new().unwrap();
    let folder = directory.path();
    let hosts = [(); 3].map(|()| format!("localhost:{}", free_port()));
    let mut lines: Vec<Vec<String>> = init(folder, &["--hosts", &hosts.join(",")]).lines().map(arguments).collect();
    let ports = [(); 3].map(|()| free_port());
    let mut nodes = [0, 1, 2].map(|n| Some(start(folder, &lines[n], ports[n])));
    // No certificate names 127.0.0.1.
    let told = nodes[0].as_mut().unwrap().line("broker ");
    assert!(told.ends_with(&format!("clients are told localhost:{}", ports[0])), "{told}");

    let connect = lines.pop().unwrap();
    assert_eq!(connect[..6], ["context", "create", "cluster", "--use", "-n", &hosts.join(";")]);
    let in_folder = |word: &String| word.replace("made/", &format!("{}/made/", folder.display()));
    let tools = Tools { connection: connect[6..].iter().map(in_folder).collect(), ..Tools::new(&connect[5]) };
    let send =
        |body| tools.until(&["send", "Orders", body, "--json"], |ran| ran.out.contains(r#""durability":"stored""#));
    let master = || {
        let is_whole = |out: &str| out.lines().filter(|line| line.ends_with(" yes no")).count() == 3;
        let list = ["cluster", "list", "--format", "{id} {address} {inSet} {doubted}"];
        let listed =
            tools.until(&list, |ran| is_whole(&ran.out) && ran.out.lines().any(|line| line.starts_with("0 "))).out;
        ports.iter().position(|port| listed.contains(&format!("0 localhost:{port} "))).unwrap()
    };
    send("before");
    let old = master();
    tools.until(&["bench", "produce", "--messages", "9", "--warmup", "0"], |ran| ran.out.contains("msg/s"));
    nodes[old] = None;
    send("after");

    // The data directory stays secure without the flag.
    assert_eq!(lines[old].drain(1..3).next().unwrap(), "--secure-dir");
    nodes[old] = Some(start(folder, &lines[old], ports[old]));
    assert!(nodes[old].as_mut().unwrap().line("tls ").starts_with("enforcing"));
    assert_ne!(master(), old);
    let bodies =
        tools.until(&["tail", "Orders", "--from", "begin", "--format", "{body}"], |ran| ran.code == Some(0)).out;
    assert!(bodies.contains("before") && bodies.contains("after"), "{bodies}");

    let unsigned = Tools { connection: tools.connection[4..].to_vec(), ..Tools::new(&tools.nameservers) };
    unsigned.until(&["send", "Orders", "unsigned"], |ran| ran.err.contains("NO_PERMISSION"));
    let by_address = Tools { nameservers: hosts[0].replace("localhost", "127.0.0.1"), ..tools };
    by_address.fails(&["topic", "list"], 3, &["not valid for name", "brokerIP1"]);
}

#[test]
fn a_node_that_advertises_what_its_certificate_lacks_says_what_to_set() {
    let directory = TempDir::new().unwrap();
    let printed = init(directory.path(), &["--hosts", &format!("localhost:{}", free_port())]);
    let mut line = arguments(printed.lines().next().unwrap());
    line.extend(["--set", "brokerIP1=127.0.0.2"].map(str::to_owned));
    let warning = start(directory.path(), &line, free_port()).line("warning: this broker advertises 127.0.0.2");
    assert!(warning.contains("--set brokerIP1=NAME"), "{warning}");
}

#[test]
fn init_keeps_secrets_private_and_overwrites_nothing() {
    let directory = TempDir::new().unwrap();
    let flags =
        ["--hosts", "a,b,[fd00::3]:9000", "--service-address", "mq.test:10911", "--also-name", "old.test", "--json"];
    let printed: Value = serde_json::from_str(&init(directory.path(), &flags)).unwrap();
    let line = "metaq up --secure-dir made/b --broker 0.0.0.0:10911 --peers a:9876;b:9876;[fd00::3]:9000 \
                --service-address mq.test:10911";
    assert_eq!(printed["nodes"][1]["command"], json!(line.split(' ').collect::<Vec<_>>()));
    let made = directory.path().join("made");
    for private in ["ca.key", "admin.secret", "a/key.pem", "a/inner.json", "a/admin.secret"] {
        assert_eq!(made.join(private).metadata().unwrap().permissions().mode() & 0o777, 0o600, "{private}");
    }
    let read = |file: &str| std::fs::read_to_string(made.join(file)).unwrap();
    assert!(read("a/inner.json") == read("b/inner.json") && read("a/key.pem") != read("b/key.pem"));
    let body: String = read("b/cert.pem").lines().filter(|line| !line.starts_with('-')).collect();
    let certificate = base64::Engine::decode(&base64::prelude::BASE64_STANDARD, body).unwrap();
    assert!(["mq.test", "old.test"].iter().all(|name| String::from_utf8_lossy(&certificate).contains(name)));

    let key = read("ca.key");
    let dir = made.to_str().unwrap();
    for (hosts, code, says) in [
        ("a,b,c", 1, "is not empty"),
        ("a,b,a:9876", 2, "listed twice"),
        ("a,..", 2, "a host name or an IP address"),
        ("a,0.0.0.0", 2, "a host name or an IP address"),
        ("a:port", 2, "is not HOST:PORT"),
    ] {
        let ended = run(&["secure", "init", "--hosts", hosts, dir]);
        assert!(ended.code == Some(code) && ended.says(says), "{hosts}: {ended:?}");
    }
    assert_eq!(read("ca.key"), key);
    let of_ipv6 = run(&["secure", "init", "--hosts", "fd00::1,fd00::2", directory.path().join("6").to_str().unwrap()]);
    assert!(of_ipv6.says("[::]:9876") && of_ipv6.says("[::]:10911"), "{of_ipv6:?}");
    let data = directory.path().join("data");
    let ended = run(&["up", "--data", data.to_str().unwrap(), "--secure-dir", dir]);
    assert!(ended.code == Some(1) && ended.says("has no cert.pem") && !data.exists(), "{ended:?}");
}

#[test]
fn a_further_host_gets_the_shared_names() {
    let directory = TempDir::new().unwrap();
    init(directory.path(), &["--hosts", "a", "--service-address", "mq.test:10911", "--also-name", "old.test"]);
    let made = directory.path().join("made");
    assert_eq!(run(&["secure", "add", "d", made.to_str().unwrap()]).code, Some(0));
    let pem = std::fs::read_to_string(made.join("d/cert.pem")).unwrap();
    let body: String = pem.lines().filter(|line| !line.starts_with('-')).collect();
    let certificate = base64::Engine::decode(&base64::prelude::BASE64_STANDARD, body).unwrap();
    assert!(["mq.test", "old.test"].iter().all(|name| String::from_utf8_lossy(&certificate).contains(name)));

    std::fs::remove_file(made.join("names")).unwrap();
    assert!(run(&["secure", "add", "e", made.to_str().unwrap()]).says("names only the host"), "as with 0.4.0's folder");
}

#[test]
fn a_renewed_host_is_named_once_among_its_peers_and_needs_no_new_vote() {
    let directory = TempDir::new().unwrap();
    init(directory.path(), &["--hosts", "a,b,c"]);
    let made = directory.path().join("made");
    std::fs::rename(made.join("b"), made.join("b.old")).unwrap();
    let renewed = run(&["secure", "add", "b", made.to_str().unwrap()]);
    assert_eq!(renewed.out.matches("b:9876").count(), 1, "{renewed:?}");
    assert!(renewed.says("needs no restart") && !renewed.says("--add"), "{renewed:?}");

    let added = run(&["secure", "add", "d", made.to_str().unwrap()]);
    assert!(added.out.contains("c:9876;d:9876") && added.says("controllers --add d:9876"), "{added:?}");
}

#[test]
fn a_new_host_is_no_node_yet_although_the_given_peers_name_it() {
    let directory = TempDir::new().unwrap();
    init(directory.path(), &["--hosts", "a,b,c"]);
    let made = directory.path().join("made");
    let added = run(&["secure", "add", "d", made.to_str().unwrap(), "--peers", "a:9876;b:9876;d:9876"]);
    assert_eq!(added.out.matches("d:9876").count(), 1, "{added:?}");
    assert!(added.says("controllers --add d:9876") && !added.says("a node already"), "{added:?}");
}

#[test]
fn a_further_hosts_line_has_the_service_address() {
    let directory = TempDir::new().unwrap();
    init(directory.path(), &["--hosts", "a", "--service-address", "front:10911"]);
    let made = directory.path().join("made");
    let add = |host: &str, flags: &[&str]| run(&[&["secure", "add", host, made.to_str().unwrap()], flags].concat());
    assert!(add("b", &[]).out.ends_with(" --service-address front:10911\n"));
    assert!(add("c", &["--service-address", "other:1"]).out.ends_with(" --service-address other:1\n"));
    let of_other_group = add("d", &["--broker-name", "broker-d"]);
    assert!(!of_other_group.out.contains("front") && of_other_group.says("a port of its own"), "{of_other_group:?}");

    std::fs::write(made.join("service-address"), "front").unwrap();
    assert!(add("e", &[]).says("HOST:PORT is expected") && !made.join("e").exists());
    std::fs::remove_file(made.join("service-address")).unwrap();
    assert!(add("e", &[]).says("add `--service-address`"), "as with 0.5.0's folder");
}

#[test]
fn a_node_warns_if_its_certificate_lacks_the_service_host() {
    let directory = TempDir::new().unwrap();
    let host = format!("localhost:{}", free_port());
    let mut line = arguments(init(directory.path(), &["--hosts", &host]).lines().next().unwrap());
    let port = free_port();
    // A single node with failover would get no master.
    line.truncate(line.iter().position(|word| word == "--peers").unwrap());
    line.extend(["--set", "brokerIP1=localhost"].map(str::to_owned));
    line.extend(["--service-address".to_owned(), format!("127.0.0.1:{port}")]);
    let _node = start(directory.path(), &line, port);
    let [secret, ca] = ["admin.secret", "ca.pem"].map(|file| directory.path().join("made").join(file));
    let login = format!("--user admin --secret-file {} --tls-ca {}", secret.display(), ca.display());
    Tools::new(host)
        .until(&format!("cluster health {login}"), |ran| ran.says("its certificate does not name 127.0.0.1"));
}
