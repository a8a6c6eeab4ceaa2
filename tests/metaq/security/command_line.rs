//! `metaq up --secure`, `user`, `acl` and `context`, as an operator uses them.

use tempfile::TempDir;

use crate::support::{Process, metaq, put, run, run_command, serve, text};

/// Runs command lines with a file of contexts of its own.
struct Shell(TempDir);

impl Shell {
    #[track_caller]
    fn says(&self, line: &str, code: i32, what: &str) -> String {
        let mut command = metaq(&line.split(' ').map(|word| word.trim_matches('\'')).collect::<Vec<_>>());
        command.env("METAQ_CONFIG", self.0.path().join("contexts.json"));
        let ended = run_command(command, "");
        assert!(ended.code == Some(code) && ended.says(what), "{line}: {ended:?}");
        ended.out
    }
}

#[test]
fn a_user_prunes_more_topics_than_a_nameserver_checks_at_once() {
    let data = TempDir::new().unwrap();
    let shell = Shell(TempDir::new().unwrap());
    let mut server = Process::spawn(serve::up(data.path(), &["--secure"]));
    let connect = server.line("connect ");
    server.line("ready");
    shell.says(connect.strip_prefix("metaq ").unwrap(), 0, "");
    for count in [100, 1] {
        let topics = Vec::from_iter((0..count).map(|n| format!("{{name: many{n}, queues: 1}}"))).join(", ");
        let file = put(shell.0.path(), "c.yaml", format!("topics: [{topics}]"));
        shell.says(&format!("cluster apply {file} --prune --yes"), 0, "");
    }
    assert_eq!(shell.says("topic list --format {topic}", 0, ""), "many0\n");
}

