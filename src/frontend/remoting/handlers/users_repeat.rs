//! Replays each change of users at the slaves, as Apache's tools do, if the master has no inner credentials. Such a
//! master cannot authenticate a slave, so it never hands out stored secrets. A slave that is down misses the change.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;

use crate::actors::broker::members;
use crate::actors::state::{Node, Replication};
use crate::config::broker::BrokerSettings;
use crate::maps::CollectMap;
use crate::proto::remoting::requests::RepeatAccessChange;
use crate::proto::remoting::{Command, own_request};

/// How long a slave may take to save the change. Apache's tools wait 5 s for the master's response.
const SAVE_LIMIT: Duration = Duration::from_secs(2);

/// Repeats `change`, which this master has made, at all slaves. Returns a remark if one of them lacks it.
pub(super) async fn at_slaves(node: &Node, replication: &Replication, change: &Command) -> Option<String> {
    let (mut lacking, mut addresses) = slaves(node, replication).await;
    if !may_repeat_at_slaves(&node.settings().stored) {
        addresses.clear();
    }
    let repeat = async |(address, id): (String, u64)| {
        let mut command = Command { code: own_request::REPEAT_ACCESS_CHANGE, flag: 0, ..change.clone() };
        command.remove_signature();
        command.set_ext(&RepeatAccessChange { code: Some(change.code) });
        members::ask(&node.env, &address, command, SAVE_LIMIT).await.map(|_| id)
    };
    for id in join_all(addresses.into_iter().map(repeat)).await.into_iter().flatten() {
        lacking.remove(&id);
    }
    let ids = lacking.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    (!lacking.is_empty()).then(|| {
        format!(
            "saved at the master, but not at the slaves with id {ids}, which will lack it if one becomes the master; \
             slaves catch up on users only with inner credentials (innerCredentialsFile)"
        )
    })
}

/// The ids of all slaves, and the ids by address of those that have one.
async fn slaves(node: &Node, replication: &Replication) -> (BTreeSet<u64>, BTreeMap<String, u64>) {
    let Some(standing) = node.member().map(|member| member.standing()) else {
        let addresses = members::all_slaves(node).await;
        return (replication.group.get().slaves.into_iter().chain(addresses.values().copied()).collect(), addresses);
    };
    let others = || standing.group.iter().flat_map(|group| &group.members).filter(|(id, _)| standing.id != Some(**id));
    // After a disk was wiped, two members have one address. It goes to the newer one.
    (others().map(|(id, _)| *id).collect(), others().map(|(id, member)| (member.address.clone(), *id)).collect_map())
}

/// Whether a change may be replayed at slaves: not with access control, and not in plain text if the request may have
/// arrived over TLS.
fn may_repeat_at_slaves(BrokerSettings { security, access, .. }: &BrokerSettings) -> bool {
    let serves_tls = security.mode() == "enforcing" || !security.server_cert_path.is_empty();
    !access.is_on() && (security.client_tls || !serves_tls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_protected_master_keeps_secrets_to_itself() {
        for (text, may) in [
            ("", true),
            ("authenticationEnabled=true", false),
            ("tls.server.mode=enforcing", false),
            ("tls.server.certPath=cert.pem", false),
            ("tls.server.certPath=cert.pem\ntls.enable=true", true),
        ] {
            let mut settings = BrokerSettings::default();
            settings.apply(text).unwrap();
            assert_eq!(may_repeat_at_slaves(&settings), may, "{text}");
        }
    }
}
