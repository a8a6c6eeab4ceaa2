//! What a release stored for failover opens whole. `tests/released/write_failover_store.py` says what the fixture holds.

use metaq::proto::controller::{Group, Overview};

use crate::released::{SETTINGS, unpack};
use crate::support::trio::{NAME, Trio, overview};

#[test]
fn a_cluster_of_version_5_keeps_its_voters_members_and_messages() {
    let folder = unpack("5/failover.tar.gz");
    let mut trio = Trio::new(&[]);
    trio.settings = SETTINGS.map(str::to_owned).to_vec();
    for (n, node) in (1..).zip(&mut trio.nodes) {
        node.nameserver = format!("127.0.5.{n}:11876");
        node.data = folder.path().join(format!("m{n}"));
    }
    trio.tools.nameservers = trio.nodes.each_ref().map(|node| node.nameserver.as_str()).join(";");
    let then: Overview = serde_json::from_slice(&std::fs::read(folder.path().join("overview.json")).unwrap()).unwrap();
    trio.start_all();
    let group = trio.whole();
    let old = then.groups[NAME].group.as_ref().unwrap();

    // A file that was not understood would have made a new voter or a new member.
    let voters = |of: &Overview| of.controllers.iter().map(|it| (it.id, it.address.clone())).collect::<Vec<_>>();
    assert_eq!(voters(&overview(&trio.nodes[0].nameserver).unwrap()), voters(&then));
    let stores = |of: &Group| of.members.iter().map(|(id, member)| (*id, member.store)).collect::<Vec<_>>();
    assert_eq!((group.id, stores(&group)), (old.id, stores(old)));
    assert!(group.epoch > old.epoch && group.version > old.version, "{old:?} {group:?}");
    assert_eq!(trio.bodies(), (0..14).map(|n| n.to_string()).chain(["last".to_owned()]).collect());
    // No process may write while the folder is removed.
    drop(trio);
}
