//! Users and policies, as requests 3001 to 3010 carry them. `crate::access` checks the values.

use serde::{Deserialize, Serialize};

/// It has no `Debug`, which would show the secret.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UserInfo {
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

/// The body of COPY_USERS.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UserCopy {
    /// A broker name.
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