#[test]
fn a_secure_cluster_is_set_up_and_used_with_what_the_commands_print() {
    let data = TempDir::new().unwrap();
    let shell = Shell(TempDir::new().unwrap());
    let mut server = Process::spawn(serve::up(data.path(), &["--secure", "--slaves", "1"]));
    let nameserver = server.line("nameserver ");
    let connect = server.line("connect ");
    let ready = server.line("ready").replace("'a book'", "first");
    shell.says(&format!("topic list -n {nameserver}"), 3, "--tls-ca");
    shell.says(&format!("send Orders x -n {nameserver} --tls-insecure"), 1, "the request is not signed");
    shell.says(ready.strip_prefix("try: metaq ").unwrap(), 0, "");
    shell.says(connect.strip_prefix("metaq ").unwrap(), 0, "commands use it from now on");

    let secret = shell.says("user create billing", 0, "created user `billing` on 1 broker");
    let billing = format!("--user billing --secret-file {}", put(shell.0.path(), "billing", &secret));
    let tail = format!("tail Orders --group billing --from begin {billing}");
    shell.says(&tail, 1, "lacks the right");
    shell.says("acl grant billing Get Topic:Orders", 0, "");
    shell.says(&format!("tail Orders {billing}"), 1, "lacks the right Sub on Topic:Orders");
    shell.says("acl revoke billing Get Topic:Orders", 0, "");
    shell.says("acl grant billing Sub Topic:Orders", 0, "changed the rights");
    shell.says(&tail, 1, "lacks the right Sub on Group:billing");
    shell.says("acl grant billing Sub Topic:Orders Group:billing", 0, "changed the rights");
    shell.says(&tail, 0, "first");
    shell.says(&format!("tail Orders --from begin {billing}"), 0, "first");
    shell.says(&format!("send Orders x {billing}"), 1, "lacks the right Pub on Topic:Orders");
    shell.says(&format!("topic delete Orders --yes {billing}"), 1, "lacks the right");
    shell.says("acl grant billing Pub Topic:Orders", 0, "");
    shell.says(&format!("send Orders second {billing}"), 0, "");
    shell.says("acl list billing --format {resource}={actions}", 0, "Topic:Orders=Pub Sub");

    shell.says("acl grant billing All Topic:Ord*", 0, "");
    shell.says("acl revoke billing Pub Topic:Orders", 1, "the entry `Allow All on Topic:Ord*` still decides");
    shell.says("acl delete billing Topic:Ord* --yes", 0, "");
    shell.says("acl revoke billing Pub Topic:Orders", 1, "has no such entry");
    shell.says("acl check billing Sub Topic:Orders", 0, "the entry `Allow Sub on Topic:Orders` decides");
    shell.says("acl check billing Pub Topic:Orders", 1, "no entry allows Pub on Topic:Orders");
    shell.says("acl grant nobody Pub Topic:Orders", 1, "user `nobody` not found");

    let rotated = shell.says("user rotate billing", 0, "--finish");
    shell.says(&tail, 0, "");
    shell.says("user rotate billing --finish", 0, "");
    shell.says(&tail, 1, "the secret is wrong");
    shell.says("user delete billing --yes", 0, "deleted user");
    assert_eq!(shell.says("user list --format {user}:{type}", 0, ""), "admin:super\n");
    shell.says("bench produce --messages 200 --warmup 0 --json", 0, r#""errors":{}"#);
    shell.says("topic delete Orders --yes", 0, "");
    shell.says("cluster health", 0, "");
    let settings = shell.says("cluster config broker-a", 0, "(hidden)");

    let ended = server.end(libc::SIGTERM);
    assert!(ended.lines_with("refused a request").any(|line| line.contains("billing") && line.contains("127.0.0.1:")));
    assert!(
        ended
            .lines_with("administrative change")
            .any(|line| line.contains("admin") && line.contains("Allow Sub on Group:billing"))
    );
    let admin = std::fs::read_to_string(data.path().join("secrets/admin")).unwrap();
    for secret in [secret, rotated, admin].map(|secret| secret.trim().to_owned()) {
        assert!(secret.len() == 32 && !ended.says(&secret) && !settings.contains(&secret));
    }
    let mut again = Process::spawn(serve::up(data.path(), &[]));
    shell.says(&format!("topic list -n {}", again.line("nameserver ")), 3, "--tls-ca");
}

#[test]
fn contexts_are_saved_chosen_and_deleted() {
    let shell = Shell(TempDir::new().unwrap());
    shell.says("context create a -n 127.0.0.1:1", 0, "commands use it");
    shell.says("context create b -n 127.0.0.1:2 --user bob", 0, "metaq context use b");
    shell.says("context create b -n 127.0.0.1:3", 1, "--replace");
    shell.says("topic list", 3, "127.0.0.1:1");
    shell.says("topic list --context b", 2, "user `bob` has no secret");
    shell.says("context use b", 0, "");
    shell.says("topic list -n 127.0.0.1:1", 3, "127.0.0.1:1");
    shell.says("context delete b", 0, "");
    shell.says("topic list --context b", 1, "context `b` not found");
    assert_eq!(shell.says("context list --format {context}:{nameservers}:{current}", 0, ""), "a:127.0.0.1:1:no\n");
    put(shell.0.path(), "contexts.json", r#"{"current":"gone"}"#);
    shell.says("topic list", 1, "context `gone` not found");
}

#[test]
fn printed_settings_and_their_errors_show_no_secret() {
    let inner = r#"innerClientAuthenticationCredentials={"accessKey":"a","secretKey":"hunter2 #1"}"#;
    for server in ["broker", "nameserver"] {
        let printed = run(&[server, "-p", "--set", inner, "--set", "tls.server.keyPassword=hunter2"]);
        assert!(printed.code == Some(0) && printed.says("Credentials=(hidden)") && !printed.says("hunter2"));
        let refused = run(&[server, "-p", "--set", &inner.replace("secretKey", "secret")]);
        assert!(refused.code == Some(2) && refused.says("is expected") && !refused.says("hunter2"));
        let folder = TempDir::new().unwrap();
        let file = format!("tls.config.file={}", put(folder.path(), "tls.properties", "tls.server.mode=enforcing"));
        assert!(run(&[server, "-p", "--set", &file]).says("tls.server.mode=enforcing"));
    }
}

#[test]
fn a_second_clusters_connect_line_names_a_free_context() {
    let shell = Shell(TempDir::new().unwrap());
    let connect_line = |mut command: std::process::Command| {
        command.env("METAQ_CONFIG", shell.0.path().join("contexts.json"));
        Process::spawn(command).line("connect ").strip_prefix("metaq ").unwrap().to_owned()
    };
    let up = |folder: &str| serve::up(&shell.0.path().join(folder), &["--secure"]);
    let init = |folder: &str| metaq(&["secure", "init", "--hosts", "a,b,c", text(&shell.0.path().join(folder))]);
    for command in [up("data"), up("copy"), up("other/copy"), init("first"), init("second")] {
        shell.says(&connect_line(command), 0, "commands use it from now on");
    }
    assert_eq!(shell.says("context list --format {context}", 0, ""), "cluster\ncopy\ncopy-2\nlocal\nsecond\n");
}
