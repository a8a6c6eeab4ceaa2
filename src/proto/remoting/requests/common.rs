//! Fields that any request may carry.

use std::borrow::Cow;

use super::fields::ext_fields;
use crate::proto::remoting::on_behalf::{CALLER_ADDRESS, OF_CONSOLE};

ext_fields! {
    /// The credentials of a signed request. The C++ client sends the fields empty when it has no credentials, which
    /// counts as absent.
    pub struct Credentials<'a> {
        access_key: Option<Cow<'a, str>> = "AccessKey",
        /// Base64 of an HMAC-SHA1 over the other fields and the body.
        signature: Option<Cow<'a, str>> = "Signature",
        security_token: Option<Cow<'a, str>> = "SecurityToken",
    }
}

ext_fields! {
    /// How a request is to be routed.
    pub struct Routing<'a> {
        broker_name: Option<Cow<'a, str>> = "bname",
        namespace: Option<Cow<'a, str>> = "ns",
        namespaced: Option<bool> = "nsd",
        oneway: Option<bool> = "oway",
        /// Whether a static topic's queue is meant.
        logical: Option<bool> = "lo",
    }
}

ext_fields! {
    /// What a request is about, for code that does not decode its whole header.
    pub lenient struct About<'a> {
        topic: Option<Cow<'a, str>> = "topic",
        group: Option<Cow<'a, str>> = "group",
        queue_id: Option<i32> = "queueId",
        broker_name: Option<Cow<'a, str>> = "brokerName",
        broker_id: Option<i64> = "brokerId",
    }
}

ext_fields! {
    /// The namespace of the client that sends a request.
    pub lenient struct ClientNamespace<'a> {
        name: Option<Cow<'a, str>> = "ns",
    }
}

ext_fields! {
    /// The caller that a server makes a request for.
    pub lenient struct CallerAddress<'a> {
        /// `IP:PORT`. It proves nothing without a voucher.
        address: Option<Cow<'a, str>> = CALLER_ADDRESS,
    }
}

ext_fields! {
    /// Marks a request of the console or the HTTP API.
    pub lenient struct OfConsole {
        is_set: bool = OF_CONSOLE if present,
    }
}

ext_fields! {
    /// Marks a request that another broker has forwarded. Such a request takes no second hop.
    pub lenient struct PassedOn {
        is_set: bool = "passedOn" if present,
    }
}

ext_fields! {
    /// Why a request was refused.
    pub lenient struct ErrorReason<'a> {
        /// The name of a [`Reason`](crate::proto::remoting::Reason).
        name: Option<Cow<'a, str>> = "reason",
    }
}

ext_fields! {
    /// Marks the response to a change that was not recorded, or whose entry has not reached all replicas.
    pub struct Unrecorded {
        is_set: bool = "unrecorded",
    }
}
