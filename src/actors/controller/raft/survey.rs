//! Decides from the peers' responses when to bootstrap a Raft cluster, and detects misconfigured controllers.
//!
//! Empty controllers cannot be told apart by their ids. So host names have to be right at the first start, and when an
//! empty controller joins. If all controllers of an outdated `--peers` lose their folders, they found a second cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::Id;
use super::formats::Hello;
use crate::config::keys::shown;
use crate::env::name_and_port;

/// The response of each queried controller, or the reason why there is none, by address.
pub(super) type Responses = BTreeMap<String, Result<Hello, String>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Finding {
    Fine,
    /// This controller must bootstrap a cluster with these voters.
    Found(BTreeMap<u64, String>),
    /// A problem that ends by itself once other processes are running.
    Waiting(String),
    /// A problem that only an operator can fix.
    Wrong(String),
}

pub(super) fn list(addresses: &[String]) -> String {
    shown(&addresses.join(";"))
}

pub(super) fn other_cluster(address: &str, theirs: u64, ours: u64) -> String {
    format!(
        "two clusters are mixed up: {address} is a controller of cluster {}, and this is cluster {}. {}Correct --peers or \
         --data. After `metaq store recover`, the nodes from before it have to start on new folders",
        Id(theirs),
        Id(ours),
        unless_stale(address)
    )
}

/// The error text for a name `address` that resolves to the controller which the cluster lists at `home`.
pub(super) fn misled(address: &str, home: &str) -> String {
    format!(
        "{address} leads to the controller {home}. {}Correct the name, or start each node with its own --data",
        unless_stale(address)
    )
}

/// A hint about stale DNS, which precedes the advice in an error text if `address` is a host name.
fn unless_stale(address: &str) -> &'static str {
    name_and_port(address).map_or("", |_| "A stale DNS entry can cause this for a while. If it persists: ")
}

/// Whether `address` is a host name that may have resolved to the wrong node, judging by that node's `hello`. A
/// controller without a cluster cannot verify any name.
pub(super) fn is_unverified(own: &Hello, address: &str, hello: &Hello) -> bool {
    let Some(cluster) = own.cluster else { return name_and_port(address).is_some() };
    let expected: Vec<u64> = own.roster.at(address).collect();
    let is_other_voter = !expected.is_empty() && !expected.contains(&hello.voter);
    name_and_port(address).is_some() && (is_other_voter || hello.cluster.is_some_and(|theirs| theirs != cluster))
}

/// Decides from the peers' responses whether this controller is fine, must bootstrap, must wait or is misconfigured.
/// `responses` covers `own.peers` and `own.roster`.
pub(super) fn judge(own: &Hello, responses: &Responses) -> Finding {
    let responded: Vec<(&String, &Hello)> =
        responses.iter().filter_map(|(address, response)| Some((address, response.as_ref().ok()?))).collect();
    let silent =
        responses.iter().filter_map(|(address, response)| Some(format!("{address} ({})", response.as_ref().err()?)));
    let silent = silent.collect::<Vec<_>>().join(", ");
    let mut clusters = responded.iter().filter_map(|(address, hello)| Some((*address, hello.cluster?)));
    let Some(cluster) = own.cluster else {
        let Some((first, cluster)) = clusters.next() else { return first_start(own, &responded, &silent) };
        return match clusters.find(|(_, other)| *other != cluster) {
            Some((second, _)) => Finding::Wrong(format!(
                "two clusters are mixed up: --peers names {first} and {second}, which belong to different ones. Correct --peers"
            )),
            None => newcomer(own, &responded),
        };
    };
    if let Some((address, theirs)) = clusters.find(|(_, other)| *other != cluster) {
        return Finding::Wrong(other_cluster(address, theirs, cluster));
    }
    if own.led {
        return Finding::Fine;
    }
    // A lagging follower may not list this controller yet. So this controller counts as removed only if every peer with
    // a reliable membership list omits it.
    let mut informed = responded.iter().filter(|(_, hello)| is_informed(hello)).peekable();
    if informed.peek().is_some() && informed.all(|(_, hello)| !hello.roster.addresses.contains_key(&own.voter)) {
        return Finding::Wrong(
            "this controller was removed from its cluster. Start it without --peers, or add it again with \
             `metaq cluster controllers --add HOST:PORT`"
                .to_owned(),
        );
    }
    without_leader(own, responses, &silent)
}

/// Whether the peer's membership list is reliable. A new controller knows the leader before it has received that list.
fn is_informed(hello: &Hello) -> bool {
    hello.led && hello.roster.addresses.contains_key(&hello.voter)
}

