//! Users and policies, as requests 3001 to 3010 carry them. `crate::access` checks the values.

use serde::{Deserialize, Serialize};

/// A user in requests and responses. The type does not implement `Debug`, which would print the secret.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UserInfo {
    /// metaq only.
    #[serde(skip_serializing_if = "UserLimits::is_empty")]
    pub limits: UserLimits,
    /// The secret. No response of metaq has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Only in responses of metaq: an older secret is still valid.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rotating: bool,
    /// `enable` or `disable`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_status: Option<String>,
    /// `Super` or `Normal`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_type: Option<String>,
    pub username: Option<String>,
}

/// A user's quotas at one replica group. In a request, 0 removes a limit, and an absent limit stays unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct UserLimits {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<i64>,
    /// Bytes a second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send_rate: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topics: Option<i64>,
}

impl UserLimits {
    pub(crate) fn is_empty(&self) -> bool {
        *self == UserLimits::default()
    }

    /// Returns these limits with the changes in `asked` applied. The error names the invalid limit.
    pub(crate) fn changed_by(self, asked: UserLimits) -> Result<UserLimits, String> {
        let one = |name: &str, old: Option<i64>, asked: Option<i64>, least: i64| match asked {
            None => Ok(old),
            Some(0) => Ok(None),
            Some(limit) if limit >= least => Ok(asked),
            Some(limit) => Err(format!("the limit `{name}` is {limit}; it must be at least {least}")),
        };
        Ok(UserLimits {
            connections: one("connections", self.connections, asked.connections, 1)?,
            send_rate: one("sendRate", self.send_rate, asked.send_rate, 1_000)?,
            topics: one("topics", self.topics, asked.topics, 1)?,
        })
    }

    /// The limits to send so that a user ends up with exactly these: absent ones become 0.
    #[cfg(feature = "operations")]
    pub(crate) fn replacing(self) -> UserLimits {
        let [connections, send_rate, topics] = [self.connections, self.send_rate, self.topics].map(|it| it.or(Some(0)));
        UserLimits { connections, send_rate, topics }
    }
}

/// The body of COPY_USERS.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UserCopy {
    /// The broker name to copy the users from.
    pub from: String,
    pub users: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct AclInfo {
    pub policies: Vec<PolicyInfo>,
    /// `User:NAME`.
    pub subject: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PolicyInfo {
    pub entries: Vec<EntryInfo>,
    /// `Custom`, which is the default, or `Default`.
    pub policy_type: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct EntryInfo {
    pub actions: Vec<String>,
    /// `Allow` or `Deny`.
    pub decision: String,
    pub resource: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source_ips: Option<Vec<String>>,
}
