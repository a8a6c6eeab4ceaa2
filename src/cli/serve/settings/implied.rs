//! Defaults that follow from another security setting, so that writing half of a protection does not leave it off.

use crate::actors::security::with_tls_file;
use crate::cli::support::layers::Layers;
use crate::cli::support::output::tell;
use crate::config::security::SecurityConfig;
use crate::env::real;

const ORIGIN: &str = "the default";

/// A broker that checks logins checks rights too, unless `authorizationEnabled` is written.
pub(super) fn rights(layers: &mut Layers) {
    let checks_logins = layers.last("authenticationEnabled").is_some_and(|value| value.eq_ignore_ascii_case("true"));
    if checks_logins && layers.last("authorizationEnabled").is_none() {
        tell!("note: rights are checked too; for logins alone, write authorizationEnabled=false");
        layers.fallback(ORIGIN, "authorizationEnabled", "true");
    }
}

/// A server that requires client certificates refuses plain text, unless its TLS mode is written.
pub(super) fn tls_mode(layers: &mut Layers) {
    let mut security = SecurityConfig::default();
    for (key, value) in layers.pairs().filter(|(key, _)| SecurityConfig::has(key)) {
        // Applying the layers reports a bad value, and the start a bad file.
        let _ = security.set(key, value);
    }
    let requires = with_tls_file(&real::env(), &security).is_ok_and(|security| security.client_auth() == "require");
    if requires && layers.last("tls.server.mode").or(layers.last("tlsMode")).is_none() {
        tell!(
            "note: plain text is refused, since client certificates are required; tls.server.mode=permissive admits it"
        );
        layers.fallback(ORIGIN, "tls.server.mode", "enforcing");
    }
}
