//! Wrong set-ups are refused with the cause and the way out, and that way works.

use std::net::TcpListener;

use crate::support::trio::{Trio, overview};
use crate::support::{Process, eventually_blocking};

#[track_caller]
fn says(process: &mut Process, cause: &str, way_out: &str) {
    let line = process.line_with(cause);
    assert!(line.contains(way_out), "{line}");
}

#[track_caller]
fn is_refused(process: Process, cause: &str, way_out: &str) {
    let ended = process.ended();
    assert!(ended.code == Some(1) && ended.says(cause) && ended.says(way_out), "{ended:?}");
}

#[test]
fn differing_peer_lists_a_missing_flag_and_a_wiped_disk_are_named() {
    let mut trio = Trio::new(&[]);
    (0..2).for_each(|n| trio.start_node(n));
    let fourth = TcpListener::bind("127.0.0.1:0").unwrap();
    let other = trio.up(2, &["--peers", &format!("{};{}", trio.nameservers, fourth.local_addr().unwrap())]);
    says(trio.nodes[0].process.as_mut().unwrap(), "the peer lists differ", "the same --peers");
    drop(other);
    trio.start_node(2);
    let before = trio.whole();
    trio.send("kept");

    let n = (trio.master() + 1) % 3;
    let address = trio.nodes[n].broker.clone();
    let data = trio.nodes[n].data.clone();
    let id = *before.members.iter().find(|(_, member)| member.address == address).unwrap().0;
    let voter = |trio: &Trio| {
        let mut controllers = overview(&trio.nodes[(n + 1) % 3].nameserver)?.controllers.into_iter();
        controllers.find(|it| it.address == trio.nodes[n].nameserver && it.votes).map(|it| it.id)
    };
    let old_voter = eventually_blocking(|| voter(&trio));
    trio.stop(n);
    is_refused(trio.up(n, &[]), "--peers", "metaq broker manual");
    is_refused(trio.broker(n, &[]), "--failover", "metaq broker manual");

    std::fs::remove_dir_all(&data).unwrap();
    let with_its_id = trio.broker(n, &["--failover", "--broker-id", &id.to_string()]);
    is_refused(with_its_id, "belongs to another store", "If this disk was wiped");
    // With its usual line it is a new member and a new voter.
    trio.start_node(n);
    let after = trio.whole();
    assert!(after.id == before.id && !after.set.contains(&id), "{after:?}");
    eventually_blocking(|| voter(&trio).filter(|voter| *voter != old_voter));
    assert!(trio.bodies().contains("kept"));
}

#[test]
fn a_folder_of_another_cluster_is_refused() {
    let mut ours = Trio::new(&[]);
    let mut theirs = Trio::new(&[]);
    ours.start_all();
    theirs.start_all();
    let before = ours.whole();
    theirs.whole();
    (0..3).for_each(|n| theirs.kill(n));
    ours.stop(2);
    let own = std::mem::replace(&mut ours.nodes[2].data, theirs.nodes[2].data.clone());

    let mut controller = ours.nameserver(2, &["--peers", &ours.nameservers]);
    says(&mut controller, "two clusters are mixed up", "Correct --peers or --data");
    is_refused(ours.broker(2, &["--failover"]), "in another cluster", "check --peers");
    ours.send("meanwhile");
    drop(controller);

    ours.nodes[2].data = own;
    ours.start_node(2);
    let after = ours.whole();
    assert_eq!((after.id, after.set), (before.id, before.set));
}
