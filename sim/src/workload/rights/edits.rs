//! Random changes of a user, made to the [model](crate::workload::generated::model::rights) and returned as requests.

use std::net::Ipv4Addr;

use metaq::proto::remoting::{Command, own_request, request};
use serde_json::{Value, json};

use crate::kit::users;
use crate::random::Stream;
use crate::security::secret_of;
use crate::workload::generated::model::rights::{Entry, User};

/// The resources of random policy entries. Most match a resource that the [probes](super::probes) use, and some
/// narrowly miss one.
#[rustfmt::skip]
const RESOURCES: &[&str] = &[
    "*", "Cluster:*",
    "Topic:*", "Topic:v*", "Topic:vault*", "Topic:vault", "Topic:vault", "Topic:vaul", "Topic:lobby", "Topic:keepers",
    "Topic:%DLQ%*", "Topic:%DLQ%keepers",
    "Group:*", "Group:keep*", "Group:keepers", "Group:keepers", "Group:vault*",
];

const ACTIONS: &[&[&str]] =
    &[&["All"], &["All"], &["Pub"], &["Sub"], &["Pub", "Sub"], &["Get", "List"], &["Update"], &["Create", "Delete"]];

/// Makes a random change to the model's `user`, and returns the request that makes it at a broker. The user's own
/// requests come from the address `client`.
pub(super) fn edit(user: &mut User, client: Ipv4Addr, random: &mut Stream) -> Command {
    let name = user.name.clone();
    let new_secret = format!("secret {}", random.below(1 << 30));
    let about = |code, body: Value| users::about(&name, code, &body);
    if user.secrets.is_empty() {
        *user =
            User { secrets: vec![secret_of(&name)], wrong_secret: new_secret, name: name.clone(), ..User::default() };
        return users::create(&name);
    }
    match random.below(16) {
        choice if choice == 0 || user.is_disabled => {
            user.is_disabled ^= true;
            about(
                request::AUTH_UPDATE_USER,
                json!({ "userStatus": if user.is_disabled { "disable" } else { "enable" } }),
            )
        }
        _ if user.entries.is_empty() => about(request::AUTH_UPDATE_ACL, put_entries(user, client, random)),
        1..=3 if user.secrets.len() == 2 => {
            user.wrong_secret = user.secrets.remove(1);
            about(own_request::ROTATE_SECRET, json!({}))
        }
        1..=3 => {
            user.secrets.insert(0, new_secret.clone());
            about(own_request::ROTATE_SECRET, json!({ "password": new_secret }))
        }
        choice @ 4..=8 if choice == 4 || user.secrets.len() == 2 => {
            user.wrong_secret =
                std::mem::replace(&mut user.secrets, vec![new_secret.clone()]).pop().unwrap_or_default();
            about(request::AUTH_UPDATE_USER, json!({ "password": new_secret }))
        }
        5 => {
            user.wrong_secret = std::mem::take(&mut user.secrets).remove(0);
            about(request::AUTH_DELETE_USER, json!({}))
        }
        6 => {
            user.entries.clear();
            about(request::AUTH_DELETE_ACL, json!({}))
        }
        7 | 8 => {
            let gone = random.pick(&user.entries).clone();
            user.entries.retain(|entry| !entry.is_replaced_by(&gone));
            about(request::AUTH_DELETE_ACL, json!({}))
                .with("resource", gone.resource)
                .with("policyType", gone.policy_type())
        }
        _ => about(request::AUTH_UPDATE_ACL, put_entries(user, client, random)),
    }
}

fn put_entries(user: &mut User, client: Ipv4Addr, random: &mut Stream) -> Value {
    // The last IP range contains the first broker's machines, which forward gRPC calls. A source IP rule must be
    // matched against the client's address, not against that of a forwarding broker.
    let sources = [
        (client.to_string(), true),
        ("10.0.0.0/8".to_owned(), true),
        ("10.0.0.0/30".to_owned(), client.octets()[3] < 4),
    ];
    let mut new: Vec<Entry> = Vec::new();
    for _ in 0..random.between(3, 6) {
        let is_custom = random.chance(750);
        let allows = random.chance(750);
        let from = random.pick(&sources).clone();
        let resource = *random.pick(RESOURCES);
        let actions = *random.pick(ACTIONS);
        let entry = Entry { is_custom, resource, actions, allows, from: random.chance(300).then_some(from) };
        // Sometimes add the same entry with the opposite decision, to test a tie between Allow and Deny.
        new.extend(random.chance(150).then(|| Entry { allows: !allows, ..entry.clone() }));
        new.push(entry);
    }
    user.entries.retain(|old| !new.iter().any(|new| old.is_replaced_by(new)));
    user.entries.extend_from_slice(&new);
    json!({ "policies": Vec::from_iter(new.iter().map(Entry::to_policy)) })
}
