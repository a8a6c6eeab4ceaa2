//! Headers of the requests for users and ACL policies.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// 3001 to 3004, and 70012.
    pub struct UserRequest<'a> {
        username: Option<Cow<'a, str>> = "username",
    }
}

ext_fields! {
    /// 3005.
    pub struct ListUsers<'a> {
        /// A part of the name.
        filter: Option<Cow<'a, str>> = "filter",
    }
}

ext_fields! {
    /// 3006 to 3009.
    pub struct AclRequest<'a> {
        /// `User:NAME`.
        subject: Option<Cow<'a, str>> = "subject",
        policy_type: Option<Cow<'a, str>> = "policyType",
        /// What 3008 deletes; all of the user's entries without it.
        resource: Option<Cow<'a, str>> = "resource",
    }
}

ext_fields! {
    /// 3010.
    pub struct ListAcls<'a> {
        subject_filter: Option<Cow<'a, str>> = "subjectFilter",
        resource_filter: Option<Cow<'a, str>> = "resourceFilter",
    }
}

ext_fields! {
    /// 70013. The response has the encrypted table as its body, or no body if nothing changed.
    pub struct WaitAccessChange {
        broker_id: i64 = "brokerId",
        /// Of the table that the slave has saved. Absent until the master has responded once.
        revision: Option<i64> = "revision",
    }
}

ext_fields! {
    /// 70014.
    pub struct CheckAccess<'a> {
        /// The `ip:port` that the request came from.
        peer: Cow<'a, str> = "peer",
    }
}
