//! The model of access control, after docs/access-control.md. It shares no code with the product.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Call, FACTS, Fact, Hold, Model, exactly, items};
use crate::checkers::Violation;
use crate::world::Verdict;

/// One entry of a user's ACL policy: it allows or denies some actions on a resource.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub is_custom: bool,
    pub resource: &'static str,
    pub actions: &'static [&'static str],
    pub allows: bool,
    /// The source IP range to which the entry is limited, if any, and whether the test client's address is in it.
    pub from: Option<(String, bool)>,
}

/// A right that a request needs: any one of the actions, on the resource.
pub(crate) type Need = (&'static [&'static str], &'static str);

/// The need of a request that only a super user may make. No policy entry grants it.
pub(crate) const SUPER_USER: Need = (&[], "");

#[derive(Clone, Debug, Default)]
pub(crate) struct User {
    pub name: String,
    /// The user's valid secrets, newest first. There are two during a rotation, and none if the user does not exist.
    pub secrets: Vec<String>,
    /// A secret that must be refused: one that was never valid, or was replaced.
    pub wrong_secret: String,
    pub is_disabled: bool,
    pub entries: Vec<Entry>,
}

impl Entry {
    pub fn policy_type(&self) -> &'static str {
        if self.is_custom { "Custom" } else { "Default" }
    }

    pub fn to_policy(&self) -> Value {
        let decision = if self.allows { "Allow" } else { "Deny" };
        let from = Vec::from_iter(self.from.iter().map(|it| &it.0));
        let entry =
            json!({ "resource": self.resource, "actions": self.actions, "decision": decision, "sourceIps": from });
        json!({ "policyType": self.policy_type(), "entries": [entry] })
    }

    pub fn is_replaced_by(&self, other: &Entry) -> bool {
        (self.is_custom, self.resource) == (other.is_custom, other.resource)
    }

    fn matches(&self, action: &str, resource: &str) -> bool {
        self.resource.strip_suffix('*').map_or(self.resource == resource, |prefix| resource.starts_with(prefix))
            && (self.actions.contains(&action) || self.actions == ["All"])
            && self.from.as_ref().is_none_or(|(_, has_client)| *has_client)
    }

    /// The precedence of this entry among those that match a resource. An entry of the custom policy beats one of the
    /// default policy. Next, an exact name beats any prefix, and a longer prefix beats a shorter one. A group's prefix
    /// counts as if it began with `%DLQ%`, so that it can be compared with prefixes of the group's dead-letter topic.
    fn rank(&self) -> (bool, usize) {
        let own = self.resource.len() + if self.resource.starts_with("Group:") { "%DLQ%".len() } else { 0 };
        (self.is_custom, if self.resource.ends_with('*') { own } else { usize::MAX })
    }
}

impl User {
    /// Whether a request that is signed with `secret` and needs these rights is allowed. `None` where the manual does
    /// not say.
    pub fn may(&self, secret: &str, needs: &[Need]) -> Option<bool> {
        let each: Vec<Option<bool>> = needs.iter().map(|need| self.has(*need)).collect();
        let is_refused = self.is_disabled || !self.secrets.iter().any(|it| it == secret) || each.contains(&Some(false));
        (is_refused || !each.contains(&None)).then_some(!is_refused)
    }

    fn has(&self, (actions, resource): Need) -> Option<bool> {
        let is_client = || ["Pub", "Sub"].iter().any(|action| self.decide(action, resource) == Some(true));
        if actions.contains(&"Pub") && actions.contains(&"Sub") && is_client() {
            return Some(true);
        }
        let each: Vec<bool> = actions.iter().filter_map(|action| self.decide(action, resource)).collect();
        let is_allowed = each.contains(&true);
        let is_denied = each.contains(&false);
        (!(is_allowed && is_denied)).then_some(is_allowed)
    }

    /// Whether the user's policy allows `action` on `resource`. `None` if no entry decides that.
    fn decide(&self, action: &str, resource: &str) -> Option<bool> {
        let own = self.entry(action, resource);
        let Some(group) = resource.strip_prefix("Topic:%DLQ%") else { return own.map(|entry| entry.allows) };
        let group = self.entry(action, &format!("Group:{group}"));
        Some(match own {
            Some(own) if !own.allows => false,
            Some(own) if own.resource.contains("%DLQ%") => {
                group.is_none_or(|group| group.allows || group.rank() < own.rank())
            }
            Some(_) => group?.allows,
            None => group?.allows && !group?.resource.ends_with('*'),
        })
    }

