//! Routes from a NameServer that is cut off from the others.

use metaq::client::{Client, Error};
use metaq::proto::body::to_vec;
use metaq::proto::remoting::Response;

use crate::support::{ScriptedServer, route};

#[tokio::test]
async fn a_route_that_may_be_stale_counts_unless_most_nameservers_lack_its_topic() {
    let cut_off = ScriptedServer::start(|_| {
        let body = to_vec(&route([("a", 0, "127.0.0.1:1")].into_iter()));
        Some(Response::success().with("mayBeStale", "true").with_body(body))
    })
    .await;
    let first = ScriptedServer::nameserver("Other", &[]).await;
    let second = ScriptedServer::nameserver("Other", &[]).await;
    let addresses = [cut_off.address, first.address, second.address];
    let route_by = async |count: usize| {
        let client = Client::new(&addresses[..count].join(";")).unwrap();
        client.admin().route("Deleted").await
    };
    assert!(route_by(2).await.is_ok(), "one NameServer may just have started");
    assert!(matches!(route_by(3).await, Err(Error::NoRoute { .. })));
}
