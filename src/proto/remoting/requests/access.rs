//! Headers of the requests for users and ACL policies.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// Names the user to create, update, delete or get: AUTH_CREATE_USER (3001) to AUTH_GET_USER (3004), and
    /// ROTATE_SECRET (70012).
    pub struct UserRequest<'a> {
        username: Option<Cow<'a, str>> = "username",
    }
}

ext_fields! {
    /// AUTH_LIST_USER (3005): lists users.
    pub struct ListUsers<'a> {
        /// Lists only users whose name contains this text.
        filter: Option<Cow<'a, str>> = "filter",
    }
}

ext_fields! {
    /// Names the policy to create, update, delete or get: AUTH_CREATE_ACL (3006) to AUTH_GET_ACL (3009).
    pub struct AclRequest<'a> {
        /// `User:NAME`.
        subject: Option<Cow<'a, str>> = "subject",
        policy_type: Option<Cow<'a, str>> = "policyType",
        /// The resource whose entry AUTH_DELETE_ACL deletes. If absent, all of the user's entries are deleted.
        resource: Option<Cow<'a, str>> = "resource",
    }
}

ext_fields! {
    /// AUTH_LIST_ACL (3010): lists ACL policies.
    pub struct ListAcls<'a> {
        subject_filter: Option<Cow<'a, str>> = "subjectFilter",
        resource_filter: Option<Cow<'a, str>> = "resourceFilter",
    }
}

ext_fields! {
    /// WAIT_ACCESS_CHANGE (70013): a slave's long poll for changes of users and policies. The response has the
    /// encrypted table as its body, or no body if nothing changed.
    pub struct WaitAccessChange {
        broker_id: i64 = "brokerId",
        /// The revision of the table that the slave has saved. Absent until the master has responded once.
        revision: Option<i64> = "revision",
    }
}

ext_fields! {
    /// CHECK_ACCESS (70014): a NameServer has a broker authorize the signed request in the body.
    pub struct CheckAccess<'a> {
        /// The `ip:port` that the request came from.
        peer: Cow<'a, str> = "peer",
    }
}

ext_fields! {
    /// Marks CHECK_ACCESS (70014) when no master could check the request. A broker then checks it even if it has not yet
    /// heard from its replica group.
    pub lenient struct LastResort {
        is_set: bool = "lastResort" if present,
    }
}

ext_fields! {
    /// REPEAT_ACCESS_CHANGE (70022): a master replays a change of users at a slave. The other fields are the change's.
    pub lenient struct RepeatAccessChange {
        /// The code of the original request.
        code: Option<i32> = "change",
    }
}
