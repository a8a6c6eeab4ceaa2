//! The users of a broker, their changes, and the content of `config/access.json`.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Entry, Policy, PolicyType, shown};
use crate::env::{Credentials, Secret};
use crate::proto::addresses::Addresses;
use crate::proto::body::access::{AclInfo, PolicyInfo, UserInfo, UserLimits};
use crate::proto::remoting::{Reason, Response, response};

/// The largest encoded user table. It must reach a slave in one frame.
pub(crate) const TABLE_BYTES_MAX: usize = 8 << 20;
pub(crate) const USERS_MAX: usize = 10_000;
const NAME_BYTES_MAX: usize = 127;
const SECRET_BYTES_MAX: usize = 1024;

/// Why a change of users or policies failed. No error text contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ChangeError {
    #[error("{0}")]
    Invalid(String),
    #[error("user `{}` does not exist", shown(.0))]
    NoUser(String),
    #[error("user `{0}` exists already")]
    Exists(String),
    #[error("only a super user may create, change or delete a super user")]
    NeedsSuper,
    #[error("this is the last enabled super user; create another one first")]
    LastSuper,
    /// The broker cannot store the change.
    #[error("{0}")]
    Failed(String),
    /// Replication did not confirm the change, so only the master may have it.
    #[error("{0}")]
    NotConfirmed(String),
}

impl ChangeError {
    pub(crate) fn response(&self) -> Response {
        let reason = match self {
            ChangeError::NeedsSuper | ChangeError::LastSuper => Some(Reason::AccessDenied),
            ChangeError::NotConfirmed(_) => Some(Reason::NotConfirmed),
            _ => None,
        };
        Response::error(self.code(), self.to_string()).with_reason(reason)
    }

    pub(crate) fn code(&self) -> i32 {
        match self {
            ChangeError::Invalid(_) => response::INVALID_PARAMETER,
            ChangeError::NoUser(_) => response::USER_NOT_EXIST,
            ChangeError::NeedsSuper | ChangeError::LastSuper => response::NO_PERMISSION,
            ChangeError::Exists(_) | ChangeError::Failed(_) | ChangeError::NotConfirmed(_) => response::SYSTEM_ERROR,
        }
    }
}

impl From<String> for ChangeError {
    fn from(reason: String) -> ChangeError {
        ChangeError::Invalid(reason)
    }
}

/// A user or an account of `plain_acl.yml`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct User {
    pub name: String,
    pub(super) secret: Secret,
    /// The old secret during a rotation. It stays valid until the rotation is finished.
    pub(super) previous_secret: Option<Secret>,
    /// A super user has all rights, regardless of its policy.
    pub is_super: bool,
    pub enabled: bool,
    pub policy: Policy,
    pub limits: UserLimits,
    /// Clients at these addresses need no signature. Only `plain_acl.yml` has this.
    pub(super) unsigned_from: Addresses,
}

impl User {
    pub(crate) fn check_name(name: &str) -> Result<(), String> {
        if !(1..=NAME_BYTES_MAX).contains(&name.len()) || name.contains(|c: char| c.is_control() || c.is_whitespace()) {
            return Err(format!("a user name has 1 to {NAME_BYTES_MAX} bytes and no white space"));
        }
        Ok(())
    }

    /// An enabled user without rights.
    pub(super) fn new(name: &str, secret: Option<&str>) -> Result<User, String> {
        User::check_name(name)?;
        Ok(User {
            name: name.to_owned(),
            secret: checked_secret(secret.unwrap_or_default())?,
            previous_secret: None,
            is_super: false,
            enabled: true,
            policy: Policy::default(),
            limits: UserLimits::default(),
            unsigned_from: Addresses::default(),
        })
    }

    fn from_info(info: &UserInfo) -> Result<User, String> {
        let mut user = User::new(info.username.as_deref().unwrap_or_default(), info.password.as_deref())?;
        user.apply_settings(info)?;
        Ok(user)
    }

