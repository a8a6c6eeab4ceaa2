//! Encrypts the user table for copying it to another broker. The table holds secrets and the connection may lack TLS.
//! The key is derived from the inner credentials, which the cluster's servers share.

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;

use crate::env::Secret;

pub(crate) fn seal(secret: &Secret, mut content: Vec<u8>) -> Vec<u8> {
    // The nonce is derived from the content, so two different tables never share one.
    let digest = hmac::sign(&secret.derive("metaq user table nonce"), &content);
    let nonce: [u8; NONCE_LEN] = *digest.as_ref().first_chunk().expect("a digest is longer than a nonce");
    key(secret)
        .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut content)
        .expect("a table is far below the cipher's limit");
    [&nonce[..], &content].concat()
}

/// Decrypts the output of `seal`. Returns `None` if the secret is wrong or the bytes were changed.
pub(crate) fn open(secret: &Secret, sealed: &[u8]) -> Option<Vec<u8>> {
    let (nonce, encrypted) = sealed.split_first_chunk()?;
    let mut bytes = encrypted.to_vec();
    key(secret)
        .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), &mut bytes)
        .ok()
        .map(|content| content.to_vec())
}

fn key(secret: &Secret) -> LessSafeKey {
    let bytes = hmac::sign(&secret.derive("metaq user table key"), &[]);
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, bytes.as_ref()).expect("both have 256 bits"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_secret_opens_unchanged_bytes() {
        let secret = Secret::new("inner");
        let sealed = seal(&secret, b"password".to_vec());
        assert_eq!(open(&secret, &sealed).as_deref(), Some(&b"password"[..]));
        assert!(memchr::memmem::find(&sealed, b"password").is_none());
        assert_eq!(open(&Secret::new("other"), &sealed), None);
        for at in 0..sealed.len() {
            let mut changed = sealed.clone();
            changed[at] ^= 1;
            assert_eq!((open(&secret, &changed), open(&secret, &sealed[..at])), (None, None));
        }
    }
}
