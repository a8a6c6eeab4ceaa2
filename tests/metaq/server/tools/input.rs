//! What `send` reads, and how messages are found again.

use super::{start_broker, start_site};

#[test]
fn line_ends_and_byte_order_marks_are_not_sent() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    site.done("topic create T -q 1");
    let send = |input: &[u8]| site.run_with(&["send", "T", "--split", ":", "--ordered"], input);
    assert_eq!(send(b"\xEF\xBB\xBFk1:a\r\n\r\n \t\r\nk2:b\rc\r\nk3:d").code, Some(0));
    for (input, says) in [
        (&b"\xFF\xFEk\0:\0a\0\n\0"[..], "is UTF-16"),
        (b"k:a\rk:b\r", "end with CR alone"),
        (b"\n\nk:\r\n", "line 3 has no body"),
    ] {
        let ran = send(input);
        assert!(ran.code == Some(2) && ran.err.contains(says), "{ran:?}");
    }
    assert_eq!(site.rows("tail T", "{key}={body};"), "k1=a;|k2=b\rc;|k3=d;");
}

#[test]
fn a_space_in_a_key_is_explained() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    let sent = site.run(&["send", "T", "x", "-k", "order 17"]);
    assert!(sent.code == Some(0) && sent.err.contains("a space separates keys"), "{sent:?}");
    site.until("message find T -k 17", |ran| ran.code == Some(0));
    let found = site.run(&["message", "find", "T", "-k", "order 17"]);
    assert!(found.code == Some(1) && found.err.contains("one of its parts: `order`, `17`"), "{found:?}");
}

#[test]
fn a_file_that_is_too_long_is_refused_with_its_size() {
    let site = start_site();
    let path = site.directory().join("sparse");
    std::fs::File::create(&path).unwrap().set_len(200_000_000).unwrap();
    let ran = site.run(&["send", "T", "-f", path.to_str().unwrap()]);
    assert!(ran.code == Some(2) && ran.err.contains("has 200000000 bytes"), "{ran:?}");
}

#[test]
fn a_message_shown_by_its_offset_id_names_its_broker() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "east", 0, &[]);
    let id = site.json("send T x")["offsetId"].as_str().unwrap().to_owned();
    assert!(site.done(&format!("message show {id}")).contains("east/"));
    let unrouted = start_site();
    unrouted.exits(&format!("message show {id}"), 1, "none of the selected brokers has it");
}
