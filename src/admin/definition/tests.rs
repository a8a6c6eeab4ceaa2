use super::change::Change;
use super::file::Pruning;
use super::file::{Definition, written};
use super::inventory::Inventory;
use super::present::Present;
use crate::config::yaml;

const FILE: &str = "\
topics:
- name: Orders
  queues: 4
  readQueues: 8
  perm: r
  ordered: true
  type: fifo
  attributes:
    reserve.time: \"168\"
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
    let prefixes = prunes.then(String::new);
    let mut present = Present::default();
    present.add("a", has);
    let wants = Definition::parse("f", text.as_ref())
        .and_then(|it| it.desired_at("a", has, &present, Pruning { prefixes: prefixes.as_slice(), rights: false }))
        .map_err(|error| error.to_string())?;
    Change::of("a", has, &wants).checked().map(|_| wants).map_err(|error| error.to_string())
}

fn plan(text: &str, has: &Inventory, prunes: bool) -> Vec<String> {
    let rows = Change::of("a", has, &applied(text, has, prunes).unwrap()).rows.into_iter();
    rows.map(|row| [row.field, row.old, row.new].map(|cell| cell.unwrap_or("-".to_owned())).join(" | ")).collect()
}

#[test]
fn an_export_is_the_file_that_was_applied_in_any_encoding() {
    let utf16: Vec<u8> =
        format!("\u{feff}{FILE}").encode_utf16().flat_map(|unit| unit.swap_bytes().to_be_bytes()).collect();
    let json = serde_json::to_string_pretty(&yaml::read::<serde_json::Value>(FILE, usize::MAX).unwrap()).unwrap();
    let gbk_comment = [b"# \xb6\xa9\x85\x81\n", FILE.as_bytes()].concat();
    let windows = format!("\u{feff}{}", FILE.replace('\n', "\r\n").replace("\"168\"", "168"));
    for file in [FILE.into(), utf16, json.replace("  ", "\t").into(), gbk_comment, windows.into()] {
        let has = applied(&file, &Inventory::default(), false).unwrap();
        assert_eq!(yaml::write(&written(&[("a", &has)])).unwrap(), format!("exportedFrom:\n- a\n{FILE}"));
        assert_eq!(plan(FILE, &has, true), [""; 0]);
    }
}

#[test]
fn attributes_rights_and_safeguards_go_only_with_prune() {
    let has = applied(FILE, &Inventory::default(), false).unwrap();
    let bare = "{topics: [{name: Orders, queues: 8}], users: [{name: shop}]}";
    assert_eq!(plan(bare, &has, false), ["queues | 4 | 8"]);
    let pruned = [
        "attributes.reserve.time | 168 | -",
        "ordered | true | false",
        "perm | r | rw",
        "queues | 4 | 8",
        "type | fifo | -",
        "Topic:Orders | allow Pub,Sub from 10.0.0.0/8 | -",
        "disabled | true | false",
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
        r#"{"exportedFrom":["a","b","c"],"topics":[{"name":"T","queues":1,"brokers":["a","c"]},{"name":"T","queues":2,"brokers":["b"]}],"groups":[]}"#
    );
    assert_eq!(plan(&file, &of(1), true), [""; 0]);
}

#[test]
fn mistakes_are_refused_by_name() {
    for (file, expected) in [
        (FILE.replace("  perm:", "  partitions:").as_bytes(), "unknown key `partitions`"),
        (FILE.replace("  perm:", "  partitions:").as_bytes(), "line 5"),
        (b"", "none of the lists"),
        (b"topics: [{name: T}]", "`queues` is missing"),
        (b"topics: [{queues: 1}]", "a topic needs a `name`"),
        (b"topics: [{name: T, queues: 1, queues: 2}]", "`queues` is there twice"),
        (b"topics: [{name: T, queues: -1}]", "`queues`: it must be at least 0"),
        (b"topics: [{name: T, queues: 1, type: fast}]", "`type`: `fast` is not one of"),
        (b"topics: [{name: a b, queues: 1}]", "has characters other than"),
        (b"topics: [{name: TBW102, queues: 1}]", "themselves"),
        (b"groups: [{name: g}, {name: g, brokers: [a]}]", "listed twice"),
        (b"groups: [{name: g, retries: -1}]", "at least 0"),
        (b"users: [{name: u, secret: x}]", "unknown key `secret`"),
        (b"users: [{name: \xb6\xa9}]", "not UTF-8"),
        (b"users: [{name: u, rights: [{resource: 'Topic:T'}]}]", "either `allow` or `deny`"),
        (b"users: [{name: u, rights: [{resource: 'Topic:A,B', deny: Pub}]}]", "no effect"),
    ] {
        let error = applied(file, &Inventory::default(), false).err().unwrap_or_default();
        assert!(error.contains(expected), "{error:?} lacks {expected}");
    }
}

