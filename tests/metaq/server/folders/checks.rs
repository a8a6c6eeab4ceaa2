//! `metaq store check`, and config files that were edited by hand.

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::nameserver::NameServerSettings;
use metaq::config::security::SecurityConfig;
use metaq::proto::remoting::response;

use super::*;
use crate::support::{Process, eventually, run, serve};

fn query(key: &str, kind: &str) -> Command {
    let mut query = Command::request(request::QUERY_MESSAGE);
    query.ext.extend([("topic", "Orders"), ("key", key), ("indexType", kind)]);
    query.ext.extend([("maxNum", "1"), ("beginTimestamp", "0"), ("endTimestamp", "9000000000000")]);
    query
}

#[tokio::test]
async fn index_entries_of_tags_are_no_damage() {
    // The key `T#paid` has the entry that Apache's broker makes of the tag `paid`. Then the key is taken out of the record.
    for (tag, is_sound) in [("paid", true), ("sent", false)] {
        let root = TempDir::new().unwrap();
        let (broker, client) = start(root.path(), "").await;
        client.send("Orders", "a", &[("TAGS", tag), ("KEYS", "T#paid")]).await;
        eventually(async || client.ask(query("T#paid", "K")).await.code == 0).await;
        broker.stop(LIMIT).await.unwrap();
        let path = root.path().join("commitlog/00000000000000000000");
        let mut log = fs::read(&path).unwrap();
        let at = log.windows(4).position(|bytes| bytes == b"KEYS").unwrap();
        log[at] = b'X';
        let size = u32::from_be_bytes(*log.first_chunk().unwrap());
        metaq::proto::message::seal::fill(&mut log[..size as usize]);
        fs::write(path, log).unwrap();
        let check = run(&["store", "check", text(root.path())]);
        assert!(check.says(if is_sound { "no corruption" } else { "has no key of that hash" }), "{check:?}");
        assert_eq!(check.code == Some(0), is_sound);
    }
}

#[tokio::test]
async fn a_query_by_tag_is_refused_by_name() {
    let root = TempDir::new().unwrap();
    let (broker, client) = start(root.path(), "").await;
    let refused = client.ask(query("paid", "T")).await;
    assert_eq!(refused.code, response::REQUEST_CODE_NOT_SUPPORTED);
    assert!(refused.remark.unwrap().contains("query by tag"));
    assert_eq!(client.ask(query("paid", "K")).await.code, response::QUERY_NOT_FOUND);
    broker.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn store_check_asks_for_the_delay_levels_and_reads_broker_conf() {
    let [root, log] = [(); 2].map(|()| TempDir::new().unwrap());
    let root = root.path();
    let log = log.path();
    let settings = format!("messageDelayLevel=1h 2h\nstorePathCommitLog={}\n", log.display());
    let (broker, client) = start(root, &settings).await;
    client.send("Orders", "later", &[("DELAY", "2")]).await;
    broker.stop(LIMIT).await.unwrap();

    let args = ["store", "check", text(root), "--commit-log", text(log)];
    let unsure = run(&args);
    assert_eq!(unsure.code, Some(1));
    assert!(unsure.says("--delay-levels") && !unsure.says("CORRUPT") && !unsure.says("move"));
    assert_eq!(run(&[&args[..], &["--delay-levels", "1h 2h"]].concat()).code, Some(0));

    put(root, "broker.conf", format!("{settings}storePathRootDir={}\n", root.display()).as_bytes());
    let file = root.join("broker.conf");
    let whole = run(&["store", "check", "-c", text(&file)]);
    assert!(whole.code == Some(0) && whole.says("1 record"));
    assert_eq!(run(&["store", "check", "-c", text(&file), "--delay-levels", "1h 3h"]).code, Some(1), "the flag wins");

    put(root, "config/broker.properties", b"messageDelayLevel=1h 2h\n");
    assert_eq!(run(&args).code, Some(0), "a request has saved the levels");
    put(root, "config/groupSettings.json", br#"{"settings":{"messageDelayLevel":"1h 3h"}}"#);
    assert_eq!(run(&args).code, Some(1), "the replica group's levels win");
    assert_eq!(run(&["store", "check", "-c", text(&file)]).code, Some(0), "no start has used the saved levels yet");
}

#[tokio::test]
async fn config_files_with_a_byte_order_mark_are_read() {
    let saved_as: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.as_bytes().to_vec(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        |text| text.encode_utf16().flat_map(|unit| unit.swap_bytes().to_be_bytes()).collect(),
    ];
    for encode in saved_as {
        let root = filled().await;
        put(root.path(), "namesrv/kvConfig.json", br#"{"configTable":{"a":{"b":"c"}}}"#);
        for path in contents(root.path()).into_keys() {
            match path.extension().and_then(|extension| extension.to_str()) {
                Some("json") => fs::write(&path, encode(&format!("\u{feff}{}", fs::read_to_string(&path).unwrap()))),
                Some("bak") => fs::remove_file(path),
                _ => Ok(()),
            }
            .unwrap();
        }
        let env = real::env();
        let security = SecurityConfig::default();
        let nameserver = NameServerHandle::start(
            &env,
            NameServerSettings::default(),
            &security,
            any_port(),
            root.path(),
            Beside::default(),
        );
        nameserver.await.unwrap().stop().await;
        let (broker, client) = start(root.path(), "autoCreateTopicEnable=false").await;
        assert_eq!(client.send("Orders", "next", &[]).await.queue_offset, MESSAGES);
        let offsets = client.get(Command::request(request::GET_ALL_CONSUMER_OFFSET)).await;
        assert!(String::from_utf8_lossy(&offsets.body).contains("\"0\":30"));
        broker.stop(LIMIT).await.unwrap();
    }
}

#[test]
fn the_warning_about_a_backup_says_why() {
    let root = TempDir::new().unwrap();
    put(root.path(), "config/topics.json", b"{} x");
    put(root.path(), "config/topics.json.bak", b"{}");
    let mut broker = Process::spawn(serve::broker(root.path(), &[]));
    let warning = broker.line_with("its backup is used");
    assert!(warning.contains("topics.json") && warning.contains("after the value at byte 3"), "{warning}");
}
