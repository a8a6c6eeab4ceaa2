//! Access control at a NameServer that has inner credentials, the secret that a cluster's servers share.
//!
//! A request that needs a permission is served if it is signed with those credentials. A NameServer stores no users, so
//! it sends any other signed request to brokers, which check the signature and the user's permission.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use tokio::sync::Semaphore;

use crate::access::requests::{describe_change, needs};
use crate::access::{Denied, Rules, Source};
use crate::actors::controller::ControllerHandle;
use crate::actors::security::{AuditLog, Members, Security};
use crate::env::Env;
use crate::net::{NoRequests, OwnedConnection, connect};
use crate::proto::body::{ClusterInfo, from_slice};
use crate::proto::remoting::requests::{CheckAccess, LastResort};
use crate::proto::remoting::signature::Signed;
use crate::proto::remoting::{Command, Head, RawFrame, Response, Serialization, own_request, response};

/// Limits on access checks at brokers: concurrent checks, brokers asked in each, and the time to connect or respond.
const CHECKS_MAX: usize = 16;
const MASTERS_ASKED_MAX: usize = 8;
const CHECK_LIMIT: Duration = Duration::from_secs(2);
/// The largest request that is sent to a broker for an access check. Larger ones are refused.
const CHECKED_BYTES_MAX: usize = 2 << 20;

/// Authorizes the requests to a NameServer.
pub(super) struct Guard {
    env: Env,
    members: Members,
    audit: Arc<AuditLog>,
    checks: Semaphore,
    /// Whether to ask a slave where a replica group has no master. The request may be the operator's command that gives
    /// the group a master again.
    asks_slaves: bool,
}

/// The result of [`Guard::judge`].
pub(super) enum Verdict {
    Serve,
    Refuse(Response),
    /// The request is not signed with the inner credentials: continue with [`Guard::ask_brokers`].
    AskBrokers(AccessCheck),
}

/// A signed request that a broker has to authorize.
pub(super) struct AccessCheck {
    source: Source,
    user: String,
    code: i32,
    what: Option<String>,
    frame: Vec<u8>,
}

impl Guard {
    /// Returns `None` if the NameServer has no inner credentials, and so no access control.
    pub(super) fn new(security: &Security, asks_slaves: bool) -> Option<Arc<Guard>> {
        let env = security.env.clone();
        let members = security.members.clone();
        let guard =
            Guard { audit: Arc::clone(&security.audit), checks: Semaphore::new(CHECKS_MAX), env, members, asks_slaves };
        (!guard.members.get().is_empty()).then(|| Arc::new(guard))
    }

    pub(super) fn judge(&self, peer: SocketAddr, head: &Head<'_>, frame: &RawFrame<'_>) -> Verdict {
        let code = head.code;
        let signed = Signed::of(&head.ext, frame.body, head.version);
        // At a NameServer no permission depends on the body, and an unauthenticated peer's body must not be parsed.
        let needs = match needs(code, &head.ext, b"{}") {
            Ok(needs) if needs.is_empty() => return Verdict::Serve,
            Ok(needs) => needs,
            Err(unfit) => return Verdict::Refuse(unfit.response(code)),
        };
        let rules = Rules { members: self.members.get(), ..Rules::default() };
        let source = match Source::of(peer, head, &rules.members) {
            Ok(source) => source,
            Err(unfit) => return Verdict::Refuse(unfit.response(code)),
        };
        let Some(signed) = signed else { return Verdict::Refuse(self.refuse(source, None, code, &Denied::Unsigned)) };
        let what = describe_change(code, &needs);
        if rules.member(&signed.user, |secret| signed.is_by(secret)).is_some() {
            what.inspect(|what| self.audit.permitted(source, Some(&signed.user), code, what));
            return Verdict::Serve;
        }
        let mut bytes = Vec::new();
        if frame.len > CHECKED_BYTES_MAX || Command::of(head, frame).encode(Serialization::Json, &mut bytes).is_err() {
            return Verdict::Refuse(self.refuse(
                source,
                Some(&signed.user),
                code,
                &Denied::Signature(signed.user.to_string()),
            ));
        }
        Verdict::AskBrokers(AccessCheck { source, user: signed.user.into_owned(), code, what, frame: bytes })
    }

