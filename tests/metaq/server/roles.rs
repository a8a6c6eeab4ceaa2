//! Saved roles, addresses and registration.

mod addresses;
mod promotions;
mod running;
mod signals;

use crate::support::{Client, update_settings};

/// The response's remark.
async fn update(client: &Client, text: &str) -> Option<String> {
    client.get(update_settings(text)).await.remark
}
