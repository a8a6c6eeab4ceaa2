//! Lists of messages.

use super::cell::shorten_bodies;
use super::ListArgs;
use crate::admin::messages::bodies::BodyArg;
use crate::admin::messages::records::Message;
use crate::admin::record::Listing;

/// With the columns that `body` asks for.
pub fn message_listing(messages: Vec<Message>, body: BodyArg) -> Listing {
    match body.body_max {
        Some(_) => messages.into(),
        None => Listing::from(messages).without("bodyTruncated"),
    }
}

/// The same with long bodies cut, if it is for eyes.
pub fn message_table(messages: Vec<Message>, body: BodyArg, list: &ListArgs) -> Listing {
    let mut listing = message_listing(messages, body);
    if list.is_table() {
        shorten_bodies(&mut listing);
    }
    listing
}
