//! How settings files are read, and which values are refused or warned of.

use std::process::Command;

use metaq::actors::settings_file::SettingsFile;
use metaq::env::real;
use tempfile::TempDir;

use super::{assert_refused, printed, value};
use crate::mem_disk::{MemDisk, Op};
use crate::support::{metaq, run_command};

fn utf_16(text: &str, bytes_of: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes_of).collect()
}

fn little_endian(unit: u16) -> [u8; 2] {
    unit.swap_bytes().to_be_bytes()
}

/// One text as editors save it.
fn variants(first: &str, second: &str) -> [Vec<u8>; 6] {
    [
        format!("\u{feff}{first}\n{second}\n").into_bytes(),
        format!("# ours\r{first}\r{second}\r").into_bytes(),
        format!("{first}\r\n\u{feff}{second}\r\n").into_bytes(),
        [format!("\u{feff}{first}\n").as_bytes(), b"# \xd6\xf7\n", second.as_bytes(), b"\n"].concat(),
        utf_16(&format!("\u{feff}{first}\r\n{second}\r\n"), little_endian),
        utf_16(&format!("\u{feff}{first}\n# 主\n{second}\n"), u16::to_be_bytes),
    ]
}

#[test]
fn byte_order_marks_line_ends_and_utf_16_are_read() {
    for content in variants("flushDiskType=ASYNC_FLUSH", "brokerName=a") {
        let shown = printed("broker", &content, &[]);
        assert_eq!(
            (value(&shown, "flushDiskType"), value(&shown, "brokerName"), &*shown.err),
            ("ASYNC_FLUSH", "a", "")
        );
    }
    for content in variants("listenPort=7000", "orderMessageEnable=true") {
        let shown = printed("nameserver", &content, &[]);
        assert_eq!((value(&shown, "listenPort"), value(&shown, "orderMessageEnable")), ("7000", "true"));
    }
    for content in [utf_16("flushDiskType=SYNC_FLUSH\n", little_endian), b"\xff\xfea\0=".to_vec()] {
        assert_refused(&printed("broker", content, &[]), 1, &["UTF-16", "save it as UTF-8"]);
    }
    let in_gbk = b"# \xd6\xf7\nstorePathRootDir=/\xd6\xf7\n";
    assert_refused(&printed("broker", in_gbk, &[]), 1, &["line 2", "save it as UTF-8"]);
}

#[tokio::test]
async fn a_saved_change_keeps_the_encoding_and_the_line_ends() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("broker.conf");
    let file = SettingsFile::new(real::env().disk, path.clone());
    for (before, after) in variants("traceOn=true", "a=b").into_iter().zip(variants("traceOn=false", "a=b")) {
        std::fs::write(&path, before).unwrap();
        file.save(&[("traceOn".to_owned(), "false".to_owned())]).await.unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), after);
    }
}

#[tokio::test]
async fn a_change_that_fails_leaves_the_file_as_it_was() {
    let path = "/conf/broker.conf";
    let disk = MemDisk::new();
    let file = SettingsFile::new(disk.door(), path.into());
    let change = [("traceOn".to_owned(), "false".to_owned())];
    let unreadable = b"storePathRootDir=/\xd6\xf7\n";
    disk.put(path, unreadable);
    assert!(file.save(&change).await.is_err());
    assert_eq!(disk.get(path).unwrap(), unreadable);

    disk.put(path, b"traceOn=true\n");
    let mut is_replaced = false;
    disk.refuse(move |op| {
        is_replaced |= matches!(op, Op::Rename { .. });
        (is_replaced && matches!(op, Op::SyncDir { .. })).then_some(std::io::ErrorKind::Other)
    });
    assert!(file.save(&change).await.is_err());
    assert_eq!(disk.get(path).unwrap(), b"traceOn=true\n");
}

#[test]
fn a_pipe_is_read_to_its_end() {
    // More than a pipe holds at once.
    let content = format!("{}flushDiskType=ASYNC_FLUSH\n", "# comment\n".repeat(20_000));
    let shown = run_command(metaq("broker -p -c /dev/stdin"), content).out;
    assert!(shown.contains("flushDiskType=ASYNC_FLUSH\n"), "{shown}");
}

