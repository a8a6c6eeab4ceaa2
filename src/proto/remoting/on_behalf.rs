//! The fields by which a server names the caller that it makes a request for.
//!
//! They are part of each request, so they pass through relays, and servers that do not know them ignore them.

use std::net::SocketAddr;

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::hmac;

use super::signature::ACCESS_KEY;
use super::{Command, Head};
use crate::env::{OnBehalf, Secret};

/// The caller's `IP:PORT`.
pub(crate) const CALLER_ADDRESS: &str = "callerAddr";
/// An HMAC of the request's code, that address and the user's name, under a key derived from the inner secret.
const CALLER_VOUCHER: &str = "callerVoucher";
/// Marks a request of the console or the HTTP API. Nobody vouches for it, so it may gain a client only little.
pub(super) const OF_CONSOLE: &str = "ofConsole";
const PURPOSE: &str = "metaq caller address";

impl Command {
    /// Names the caller of this request, which `user` signs afterwards.
    pub(crate) fn name_caller(&mut self, caller: &OnBehalf, user: Option<&str>) {
        self.remove_caller();
        self.ext.push(CALLER_ADDRESS, &caller.address.to_string());
        if let Some(inner) = &caller.inner {
            let statement = statement(self.code, caller.address, user);
            let voucher = hmac::sign(&inner.secret.derive(PURPOSE), statement.as_bytes());
            self.ext.push(CALLER_VOUCHER, &BASE64_STANDARD.encode(voucher));
        }
    }

    /// Like [`Command::name_caller`], for a visitor of the HTTP port.
    pub(crate) fn name_visitor(&mut self, visitor: &OnBehalf, user: Option<&str>) {
        self.name_caller(visitor, user);
        self.ext.push(OF_CONSOLE, "true");
    }

    /// Removes the caller's address and voucher. A voucher can be replayed like a signature, so no client may get one.
    pub(crate) fn remove_caller(&mut self) {
        if self.ext.get(CALLER_ADDRESS).is_some() {
            self.ext.retain(|name, _| ![CALLER_ADDRESS, CALLER_VOUCHER, OF_CONSOLE].contains(&name));
        }
    }
}

/// Whether this inner secret vouches that the request is made for a caller at `address`.
pub(crate) fn is_vouched(head: &Head<'_>, address: SocketAddr, inner: &Secret) -> bool {
    let voucher = head.ext.str(CALLER_VOUCHER).and_then(|text| BASE64_STANDARD.decode(text.as_bytes()).ok());
    voucher.is_some_and(|voucher| {
        let statement = statement(head.code, address, head.ext.str(ACCESS_KEY).as_deref());
        hmac::verify(&inner.derive(PURPOSE), statement.as_bytes(), &voucher).is_ok()
    })
}

fn statement(code: i32, address: SocketAddr, user: Option<&str>) -> String {
    format!("{code} {address} {}", user.unwrap_or_default())
}