fn refusal(text: &str) -> String {
    applied(text, &Inventory::default(), false).err().unwrap_or_default()
}

#[test]
fn an_error_has_the_line_the_key_and_what_would_be_right() {
    let time = "reserve.time: \"168\"";
    for (right, wrong, expected) in [
        (time, "reserve.time: 8760\n    reserve.time: 1", "line 10, column 5: `reserve.time` is there twice"),
        (time, "reserve.time: 7d", "line 9: topic `Orders`: `reserve.time`: `7d` is not a whole number of hours"),
        (time, "retention: 1", "line 9: topic `Orders`: `retention`: there is no such attribute; the attributes are"),
        (
            "type: fifo",
            "type: ordered",
            "line 7: topic `Orders`: `type`: `ordered` is not one of unspecified, normal, fifo",
        ),
        ("queues: 4", "queues: '8'", "line 3, column 11: `queues` takes a whole number"),
        ("ordered: true", "ordered: yes", "line 6, column 12: `ordered` takes true or false"),
        ("perm: r", "perm: all", "line 5, column 9: `perm` is `all`; the values are `rw`, `r`, `w`, `none`"),
        ("- name: billing", "\t- name: billing", "a tab is not allowed here; indent with spaces"),
        ("retries: 3", "retries: -1", "line 12: group `billing`: `retries`: it must be at least 0"),
        ("maxMs: 20", "maxMs: -1", "line 15: group `billing`: `maxMs`: it must be at least 0"),
        ("- name: shop\n  disabled", "- disabled", "line 20, column 3: a user needs a `name`"),
        ("allow: Pub,Sub", "allow: {Pub: true}", "line 24, column 12: `allow` takes names, as a list or"),
        ("allow: Pub,Sub", "allow: Read", "line 23: user `shop`: `rights`: `Read` is not an action"),
        (
            "from: 10.0.0.0/8",
            "from: [10.0.0.0/8]\n  - {resource: Orders, allow: Pub}",
            "line 26: user `shop`: `rights`",
        ),
        ("from: 10.0.0.0/8", "from: ::1\n  - {resource: Topic:A, allow: Pub,Sub}", "put a value with `,` in quotes"),
        ("resource: Topic:Orders", "resource: *", "line 23, column 15: put a text that begins with `*`"),
        ("  queues: 4", "\tqueues: 4", "line 3, column 1: a tab is not allowed here"),
        ("  queues: 4", " queues: 4", "line 3, column 2: check the indentation"),
        ("resource: Topic:Orders", "resource: *Orders", "line 23, column 15: `resource` begins with `*`"),
        ("from: 10.0.0.0/8", "from:", "names no address"),
    ] {
        let error = refusal(&FILE.replace(right, wrong));
        assert!(error.starts_with("f: ") && error.contains(expected), "{error:?} lacks {expected}");
    }
}

#[test]
fn merge_keys_lists_and_a_last_separator_are_read() {
    let has = applied(FILE, &Inventory::default(), false).unwrap();
    let with_lists = FILE.replace("Pub,Sub", "[Pub, Sub]").replace("10.0.0.0/8", "[10.0.0.0/8]");
    assert_eq!(plan(&format!("---\n{with_lists}---\n"), &has, true), [""; 0]);

    let merged = "topics:\n- &defaults {name: A, queues: 4, perm: r}\n- <<: *defaults\n  name: B\n  queues: 8\n";
    let topics = applied(merged, &Inventory::default(), false).unwrap().topics;
    assert_eq!((topics["B"].write_queue_nums, topics["B"].perm), (8, topics["A"].perm));
}

