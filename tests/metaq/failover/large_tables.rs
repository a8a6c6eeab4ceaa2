//! Thousands of rows come and go on three nodes. `tests/interop/scale_figures.py` measures 99,000.

use crate::support::put;
use crate::support::trio::{NAME, Trio};

#[test]
#[ignore = "long tier"]
fn many_rows_are_deleted_with_few_requests_and_stay_deleted() {
    let trio = Trio::start(&[]);
    let folder = tempfile::TempDir::new().unwrap();
    let rows =
        |count: usize, more: &str| Vec::from_iter((0..count).map(|n| format!("{{name: many{n:04}{more}}}"))).join(", ");
    let apply = |topics: usize, groups: usize| {
        let file = put(
            folder.path(),
            "c.yaml",
            format!("topics: [{}]\ngroups: [{}]", rows(topics, ", queues: 1"), rows(groups, "")),
        );
        trio.done(&["cluster", "apply", &file, "--prune", "--yes"]);
    };
    let names = |kind: &str| trio.run(&[kind, "list", "--format", &format!("{{{kind}}}")]).out;
    // More than one request takes, and enough for the journals of both tables.
    let topics = 2_100;
    let late = format!("many{}", topics - 40);
    apply(topics, 300);
    assert_eq!(names("topic").lines().count(), topics);
    trio.done(&["send", &late, "gone"]);
    trio.done(&["send", "many0000", "kept"]);
    apply(1, 1);
    assert!(trio.run(&["cluster", "changes", &late, "--json"]).out.contains("DELETE_TOPIC_IN_BROKER_LIST"));

    trio.done(&["broker", "promote", NAME, "--yes"]);
    trio.until(&["send", "many0000", "later"], |ran| ran.code == Some(0));
    assert_eq!([names("topic"), names("group")], ["many0000\n"; 2]);
    trio.done(&["topic", "create", &late]);
    assert_eq!(trio.run(&["tail", &late, "--from", "begin", "--format", "{body}"]).out, "");
}
