//! RocketMQ's request signature: HMAC-SHA1 over the values of the ext fields, sorted by name, and the body.

use std::borrow::Cow;
use std::cell::RefCell;

use base64::prelude::{BASE64_STANDARD, Engine};
use hmac::Mac;
use smallvec::SmallVec;

use super::{Command, ExtFields, Text, version};
use crate::env::{Credentials, Secret};

pub(crate) const ACCESS_KEY: &str = "AccessKey";
pub(crate) const SIGNATURE: &str = "Signature";
/// An ext field that the Go client sends without signing it.
const SECURITY_TOKEN: &str = "SecurityToken";
/// An ext field that Java clients up to 4.9.3 send without signing it.
const UNIQUE_KEY_QUERY: &str = "_UNIQUE_KEY_QUERY";
const SIGNATURE_LEN: usize = 20;

thread_local! {
    /// Reused buffers: the current request's concatenated field values, and one unescaped value.
    static SCRATCH: RefCell<(Vec<u8>, String)> = const { RefCell::new((Vec::new(), String::new())) };
}

/// A request that names a user.
pub(crate) struct Signed<'a> {
    pub user: Cow<'a, str>,
    ext: &'a ExtFields<'a>,
    body: &'a [u8],
    version: i32,
}

impl<'a> Signed<'a> {
    /// Reads the user's name from `AccessKey`. `None` for an anonymous request, in which the C++ client sends an empty
    /// name.
    pub(crate) fn of(ext: &'a ExtFields<'a>, body: &'a [u8], version: i32) -> Option<Signed<'a>> {
        let user = ext.str(ACCESS_KEY).filter(|user| !user.is_empty())?;
        Some(Signed { user, ext, body, version })
    }

    /// Whether the request was signed with `secret`. The comparison takes constant time, so that its timing does not
    /// leak the signature.
    pub(crate) fn is_by(&self, secret: &Secret) -> bool {
        // The decoder wants room for whole groups of three bytes.
        let mut signature = [0; SIGNATURE_LEN + 1];
        let text = self.ext.str(SIGNATURE).unwrap_or_default();
        if BASE64_STANDARD.decode_slice(text.as_bytes(), &mut signature) != Ok(SIGNATURE_LEN) {
            return false;
        }
        let fits = |unsigned: Option<&str>| {
            let fields = self.ext.iter().map(|field| (field.name.str(), field.value));
            mac(secret, fields, unsigned, self.body).verify_slice(&signature[..SIGNATURE_LEN]).is_ok()
        };
        let fits_without = |name: &str| self.ext.get(name).is_some() && fits(Some(name));
        fits(None) || fits_without(SECURITY_TOKEN) || self.version <= version::V4_9_3 && fits_without(UNIQUE_KEY_QUERY)
    }
}

impl Command {
    /// Signs this request, as brokers with access control require. Sign last: the signature covers all fields and the body.
    pub fn signed(mut self, credentials: &Credentials) -> Command {
        let body = std::mem::take(&mut self.body);
        self.sign(credentials, &body);
        self.with_body(body)
    }

    /// [`Command::signed`] for a request that is sent with this `body`.
    pub(crate) fn sign(&mut self, credentials: &Credentials, body: &[u8]) {
        self.remove_signature();
        self.ext.push(ACCESS_KEY, &credentials.user);
        let fields = self.ext.iter().map(|(name, value)| (name.into(), Some(Text::plain(value))));
        let signature = signature_of(&credentials.secret, fields, body);
        self.ext.push(SIGNATURE, &signature);
    }

    /// Removes the signature and its credential fields. A signed request can be replayed, so this must precede
    /// forwarding it to a client.
    pub(crate) fn remove_signature(&mut self) {
        let signs = |name: &str| [ACCESS_KEY, SIGNATURE, SECURITY_TOKEN].contains(&name);
        if self.ext.iter().any(|(name, _)| signs(name)) {
            self.ext.retain(|name, _| !signs(name));
        }
    }
}

/// The value of `Signature` for a request with these fields, `AccessKey` among them.
pub(crate) fn signature_of<'a>(
    secret: &Secret,
    fields: impl Iterator<Item = (Cow<'a, str>, Option<Text<'a>>)>,
    body: &[u8],
) -> String {
    BASE64_STANDARD.encode(mac(secret, fields, None, body).finalize().into_bytes())
}

