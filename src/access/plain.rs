//! RocketMQ 4's `plain_acl.yml` (ACL 1.0), mapped onto users and policies.

use std::sync::Arc;

use serde::Deserialize;

use super::{Actions, Entry, Kind, Policy, PolicyType, Resource, Table, User, shown};
use crate::config::encoding;
use crate::config::yaml::{self, YamlError};
use crate::proto::addresses::Addresses;
use crate::proto::message::{names, system};

/// The most keys, values and lists in one file: 100 for each user that a broker can have.
const VALUES_MAX: usize = 1_000_000;

/// The accounts and trusted addresses of all `plain_acl.yml` files together.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlainAcl {
    pub accounts: Arc<Table>,
    /// Clients at these addresses have all rights, without a signature.
    pub trusted: Addresses,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct File {
    global_white_remote_addresses: Option<Vec<Option<String>>>,
    accounts: Option<Vec<Account>>,
    /// Ignored. Apache's broker writes this key when `mqadmin` changes the file.
    #[serde(rename = "dataVersion")]
    _data_version: serde::de::IgnoredAny,
}

/// One account of the file. Unknown keys are errors, so that a misspelt key cannot drop a restriction.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Account {
    access_key: String,
    secret_key: Option<String>,
    white_remote_address: Option<String>,
    admin: Option<String>,
    default_topic_perm: Option<String>,
    default_group_perm: Option<String>,
    topic_perms: Option<Vec<String>>,
    group_perms: Option<Vec<String>>,
}

impl PlainAcl {
    /// Parses one file and adds its content. Returns warnings about lines that have no effect, or why the file is
    /// invalid. Neither contains a secret.
    pub(crate) fn add(&mut self, yaml: &[u8]) -> Result<Vec<String>, String> {
        let text = encoding::decode(yaml)?;
        let without_secrets = |mut error: YamlError| {
            if error.quotes_the_file {
                error.reason = "not YAML, or not a key or value of plain_acl.yml".to_owned();
            }
            error.to_string()
        };
        let file: File = yaml::read(&text, VALUES_MAX).map_err(without_secrets)?.unwrap_or_default();
        let address_lists =
            file.accounts.iter().flatten().filter_map(|account| account.white_remote_address.as_deref());
        Addresses::check_total(address_lists, text.len())?;
        let trusted = file.global_white_remote_addresses.into_iter().flatten().flatten();
        self.trusted = Addresses::of(&self.trusted.texts().into_iter().chain(trusted).collect::<Vec<_>>())?;
        let mut all = Vec::new();
        for (number, account) in (1..).zip(file.accounts.unwrap_or_default()) {
            let located = |reason: String| format!("account {number}: {reason}");
            let mut warnings = Vec::new();
            let user = account.user(&mut warnings).map_err(located)?;
            if !self.accounts.users.contains_key(&user.name) {
                Arc::make_mut(&mut self.accounts).put(user, true).map_err(|error| located(error.to_string()))?;
            } else {
                warnings.push("it has no effect: an earlier account has the same accessKey".to_owned());
            }
            all.extend(warnings.into_iter().map(located));
        }
        Ok(all)
    }
}

