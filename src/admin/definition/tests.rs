use super::change::Change;
use super::file::{written, Definition};
use super::inventory::Inventory;

const FILE: &str = "\
topics:
- name: Orders
  queues: 4
  readQueues: 8
  perm: r
  ordered: true
  type: fifo
  attributes:
    reserve.time: '168'
groups:
- name: billing
  retries: 3
  retryBackoff:
    initialMs: 10
    maxMs: 20
    multiplier: 2
  forbiddenTopics:
  - Secret
users:
- name: shop
  disabled: true
  rights:
  - resource: Topic:Orders
    allow: Pub,Sub
    from: 10.0.0.0/8
";

fn applied(text: impl AsRef<[u8]>, has: &Inventory, prunes: bool) -> Result<Inventory, String> {
    let wants = Definition::parse("f", text.as_ref())
        .and_then(|it| it.wanted_at("a", has, prunes))
        .map_err(|error| error.to_string())?;
    Change::of("a", has, &wants).checked().map(|_| wants).map_err(|error| error.to_string())
}

fn plan(text: &str, has: &Inventory, prunes: bool) -> Vec<String> {
    let rows = Change::of("a", has, &applied(text, has, prunes).unwrap()).rows.into_iter();
    rows.map(|row| [row.field, row.old, row.new].map(|cell| cell.unwrap_or("-".to_owned())).join(" | ")).collect()
}

#[test]
fn an_export_is_the_file_that_was_applied_in_any_encoding() {
    let utf16: Vec<u8> = format!("\u{feff}{FILE}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let json = serde_json::to_string_pretty(&serde_norway::from_str::<serde_json::Value>(FILE).unwrap()).unwrap();
    let gbk_comment = [b"# \xb6\xa9\x85\x81\n", FILE.as_bytes()].concat();
    let windows = format!("\u{feff}{}", FILE.replace('\n', "\r\n").replace("'168'", "168"));
    for file in [FILE.into(), utf16, json.replace("  ", "\t").into(), gbk_comment, windows.into()] {
        let has = applied(&file, &Inventory::default(), false).unwrap();
        assert_eq!(serde_norway::to_string(&written(&[("a", &has)])).unwrap(), FILE);
        assert_eq!(plan(FILE, &has, true), [""; 0]);
    }
}

#[test]
fn attributes_and_rights_go_only_with_prune_and_other_fields_return_to_their_defaults() {
    let has = applied(FILE, &Inventory::default(), false).unwrap();
    let bare = "{topics: [{name: Orders, queues: 8, ordered: true}], users: [{name: shop, disabled: true}]}";
    assert_eq!(plan(bare, &has, false), ["perm | r | rw", "queues | 4 | 8"]);
    let pruned = [
        "attributes.reserve.time | 168 | -",
        "perm | r | rw",
        "queues | 4 | 8",
        "type | fifo | -",
        "Topic:Orders | allow Pub,Sub from 10.0.0.0/8 | -",
    ];
    assert_eq!(plan(bare, &has, true), pruned);
}

#[test]
fn brokers_that_differ_get_an_entry_each() {
    let of =
        |queues| applied(format!("topics: [{{name: T, queues: {queues}}}]"), &Inventory::default(), false).unwrap();
    let file = written(&[("a", &of(1)), ("b", &of(2)), ("c", &of(1))]).to_string();
    assert_eq!(
        file,
        r#"{"topics":[{"name":"T","queues":1,"brokers":["a","c"]},{"name":"T","queues":2,"brokers":["b"]}],"groups":[]}"#
    );
    assert_eq!(plan(&file, &of(1), true), [""; 0]);
}

#[test]
fn mistakes_are_refused_by_name() {
    for (file, expected) in [
        (FILE.replace("  perm:", "  partitions:").as_bytes(), "unknown field `partitions`"),
        (FILE.replace("  perm:", "  partitions:").as_bytes(), "line 5"),
        (b"", "none of the lists"),
        (b"topics: [{name: T}]", "`queues` is missing"),
        (b"topics: [{queues: 1}]", "topic number 1 has no `name`"),
        (b"topics: [{name: T, queues: 1, queues: 2}]", "duplicate field `queues`"),
        (b"topics: [{name: T, queues: -1}]", "0 to 16384 queues"),
        (b"topics: [{name: T, queues: 1, type: fast}]", "message.type"),
        (b"topics: [{name: a b, queues: 1}]", "has characters other than"),
        (b"topics: [{name: TBW102, queues: 1}]", "themselves"),
        (b"groups: [{name: g}, {name: g, brokers: [a]}]", "listed twice"),
        (b"groups: [{name: g, retries: -1}]", "at least 0"),
        (b"users: [{name: u, secret: x}]", "unknown field `secret`"),
        (b"users: [{name: \xb6\xa9}]", "not UTF-8"),
        (b"users: [{name: u, rights: [{resource: 'Topic:T'}]}]", "either `allow` or `deny`"),
        (b"users: [{name: u, rights: [{resource: 'Topic:A,B', deny: Pub}]}]", "no effect"),
        (&[b'['; 100_000], "open brackets"),
    ] {
        let error = applied(file, &Inventory::default(), false).err().unwrap_or_default();
        assert!(error.contains(expected), "{error:?} lacks {expected}");
    }
}
