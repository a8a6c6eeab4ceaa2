//! Admin requests for a broker's object storage.

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::to_vec;
use crate::proto::remoting::{Command, own_request};
use crate::proto::tier::{TierOrder, TierStatus};

impl Admin {
    pub(crate) async fn tier_status(&self, address: &str) -> Result<TierStatus, Error> {
        read_body(&self.ask(address, Command::request(own_request::GET_TIER_STATUS)).await?)
    }

    /// Sends an order to a broker's object storage. Returns the status once the work has begun.
    pub(crate) async fn order_tier(&self, address: &str, order: TierOrder) -> Result<TierStatus, Error> {
        read_body(&self.ask(address, Command::request(own_request::ORDER_TIER).with_body(to_vec(&order))).await?)
    }
}