    fn apply_settings(&mut self, info: &UserInfo) -> Result<(), String> {
        let flag = |text: &Option<String>, [yes, no]: [&str; 2]| match text.as_deref().unwrap_or_default() {
            "" => Ok(None),
            text if text.eq_ignore_ascii_case(yes) => Ok(Some(true)),
            text if text.eq_ignore_ascii_case(no) => Ok(Some(false)),
            text => Err(format!("`{}` is neither {yes} nor {no}", shown(text))),
        };
        self.is_super = flag(&info.user_type, ["Super", "Normal"])?.unwrap_or(self.is_super);
        self.enabled = flag(&info.user_status, ["enable", "disable"])?.unwrap_or(self.enabled);
        self.limits = self.limits.changed_by(info.limits)?;
        if self.is_super && !self.limits.is_empty() {
            return Err("a super user can have no limits".to_owned());
        }
        Ok(())
    }

    /// The user's valid secrets: one, or two during a rotation.
    pub(crate) fn secrets(&self) -> impl Iterator<Item = &Secret> {
        std::iter::once(&self.secret).chain(&self.previous_secret)
    }

    /// The user in the format of responses, without its secret.
    pub(crate) fn info(&self) -> UserInfo {
        UserInfo {
            limits: self.limits,
            password: None,
            rotating: self.previous_secret.is_some(),
            user_status: Some(if self.enabled { "enable" } else { "disable" }.to_owned()),
            user_type: Some(if self.is_super { "Super" } else { "Normal" }.to_owned()),
            username: Some(self.name.clone()),
        }
    }

    /// The user in the format of responses, with its secret. During a rotation, that is the new secret.
    pub(crate) fn info_with_secret(&self) -> UserInfo {
        UserInfo { password: Some(self.secret.reveal().to_owned()), ..self.info() }
    }

    /// The entries whose resource contains `filter`; `None` if there are none.
    pub(crate) fn acl(&self, filter: &str) -> Option<AclInfo> {
        let policies = self.policy.infos(|entry| entry.resource.to_string().contains(filter));
        (!policies.is_empty()).then(|| AclInfo { policies, subject: Some(format!("User:{}", self.name)) })
    }
}

fn checked_secret(text: &str) -> Result<Secret, String> {
    if text.trim().is_empty() || text.len() > SECRET_BYTES_MAX {
        return Err(format!("a secret has 1 to {SECRET_BYTES_MAX} bytes"));
    }
    Ok(Secret::new(text))
}

/// Extracts the user name from a subject of the form `User:NAME`.
pub(crate) fn subject_user(subject: &str) -> Result<&str, String> {
    let name = subject.split_once(':').filter(|(kind, _)| kind.eq_ignore_ascii_case("User")).map(|(_, name)| name);
    name.ok_or_else(|| format!("`{}` is not a subject; use User:NAME", shown(subject)))
}

/// All users of a broker. Changes are idempotent, because `mqadmin` sends each to the master and to every slave, which
/// forwards it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Table {
    /// A random number that each change replaces, so that a slave can tell whether it has its master's table.
    pub revision: i64,
    /// The name that `initAuthenticationUser` has created. It is kept so that a restart does not undo that user's
    /// deletion.
    initial_user: Option<String>,
    pub users: BTreeMap<String, Arc<User>>,
    /// Whether the store is new, and has only the users from the broker's settings. None of them is served until it is
    /// known whether the cluster has its own user table, which may have revoked them.
    pub is_provisional: bool,
}

impl Table {
    /// Creates a user. Repeating the same request succeeds. Here and below, `by_super` says whether the caller is a
    /// super user.
    pub(crate) fn create_user(&mut self, info: &UserInfo, by_super: bool) -> Result<(), ChangeError> {
        let user = User::from_info(info)?;
        let Some(known) = self.users.get(&user.name) else { return self.put(user, by_super) };
        // Only a super user may repeat a super user's creation. Otherwise the result would confirm a guessed secret.
        let is_repeat = (by_super || !known.is_super)
            && (&known.secret, known.is_super, known.enabled) == (&user.secret, user.is_super, user.enabled)
            && (user.limits.is_empty() || user.limits == known.limits);
        if is_repeat { Ok(()) } else { Err(ChangeError::Exists(user.name)) }
    }

