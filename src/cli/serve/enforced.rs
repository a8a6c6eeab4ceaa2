//! Prints at start-up which security measures the server enforces.

use crate::cli::support::output::say;
use crate::config::security::{AccessConfig, SecurityConfig};

/// Prints the `enforced` line. `security` must include the keys of its `tls.config.file`. A NameServer has no `access`.
pub fn announce(security: &SecurityConfig, access: Option<&AccessConfig>) {
    let is_tls = security.mode() == "enforcing";
    let mut measures = match access {
        Some(access) => {
            vec![("logins", access.is_on()), ("rights", access.authorization_enabled || access.acl_enable)]
        }
        None => vec![("credentials for changes", security.has_inner_credentials())],
    };
    measures.push(("TLS", is_tls));
    if security.client_auth() != "none" {
        measures.push(("client certificates", is_tls && security.client_auth() == "require"));
    }
    let names_where = |is_enforced| {
        measures.iter().filter(|(_, is_on)| *is_on == is_enforced).map(|(name, _)| *name).collect::<Vec<_>>()
    };
    match (names_where(true).join(", ").as_str(), names_where(false).join(", ").as_str()) {
        ("", _) => say!("enforced    nothing: whoever reaches a port may do everything"),
        (on, "") => say!("enforced    {on}"),
        (on, off) => say!("enforced    {on}; not enforced: {off}"),
    }
}
