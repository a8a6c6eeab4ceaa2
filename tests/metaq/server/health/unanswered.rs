//! A check that could not ask for all parts of the cluster fails.

use std::sync::atomic::{AtomicUsize, Ordering};

use metaq::proto::body::{ClusterInfo, to_vec};
use metaq::proto::remoting::{Response, own_request, request, response};

use crate::support::{ScriptedServer, Tools};

/// The rows of `cluster health` at a NameServer whose controller fails its first requests.
async fn rows_after(failures: usize) -> String {
    let asked = AtomicUsize::new(0);
    let nameserver = ScriptedServer::start(move |command| {
        Some(match command.code {
            request::GET_BROKER_CLUSTER_INFO => Response::success().with_body(to_vec(&ClusterInfo::default())),
            request::GET_KVLIST_BY_NAMESPACE => Response::error(response::QUERY_NOT_FOUND, "no such namespace"),
            own_request::GET_CONTROLLERS if asked.fetch_add(1, Ordering::SeqCst) < failures => {
                Response::error(response::SYSTEM_ERROR, "the controller has stopped")
            }
            own_request::GET_CONTROLLERS => Response::success().with_body(b"{}".to_vec()),
            _ => Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "not supported"),
        })
    })
    .await;
    Tools::new(&nameserver.address).run_async(&["cluster", "health", "--format", "{state} {kind} {what}"]).await.out
}

#[tokio::test]
async fn one_failed_request_to_the_controllers_fails_the_check() {
    let rows = rows_after(1).await;
    assert!(rows.contains("FAILED cluster a request to the controllers failed"), "{rows}");
}

#[tokio::test]
async fn a_nameserver_that_cannot_list_the_replica_groups_fails_the_check() {
    let rows = rows_after(usize::MAX).await;
    assert!(rows.contains("FAILED cluster cannot list the replica groups"), "{rows}");
    assert!(rows.contains("the controller has stopped"), "{rows}");
}
