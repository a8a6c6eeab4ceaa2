//! Changes of users while members do not respond.

use metaq::env::Credentials;
use metaq::proto::remoting::{Command, request, response};

use crate::support::trio::Trio;
use crate::support::{Client, Process, Server, Tools, eventually_blocking, put};

const SECRET: &str = "of the admin";

fn start_with_users() -> Trio {
    let mut trio = Trio::new(&["authenticationEnabled=true", "authorizationEnabled=true"]);
    let inner = put(trio.directory.path(), "inner.json", r#"{"accessKey":"inner","secretKey":"of the servers"}"#);
    trio.settings.push(format!("innerCredentialsFile={inner}"));
    trio.settings.push(format!(r#"initAuthenticationUser={{"username":"admin","password":"{SECRET}"}}"#));
    let secret = put(trio.directory.path(), "admin", SECRET);
    trio.tools.connection = ["--user", "admin", "--secret-file", &secret].map(str::to_owned).into();
    trio.start_all();
    trio.whole();
    trio.until("cluster health", |ran| ran.err.ends_with("healthy\n"));
    trio
}

fn signal_all_but(trio: &Trio, spared: usize, signal: i32) {
    (0..3).filter(|n| *n != spared).for_each(|n| trio.nodes[n].process.as_ref().unwrap().signal(signal));
}

#[tokio::main(flavor = "current_thread")]
async fn code_of_a_read(broker: &str, user: &str, secret: &str) -> i32 {
    let read = Command::request(request::GET_BROKER_CONFIG).signed(&Credentials::new(user, secret.trim()));
    Client::connect(broker).await.ask(read).await.code
}

#[test]
fn an_unconfirmed_change_of_the_own_secret_is_repeated_with_the_new_one() {
    let trio = start_with_users();
    let master = trio.master();
    let admin = Tools { connection: trio.connection.clone(), ..Tools::new(&trio.nodes[master].nameserver) };
    signal_all_but(&trio, master, libc::SIGSTOP);
    let mut reset = Process::spawn(admin.command("user update admin --reset-secret"));
    let secret = reset.line("");
    reset.wait_for("repeating the change at broker-a");
    signal_all_but(&trio, master, libc::SIGCONT);
    let ended = reset.ended();
    assert_eq!(ended.code, Some(0), "{ended:?}");
    for node in &trio.nodes {
        eventually_blocking(|| code_of_a_read(&node.broker, "admin", &secret) == response::SUCCESS);
        assert_eq!(code_of_a_read(&node.broker, "admin", SECRET), response::NO_PERMISSION);
    }
}

#[test]
fn a_cut_off_master_serves_only_super_users_and_a_deletion_names_a_missing_member() {
    let mut trio = start_with_users();
    let secret = trio.done("user create shop");
    trio.done("acl grant shop Get Cluster:*");
    let master = trio.master();
    let broker = trio.nodes[master].broker.clone();
    assert_eq!(code_of_a_read(&broker, "shop", &secret), response::SUCCESS);

    signal_all_but(&trio, master, libc::SIGSTOP);
    eventually_blocking(|| code_of_a_read(&broker, "shop", &secret) == response::SERVICE_NOT_AVAILABLE);
    assert_eq!(code_of_a_read(&broker, "admin", SECRET), response::SUCCESS);
    signal_all_but(&trio, master, libc::SIGCONT);
    eventually_blocking(|| code_of_a_read(&broker, "shop", &secret) == response::SUCCESS);

    trio.whole();
    trio.kill((trio.master() + 1) % 3);
    trio.group_when(|group| group.set.len() == 2);
    trio.exits("user delete shop --yes", 0, "not yet at the slaves with id");
}

#[test]
fn a_deletion_passes_over_a_nameserver_that_cannot_check_the_user() {
    let trio = start_with_users();
    trio.done("topic create Gone");
    let inner = trio.settings.iter().find(|setting| setting.starts_with("innerCredentialsFile")).unwrap();
    let without_brokers = Server::start_nameserver(&["--set", inner]);
    let nameservers = format!("{};{}", trio.nameservers, without_brokers.nameserver());
    let admin = Tools { connection: trio.connection.clone(), ..Tools::new(nameservers) };
    admin.exits("topic delete Gone --yes", 0, "was not changed; the others were");
}

#[test]
fn a_change_does_not_wait_for_a_master_that_hangs() {
    let trio = start_with_users();
    trio.done("user create shop");
    trio.nodes[trio.master()].process.as_ref().unwrap().signal(libc::SIGSTOP);
    let updated = trio.exits("user update shop --status disable", 0, "updated user `shop`");
    assert!(!updated.says("15000"), "{updated:?}");
    assert_eq!(trio.rows("user list shop", "{enabled}"), "no");
}