#[test]
fn an_export_quotes_names_that_other_readers_take_for_booleans_numbers_or_dates() {
    for name in ["no", "on", "1_000", "2026-12-29", "null", "010"] {
        let has = applied(format!("topics: [{{name: '{name}', queues: 1}}]"), &Inventory::default(), false).unwrap();
        let exported = yaml::write(&written(&[("a", &has)])).unwrap();
        assert!(exported.contains(&format!("name: \"{name}\"\n")), "{exported}");
        assert_eq!(plan(&exported, &has, true), [""; 0]);
    }
}

#[test]
fn a_comment_may_follow_a_quote_without_a_space_as_in_0_3() {
    let file = "topics:\n- name: '订'#a\n  queues: 1\n  brokers: [\"a\"]#b '#c\n  type: 'fifo'#d\n";
    let value: serde_json::Value = yaml::read(file, usize::MAX).unwrap().unwrap();
    assert_eq!(value.to_string(), r#"{"topics":[{"name":"订","queues":1,"brokers":["a"],"type":"fifo"}]}"#);
}

/// An export of 0.3.0 left these unquoted, and used single quotes.
#[test]
fn an_export_of_0_3_reads_the_same() {
    let names = ["no", "on", "y", "1_000", "2026-12-29", "'010'", "'true'", "a|b"];
    let entries: String = names.iter().map(|name| format!("- name: {name}\n  queues: 1\n")).collect();
    let topics = applied(format!("topics:\n{entries}groups: []\n"), &Inventory::default(), false).unwrap().topics;
    assert!(names.iter().all(|name| topics.contains_key(name.trim_matches('\''))), "{:?}", topics.keys());
}

#[test]
fn the_parser_bounds_depth_and_what_aliases_add() {
    let rights = "{resource: 'Topic:T', allow: Pub},".repeat(900);
    let users = |count: usize| {
        let others: String = (1..count).map(|number| format!("- {{name: u{number}, rights: *r}}\n")).collect();
        format!("users:\n- {{name: u, rights: &r [{rights}]}}\n{others}")
    };
    assert_eq!(applied(users(3), &Inventory::default(), false).unwrap().users.len(), 3);

    let long_text = format!("groups:\n- {{name: g, brokers: [&a {}, {}]}}", "a".repeat(100_000), "*a,".repeat(10_000));
    let merges: String = (1..30).map(|n| format!("- &g{n} {{<<: [*g{0}, *g{0}, *g{0}]}}\n", n - 1)).collect();
    for bomb in [users(400), long_text, format!("groups:\n- &g0 {{name: g}}\n{merges}")] {
        assert!(refusal(&bomb).contains("aliases"), "{}", refusal(&bomb));
    }
    let right = format!("&r {{resource: 'Topic:T', allow: Pub, from: '{}'}}", "::*,".repeat(1000));
    let addresses = format!("users: [{{name: u, rights: [{right}, {}]}}]", "*r,".repeat(1000));
    assert!(refusal(&addresses).contains("more than 50000 addresses"), "{}", refusal(&addresses));
    let in_merges = format!("groups: [{}", "{<<: ".repeat(20_000));
    assert!(refusal(&in_merges).contains("nested"), "{}", refusal(&in_merges));
    assert!(refusal(&format!("topics: {}", "[ ']',".repeat(20_000))).starts_with("f: line 1"));
}

#[test]
fn an_export_escapes_what_reorders_text() {
    let file = serde_json::json!({ "users": [{ "name": "a\u{202e}b" }] });
    let text = super::export::with_escapes(&yaml::write(&file).unwrap());
    assert!(text.is_ascii(), "{text}");
    assert_eq!(yaml::read_all::<serde_json::Value>(&text, 100).ok(), Some(vec![file]));
}

#[test]
fn an_expiration_may_be_a_duration() {
    let file = |time: &str| {
        format!("topics: [{{name: Chat, queues: 1, type: lite, attributes: {{lite.topic.expiration: {time}}}}}]")
    };
    let has = applied(file("1h"), &Inventory::default(), false).unwrap();
    assert_eq!(has.topics["Chat"].attributes["lite.topic.expiration"], "60");
    assert!(applied(file("90s"), &Inventory::default(), false).is_err());
}

#[test]
fn a_prefix_with_a_star_is_refused() {
    assert!(super::prune::plain_prefix("Ord*".to_owned()).is_err());
    assert!(super::prune::plain_prefix("Ord".to_owned()).is_ok());
}
