//! Brokers and their peers on loopback, for the unit tests of replication and failover.

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tempfile::TempDir;

use super::BrokerHandle;
use super::for_tests::{ANY_PORT, LIMIT, start};
use crate::actors::failover::{Failover, GroupSettings};
use crate::actors::ha::StandbyCopy;
use crate::config::broker::InEffect;
use crate::env::{Millis, Published, real, spawn};
use crate::frontend::Backend;
use crate::net::{ConnectionHandle, ListenerHandle, ListenerOptions, Output, Service};
use crate::proto::message::{NewRecord, encode_record, patch_offsets};
use crate::proto::remoting::{Head, RawFrame, Response, encode_response};
use crate::proto::{PhysicalOffset, QueueOffset};

/// The size of each [`record`].
pub(crate) const RECORD_SIZE: u64 = 100;

const SETTINGS: &str = "listenPort=0\nmappedFileSizeCommitLog=4194304\n";

pub(crate) struct TestBroker {
    pub backend: Arc<Backend>,
    handle: BrokerHandle,
    pub data: TempDir,
}

impl TestBroker {
    /// A broker without failover and without a NameServer.
    pub(crate) async fn alone() -> TestBroker {
        TestBroker::start("").await
    }

    /// A broker with failover whose controller never responds. It gets no role, so only the test changes its log.
    pub(crate) async fn member() -> TestBroker {
        let controller = closing_peer().await;
        TestBroker::start(&format!("enableFailover=true\nnamesrvAddr={controller}\n")).await
    }

    async fn start(more_settings: &str) -> TestBroker {
        let data = tempfile::tempdir().unwrap();
        let handle = start(data.path(), &format!("{SETTINGS}{more_settings}")).await;
        TestBroker { backend: handle.backend(), handle, data }
    }

    /// A failover state on this broker's folder, of which the broker's actors know nothing.
    pub(crate) fn detached_failover(&self, standby: Option<Arc<StandbyCopy>>) -> Failover {
        let node = &self.backend.node;
        let mut own = InEffect { settings: node.settings().stored.clone(), warnings: Vec::new() };
        let group_settings = GroupSettings::load_into(&node.env, &mut own).unwrap();
        Failover::new(&node.env, &own.settings, group_settings, Published::default(), standby)
    }

    pub(crate) async fn stop(self) {
        self.handle.stop(LIMIT).await.unwrap();
    }
}

/// The address of a server that closes each connection.
pub(crate) async fn closing_peer() -> SocketAddr {
    let mut listener = real::env().net.listen(ANY_PORT).await.unwrap();
    let address = listener.local_addr().unwrap();
    spawn(async move { while listener.accept().await.is_ok() {} });
    address
}

/// A server that responds to each request with success.
pub(crate) struct ScriptedPeer {
    body_for: Box<dyn Fn(i32) -> Vec<u8> + Send + Sync>,
    /// The code of each request so far, and where it came from.
    pub asked: Mutex<Vec<(i32, SocketAddr)>>,
}

impl ScriptedPeer {
    /// Returns the server and its address. `body_for` gives the response's body for a request code.
    pub(crate) async fn start(
        body_for: impl Fn(i32) -> Vec<u8> + Send + Sync + 'static,
    ) -> (Arc<ScriptedPeer>, String) {
        let peer = Arc::new(ScriptedPeer { body_for: Box::new(body_for), asked: Mutex::default() });
        let env = real::env();
        let listener = ListenerHandle::start(&env, ANY_PORT, Arc::clone(&peer), ListenerOptions::default()).await;
        (peer, listener.unwrap().address().to_string())
    }
}

impl Service for ScriptedPeer {
    type Connection = SocketAddr;

    fn connected(&self, _: ConnectionHandle, peer: SocketAddr) -> SocketAddr {
        peer
    }

    fn request(
        &self,
        peer: &mut SocketAddr,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        self.asked.lock().push((head.code, *peer));
        let answer = Response::success().with_body((self.body_for)(head.code));
        encode_response(&mut output.bytes, frame.serialization, head.opaque, &answer);
        Ok(())
    }

    fn submit(&self, _: &mut SocketAddr, _: &mut Output) {}

    fn disconnected(&self, _: SocketAddr) {}
}

/// The record of a master's log with this number, counted from 0. All are in queue 0 of the topic `T`.
pub(crate) fn record(number: u64) -> Vec<u8> {
    let host = "127.0.0.1:10911".parse().unwrap();
    let message = NewRecord::plain("T", &[7; 8], "", host, Millis(1));
    let mut bytes = Vec::new();
    encode_record(&mut bytes, &message).unwrap();
    patch_offsets(&mut bytes, QueueOffset(number), PhysicalOffset(number * RECORD_SIZE), Millis(1));
    bytes
}