    fn entry(&self, action: &str, resource: &str) -> Option<&Entry> {
        self.entries
            .iter()
            .filter(|entry| entry.matches(action, resource))
            .max_by_key(|entry| (entry.rank(), !entry.allows))
    }
}

impl Model {
    /// Records that `call` changes a user at a broker to this state. A user without a secret is a deleted one.
    pub fn write_user(&mut self, call: &Call, broker: usize, user: &User) {
        self.write(call, Fact::User(broker, user.name.clone()), exactly(self.users.len()), Hold::Saved);
        self.users.push(user.clone());
    }

    /// Checks the status and the policies that a broker lists for a user against the model. They come from two
    /// requests, so each may match a different one of the states that the model allows for the user.
    pub(super) fn saw_user(&self, read: &Call, fact: &Fact, row: &Value) -> Verdict {
        let state = |index: i64| self.users.get(usize::try_from(index).ok()?).filter(|user| !user.secrets.is_empty());
        let states = Vec::from_iter(self.values(fact, read).iter().map(|index| state(*index.start())));
        let status = row["userStatus"].as_str().map(|status| (status == "disable", row["rotating"] == true));
        let has_status = |user: &Option<&User>| user.map(|it| (it.is_disabled, it.secrets.len() == 2)) == status;
        let has_rules = |user: &Option<&User>| {
            let policies = user.iter().flat_map(|user| &user.entries).map(Entry::to_policy).collect();
            rules(&policies) == rules(&row["policies"])
        };
        match states.iter().any(has_status) && states.iter().any(has_rules) {
            true => Ok(()),
            false => Err(Violation::new(FACTS, format!("{fact:?} is {row}, and can only be one of {states:?}"))),
        }
    }
}

/// Whether the policy entry for exactly `resource` in a listed user's JSON is an Allow. `None` if there is no such
/// entry.
pub(super) fn allows(user: &Value, resource: &str) -> Option<bool> {
    let mut entries = items(&user["policies"]).flat_map(|policy| items(&policy["entries"]));
    entries.find(|entry| entry["resource"] == resource).map(|entry| entry["decision"] == "Allow")
}

/// Flattens policies into one line for each action of each entry, so that they compare equal regardless of order and
/// grouping.
fn rules(policies: &Value) -> BTreeSet<String> {
    let mut rules = BTreeSet::new();
    for policy in items(policies) {
        for entry in items(&policy["entries"]) {
            let from = Vec::from_iter(items(&entry["sourceIps"]));
            let rule = format!("{} {} {} {from:?}", policy["policyType"], entry["resource"], entry["decision"]);
            rules.extend(items(&entry["actions"]).map(|action| format!("{rule} {action}")));
        }
    }
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    fn may_consume(resource: &'static str, entries: &[(&'static str, bool)]) -> Option<bool> {
        let entry = |&(resource, allows)| Entry { is_custom: true, resource, actions: &["All"], allows, from: None };
        let user = User { secrets: vec!["s".into()], entries: entries.iter().map(entry).collect(), ..User::default() };
        assert_eq!([user.may("other", &[]), user.may("s", &[SUPER_USER])], [Some(false); 2]);
        user.may("s", &[(&["Sub"], resource)])
    }

    #[test]
    fn the_model_decides_as_the_manual_does() {
        assert_eq!(may_consume("Topic:ab", &[]), Some(false));
        assert_eq!(may_consume("Topic:ab", &[("*", false), ("Topic:a*", true)]), Some(true));
        assert_eq!(may_consume("Topic:ab", &[("Topic:ab", false), ("Topic:ab*", true)]), Some(false));
        assert_eq!(may_consume("Topic:ab", &[("Topic:*", false), ("Topic:*", true)]), Some(false));
        assert_eq!(may_consume("Topic:%DLQ%g", &[("Topic:*", true)]), Some(false));
        assert_eq!(may_consume("Topic:%DLQ%g", &[("Group:*", true)]), Some(false));
        assert_eq!(may_consume("Topic:%DLQ%g", &[("Group:g", true)]), Some(true));
        assert_eq!(may_consume("Topic:%DLQ%g", &[("Topic:%DLQ%*", true), ("Group:*", false)]), Some(false));
    }
}