impl Account {
    fn user(&self, warnings: &mut Vec<String>) -> Result<User, String> {
        let is_super = match self.admin.as_deref().unwrap_or("false").to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" => true,
            "false" | "no" | "off" => false,
            _ => return Err("admin is neither true nor false".to_owned()),
        };
        let mut user = User::new(&self.access_key, self.secret_key.as_deref())?;
        user.unsigned_from = self.white_remote_address.as_deref().unwrap_or_default().parse()?;
        user.is_super = is_super;
        if !is_super {
            user.policy = Policy::of(self.entries(warnings)?)?;
        } else if [&self.topic_perms, &self.group_perms].into_iter().flatten().any(|lines| !lines.is_empty()) {
            warnings.push("topicPerms and groupPerms have no effect: `admin: true` allows everything".to_owned());
        }
        Ok(user)
    }

    fn entries(&self, warnings: &mut Vec<String>) -> Result<Vec<Entry>, String> {
        let mut entries = Vec::new();
        let mut add = |policy, resource, actions, allows| {
            if actions != Actions::NONE {
                entries.push(Entry { policy, resource, actions, from: Addresses::default(), allows });
            }
        };
        // In RocketMQ 4, every account may read cluster information and send traces.
        add(PolicyType::Default, Resource::Prefix(Kind::Cluster, String::new()), Actions::GET | Actions::LIST, true);
        add(PolicyType::Default, Resource::Exact(Kind::Topic, system::TRACE_TOPIC.to_owned()), Actions::PUB, true);
        for (kind, default, listed) in [
            (Kind::Topic, &self.default_topic_perm, &self.topic_perms),
            (Kind::Group, &self.default_group_perm, &self.group_perms),
        ] {
            let default = permission(default.as_deref().unwrap_or_default())?;
            add(PolicyType::Default, Resource::Prefix(kind, String::new()), default | Actions::LIST, true);
            for line in listed.iter().flatten() {
                let (name, text) =
                    line.split_once('=').ok_or_else(|| format!("`{}` is not NAME=PERMISSION", shown(line)))?;
                let name = name.trim();
                let allowed = permission(text)?;
                // These topics can be allowed by entries other than the default one, so they need an explicit Deny.
                let is_special = names::is_dlq_topic(name) || name == system::TRACE_TOPIC;
                let is_all_denied = allowed == Actions::NONE;
                // Use an exact name: `*` is not a wildcard in `plain_acl.yml`.
                if let Some(why) = Resource::Exact(kind, name.to_owned()).idle_reason() {
                    let restricts = if names::is_retry_topic(name) {
                        is_all_denied
                    } else {
                        default.without(allowed) != Actions::NONE || is_special && is_all_denied
                    };
                    if restricts {
                        return Err(format!("`{}` would have no effect: {why}", shown(line)));
                    }
                    warnings.push(format!("`{}` has no effect: {why}", shown(line)));
                    continue;
                }
                let resource: Resource = format!("{kind:?}:{name}").parse()?;
                let otherwise =
                    if is_special || is_all_denied { Actions::PUB | Actions::SUB | Actions::GET } else { default };
                add(PolicyType::Custom, resource.clone(), allowed, true);
                add(PolicyType::Custom, resource, otherwise.without(allowed), false);
            }
        }
        Ok(entries)
    }
}

