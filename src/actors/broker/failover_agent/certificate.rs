//! Judges whether others can open new connections with this member's certificate.
//!
//! Open connections outlast a certificate, so nothing else would tell a master that it is refused. A member cannot verify
//! itself, because its trust file may have a CA that the others lack. Nor can it count failed handshakes, which any client
//! can cause. So it asks the other members to connect to it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::join_all;

use crate::actors::state::Node;
use crate::env::{Env, spawn};
use crate::net::{Remote, RemoteLimits};
use crate::proto::body::peers::PeerReport;
use crate::proto::controller::Fitness;
use crate::proto::remoting::requests::{ProbePeers, ProbeScope};
use crate::proto::remoting::{Command, own_request, response};

const ASK_EVERY: Duration = Duration::from_secs(4);
/// The timeout for connecting to another member, and for its response. Its own attempt takes up to 1.5 s.
const ASK_LIMIT: Duration = Duration::from_secs(2);

/// What the other members say of this member's certificate. They are asked until this value is dropped.
pub(super) struct OwnCertificate {
    is_refused: Arc<AtomicBool>,
}

impl OwnCertificate {
    pub(super) fn watch(node: &Arc<Node>) -> OwnCertificate {
        let is_refused = Arc::default();
        let uses_tls = node.env.identity.as_ref().is_some_and(|identity| identity.uses_tls());
        if uses_tls && node.member().is_some_and(|member| member.standby.is_none()) {
            spawn(keep_asking(node.env.clone(), Arc::downgrade(node), Arc::downgrade(&is_refused)));
        }
        OwnCertificate { is_refused }
    }

    pub(super) fn fitness(&self, node: &Node) -> Fitness {
        let is_invalid = node.entrance.as_ref().is_some_and(|entrance| entrance.expiry().is_invalid());
        // The others judge the certificate by their own clocks.
        let is_clock_wrong = node.env.checked_clock.as_ref().is_some_and(|clock| clock.skew_ms().is_some());
        if is_invalid && !is_clock_wrong || self.is_refused.load(Ordering::Relaxed) {
            Fitness::InvalidCertificate
        } else {
            Fitness::Fit
        }
    }
}

async fn keep_asking(env: Env, node: Weak<Node>, is_refused: Weak<AtomicBool>) {
    // The connections stay open, since this member may be unable to open new ones after a change of its files.
    let mut others = BTreeMap::new();
    loop {
        env.clock.sleep(ASK_EVERY).await;
        let Some((node, is_refused)) = node.upgrade().zip(is_refused.upgrade()) else { return };
        let own = node.route_address();
        let Some(group) = node.member().and_then(|member| member.group()) else { continue };
        drop(node);

        let addresses = Vec::from_iter(group.members.values().map(|it| &it.address).filter(|it| **it != own));
        others.retain(|address, _| addresses.contains(&address));
        for address in addresses {
            let connect = || Remote::new(&env, address, RemoteLimits::connect_within(ASK_LIMIT));
            others.entry(address.clone()).or_insert_with(connect);
        }
        let verdicts = join_all(others.values().map(|other| accepts(other, &own))).await;
        let refused = is_refused_by(&verdicts);
        if is_refused.swap(refused, Ordering::Relaxed) != refused {
            if refused {
                tracing::warn!("the other members refuse this broker's certificate; `metaq cluster health` says why");
            } else {
                tracing::info!("the other members no longer refuse this broker's certificate");
            }
        }
    }
}

/// Whether `other` accepts the certificate at the address `own`. `None` if that is unknown.
async fn accepts(other: &Remote, own: &str) -> Option<bool> {
    let header = ProbePeers { scope: Some(ProbeScope::Member), member: Some(own.into()) };
    let question = Command::request(own_request::PROBE_PEERS).with_ext(&header);
    let answer = other.call(question, ASK_LIMIT).await.ok().filter(|answer| answer.code == response::SUCCESS)?;
    serde_json::from_slice::<PeerReport>(&answer.body).ok()?.accepts_certificate_of(own)
}

/// A member that refuses a certificate which another one accepts has a wrong trust file itself.
fn is_refused_by(verdicts: &[Option<bool>]) -> bool {
    verdicts.contains(&Some(false)) && !verdicts.contains(&Some(true))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::{BoxFuture, Clock, Millis};
    use crate::proto::body::peers::PeerRefusal;
    use crate::proto::body::to_vec;
    use crate::proto::controller::{Group, Member};
    use crate::server::for_tests::until;
    use crate::server::members_for_tests::{ScriptedPeer, TestBroker};

    #[test]
    fn a_certificate_counts_as_refused_if_a_member_refuses_it_and_none_accepts_it() {
        assert!(is_refused_by(&[Some(false), Some(false)]));
        assert!(is_refused_by(&[None, Some(false)]));
        assert!(!is_refused_by(&[Some(true), Some(false)]));
        assert!(!is_refused_by(&[None, None]));
    }

    /// Shortens the pause between two rounds of asking.
    struct Hurried(Arc<dyn Clock>);

    impl Clock for Hurried {
        fn now(&self) -> Millis {
            self.0.now()
        }

        fn monotonic(&self) -> Duration {
            self.0.monotonic()
        }

        fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
            self.0.sleep(if duration == ASK_EVERY { Duration::from_millis(5) } else { duration })
        }
    }

    #[tokio::test]
    async fn a_member_asks_the_others_over_lasting_connections_and_is_unfit_if_they_refuse_it() {
        let broker = TestBroker::member().await;
        let node = &broker.backend.node;
        let refusal = PeerRefusal { address: node.route_address(), is_tls: true, why: String::new() };
        let report = to_vec(&PeerReport { refusals: vec![refusal], ..PeerReport::default() });
        let (other, address) = ScriptedPeer::start(move |_| report.clone()).await;
        let members = [(2, Member { address, ..Member::default() })].into();
        node.member().unwrap().take_group(Group { members, ..Group::default() });
        let certificate = OwnCertificate { is_refused: Arc::default() };
        assert_eq!(certificate.fitness(node), Fitness::Fit);

        let mut env = node.env.clone();
        env.clock = Arc::new(Hurried(Arc::clone(&env.clock)));
        spawn(keep_asking(env, Arc::downgrade(node), Arc::downgrade(&certificate.is_refused)));

        until(|| certificate.fitness(node) == Fitness::InvalidCertificate).await;
        until(|| {
            let mut asked = other.asked.lock().clone();
            asked.retain(|(code, _)| *code == own_request::PROBE_PEERS);
            matches!(asked[..], [.., before, last] if before == last)
        })
        .await;
        drop(certificate);
        broker.stop().await;
    }
}
