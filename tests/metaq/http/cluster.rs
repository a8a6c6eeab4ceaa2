//! What the console's pages about the whole cluster read.

use serde_json::Value;

use crate::support::trio::Trio;
use crate::support::{Server, free_address};

#[test]
fn health_fails_for_a_broker_that_no_client_reaches_at_its_advertised_address() {
    let advertised = free_address();
    let server = Server::with_http(&["--advertise", &advertised]);
    let failed = |checks: Value| {
        let rows = checks.as_array().unwrap().iter().filter(|check| check["state"] == "FAILED");
        Vec::from_iter(rows.map(|check| (check["kind"].clone(), check["address"].clone())))
    };
    let of_port = failed(server.http().data("GET", "/health", ""));
    assert!(of_port.contains(&("broker".into(), advertised.into())), "{of_port:?}");
    let of_command = server.until("cluster health --json", |ran| ran.code != Some(0)).out;
    assert_eq!(of_port, failed(serde_json::from_str(&of_command).unwrap()));
}

#[test]
fn two_ports_of_one_host_have_their_own_cookies() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"first"}"#;
    let server = Server::with_http(&["--set", "authenticationEnabled=true", "--set", admin]);
    let port = server.http();
    let cookies = ["Host: localhost:1", "Host: localhost:2"].map(|host| {
        let login = port.ask("POST /api/v1/session", &[host], r#"{"user":"admin","secret":"first"}"#);
        let cookie = login.head.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect(&login.body);
        cookie.split(';').next().unwrap().to_owned()
    });
    assert_ne!(cookies[0].split('=').next(), cookies[1].split('=').next());
    let both = format!("Cookie: {}", cookies.join("; "));
    port.ask("DELETE /api/v1/session", &["Host: localhost:1", &both], "");
    let status = |host| port.ask("GET /api/v1/brokers", &[host, &both], "").status;
    assert_eq!(["Host: localhost:1", "Host: localhost:2"].map(status), [401, 200]);
}

#[test]
fn a_promotion_a_forgotten_member_and_a_setting_at_a_slave_are_in_the_record() {
    let mut trio = Trio::start(&[]);
    let group = trio.whole();
    let [master, next, last] = [0, 1, 2].map(|step| (trio.master() + step) % 3);
    let [old, new, gone] = [master, next, last].map(|node| trio.nodes[node].broker.clone());
    let id = |address: &str| *group.members.iter().find(|(_, it)| it.address == address).unwrap().0;
    trio.done(&format!("cluster config set {gone} traceOn=false"));
    trio.done(&format!("broker promote broker-a --id {} --yes", id(&new)));
    trio.whole();
    trio.stop(last);
    trio.group_when(|group| !group.set.contains(&id(&gone)));
    trio.done(&format!("broker forget broker-a --id {} --yes", id(&gone)));
    let expected = format!(
        "settings traceOn at {gone}: true -> false\nreplicas master: {old} -> {new}\nreplicas member {}: {gone} -> forgotten",
        id(&gone)
    );
    let listed = trio.until("cluster changes --format {kind}+{what}", |ran| ran.code == Some(0)).out;
    assert_eq!(listed.trim().replace('+', " "), expected);
}
