//! Finds the settings of a running broker that a request cannot change for good.

use super::promotion_record::PromotionRecord;
use crate::actors::state::Node;
use crate::broker::role::MASTER_ID;
use crate::config::pins::Pins;
use crate::config::shared;

/// The keys whose change would be undone: by the next start, or at a slave by its master.
pub(crate) fn pinned_settings(node: &Node) -> Pins {
    let settings = node.settings();
    let config = &settings.config;
    let mut pins = settings.stored.pins.0.clone();
    if pins.starts_as_slave && PromotionRecord::of(&node.env, config).read().is_some() {
        pins.retain(|key| key != "brokerRole" && key != "brokerId");
    }
    if let Some(member) = node.member() {
        // A member refuses to turn failover off in any case, and names the command for that.
        pins.retain(|key| key != "enableFailover");
        if node.role.broker_id() == MASTER_ID {
            pins.retain(|key| !shared::is_kept_by_group(key));
        } else {
            let of_group = member.group_settings.values();
            pins.add("the replica group", &Vec::from_iter(of_group.keys().map(String::as_str)));
        }
    }
    // These keys are refused for other reasons, which say more.
    pins.retain(|key| key != "brokerName" && !config.is_protected(key));
    pins
}