    /// Whether a request is signed with the inner credentials, and so comes from a server of the cluster.
    pub(super) fn is_member(&self, head: &Head<'_>, body: &[u8]) -> bool {
        let rules = Rules { members: self.members.get(), ..Rules::default() };
        let signed = Signed::of(&head.ext, body, head.version);
        signed.is_some_and(|signed| rules.member(&signed.user, |secret| signed.is_by(secret)).is_some())
    }

    /// Asks the masters in `clusters`, a response to GET_BROKER_CLUSTER_INFO, to authorize a request. One approval is
    /// enough. The error is the response for the client.
    ///
    /// If no master decides and the request is an ORDER_GROUP (an operator's command to the controllers), the brokers
    /// that wait to join a replica group are asked too: that command may be what lets them join.
    pub(super) async fn ask_brokers(
        &self,
        access_check: AccessCheck,
        clusters: &Response,
        controller: Option<ControllerHandle>,
    ) -> Result<(), Response> {
        let AccessCheck { source, user, code, what, frame } = access_check;
        let busy = |_| Response::error(response::SYSTEM_BUSY, "too many signatures are being checked; try again later");
        let _permit = self.checks.try_acquire().map_err(busy)?;
        let header = CheckAccess { peer: source.peer.to_string().into() };
        let command = Command::request(own_request::CHECK_ACCESS).with_ext(&header).with_body(frame);
        let masters = masters(from_slice(&clusters.body).unwrap_or_default(), self.asks_slaves);
        let mut verdict = self.ask_all(&masters, &command).await;
        if let Some(controller) = controller.filter(|_| verdict.is_none() && code == own_request::ORDER_GROUP) {
            let groups = controller.overview().await.map(|overview| overview.groups).unwrap_or_default();
            let applicants = groups.into_values().flat_map(|report| report.applicants).take(MASTERS_ASKED_MAX);
            let command = command.with_ext(&LastResort { is_set: true });
            verdict = self.ask_all(&Vec::from_iter(applicants), &command).await;
        }
        match verdict.unwrap_or(Err(Denied::Unconfirmed)) {
            Ok(()) => {
                what.inspect(|what| self.audit.permitted(source, Some(&user), code, what));
                Ok(())
            }
            Err(denied) => Err(self.refuse(source, Some(&user), code, &denied)),
        }
    }

    /// Sends an access check to all `brokers` at once. Returns `None` if none approves or refuses it.
    async fn ask_all(&self, brokers: &[String], command: &Command) -> Option<Result<(), Denied>> {
        let mut answers: FuturesUnordered<_> = brokers.iter().map(|broker| self.ask(broker, command.clone())).collect();
        let mut refusal = None;
        while let Some(answer) = answers.next().await {
            match answer {
                Some(Command { code: response::SUCCESS, .. }) => return Some(Ok(())),
                Some(answer) if answer.code == response::NO_PERMISSION => {
                    let reason = answer.reason();
                    refusal = answer.remark.map(|remark| Denied::ByBroker { reason, remark }).or(refusal);
                }
                _ => {}
            }
        }
        refusal.map(Err)
    }

    async fn ask(&self, master: &str, command: Command) -> Option<Command> {
        let connection = OwnedConnection(connect(&self.env, master, Arc::new(NoRequests), CHECK_LIMIT).await.ok()?);
        connection.call(&*self.env.clock, command, CHECK_LIMIT).await.ok()
    }

    fn refuse(&self, source: Source, user: Option<&str>, code: i32, denied: &Denied) -> Response {
        self.audit.refused(source, user, code, denied);
        denied.response()
    }
}

/// Picks the brokers for an access check, round-robin over the clusters, because each cluster may have other users.
fn masters(info: ClusterInfo, or_slaves: bool) -> Vec<String> {
    let mut turns = std::collections::BTreeMap::<String, usize>::new();
    let mut masters = Vec::new();
    for mut broker in info.broker_addr_table.into_values() {
        if let Some((_, address)) = broker.broker_addrs.pop_first().filter(|(id, _)| *id == 0 || or_slaves) {
            let turn = turns.entry(broker.cluster).or_default();
            *turn += 1;
            masters.push((*turn, address));
        }
    }
    masters.sort();
    masters.into_iter().take(MASTERS_ASKED_MAX).map(|(_, address)| address).collect()
}
