//! Digests of the tables that should be equal at all brokers: users, consumer groups and topics. `metaq cluster health`
//! compares the digests, and need not fetch the tables if they match.

use std::collections::BTreeMap;
use std::sync::Arc;

use ring::digest::{Context, SHA256};
use ring::hmac;
use serde::Serialize;

use crate::access::Table;
use crate::broker::attributes::CREATOR;
use crate::broker::groups::GroupView;
use crate::env::Credentials;
use crate::proto::body::TopicConfig;
use crate::proto::message::names::{REPLY_SUFFIX, group_of_marks_topic, is_dlq_topic, is_retry_topic};
use crate::proto::message::system::is_system_topic;

/// The key of GET_BROKER_RUNTIME_INFO for [`of_users`].
pub(crate) const USERS: &str = "usersDigest";
/// The key of GET_BROKER_RUNTIME_INFO for [`of_groups`].
pub(crate) const GROUPS: &str = "groupsDigest";
/// The key of GET_BROKER_RUNTIME_INFO for [`of_topics`].
pub(crate) const TOPICS: &str = "topicsDigest";
/// The key of GET_BROKER_RUNTIME_INFO for [`of_secrets`].
pub(crate) const SECRETS: &str = "secretsDigests";

/// A digest of the users and their ACL policies. Secrets are left out, because their digest would confirm a guessed
/// secret.
pub(crate) fn of_users(table: &Table) -> String {
    digest(table.users.values().map(|user| (user.info(), user.acl(""))))
}

/// HMACs of all users' secrets, separated by `,`: one keyed with each of the `inner` credentials, with which the
/// cluster's servers authenticate to each other. Two brokers have the same user secrets if they have one HMAC in
/// common.
pub(crate) fn of_secrets(table: &Table, inner: &[Arc<Credentials>]) -> String {
    let keyed = inner.iter().map(|credentials| {
        let mut context =
            hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, credentials.secret.reveal().as_bytes()));
        for secret in table.users.values().flat_map(|user| user.secrets()) {
            context.update(&secret.reveal().len().to_be_bytes());
            context.update(secret.reveal().as_bytes());
        }
        short_hex(context.sign().as_ref())
    });
    keyed.collect::<Vec<_>>().join(",")
}

pub(crate) fn of_groups(declared: &BTreeMap<Arc<str>, Arc<GroupView>>) -> String {
    digest(declared.values().map(|group| group.config()))
}

/// A digest of the settings that `metaq cluster health` compares, over the user topics only. `own` holds the names of
/// the broker, its cluster and its trace topic; topics of those names are left out.
pub(crate) fn of_topics<'a>(topics: impl Iterator<Item = &'a TopicConfig>, own: [&str; 3]) -> String {
    let is_compared = |name: &str| {
        let is_own = own.contains(&name.strip_suffix(REPLY_SUFFIX).unwrap_or(name));
        let is_of_group = is_retry_topic(name) || is_dlq_topic(name) || group_of_marks_topic(name).is_some();
        !(is_own || is_of_group || is_system_topic(name))
    };
    digest(topics.filter(|topic| is_compared(&topic.topic_name)).map(|topic| {
        let attributes = Vec::from_iter(topic.attributes.iter().filter(|(key, _)| key.as_str() != CREATOR));
        (&topic.topic_name, topic.perm, topic.order, topic.write_queue_nums, attributes)
    }))
}

fn digest(entries: impl Iterator<Item = impl Serialize>) -> String {
    let mut context = Context::new(&SHA256);
    entries.for_each(|entry| context.update(&serde_json::to_vec(&entry).expect("its keys are texts")));
    short_hex(context.finish().as_ref())
}

fn short_hex(digest: &[u8]) -> String {
    digest[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::access::UserInfo;

    #[test]
    fn the_digest_of_users_shows_their_names_and_types_and_nothing_of_their_secrets() {
        let of = |name: &str, kind: &str, secret: &str| {
            let [username, user_type, password] = [name, kind, secret].map(|text| Some(text.to_owned()));
            let user = UserInfo { username, user_type, password, ..UserInfo::default() };
            of_users(&Table::of_lists(&[user], Vec::new()).unwrap())
        };
        assert_eq!(of("shop", "Normal", "one"), of("shop", "Normal", "other"));
        assert_ne!(of("shop", "Normal", "one"), of("shop", "Super", "one"));
        assert_ne!(of("shop", "Normal", "one"), of("billing", "Normal", "one"));
    }

    #[test]
    fn the_digest_of_topics_covers_only_what_health_compares() {
        let of = |topics: &[TopicConfig]| of_topics(topics.iter(), ["broker-a", "Shop", "Traces"]);
        let topic = |name: &str| TopicConfig { topic_name: name.to_owned(), ..TopicConfig::default() };
        let with = |key: &str| TopicConfig { attributes: [(key.to_owned(), "1".to_owned())].into(), ..topic("Orders") };
        let plain = of(&[topic("Orders")]);

        for name in ["broker-a", "Shop", "Shop_REPLY_TOPIC", "Traces", "TBW102", "%RETRY%billing", "%DLQ%billing"] {
            assert_eq!(of(&[topic("Orders"), topic(name)]), plain, "{name}");
        }
        assert_eq!(of(&[with(CREATOR)]), plain);

        assert_ne!(of(&[topic("Refunds")]), plain);
        assert_ne!(of(&[with("reserve.time")]), plain);
        assert_ne!(of(&[TopicConfig { perm: 4, ..topic("Orders") }]), plain);
        assert_ne!(of(&[TopicConfig { write_queue_nums: 3, ..topic("Orders") }]), plain);
    }
}