/// Decides whether to bootstrap, when neither this controller nor any responding peer is in a cluster.
fn first_start(own: &Hello, responded: &[(&String, &Hello)], silent: &str) -> Finding {
    if let Some((address, other)) = responded.iter().find(|(_, other)| other.peers != own.peers) {
        return Finding::Wrong(format!(
            "the peer lists differ: this controller has `{}`, and {address} has `{}`. Start all with the same --peers",
            list(&own.peers),
            list(&other.peers)
        ));
    }
    if let Some((address, _)) = responded.iter().find(|(_, other)| other.is_recovered) {
        return Finding::Waiting(format!("waiting for the recovered node {address} to bootstrap the cluster"));
    }
    let mut voters = BTreeMap::new();
    for (address, hello) in responded {
        if let Some(first) = voters.insert(hello.voter, (*address).clone()) {
            let is_one = responded.iter().all(|(_, other)| other.voter != hello.voter || other.run == hello.run);
            return Finding::Wrong(if is_one {
                format!(
                    "{first} and {address} are one process. {}List each controller once in --peers",
                    unless_stale(address)
                )
            } else {
                format!(
                    "{first} and {address} have copies of one folder controller/. Stop one, remove its copy and start it"
                )
            });
        }
    }
    if !silent.is_empty() {
        return Finding::Waiting(format!("the first start needs all peers; waiting for {silent}"));
    }
    match responded.iter().position(|(_, hello)| hello.run == own.run) {
        Some(0) => Finding::Found(voters),
        Some(_) => Finding::Waiting(format!("waiting for {} to bootstrap the cluster", responded[0].0)),
        None => Finding::Wrong(not_listed(own)),
    }
}

pub(super) fn not_listed(own: &Hello) -> String {
    format!("no address in --peers `{}` leads to this NameServer. Add its own address to the list", list(&own.peers))
}

/// Explains what a controller with an empty Raft log waits for, when a peer is already in a cluster.
fn newcomer(own: &Hello, responded: &[(&String, &Hello)]) -> Finding {
    let Some((_, led)) = responded.iter().find(|(_, hello)| is_informed(hello)) else {
        return Finding::Waiting("this controller is empty; waiting for the others to elect a leader".to_owned());
    };
    if led.is_recovered {
        return Finding::Waiting(
            "this controller is empty; waiting for the recovered node to open its stores".to_owned(),
        );
    }
    let mut own_addresses = responded.iter().filter(|(_, hello)| hello.run == own.run).map(|(address, _)| *address);
    match own_addresses.clone().find(|address| led.roster.at(address).next().is_some()) {
        Some(address) => Finding::Waiting(format!("this controller is empty; waiting to take its place as {address}")),
        None => match own_addresses.next() {
            Some(address) => Finding::Wrong(format!(
                "{address} is not among the cluster's controllers `{}`. Add it with `metaq cluster controllers --add {address}`",
                list(&led.roster.listed())
            )),
            None => Finding::Wrong(not_listed(own)),
        },
    }
}

