//! Validates setting values beyond their types: addresses, paths, lengths and ranges.

use std::net::{IpAddr, Ipv4Addr};

use super::bucket_url::BucketUrl;
use super::rows;

/// The maximum length of a value, chosen so that all keys together fit in a settings file.
const VALUE_BYTES_MAX: usize = 16 << 10;
/// The longest path that Linux takes.
const PATH_BYTES_MAX: usize = 4095;
/// The longest host name in DNS. It also limits the values that are stored with every message.
const NAME_BYTES_MAX: usize = 253;

/// Whether the key names a file or folder.
pub(crate) fn is_path(key: &str) -> bool {
    rows::of(key).is_path
}

/// Validates the value of a supported key. The error is the reason.
pub(crate) fn check(key: &str, value: &str) -> Result<(), String> {
    let (key, value) = super::security::canonical(key, value);
    let bytes_max = match key {
        "regionId" | "msgTraceTopicName" => NAME_BYTES_MAX,
        _ if is_path(key) => PATH_BYTES_MAX,
        _ => VALUE_BYTES_MAX,
    };
    if value.len() > bytes_max {
        return Err(format!("it has {} bytes, and the limit is {bytes_max}", value.len()));
    }
    let value = value.trim();
    // A malformed `\u` escape is read as the replacement character.
    if value.contains(|c: char| (c.is_control() && (c != '\t' || is_path(key))) || c == char::REPLACEMENT_CHARACTER) {
        return Err("it contains a control character or a malformed escape; write a backslash as `\\\\`".to_owned());
    }
    let number = value.parse::<u64>().ok();
    if let Some(number) = number {
        rows::of(key).check_range(number)?;
    }
    let reason = match key {
        "storePathRootDir" | "kvConfigPath" | "configStorePath" if value.is_empty() => "a path is expected",
        "namesrvAddr" if !addresses(value).all(is_host_and_port) => "HOST:PORT is expected, several separated by `;`",
        "haMasterAddress" if !value.is_empty() && !is_host_and_port(value) => "HOST:PORT is expected",
        "serviceAddress" | "outsideAddress" if !value.is_empty() => {
            return reachable_address(value).map(drop).map_err(str::to_owned);
        }
        "bindAddress" if !is_host(value) => "an IP address or a host name is expected, without a port",
        "brokerIP1" | "brokerIP2" if !value.is_empty() && !is_host(value) => {
            "an IP address or a host name is expected, without a port"
        }
        "brokerIP1" | "brokerIP2" if ip(value).is_some_and(|ip| ip.is_unspecified()) => {
            "clients cannot connect to a wildcard address"
        }
        "metricsExporterType" if !["", "DISABLE", "PROM"].contains(&&*value.to_uppercase()) => {
            "DISABLE or PROM is expected; metaq has no other exporter"
        }
        "metricsPromExporterHost" if !value.is_empty() && !is_host(value) => {
            "an IP address or a host name is expected, without a port"
        }
        "defaultMessageRequestMode" if !["PULL", "POP"].contains(&&*value.to_uppercase()) => "PULL or POP is expected",
        "diskSpaceEnoughBytes" if number.is_none() && value != "auto" => "a number of bytes or `auto` is expected",
        "tieredStoreUrl" => return BucketUrl::parse(value).map(drop).map_err(str::to_owned),
        "tieredStoreRegion"
            if value.is_empty() || !value.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) =>
        {
            "letters, digits, `-` and `_` are expected"
        }
        "tieredStoreCredentialsSource" if !["file", "webIdentity", "container", "process"].contains(&value) => {
            "`file`, `webIdentity`, `container` or `process` is expected"
        }
        "tieredStoreEncryption" | "tieredStoreKmsKeyId" if !value.bytes().all(|byte| byte.is_ascii_graphic()) => {
            "one word is expected"
        }
        "tieredStoreProxy" if !value.is_empty() && !is_host_and_port(value) => "HOST:PORT is expected",
        "sessionThreads" if !is_thread_count(value) => THREAD_COUNT,
        _ => return super::security::check_value(key, value),
    };
    Err(reason.to_owned())
}

/// The error for an invalid `sessionThreads`.
pub(super) const THREAD_COUNT: &str = "a number from 1 to 256 or `auto` is expected";

pub(super) fn is_thread_count(value: &str) -> bool {
    value.trim() == "auto" || value.trim().parse::<u16>().is_ok_and(|count| (1..=256).contains(&count))
}

/// An additional check for run-time changes of listen addresses. The server binds them only at its next start, so a
/// request may save only an address that cannot fail then. A wildcard fails at a server without users.
pub(super) fn check_requested(key: &str, value: &str) -> Result<(), String> {
    let value = value.trim();
    let reason = match key {
        "metricsPromExporterHost" if value.is_empty() => return Ok(()),
        "bindAddress" | "metricsPromExporterHost" if !ip(value).is_some_and(|ip| ip.is_loopback()) => {
            "a request can only set a loopback address; set others in the settings file"
        }
        _ => return Ok(()),
    };
    Err(reason.to_owned())
}

/// A warning if a value is probably a mistake, such as one with quotes or a trailing comment. RocketMQ also takes these
/// literally.
pub(crate) fn doubt(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let has_drive = matches!(value.as_bytes(), [letter, b':', ..] if letter.is_ascii_alphabetic());
    Some(if [" #", "\t#", " //", " !"].iter().any(|comment| value.contains(comment)) {
        "a comment needs a line of its own; this one is part of the value"
    } else if value.starts_with(['"', '\'', '“', '‘']) {
        "the quotes are part of the value"
    } else if value.contains("${") || value.starts_with('$') {
        "variables are not expanded"
    } else if is_path(key) && value.starts_with('~') {
        "`~` is not expanded to the home folder"
    } else if is_path(key) && has_drive {
        "this Windows path is a relative path here"
    } else if is_path(key) && value.contains('=') {
        "a backslash at the end of a line joins the next line to it"
    } else {
        return None;
    })
}

/// The entries of a list of addresses.
pub(crate) fn addresses(list: &str) -> impl Iterator<Item = &str> {
    list.split([';', ',']).map(str::trim).filter(|address| !address.is_empty())
}

pub(super) fn is_host_and_port(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, port)| is_host(host) && port.parse::<u16>().is_ok_and(|port| port > 0))
}

/// Host and port of an address that clients are to connect to. The error is the reason.
pub(crate) fn reachable_address(address: &str) -> Result<(&str, u16), &'static str> {
    let parts = if is_host_and_port(address) { address.rsplit_once(':') } else { None };
    let (host, port) =
        parts.and_then(|(host, port)| Some((host, port.parse().ok()?))).ok_or("HOST:PORT is expected")?;
    if ip(host).is_some_and(|ip| ip.is_unspecified()) {
        Err("clients cannot connect to a wildcard address")
    } else if host.contains(':') && !host.starts_with('[') {
        Err("an IPv6 address needs brackets and a port, as in [fd00::5]:10911")
    } else {
        Ok((host, port))
    }
}

pub(crate) fn is_host(host: &str) -> bool {
    let is_name = (1..=NAME_BYTES_MAX).contains(&host.len())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let is_numeric = host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    match (is_name, is_numeric) {
        (true, true) => host.parse::<Ipv4Addr>().is_ok(),
        (true, false) => true,
        (false, _) => ip(host).is_some(),
    }
}

/// Parses an IP address. An IPv6 address may have brackets and a zone.
pub(crate) fn ip(host: &str) -> Option<IpAddr> {
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    bare.split_once('%').filter(|(ip, _)| ip.contains(':')).map_or(bare, |(ip, _)| ip).parse().ok()
}
