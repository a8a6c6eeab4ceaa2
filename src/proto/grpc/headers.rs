//! The headers of a call: who sends it, its deadline, and its signature.

use hmac::Mac;

use crate::env::{Credentials, Secret};
use crate::proto::remoting::Language;

pub(crate) const CLIENT_ID: &str = "x-mq-client-id";
pub(crate) const LANGUAGE: &str = "x-mq-language";
pub(crate) const DATE_TIME: &str = "x-mq-date-time";
pub(crate) const AUTHORIZATION: &str = "authorization";
pub(crate) const TIMEOUT: &str = "grpc-timeout";
pub(crate) const NAMESPACE: &str = "x-mq-namespace";
pub(crate) const ENCODING: &str = "grpc-encoding";
pub(crate) const ACCEPT_ENCODING: &str = "grpc-accept-encoding";
pub(crate) const GZIP: &str = "gzip";
pub(crate) const STATUS: &str = "grpc-status";
pub(crate) const MESSAGE: &str = "grpc-message";
pub(crate) const CONTENT_TYPE: &str = "application/grpc";

const SIGNATURE_LEN: usize = 20;

/// The headers of a call that a broker uses. One that is absent or not UTF-8 is empty.
#[derive(Default)]
pub(crate) struct Known<'a> {
    pub content_type: &'a str,
    pub client_id: &'a str,
    pub language: &'a str,
    pub date_time: &'a str,
    pub authorization: &'a str,
    pub timeout: &'a str,
    pub namespace: &'a str,
    pub encoding: &'a str,
}

impl<'a> Known<'a> {
    /// Collects the headers in one pass, which costs less than two look-ups by name.
    pub(crate) fn of(all: &'a http::HeaderMap) -> Known<'a> {
        let mut known = Known::default();
        for (name, value) in all {
            let place = match name.as_str() {
                "content-type" => &mut known.content_type,
                CLIENT_ID => &mut known.client_id,
                LANGUAGE => &mut known.language,
                DATE_TIME => &mut known.date_time,
                AUTHORIZATION => &mut known.authorization,
                TIMEOUT => &mut known.timeout,
                NAMESPACE => &mut known.namespace,
                ENCODING => &mut known.encoding,
                _ => continue,
            };
            if place.is_empty() {
                *place = std::str::from_utf8(value.as_bytes()).unwrap_or_default();
            }
        }
        known
    }
}

/// `grpc-timeout` in ms, rounded down.
pub(crate) fn timeout_ms(text: &str) -> Option<u64> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let number: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(number.saturating_mul(3_600_000)),
        "M" => Some(number.saturating_mul(60_000)),
        "S" => Some(number.saturating_mul(1000)),
        "m" => Some(number),
        "u" => Some(number / 1000),
        "n" => Some(number / 1_000_000),
        _ => None,
    }
}

/// `x-mq-language` as the remoting protocol names it.
pub(crate) fn language(text: &str) -> Language {
    match text {
        "GOLANG" => Language::Go,
        "DOT_NET" => Language::DotNet,
        // The Node.js SDK reports its language as HTTP.
        "HTTP" => Language::NodeJs,
        other => Language::from_text(other),
    }
}

/// A value for `grpc-message`: printable ASCII, the rest in percent encoding. Long texts are cut.
pub(crate) fn percent_encoded(text: &str) -> String {
    let encode = |byte: u8| match byte {
        b' '..=b'~' if byte != b'%' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text[..floor_boundary(text, 1024)].bytes().map(encode).collect()
}

fn floor_boundary(text: &str, max: usize) -> usize {
    (0..=max.min(text.len())).rfind(|at| text.is_char_boundary(*at)).unwrap_or(0)
}

/// Upper-case hexadecimal digits.
pub(crate) fn hex(bytes: &[u8]) -> String {
    let digit = |value: u8| char::from(b"0123456789ABCDEF"[usize::from(value)]);
    let mut text = String::with_capacity(2 * bytes.len());
    for byte in bytes {
        text.extend([digit(byte >> 4), digit(byte & 15)]);
    }
    text
}

/// A call that names a user. The signature covers only the text of `x-mq-date-time`, which SDKs write in local time, so its
/// age cannot be checked.
pub(crate) struct Signed<'a> {
    pub user: &'a str,
    signature: &'a str,
    date_time: &'a str,
}

impl<'a> Signed<'a> {
    /// Parses the `authorization` header. `None` for an anonymous call, which Python's SDK signs with an empty name.
    pub(crate) fn of(authorization: &'a str, date_time: &'a str) -> Option<Signed<'a>> {
        let (_algorithm, fields) = authorization.split_once(' ')?;
        let field = |name: &str| fields.split(',').find_map(|field| field.trim().strip_prefix(name));
        // Go and C++ append `/region/service`.
        let user = field("Credential=")?.split('/').next().filter(|user| !user.is_empty())?;
        Some(Signed { user, signature: field("Signature=").unwrap_or_default(), date_time })
    }

    /// Whether the call was signed with `secret`. The comparison takes constant time, so that its timing does not leak
    /// the signature.
    pub(crate) fn is_by(&self, secret: &Secret) -> bool {
        let digits = self.signature.as_bytes();
        if digits.len() != 2 * SIGNATURE_LEN {
            return false;
        }
        let value = |at: usize| char::from(digits[at]).to_digit(16).map(|value| value as u8);
        let mut signature = [0_u8; SIGNATURE_LEN];
        for (at, byte) in signature.iter_mut().enumerate() {
            let Some((high, low)) = value(2 * at).zip(value(2 * at + 1)) else { return false };
            *byte = high << 4 | low;
        }
        !self.date_time.is_empty() && secret.mac().chain_update(self.date_time).verify_slice(&signature).is_ok()
    }
}

/// The value of `authorization`.
pub(crate) fn authorization(Credentials { user, secret }: &Credentials, date_time: &str) -> String {
    let signature = hex(&secret.mac().chain_update(date_time).finalize().into_bytes());
    format!("MQv2-HMAC-SHA1 Credential={user}, SignedHeaders={DATE_TIME}, Signature={signature}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_hmac_sha1_of_the_date_in_either_case() {
        // RFC 2202, case 2.
        let secret = Secret::new("Jefe");
        let text = "what do ya want for nothing?";
        let header = "MQv2-HMAC-SHA1 Credential=jefe//Rocketmq, SignedHeaders=x-mq-date-time, \
                      Signature=effcdf6ae5eb2fa2d27416d5f184df9c259A7C79";
        let signed = Signed::of(header, text).unwrap();
        assert_eq!(signed.user, "jefe");
        assert!(signed.is_by(&secret) && !signed.is_by(&Secret::new("jefe")));
        assert!(!Signed::of(header, "another date").unwrap().is_by(&secret));
        assert!(Signed::of("MQv2-HMAC-SHA1 Credential=, Signature=00", text).is_none());
    }

    #[test]
    fn timeouts_have_six_units() {
        let all = ["2H", "2M", "2S", "2m", "2999u", "2999999n", "2", "S", "", "-2S", "2é"].map(timeout_ms);
        assert_eq!(all[..6], [7_200_000, 120_000, 2000, 2, 2, 2].map(Some));
        assert_eq!(all[6..], [None; 5]);
    }
}
