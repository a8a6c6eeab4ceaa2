//! Who may do what over HTTP.

use base64::prelude::{BASE64_STANDARD, Engine};
use tempfile::TempDir;

use crate::support::{ANY, HttpPort, Process, Server, set_flags};

const CREATE: (&str, &str) = ("POST /api/v1/topics", r#"{"topic":"T"}"#);

pub(super) fn basic(user: &str, secret: &str) -> String {
    format!("Authorization: Basic {}", BASE64_STANDARD.encode(format!("{user}:{secret}")))
}

#[test]
fn other_sites_and_machines_change_nothing() {
    let up = Server::with_http(&["--http-host", "mq.example"]);
    let create = |port: &HttpPort, header: &str| port.ask(CREATE.0, &[header], CREATE.1).status;
    let remote = "X-Forwarded-For: 192.0.2.1";
    for header in
        ["Origin: http://other.example", "Origin: null", "Sec-Fetch-Site: same-site", "Host: other.example", remote]
    {
        assert_eq!(create(&up.http(), header), 403, "{header}");
    }
    let read = |header| up.http().ask("GET /api/v1/topics", &[header], "");
    let headers = ["Host: other.example", "Host: localhost:1", "Host: MQ.example", "Host: [::1]:1", remote];
    assert_eq!(headers.map(|header| read(header).status), [403, 200, 200, 200, 200]);
    assert!(read(remote).body.starts_with(r#"{"data":[]"#));
    assert!(up.http().get("/").head.contains("content-security-policy: default-src 'self'"));
    assert_eq!(up.http().get("/assets/../mod.rs").status, 404);
    assert_eq!(create(&up.http(), &format!("Origin: http://{}", up.http().0)), 200);

    let open = Process::start(&["console", "-n", up.nameserver(), "--http", ANY, "--http-allow-changes"]);
    assert_eq!(open.http_port("console").ask("DELETE /api/v1/topics/T", &[remote], "").status, 200);
}

#[test]
fn with_access_control_each_user_has_its_own_rights() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"first"}"#;
    let up = Server::with_http(&[
        "--set",
        "authenticationEnabled=true",
        "--set",
        "authorizationEnabled=true",
        "--set",
        admin,
    ]);
    let console = Process::start(&["console", "-n", up.nameserver(), "--http", ANY]);
    let admin = basic("admin", "first");
    let created = up.http().ask("POST /api/v1/users", &[&admin], r#"{"name":"bob"}"#);
    let secret = serde_json::from_str::<serde_json::Value>(&created.body).unwrap()["data"].take();
    for port in [&up.http(), &console.http_port("console")] {
        let status = |header: &str| port.ask("GET /api/v1/brokers", &[header], "").status;
        let strangers =
            ["Accept: */*", &basic("admin", "wrong"), &basic("access denied", "x"), "Cookie: metaq_session=x"];
        assert_eq!((strangers.map(status), status(&admin), port.get("/readyz").status), ([401; 4], 200, 200));

        let login = port.ask("POST /api/v1/session", &[], &format!(r#"{{"user":"bob","secret":{secret}}}"#));
        let cookie = login.head.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect(&login.body);
        assert!(cookie.contains("HttpOnly; SameSite=Strict"));
        let bob = format!("Cookie: {}", cookie.split(';').next().unwrap());
        let refused = port.ask(CREATE.0, &[&bob], CREATE.1);
        assert!(refused.status == 403 && refused.body.contains("lacks the right"), "{refused:?}");
        port.ask("DELETE /api/v1/session", &[&bob], "");
        assert_eq!(status(&bob), 401);
    }
}

#[test]
fn a_whitelisted_console_address_lets_nobody_in() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("plain_acl.yml");
    std::fs::write(&file, "globalWhiteRemoteAddresses:\n  - 127.0.0.1\n").unwrap();
    let up = Server::with_http(&["--set", "aclEnable=true", "--set", &format!("aclFile={}", file.display())]);
    assert_eq!(up.http().get("/api/v1/topics").status, 401);
    assert_eq!(up.http().ask(CREATE.0, &[&basic("anybody", "anything")], CREATE.1).status, 403);
}

/// Without bounds, each of these requests takes hundreds of megabytes, or seconds.
#[test]
fn a_definition_is_parsed_only_for_who_may_list_and_within_bounds() {
    let folder = TempDir::new().unwrap();
    let admin = r#"initAuthenticationUser={"username":"admin","password":"first"}"#;
    let settings = set_flags(&["authenticationEnabled=true", "authorizationEnabled=true", admin]);
    let up = Server::in_directory(folder.path(), &[&["--http", ANY], &settings[..]].concat());
    let admin = basic("admin", "first");
    let [bob, producer] = ["bob", "producer"].map(|name| {
        let created = up.http().ask("POST /api/v1/users", &[&admin], &format!(r#"{{"name":"{name}"}}"#));
        let secret = serde_json::from_str::<serde_json::Value>(&created.body).unwrap()["data"].take();
        basic(name, secret.as_str().unwrap())
    });
    up.http().ask("POST /api/v1/users/producer/grant", &[&admin], r#"{"actions":"Pub","resource":["Topic:Own"]}"#);

    let rights: String = (0..4000).map(|n| format!("  - {{resource: 'Topic:T{n}', allow: Pub}}\n")).collect();
    let others: String = (0..9000).map(|n| format!("- {{name: u{n}, rights: *r}}\n")).collect();
    let aliases = format!("users:\n- name: u\n  rights: &r\n{rights}{others}");
    let brackets = format!("topics: {}", "[ ']',".repeat(20_000));
    for (definition, reason) in [(aliases, "aliases"), (brackets, "line 1")] {
        let body = serde_json::json!({ "definition": definition, "dryRun": true }).to_string();
        let refused = up.http().ask("POST /api/v1/definition", &[&bob], &body);
        assert!(refused.status == 403 && refused.body.contains("has no right at all"), "{refused:?}");
        let refused = up.http().ask("POST /api/v1/definition", &[&producer], &body);
        assert!(refused.status == 403 && refused.body.contains("lacks the right List"), "{refused:?}");
        let refused = up.http().ask("POST /api/v1/definition", &[&admin], &body);
        assert!(refused.status == 400 && refused.body.contains(reason), "{refused:?}");
    }
    let ones = |count: usize| vec!["1"; count].join(",");
    let long_name = format!(r#"{{"{}":[{}]}}"#, "a".repeat(500_000), ones(250_000));
    let many_values = format!(r#"{{"body":[{}]}}"#, ones(500_000));
    let repeated_property = format!(r#"{{"body":[{}],"properties":{{"p":"{}"}}}}"#, ones(20_000), "x".repeat(30_000));
    for (body, reason) in
        [(long_name, "unknown parameter"), (many_values, "at most 100000 values"), (repeated_property, "access denied")]
    {
        let refused = up.http().ask("POST /api/v1/topics/T/messages", &[&producer], &body);
        assert!(refused.body.contains(reason), "{refused:?}");
    }
    let status = std::fs::read_to_string(format!("/proc/{}/status", up.process.id())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")).unwrap();
    assert!(peak.parse::<u64>().unwrap() < 256 << 10, "{peak} kB");

    let long_login = format!(r#"{{"user":"bob","secret":"{}"}}"#, "x".repeat(40_000));
    assert_eq!(up.http().ask("POST /api/v1/session", &[], &long_login).status, 413);
}