/// Explains why this controller, which is in a cluster, knows no leader.
fn without_leader(own: &Hello, responses: &Responses, silent: &str) -> Finding {
    let voters = own.roster.voters.first().cloned().unwrap_or_default();
    let stranger = |id: &u64| {
        let address = own.roster.addresses.get(id)?;
        Some((address, responses.get(address)?.as_ref().ok().filter(|hello| hello.voter != *id)?))
    };
    let strangers: Vec<(&String, &Hello)> = voters.iter().filter_map(stranger).collect();
    for (address, hello) in strangers.iter().filter(|(address, _)| name_and_port(address).is_some()) {
        if let Some(home) = own.roster.addresses.get(&hello.voter).filter(|home| home != address) {
            return Finding::Waiting(misled(address, home));
        }
    }
    // Count processes, since several names can resolve to the same one.
    let processes: BTreeSet<u64> = strangers.iter().map(|(_, hello)| hello.run).collect();
    if processes.len() * 2 >= voters.len().max(1) {
        let lost: Vec<String> = strangers.iter().map(|(address, _)| (*address).clone()).collect();
        return Finding::Wrong(format!(
            "no controller majority can form: `{}` have lost their files. Stop the surviving node, and run \
             `metaq store recover` on its folder; docs/recovery.md has the steps",
            list(&lost)
        ));
    }
    Finding::Waiting(match silent {
        "" => "waiting for the election of a leader".to_owned(),
        silent => format!("no leader is known; waiting for {silent}"),
    })
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::formats::Roster;
    use super::*;

    const PEERS: [&str; 3] = ["a:1", "b:1", "c:1"];

    pub fn empty(voter: u64) -> Hello {
        let peers = PEERS.map(str::to_owned).to_vec();
        Hello {
            voter,
            run: voter,
            cluster: None,
            peers,
            roster: Roster::default(),
            led: false,
            committed: None,
            disk_trouble: None,
            knows_marks: true,
            knows_shared_marks: true,
            knows_standbys: true,
            is_recovered: false,
        }
    }

    pub fn member(voter: u64) -> Hello {
        let addresses = (1..).zip(PEERS.map(str::to_owned)).collect();
        Hello { cluster: Some(7), roster: Roster { voters: vec![[1, 2, 3].into()], addresses }, ..empty(voter) }
    }

    /// What the first of three controllers concludes about the cluster, as text, given the `Hello` response of each.
    fn finding(hellos: [Option<Hello>; 3]) -> String {
        let own = hellos[0].clone().unwrap();
        format!("{:?}", judge(&own, &responses(hellos)))
    }

    pub fn responses(hellos: [Option<Hello>; 3]) -> Responses {
        PEERS.iter().zip(hellos).map(|(at, hello)| ((*at).to_owned(), hello.ok_or("down".to_owned()))).collect()
    }

    #[test]
    fn only_the_first_of_all_empty_peers_founds() {
        assert!(finding([empty(1), empty(2), empty(3)].map(Some)).starts_with("Found"));
        assert!(finding([Some(empty(1)), Some(empty(2)), None]).contains("waiting for c:1 (down)"));
        assert!(finding([empty(4), empty(5), member(3)].map(Some)).starts_with("Waiting"));
        let recovered = Hello { is_recovered: true, ..empty(3) };
        assert!(finding([empty(1), empty(2), recovered].map(Some)).contains("the recovered node c:1"));
        let responses = (1..).zip(PEERS).map(|(voter, at)| (at.to_owned(), Ok(empty(voter)))).collect();
        assert!(matches!(judge(&empty(2), &responses), Finding::Waiting(_)));
        assert!(matches!(judge(&empty(4), &responses), Finding::Wrong(why) if why.contains("Add its own address")));
    }

    #[test]
    fn stale_names_are_waited_out_and_dialed_again() {
        for hellos in [[member(1), member(3), member(2)], [member(1), member(1), member(1)]] {
            let finding = finding(hellos.map(Some));
            assert!(
                finding.starts_with("Waiting(\"b:1 leads to the controller") && !finding.contains("remove"),
                "{finding}"
            );
        }
        assert!(finding([member(1), empty(4), empty(4)].map(Some)).starts_with("Waiting"), "one folder is lost");

        let foreign = Hello { cluster: Some(8), ..member(2) };
        for (own, address, hello, expected) in [
            (member(1), "b:1", member(2), false),
            (member(1), "b:1", member(3), true),
            (member(1), "b:1", empty(4), true),
            (member(1), "b:1", foreign.clone(), true),
            (empty(1), "b:1", empty(2), true),
            (member(1), "alias:1", member(2), false),
            (member(1), "10.0.0.2:1", foreign, false),
        ] {
            assert_eq!(is_unverified(&own, address, &hello), expected, "{address}: {hello:?}");
        }
    }

    #[test]
    fn a_follower_that_lacks_the_list_of_controllers_proves_no_removal() {
        let new = Hello { led: true, roster: Roster::default(), ..member(2) };
        let old_list = Roster { addresses: [(2, "b:1".to_owned())].into(), ..Roster::default() };
        let lagging = Hello { led: true, roster: old_list, ..member(2) };
        for hellos in [
            [member(1), new.clone(), member(3)],
            [empty(1), new, member(3)],
            [member(1), lagging, Hello { led: true, ..member(3) }],
        ] {
            let finding = finding(hellos.map(Some));
            assert!(finding.starts_with("Waiting"), "{finding}");
        }
    }

    #[test]
    fn wrong_set_ups_are_named() {
        let elsewhere = Roster { addresses: [(2, "b:1".to_owned())].into(), ..Roster::default() };
        let without_first = Hello { led: true, roster: elsewhere, ..member(2) };
        for (hellos, cause) in [
            ([empty(1), empty(2), Hello { peers: vec!["c:1".to_owned()], ..empty(3) }], "peer lists differ"),
            ([empty(1), empty(2), empty(2)], "are one process"),
            ([empty(1), empty(2), Hello { run: 9, ..empty(2) }], "copies of one folder"),
            ([member(1), member(2), Hello { cluster: Some(8), ..member(3) }], "two clusters"),
            ([empty(1), member(2), Hello { cluster: Some(8), ..member(3) }], "two clusters"),
            ([member(1), empty(4), empty(5)], "no controller majority can form"),
            ([member(1), without_first.clone(), member(3)], "was removed"),
            ([empty(4), without_first, member(3)], "--add a:1"),
        ] {
            let finding = finding(hellos.map(Some));
            assert!(finding.starts_with("Wrong") && finding.contains(cause), "{cause}: {finding}");
        }
    }

    #[test]
    fn a_recovery_is_advised_only_if_no_leader_is_known_and_half_of_the_voters_have_lost_their_files() {
        assert_eq!(finding([Hello { led: true, ..member(1) }, empty(4), empty(5)].map(Some)), "Fine");
        assert!(finding([member(1), member(2), empty(5)].map(Some)).starts_with("Waiting"));
        assert!(finding([Some(member(1)), None, None]).starts_with("Waiting"));

        let mut one_of_two = member(1);
        one_of_two.roster.voters = vec![BTreeSet::from([1, 2])];
        assert!(finding([Some(one_of_two), Some(empty(4)), None]).contains("metaq store recover"));
    }

    #[test]
    fn a_controller_that_has_lost_its_files_waits_for_its_former_place() {
        let led = Hello { led: true, ..member(2) };
        assert!(finding([Some(empty(4)), Some(led), None]).contains("waiting to take its place as a:1"));
    }
}