    /// Updates the fields that are set in `info`. A new secret replaces all earlier ones at once.
    pub(crate) fn update_user(&mut self, info: &UserInfo, by_super: bool) -> Result<(), ChangeError> {
        let mut user = self.copy_of(info.username.as_deref().unwrap_or_default())?;
        user.apply_settings(info)?;
        if let Some(secret) = info.password.as_deref().filter(|secret| !secret.is_empty()) {
            user.secret = checked_secret(secret)?;
            user.previous_secret = None;
        }
        self.put(user, by_super)
    }

    /// Starts a rotation to the secret in `info`, and keeps the current one valid. If `info` has no secret, finishes
    /// the rotation by dropping the old one.
    pub(crate) fn rotate_secret(&mut self, info: &UserInfo, by_super: bool) -> Result<(), ChangeError> {
        let mut user = self.copy_of(info.username.as_deref().unwrap_or_default())?;
        if user.is_super && !by_super {
            return Err(ChangeError::NeedsSuper);
        }
        match info.password.as_deref().map(checked_secret).transpose()? {
            None => user.previous_secret = None,
            Some(secret) if secret == user.secret => {}
            Some(_) if user.previous_secret.is_some() => {
                return Err(format!("user `{}` has two secrets already; finish that rotation first", user.name).into());
            }
            Some(secret) => user.previous_secret = Some(std::mem::replace(&mut user.secret, secret)),
        }
        self.put(user, by_super)
    }

    /// Deletes a user with its policy.
    pub(crate) fn delete_user(&mut self, name: &str, by_super: bool) -> Result<(), ChangeError> {
        self.check_replacement(name, None, by_super)?;
        self.users.remove(name);
        Ok(())
    }

    /// Adds entries to a user's policy. See [`Policy::put`].
    pub(crate) fn put_entries(&mut self, name: &str, entries: Vec<Entry>) -> Result<(), ChangeError> {
        let mut user = self.copy_of(name)?;
        user.policy.put(entries)?;
        self.put(user, true)
    }

    /// Deletes a user's entries for one policy type and resource, or all its entries if `resource` is `None`.
    pub(crate) fn delete_entries(
        &mut self,
        name: &str,
        policy: PolicyType,
        resource: Option<&str>,
    ) -> Result<(), ChangeError> {
        let mut user = self.copy_of(name)?;
        match resource {
            Some(resource) => user.policy.remove(policy, &resource.parse()?),
            None => user.policy = Policy::default(),
        }
        self.put(user, true)
    }

    /// Creates the super user of `initAuthenticationUser` once. Creates it again if no enabled super user is left, so
    /// that an operator can regain access.
    pub(crate) fn add_initial_user(&mut self, initial: &Credentials) -> Result<(), ChangeError> {
        let is_new = self.initial_user.replace(initial.user.clone()).as_ref() != Some(&initial.user);
        if is_new && !self.users.contains_key(&initial.user) || !self.has_super_besides("") {
            self.put(User { is_super: true, ..User::new(&initial.user, Some(initial.secret.reveal()))? }, true)?;
        }
        Ok(())
    }

    /// Adds the users of `other` that this table does not have yet.
    pub(crate) fn import(&mut self, other: &Table) -> Result<(), ChangeError> {
        for user in other.users.values() {
            if !self.users.contains_key(&user.name) {
                self.put(User { unsigned_from: Addresses::default(), ..User::clone(user) }, true)?;
            }
        }
        Ok(())
    }

    /// Copies the user `name` from `other`, or deletes it if `other` has no such user.
    pub(crate) fn copy_user(&mut self, name: &str, other: &Table) {
        match other.users.get(name) {
            Some(user) => self.users.insert(name.to_owned(), Arc::clone(user)),
            None => self.users.remove(name),
        };
    }

    /// Builds the table of an Apache broker from its responses to AUTH_LIST_USER (3005) and AUTH_LIST_ACL (3010).
    pub(crate) fn of_lists(users: &[UserInfo], acls: Vec<AclInfo>) -> Result<Table, ChangeError> {
        let mut table = Table::default();
        for user in users {
            table.create_user(user, true)?;
        }
        for mut acl in acls {
            // Drop the entries for namespaces. Apache's broker stores them, but no request needs one.
            for policy in &mut acl.policies {
                policy.entries.retain(|entry| !entry.resource.starts_with("Namespace:"));
            }
            table.put_entries(
                subject_user(acl.subject.as_deref().unwrap_or_default())?,
                Entry::parse_all(&acl.policies)?,
            )?;
        }
        Ok(table)
    }

