//! TLS, users and rights.

mod checker;
mod revocation;
mod stranger;
mod user;

use super::Subject;

pub const SUBJECT: Subject =
    Subject { name: "access", about: "TLS, users and rights", scenarios: &[(revocation::REVOCATION, 3)] };
