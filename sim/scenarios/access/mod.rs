//! TLS, users and rights.

mod checker;
mod revocation;
mod stranger;
mod user;

use super::Subject;

pub const SUBJECT: Subject =
    Subject { name: "access", about: "TLS, users and rights", scenarios: &[(revocation::REVOCATION, 3)] };

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] =
    &["a promoted slave refused what its master had revoked", "a slave lacked a change of rights"];