    pub(super) fn put(&mut self, user: User, by_super: bool) -> Result<(), ChangeError> {
        self.check_replacement(&user.name, Some(&user), by_super)?;
        if self.users.len() >= USERS_MAX && !self.users.contains_key(&user.name) {
            return Err(format!("a broker has at most {USERS_MAX} users").into());
        }
        self.users.insert(user.name.clone(), Arc::new(user));
        Ok(())
    }

    fn check_replacement(&self, name: &str, new: Option<&User>, by_super: bool) -> Result<(), ChangeError> {
        let old = self.users.get(name).map(|user| &**user);
        if !by_super && old.iter().chain(&new).any(|user| user.is_super) {
            crate::sometimes!(
                new.is_none_or(|user| !user.is_super),
                "an ordinary user could not delete or demote a super user"
            );
            return Err(ChangeError::NeedsSuper);
        }
        let administers = |user: Option<&User>| user.is_some_and(|user| user.is_super && user.enabled);
        if administers(old) && !administers(new) && !self.has_super_besides(name) {
            crate::sometimes!("the last super user was kept");
            return Err(ChangeError::LastSuper);
        }
        Ok(())
    }

    fn has_super_besides(&self, name: &str) -> bool {
        self.users.values().any(|user| user.is_super && user.enabled && user.name != name)
    }

    fn copy_of(&self, name: &str) -> Result<User, ChangeError> {
        self.users.get(name).map(|user| User::clone(user)).ok_or_else(|| ChangeError::NoUser(name.to_owned()))
    }

