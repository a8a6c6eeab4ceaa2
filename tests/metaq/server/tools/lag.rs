//! What waits for a group, and when a command may say that nothing does.

use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};

use super::{kill, start_broker, start_site};
use crate::support::{Process, ScriptedServer};

#[test]
fn expired_messages_do_not_wait() {
    let site = start_site();
    let hours: Vec<_> = (0..24).map(|hour| format!("{hour:02}")).collect();
    let always = format!("deleteWhen={}", hours.join(";"));
    let _broker = start_broker(
        &site,
        "C",
        "a",
        0,
        &[&always, "fileReservedTime=0", "cleanResourceInterval=100", "keepUnreadMessages=false"],
    );
    site.done("topic create T -q 1");
    site.done("topic create Filler -q 1");
    site.done("group create g");
    site.done("send T 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14");
    site.done("group reset g T --to 2 --yes");
    let filler = format!("{}\n", "x".repeat(400_000)).repeat(3);
    assert_eq!(site.run_with("send Filler --compress none", filler.as_bytes()).code, Some(0));
    site.until("offset search T --time 1h --format {begin}", |ran| ran.out == "15\n");

    let lag = site.exits("group lag g", 0, "");
    assert!(lag.err.contains("total lag: 0 messages") && lag.err.contains("13 messages expired unread"), "{lag:?}");
    site.done("group lag g --watch --exit-when-done --timeout 0");
    site.done("send T 15 16");
    assert_eq!(site.rows("group lag g", "{committed}:{lag}:{expired}"), "2:2:13");
    assert_eq!(site.rows("group list", "{lag}"), "2");
    site.exits("group reset g T --to end", 2, "skip 2 messages");
}

/// The first rebalance is slow here because the broker cannot be reached for some seconds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tail_in_a_group_waits_for_its_queues() {
    let site = start_site();
    let broker = start_broker(&site, "C", "a", 0, &[]);
    site.done("topic create T -q 1");
    site.done("send T only");
    let relay = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let nameserver = ScriptedServer::nameserver("T", &[("a", &relay.local_addr().unwrap().to_string())]).await;
    let address = broker.broker().to_string();
    tokio::spawn(async move {
        drop(relay.accept().await);
        let first = std::time::Instant::now();
        while let Ok((mut client, _)) = relay.accept().await {
            if first.elapsed() > Duration::from_millis(2500) {
                let mut server = TcpStream::connect(&address).await.unwrap();
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
            }
        }
    });
    assert_eq!(site.rows(&format!("tail T -g g --from begin -n {}", nameserver.address), "{body}"), "only");
}

#[test]
fn a_broker_that_was_not_heard_is_not_done() {
    let site = start_site();
    for command in ["txn list", "dlq list", "dlq show g", "topic stats"] {
        site.exits(command, 3, "no broker is registered");
    }
    let _a = start_broker(&site, "C", "a", 0, &[]);
    let b = start_broker(&site, "C", "b", 0, &[]);
    site.done("topic create T -q 1");
    site.done("group create g");
    site.done("send T waits -b b");
    let watch = "group lag g --watch --exit-when-done";
    site.exits(&format!("{watch} --timeout 0"), 3, "has consumed nothing yet");
    site.done("group reset g T --to begin -b a --yes");
    site.exits(&format!("{watch} --timeout 0"), 3, "still has a lag of 1 message");

    site.done("group reset g T --to begin --yes");
    let mut watching = Process::start(&format!("{watch} --timeout 2 --format lag={{lag}} -n {}", site.nameserver()));
    assert_eq!(watching.line("lag="), "1");
    kill(&site, b);
    let ended = watching.ended();
    assert_eq!(ended.code, Some(3), "{ended:?}");
}
