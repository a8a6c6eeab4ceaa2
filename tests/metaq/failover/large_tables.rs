//! Thousands of rows come and go on three nodes. `tests/interop/scale_figures.py` measures 99,000.

use crate::support::put;
use crate::support::trio::{Trio, NAME};

#[test]
fn dj_10_many_rows_are_deleted_with_few_requests_and_stay_deleted() {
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
    apply(2_100, 300);
    assert_eq!(names("topic").lines().count(), 2_100);
    trio.done(&["send", "many2000", "gone"]);
    trio.done(&["send", "many0000", "kept"]);
    apply(1, 1);
    assert!(trio.run(&["cluster", "changes", "many2000", "--json"]).out.contains("DELETE_TOPIC_IN_BROKER_LIST"));

    trio.done(&["broker", "promote", NAME, "--yes"]);
    trio.until(&["send", "many0000", "later"], |ran| ran.code == Some(0));
    assert_eq!([names("topic"), names("group")], ["many0000\n"; 2]);
    trio.done(&["topic", "create", "many2000"]);
    assert_eq!(trio.run(&["tail", "many2000", "--from", "begin", "--format", "{body}"]).out, "");
}
