//! Tests of [`Consensus`], which runs one Raft node after the other.

use std::sync::Arc;

use futures::FutureExt;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::tests::{Nodes, bootstrap, until, with_nodes};
use super::{Consensus, Founding, Setup};
use crate::env::real;

#[test]
fn a_controller_opens_its_state_again_after_a_disk_error() {
    with_nodes(async |nodes: &Nodes| {
        let env = real::env();
        let folder = tempfile::tempdir().unwrap();
        let obstacle = folder.path().join("state.tmp");
        env.disk.create_dir_all(&obstacle).unwrap();
        let setup = Setup {
            env: env.clone(),
            folder: folder.path().to_owned(),
            peers: vec![nodes[0].address.clone()],
            listens_on: nodes[0].address.parse().unwrap(),
            observer: None,
            founding: Founding::default(),
        };
        let consensus = Consensus::start(setup, Box::new(|| ())).boxed_local().await.unwrap();
        until(async || consensus.status().trouble.is_some()).await;

        env.disk.remove_dir_all(&obstacle).unwrap();
        until(async || consensus.voter().is_some()).await;
        consensus.stop().boxed_local().await;
    });
}

#[test]
fn a_recovered_controller_proposes_nothing_before_it_has_prepared_its_cluster() {
    with_nodes(async |nodes: &Nodes| {
        let founding = Founding { founders: ["broker-a".to_owned()].into(), ..Founding::default() };
        let voter = nodes[0].start(1, founding).boxed_local().await;
        let consensus = Consensus {
            site: Arc::clone(&voter.site),
            voter: Mutex::new(Some(Arc::clone(&voter))),
            stopping: Notify::new(),
            stopped: Notify::new(),
        };
        bootstrap(&voter, &nodes[..1]).boxed_local().await;
        assert!(!consensus.view(|view| view.leads));

        voter.go_on_founding().boxed_local().await;
        until(async || consensus.view(|view| view.leads)).await;
    });
}