#[tokio::test]
async fn a_pipe_is_never_written() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("broker.conf");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    let saved = SettingsFile::new(real::env().disk, path).save(&[("a".to_owned(), "b".to_owned())]).await;
    assert!(saved.unwrap_err().contains("it is a pipe"));
}

#[test]
fn values_that_are_taken_literally_get_a_warning_with_the_line() {
    for (key, literal, why) in [
        ("storePathRootDir", "data # disk", "a comment needs a line of its own"),
        ("storePathCommitLog", "${storePathRootDir}/commitlog", "variables are not expanded"),
        ("storePathRootDir", "~/store", "`~` is not expanded"),
        ("storePathRootDir", "\"/data\"", "the quotes are part of the value"),
        ("storePathRootDir", "D:/store", "Windows path"),
        ("brokerName", "'a'", "the quotes are part of the value"),
    ] {
        let shown = printed("broker", format!("# ours\n{key}={literal}\n"), &[]);
        assert_eq!(value(&shown, key), literal);
        assert!(shown.err.starts_with("warning: ") && shown.err.contains(why), "{shown:?}");
        assert!(shown.err.ends_with("(line 2)\n"), "{shown:?}");
    }
}

#[test]
fn values_that_cannot_be_meant_are_refused_with_the_line() {
    for (line, why) in [
        (r"storePathRootDir=D:\rocketmq\new\store", "control character"),
        (r"storePathRootDir=C:\users\store", "malformed escape"),
        ("storePathRootDir=", "a path is expected"),
        ("flushDiskType=SYNC_FLUSH # safe", "a comment needs a line of its own"),
        ("flushDiskType=sync_flush", "SYNC_FLUSH"),
        ("mappedFileSizeCommitLog=4294967296", "below 2 GiB"),
        ("deduplicationWindowMs=604800001", "a week"),
        ("sessionsMax=0", "1 or more"),
    ] {
        assert_refused(&printed("broker", format!("a=1,\\\r\n  2\r\n{line}\r\n"), &[]), 1, &[why, "(line 3)"]);
    }
}

#[test]
fn an_address_that_can_never_work_is_refused() {
    for line in [
        "namesrvAddr=127.0.0.1:9876 # the name server",
        "namesrvAddr=127.0.0.1",
        "namesrvAddr=\"127.0.0.1:9876\"",
        "namesrvAddr=127.0.0.1:9876；127.0.0.2:9876",
        "namesrvAddr=127.0.0.1:9876 127.0.0.2:9876",
        "namesrvAddr=127.0.0.256:9876",
        "namesrvAddr=127.0.0.1:98760",
        "haMasterAddress=master",
        "brokerIP1=127.0.0.1:10911",
        "brokerIP2=0.0.0.0",
        "bindAddress=not an address",
    ] {
        let (key, value) = line.split_once('=').unwrap();
        assert_refused(
            &printed("broker", line, &[]),
            1,
            &[&format!("`{value}` is not a valid value for `{key}`"), "(line 1)"],
        );
    }
    assert_refused(&printed("nameserver", "bindAddress=not an address", &[]), 1, &["`bindAddress`"]);
    assert_refused(&printed("broker", "", &["-n", "localhost"]), 2, &["-n: `localhost`", "HOST:PORT"]);
    let mut inherits = metaq(&["broker", "-p"]);
    inherits.env("NAMESRV_ADDR", "localhost");
    assert_refused(&run_command(inherits, ""), 2, &["NAMESRV_ADDR: `localhost`"]);

    let valid = "not-yet.invalid:9876; ns_2:9876,[::1]:9876;127.0.0.1:1;";
    let shown = printed("broker", format!("namesrvAddr={valid}"), &[]);
    assert_eq!((value(&shown, "namesrvAddr"), shown.err.as_str()), (valid, ""));
}
