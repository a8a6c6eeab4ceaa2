//! A server without users stays on loopback unless it is told to be open, and other users of the machine read no message.

use std::fs;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use metaq::env::real;
use metaq::proto::remoting::{self, request, response};
use tempfile::TempDir;

use crate::support::{ANY, Client, Ended, Process, Server, eventually_blocking, free_port, metaq, serve, text};

const WILDCARD: &str = "0.0.0.0:0";
const OPEN: &str = "--set=authenticationEnabled=false";
const CHOICE: &str = "METAQ_SET_authenticationEnabled";

fn ended(mut command: Command) -> Ended {
    command.env_remove(CHOICE);
    Process::spawn(command).ended()
}

/// The lines that a refusal offers to paste.
fn offered(refused: &Ended) -> Vec<&str> {
    refused.err.lines().filter_map(|line| line.strip_prefix("hint:   ")).collect()
}

fn in_shell(folder: &Path, line: &str) -> Command {
    let line = line.strip_prefix("metaq ").map_or(line.to_owned(), |rest| format!("\"$METAQ\" {rest}"));
    let mut command = Command::new("sh");
    command.args(["-c", &format!("exec {line}")]).current_dir(folder).env("METAQ", env!("CARGO_BIN_EXE_metaq"));
    command
}

/// This machine's address on a network, if it has one.
fn own_address() -> Option<IpAddr> {
    Some(real::env().net.own_address()).filter(|address| !address.is_loopback())
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o7777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
fn no_port_opens_beyond_loopback_without_users_and_a_dry_run_says_so() {
    type Line = fn(&Path, &[&str]) -> Command;
    let folder = TempDir::new().unwrap();
    let data = folder.path().join("data");
    let exporter = ["--set=metricsExporterType=PROM", "--set=metricsPromExporterHost=0.0.0.0"];
    let lines: [(Line, &[&str]); 15] = [
        (serve::up, &["--broker", WILDCARD]),
        (serve::up, &["--nameserver", WILDCARD]),
        (serve::up, &["--grpc", WILDCARD]),
        (serve::up, &["--http", WILDCARD]),
        (serve::up, &exporter),
        (serve::up, &["--broker", WILDCARD, "--peers", "a:9876;b:9876;c:9876"]),
        (serve::up, &["--broker", WILDCARD, "--set=authenticationEnabled="]),
        (serve::up, &["--nameserver", WILDCARD, "--standby=d", "--peers", "127.0.0.1:1"]),
        (serve::broker, &["--listen", WILDCARD, "--set=aclEnable=false"]),
        (serve::broker, &["--grpc", WILDCARD]),
        (serve::broker, &["--http", WILDCARD]),
        (serve::broker, &exporter),
        (serve::nameserver, &["--listen", WILDCARD]),
        (serve::nameserver, &["--http", WILDCARD]),
        (
            serve::nameserver,
            &["--listen", WILDCARD, "--set=innerCredentialsFile=a", "--set=innerCredentialsEnforced=false"],
        ),
    ];
    for (line, flags) in lines {
        for dry_run in [&[][..], &["-p"]] {
            let refused = ended(line(&data, &[flags, dry_run].concat()));
            assert!(refused.code == Some(2) && refused.says("has no users"), "{flags:?}: {refused:?}");
        }
        let open = ended(line(&data, &[flags, &["-p", OPEN]].concat()));
        assert_eq!(open.code, Some(0), "{flags:?}: {open:?}");
    }
    for server in ["broker", "nameserver"] {
        assert_eq!(ended(metaq(&[server, "--data", text(&data)])).code, Some(2), "{server}");
    }
    assert!(!data.exists(), "neither a refusal nor a dry run writes");
}

#[test]
fn both_ways_that_a_refusal_offers_start_the_server() {
    type Line = fn(&Path, &[&str]) -> Command;
    let lines: [(Line, &str); 3] =
        [(serve::up, "--broker"), (serve::broker, "--listen"), (serve::nameserver, "--listen")];
    for (line, flag) in lines {
        let folder = TempDir::new().unwrap();
        let refused = ended(line(&folder.path().join("data"), &[flag, WILDCARD]));
        let offered = offered(&refused);
        let [preparations @ .., secure, open] = &offered[..] else { panic!("{refused:?}") };
        for line in preparations {
            let prepared = Process::spawn(in_shell(folder.path(), line)).ended();
            assert!(prepared.code == Some(0) && prepared.says("`metaq broker` keep their own lines"), "{prepared:?}");
        }
        for (line, enforced) in [(open, "nothing"), (secure, "TLS")] {
            let server = Server::spawn(in_shell(folder.path(), line));
            assert!(server.process.announced("enforced").contains(enforced), "{line}");
            server.stop();
        }
    }
}

#[test]
fn a_refusal_shows_no_secret_of_the_command_line() {
    let folder = TempDir::new().unwrap();
    let inner = r#"innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"hunter2"}"#;
    for flags in [&["--set", inner][..], &[&format!("--set={inner}")]] {
        let refused = ended(serve::broker(folder.path(), &[&["--listen", WILDCARD], flags].concat()));
        assert!(refused.says("has no users") && !refused.says("hunter2"), "{refused:?}");
    }
}

#[test]
fn a_port_on_all_addresses_is_announced_as_such() {
    let up = Server::start();
    for (at, is_wide) in [(WILDCARD, true), (ANY, false)] {
        let mut command = metaq(&["console", "-n", up.nameserver(), "--http", at]);
        command.env(CHOICE, "false");
        let console = Process::spawn(command);
        assert_eq!(console.announced("console ").contains("every other address of this machine (0.0.0.0:"), is_wide);
        assert_eq!(console.http_port("console").get("/healthz").status, 200);
    }
}

#[test]
fn a_console_serves_a_cluster_without_users_to_no_other_machine() {
    let Some(own) = own_address() else { return eprintln!("not run: this machine has only loopback") };
    let at = SocketAddr::new(own, 0).to_string();
    let up = Server::start();
    let refused = ended(metaq(&["console", "-n", up.nameserver(), "--http", &at]));
    assert!(refused.code == Some(2) && offered(&refused)[0].starts_with(CHOICE), "{refused:?}");

    let nameserver = Server::start_nameserver(&[]);
    let mut console = Process::start(&["console", "-n", nameserver.nameserver(), "--http", &at]);
    console.line("ready");
    let _broker = nameserver.start_broker("broker", &[]);
    eventually_blocking(|| nameserver.run("topic create Orders").code == Some(0));
    assert_eq!(console.http_port("console").get("/api/v1/topics").status, 403, "the broker came later");
}

#[tokio::test]
async fn a_nameserver_lists_topics_only_for_a_user_with_that_right() {
    let up = Server::with(&["--secure", "--set=tls.server.mode=permissive"]);
    let anonymous = Client::connect(up.nameserver()).await;
    let lists = [
        request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER,
        request::GET_TOPICS_BY_CLUSTER,
        request::GET_UNIT_TOPIC_LIST,
        request::GET_HAS_UNIT_SUB_TOPIC_LIST,
        request::GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST,
    ];
    for code in lists {
        let answer = anonymous.ask(remoting::Command::request(code).with("cluster", "DefaultCluster")).await;
        assert_eq!(answer.code, response::NO_PERMISSION, "{code}");
    }
    let route = remoting::Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", "TBW102");
    assert_eq!(anonymous.ask(route).await.code, response::SUCCESS);
    let mut listing = metaq(&["mqadmin", "topicList", "-n", up.nameserver()]);
    listing.env("METAQ_USER", "admin").env("METAQ_SECRET_FILE", up.directory().join("secrets/admin"));
    assert!(ended(listing).out.contains("TBW102"));
}

#[test]
fn the_nameserver_of_a_node_listens_at_its_brokers_address_and_on_loopback_only() {
    let Some(own) = own_address() else { return eprintln!("not run: this machine has only loopback") };
    if std::net::TcpListener::bind("0.0.0.0:9876").is_err() {
        return eprintln!("not run: the default port is in use");
    }
    let folder = TempDir::new().unwrap();
    let broker = SocketAddr::new(own, free_port()).to_string();
    let mut command = metaq(&["up", "--data", text(folder.path()), "--broker", &broker, OPEN, "--http=off"]);
    command.args(["--grpc", ANY]).args(crate::support::set_flags(&crate::support::SMALL_FILES));
    let _up = Server::spawn(command);
    let accepts = |ip: IpAddr| TcpStream::connect((ip, 9876)).is_ok();
    assert_eq!([own, [127, 0, 0, 1].into(), [127, 0, 0, 2].into()].map(accepts), [true, true, false]);
}

#[test]
fn other_users_of_the_machine_cannot_enter_a_folder_with_messages() {
    let folder = TempDir::new().unwrap();
    let [data, log, bucket] = ["data", "log", "bucket"].map(|name| folder.path().join(name));
    let elsewhere =
        [format!("--set=storePathCommitLog={}", text(&log)), format!("--set=tieredStoreUrl=file://{}", text(&bucket))];
    let start_and_stop = || Server::spawn(serve::up(&data, &[&elsewhere[0], &elsewhere[1]])).stop();
    start_and_stop();
    assert_eq!([&data, &log, &bucket].map(|it| mode(it) & 0o007), [0; 3]);
    assert_eq!(mode(&data), 0o700);

    // As an earlier release left them. The group keeps its access, for a backup program.
    [&data, &log].into_iter().for_each(|it| set_mode(it, 0o755));
    start_and_stop();
    assert_eq!([&data, &log].map(|it| mode(it)), [0o750; 2]);

    let of_broker = folder.path().join("broker");
    Server::spawn(serve::broker(&of_broker, &[])).stop();
    assert_eq!(mode(&of_broker), 0o700);
    Server::spawn(serve::nameserver(folder.path(), &[])).stop();
    assert_eq!(mode(&folder.path().join("namesrv")), 0o700);
}

#[test]
fn a_store_in_a_shared_folder_closes_only_its_own_folders() {
    let shared = TempDir::new().unwrap();
    set_mode(shared.path(), 0o1777);
    Server::in_directory(shared.path(), &[]).stop();
    assert_eq!(mode(shared.path()), 0o1777);
    assert_eq!(["commitlog", "config", "parked"].map(|name| mode(&shared.path().join(name)) & 0o007), [0; 3]);
}

#[test]
fn half_of_a_protection_turns_on_the_other_half_unless_that_is_written() {
    let folder = TempDir::new().unwrap();
    let required = ["--set=tls.server.need.client.auth=require", "--set=tls.server.trustCertPath=ca.pem"];
    let file = folder.path().join("tls.properties");
    fs::write(&file, "tls.server.need.client.auth=require\ntls.server.trustCertPath=ca.pem\n").unwrap();
    let in_file = format!("--set=tls.config.file={}", text(&file));
    let cases: [(&[&str], &str, &str); 3] = [
        (&["--set=authenticationEnabled=true"], "authorizationEnabled=true", "authorizationEnabled=false"),
        (&required, "tls.server.mode=enforcing", "tls.server.mode=permissive"),
        (&[&in_file], "tls.server.mode=enforcing", "tls.server.mode=permissive"),
    ];
    for (flags, implied, written) in cases {
        for line in [serve::up, serve::broker] {
            let printed = |more: &[&str]| ended(line(folder.path(), &[&["-p"], flags, more].concat())).out;
            assert!(printed(&[]).contains(implied), "{flags:?}");
            assert!(printed(&["--set", written]).contains(written), "{flags:?}");
        }
    }
    let of_nameserver = ended(serve::nameserver(folder.path(), &["-p", required[0], required[1]]));
    assert!(of_nameserver.says("tls.server.mode=enforcing"), "{of_nameserver:?}");
}