    /// Encodes the table as the content of `access.json`, secrets included.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let stored = |user: &Arc<User>| StoredUser {
            info: UserInfo { password: Some(user.secret.reveal().to_owned()), rotating: false, ..user.info() },
            previous_password: user.previous_secret.as_ref().map(|secret| secret.reveal().to_owned()),
            policies: user.policy.infos(|_| true),
        };
        let revision = self.revision;
        let initial_user = self.initial_user.clone();
        let stored = Stored {
            revision,
            initial_user,
            users: self.users.values().map(stored).collect(),
            provisional: self.is_provisional,
        };
        serde_json::to_vec(&stored).expect("its keys are texts")
    }

    /// Decodes the content of `access.json`. The error text quotes nothing that could be a secret.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Table, String> {
        let malformed =
            |error: serde_json::Error| format!("malformed at line {}, column {}", error.line(), error.column());
        let Stored { revision, initial_user, users, provisional } = serde_json::from_slice(bytes).map_err(malformed)?;
        let read = |stored: &StoredUser| {
            let user = User {
                previous_secret: stored.previous_password.as_deref().map(checked_secret).transpose()?,
                policy: Policy::of(Entry::parse_all(&stored.policies)?)?,
                ..User::from_info(&stored.info)?
            };
            Ok((user.name.clone(), Arc::new(user)))
        };
        let users = users.iter().map(read).collect::<Result<_, String>>()?;
        Ok(Table { revision, initial_user, users, is_provisional: provisional })
    }
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Stored {
    revision: i64,
    initial_user: Option<String>,
    users: Vec<StoredUser>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    provisional: bool,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct StoredUser {
    #[serde(flatten)]
    info: UserInfo,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_password: Option<String>,
    policies: Vec<PolicyInfo>,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const FIXTURE: &[u8] = include_bytes!("../../tests/released/3/access.json");

    fn info(name: &str, secret: Option<&str>, user_type: &str) -> UserInfo {
        let username = Some(name.into());
        let password = secret.map(Into::into);
        let user_type = Some(user_type.into());
        UserInfo { username, password, user_type, ..UserInfo::default() }
    }

    #[test]
    fn the_released_file_is_read_whole() {
        let table = Table::decode(FIXTURE).unwrap();
        assert_eq!(table.encode(), FIXTURE.trim_ascii_end());
        assert_eq!(table.users["billing"].policy.entries().len(), 3);
    }

    #[test]
    fn super_users_are_protected() {
        let mut table = Table::default();
        assert_eq!(table.create_user(&info("root", Some("a"), "Super"), false), Err(ChangeError::NeedsSuper));
        table.create_user(&info("root", Some("a"), "Super"), true).unwrap();
        table.create_user(&info("bob", Some("b"), ""), false).unwrap();
        let before = table.clone();
        assert_eq!(table.update_user(&info("bob", None, "Super"), false), Err(ChangeError::NeedsSuper));
        assert_eq!(table.update_user(&info("root", Some("mine"), ""), false), Err(ChangeError::NeedsSuper));
        assert_eq!(table.rotate_secret(&info("root", Some("mine"), ""), false), Err(ChangeError::NeedsSuper));
        assert_eq!(table.update_user(&info("root", None, "Normal"), false), Err(ChangeError::NeedsSuper));
        assert_eq!(table.delete_user("root", false), Err(ChangeError::NeedsSuper));
        assert_eq!(table.delete_user("root", true), Err(ChangeError::LastSuper));
        assert_eq!(table.update_user(&info("root", None, "Normal"), true), Err(ChangeError::LastSuper));
        assert_eq!(table.create_user(&info("bob", Some("b"), ""), false), Ok(()), "a repeat");
        assert_eq!(table.create_user(&info("bob", Some("c"), ""), true), Err(ChangeError::Exists("bob".into())));
        assert_eq!(table, before);
    }

    #[test]
    fn a_reset_during_a_rotation_revokes_both_secrets() {
        let mut table = Table::default();
        table.create_user(&info("bob", Some("first"), ""), true).unwrap();
        table.rotate_secret(&info("bob", Some("second"), ""), true).unwrap();
        assert_eq!(table.users["bob"].secrets().count(), 2);
        table.update_user(&info("bob", Some("third"), ""), true).unwrap();
        assert_eq!(table.users["bob"].secrets().map(Secret::reveal).collect::<Vec<_>>(), ["third"]);
    }

    #[test]
    fn a_restart_does_not_bring_a_deleted_initial_user_back() {
        let mut table = Table::default();
        let initial = Credentials::new("admin", "first");
        table.add_initial_user(&initial).unwrap();
        table.update_user(&info("admin", Some("second"), ""), true).unwrap();
        table.add_initial_user(&initial).unwrap();
        assert_eq!(table.users["admin"].secret.reveal(), "second");
        table.create_user(&info("root", Some("a"), "Super"), true).unwrap();
        table.delete_user("admin", true).unwrap();
        table.add_initial_user(&initial).unwrap();
        assert_eq!(table.users.keys().collect::<Vec<_>>(), ["root"]);
    }

    #[test]
    fn an_invalid_setting_refuses_the_whole_change() {
        let bob = || info("bob", Some("b"), "");
        let mut table = Table::default();
        table.create_user(&bob(), true).unwrap();
        for wrong in [
            info("bob", Some("b"), "Admin"),
            UserInfo { user_status: Some("off".into()), ..bob() },
            UserInfo { limits: UserLimits { connections: Some(-1), ..UserLimits::default() }, ..bob() },
        ] {
            assert!(matches!(Table::default().create_user(&wrong, true), Err(ChangeError::Invalid(_))));
            assert!(matches!(table.update_user(&wrong, true), Err(ChangeError::Invalid(_))));
            assert!(matches!(Table::of_lists(&[wrong], Vec::new()), Err(ChangeError::Invalid(_))));
        }
    }

    proptest! {
        #[test]
        fn any_secret_survives_the_file(secret in r"\S.{0,40}") {
            let mut table = Table::default();
            table.create_user(&info("bob", Some(&secret), ""), true).unwrap();
            prop_assert_eq!(Table::decode(&table.encode()), Ok(table));
        }

        #[test]
        fn a_cut_file_is_an_error_without_secrets(cut in 0..FIXTURE.len() - 1) {
            prop_assert!(!Table::decode(&FIXTURE[..cut]).unwrap_err().contains("fixture"));
        }
    }
}