/// Maps an ACL 1.0 permission to actions. Only `SUB` includes `Get`, because `Get` lets a user query messages.
fn permission(text: &str) -> Result<Actions, String> {
    match text.replace(' ', "").as_str() {
        "" | "DENY" => Ok(Actions::NONE),
        "PUB" => Ok(Actions::PUB),
        "SUB" => Ok(Actions::SUB | Actions::GET),
        "PUB|SUB" | "SUB|PUB" => Ok(Actions::PUB | Actions::SUB | Actions::GET),
        other => Err(format!("`{}` is not DENY, PUB, SUB or PUB|SUB", shown(other))),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::Right;
    use super::*;

    const FILE: &str = "\
# The shop's accounts
globalWhiteRemoteAddresses:
  - 10.1.0.*
accounts:
  - accessKey: shop
    secretKey: 0987654321
    whiteRemoteAddress:
    admin: false
    defaultTopicPerm: SUB
    defaultGroupPerm: DENY
    topicPerms: [Orders=PUB, Salaries=DENY, 'Both=PUB|SUB']
    groupPerms:
      - billing=SUB
  - accessKey: operator
    secretKey: 0987654321
    whiteRemoteAddress: 10.2.0.{1,2}
    admin: true
dataVersion:
  - counter: 3
    timestamp: 1700000000000
";

    fn parsed(yaml: &str) -> Result<PlainAcl, String> {
        let mut acl = PlainAcl::default();
        acl.add(yaml.as_bytes()).map(|_| acl)
    }

    #[test]
    fn a_listed_name_overrides_the_default() {
        let acl = parsed(FILE).unwrap();
        let shop = &acl.accounts.users["shop"];
        let operator = &acl.accounts.users["operator"];
        assert_eq!(shop.secret.reveal(), "0987654321", "a secret of digits is a text");
        assert!(operator.is_super && !shop.is_super && acl.trusted.contains([10, 1, 0, 9].into()));
        let allows = |kind, name: &str, actions| {
            shop.policy
                .decide(&Right { kind, name: Some(name.into()), actions }, None)
                .is_some_and(|entry| entry.allows)
        };
        for (kind, name, expected) in [
            (Kind::Topic, "Orders", [true, false]),
            (Kind::Topic, "Salaries", [false, false]),
            (Kind::Topic, "Both", [true, true]),
            (Kind::Topic, "Other", [false, true]),
            (Kind::Topic, system::TRACE_TOPIC, [true, true]),
            (Kind::Group, "billing", [false, true]),
            (Kind::Group, "other", [false, false]),
        ] {
            let read = Actions::SUB | Actions::GET;
            assert_eq!([allows(kind, name, Actions::PUB), allows(kind, name, read)], expected, "{name}");
            assert!(!allows(kind, name, Actions::CREATE | Actions::UPDATE | Actions::DELETE), "{name}");
        }
    }

    #[test]
    fn a_mistake_is_an_error_and_an_empty_file_has_no_accounts() {
        for (right, wrong) in
            [("topicPerms", "topicPerm"), ("=DENY", "=NONE"), ("=DENY", ""), ("10.1.0.*", "host"), ("true", "1")]
        {
            assert!(parsed(&FILE.replace(right, wrong)).is_err(), "{wrong}");
        }
        assert!(parsed("# nothing\n").unwrap().accounts.users.is_empty());
        let windows = format!("\u{feff}{}", FILE.replace('\n', "\r\n"));
        assert_eq!(parsed(&windows).unwrap().accounts, parsed(FILE).unwrap().accounts);
    }

    #[test]
    fn aliases_are_read_up_to_a_bound() {
        let file = |accounts: usize| {
            let first =
                format!("accounts:\n- {{accessKey: a, secretKey: s, topicPerms: &p [{}]}}\n", "T=PUB,".repeat(1000));
            let others =
                (1..accounts).map(|number| format!("- {{accessKey: a{number}, secretKey: s, topicPerms: *p}}\n"));
            first + &others.collect::<String>()
        };
        assert_eq!(parsed(&file(3)).unwrap().accounts.users.len(), 3);
        assert!(parsed(&file(9000)).unwrap_err().contains("aliases"));
        assert!(parsed(&format!("dataVersion: {}", "[ ']',".repeat(20_000))).unwrap_err().contains("nested"));
    }

    #[test]
    fn a_long_list_is_not_read_to_its_end() {
        let error = parsed(&format!("accounts: [{}]", "{},".repeat(100_000))).unwrap_err();
        assert!(error.starts_with("line 1") && error.contains("`accessKey` is missing"), "{error}");
        let error = crate::config::yaml::read::<Vec<String>>("[a, b, c]", 3).unwrap_err();
        assert!(error.reason.contains("too many values"), "{error}");
    }

    #[test]
    fn a_line_without_effect_is_an_error_if_it_would_restrict_and_else_a_warning() {
        for (default, line, restricts) in [
            ("SUB", "Pay*=PUB", true),
            ("SUB", "Pay*=PUB|SUB", false),
            ("DENY", "Pay*=DENY", false),
            // A right on the group opens its retry topic and its dead letters, whatever the default is.
            ("DENY", "%RETRY%g=DENY", true),
            ("SUB", "%RETRY%g=PUB", false),
            ("DENY", "%DLQ%pay*=DENY", true),
            ("DENY", "%DLQ%pay*=SUB", false),
        ] {
            let account = format!("accessKey: a, secretKey: s, defaultTopicPerm: {default}, topicPerms: ['{line}']");
            let added = PlainAcl::default().add(format!("accounts:\n- {{{account}}}\n").as_bytes());
            let warnings = added.map(|warnings| warnings.len()).ok();
            assert_eq!(warnings, if restricts { None } else { Some(1) }, "{line} with the default {default}");
        }
    }

    proptest! {
        #[test]
        fn no_error_about_a_damaged_file_shows_a_secret(at in 0..FILE.len(), len in 0..4usize, text in r"[ -~\n]{0,2}") {
            let damaged = [&FILE[..at], &text, &FILE[FILE.len().min(at + len)..]].concat();
            prop_assert!(!parsed(&damaged).err().unwrap_or_default().contains("7654"));
        }
    }
}