fn mac<'a>(
    secret: &Secret,
    fields: impl Iterator<Item = (Cow<'a, str>, Option<Text<'a>>)>,
    unsigned: Option<&str>,
    body: &[u8],
) -> impl Mac {
    // Java adds the zone fields after signing.
    let is_signed = |name: &str| !matches!(name, SIGNATURE | "__ZONE_NAME" | "__ZONE_MODE") && unsigned != Some(name);
    let mut fields: SmallVec<_, 20> = fields.filter(|(name, _)| is_signed(name)).collect();
    // Stable, so that the last of a repeated name stays last: that is the one a handler reads.
    fields.sort_by(|(left, _), (right, _)| left.bytes().cmp(right.bytes()));
    let mut mac = secret.mac();
    SCRATCH.with_borrow_mut(|(values, unescaped)| {
        values.clear();
        for repeated in fields.chunk_by(|(left, _), (right, _)| left.bytes().eq(right.bytes())) {
            if let Some((_, Some(value))) = repeated.last() {
                values.extend_from_slice(value.str_in(unescaped).as_bytes());
            }
        }
        mac.update(values);
    });
    mac.update(body);
    mac
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{Head, Serialization, frame};
    use super::*;

    fn is_by(bytes: &[u8], secret: &str) -> bool {
        let frame = frame::next(bytes).unwrap().unwrap();
        let head = Head::parse(frame.serialization, frame.header).unwrap();
        Signed::of(&head.ext, frame.body, head.version).is_some_and(|signed| signed.is_by(&Secret::new(secret)))
    }

    fn passes(command: &Command, serialization: Serialization) -> bool {
        let mut bytes = Vec::new();
        command.encode(serialization, &mut bytes).unwrap();
        is_by(&bytes, "secret")
    }

    #[test]
    fn apaches_signature_is_ours() {
        let text = include_str!("../../../tests/vectors/wire/21_send_message_v2_request_acl_json.hex");
        let digits: Vec<u8> = text.chars().filter_map(|digit| digit.to_digit(16)).map(|digit| digit as u8).collect();
        let bytes: Vec<u8> = digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect();
        assert!(is_by(&bytes, "SKdemo12345678") && !is_by(&bytes, "SKdemo12345679"));
        let command = Command::decode(&frame::next(&bytes).unwrap().unwrap()).unwrap();
        let again = command.signed(&Credentials::new("AKdemo", "SKdemo12345678"));
        assert_eq!(again.ext(SIGNATURE), Some("GaM21bu47vt+xAdNi2eBtbypQes="));
    }

    #[test]
    fn only_the_fields_that_clients_add_late_may_be_unsigned() {
        let signed = Command::request(12).with("topic", "T").signed(&Credentials::new("alice", "secret"));
        for (version, name, expected) in [
            (version::CURRENT, "__ZONE_NAME", true),
            (version::CURRENT, SECURITY_TOKEN, true),
            (version::V4_9_3, UNIQUE_KEY_QUERY, true),
            (version::CURRENT, UNIQUE_KEY_QUERY, false),
            (version::V4_9_3, "topic", false),
        ] {
            let command = Command { version, ..signed.clone() }.with(name, "true");
            assert_eq!(passes(&command, Serialization::Json), expected, "{name} in version {version}");
        }
    }

    proptest! {
        #[test]
        fn a_signature_covers_every_field_and_the_body(
            fields in prop::collection::btree_map("[a-zA-Z]{1,6}", any::<String>(), 1..24),
            body: Vec<u8>,
            changed: prop::sample::Index,
        ) {
            let mut command = Command::request(10).with_body(body);
            command.ext.extend(fields.iter().rev());
            let signed = command.signed(&Credentials::new("alice", "secret"));
            let (name, value) = fields.iter().nth(changed.index(fields.len())).unwrap();
            let mut other_field = signed.clone();
            let mut other_body = signed.clone();
            other_field.ext.set(name, &format!("{value}x"));
            other_body.body.push(0);
            for serialization in [Serialization::Json, Serialization::RocketMq] {
                prop_assert!(passes(&signed, serialization));
                prop_assert!(!passes(&other_field, serialization) && !passes(&other_body, serialization));
            }
        }
    }
}
