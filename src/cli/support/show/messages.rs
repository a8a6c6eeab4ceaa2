//! Chooses the columns for a list of messages, and shortens long bodies in tables.

use super::ListArgs;
use super::cell::shorten_bodies;
use crate::admin::messages::bodies::BodyArg;
use crate::admin::messages::records::Message;
use crate::admin::record::Listing;

/// Lists messages, without the optional columns that neither `body` nor any message needs.
pub fn message_listing(messages: Vec<Message>, body: BodyArg) -> Listing {
    let has = |field: fn(&Message) -> bool| messages.iter().any(field);
    let optional = [
        ("bodyTruncated", body.body_max.is_some()),
        ("state", has(|it| it.state.is_some())),
        ("cursor", has(|it| it.cursor.is_some())),
        ("due", has(|it| it.due.is_some())),
    ];
    optional
        .iter()
        .filter(|(_, is_used)| !is_used)
        .fold(messages.into(), |listing: Listing, (key, _)| listing.without(key))
}

/// [`message_listing`], with long bodies truncated if the output is a table.
pub fn message_table(messages: Vec<Message>, body: BodyArg, list: &ListArgs) -> Listing {
    let mut listing = message_listing(messages, body);
    if list.is_table() {
        shorten_bodies(&mut listing);
    }
    listing
}
