//! Prints at start-up which security measures the server enforces.

use crate::cli::support::output::say;
use crate::config::security::{AccessConfig, SecurityConfig};

/// Prints the `enforced` line. `security` must include the keys of its `tls.config.file`. A NameServer has no `access`.
pub fn announce(security: &SecurityConfig, access: Option<&AccessConfig>) {
    let is_tls = security.mode() == "enforcing";
    let mut guards = match access {
        Some(access) => {
            vec![("logins", access.is_on()), ("rights", access.authorization_enabled || access.acl_enable)]
        }
        None => vec![("credentials for changes", security.has_inner_credentials())],
    };
    guards.push(("TLS", is_tls));
    if security.client_auth() != "none" {
        guards.push(("client certificates", is_tls && security.client_auth() == "require"));
    }
    let those = |wanted| guards.iter().filter(|(_, is_on)| *is_on == wanted).map(|(name, _)| *name).collect::<Vec<_>>();
    match (those(true).join(", ").as_str(), those(false).join(", ").as_str()) {
        ("", _) => say!("enforced    nothing: whoever reaches a port may do everything"),
        (on, "") => say!("enforced    {on}"),
        (on, off) => say!("enforced    {on}; not enforced: {off}"),
    }
}
