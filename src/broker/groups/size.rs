//! Limits the size of a group's table entry, so that it fits the frame in which a slave or another master copies it.

use super::{GroupTable, GroupView};
use crate::broker::BrokerError;
use crate::proto::body::SubscriptionGroupConfig;
use crate::proto::pages::json_len;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// The most bytes of a group's settings in JSON. The defaults take about 400.
pub(super) const SETTINGS_BYTES_MAX: usize = 32 << 10;
/// The most topics that are forbidden to one group, and the most topics for which it stores a start position.
pub(super) const TOPICS_MAX: usize = 16_384;

/// Refuses settings that take more than `limit` bytes in JSON. Larger ones that an earlier release has stored can still
/// be changed, but may grow only to the next multiple of `limit`.
pub(super) fn check_settings(
    new: &SubscriptionGroupConfig,
    stored: Option<&SubscriptionGroupConfig>,
    limit: usize,
) -> Result<(), BrokerError> {
    let bytes = json_len(new);
    if bytes <= limit || stored.is_some_and(|stored| bytes <= json_len(stored).next_multiple_of(limit)) {
        return Ok(());
    }
    let what = format!("the settings of group {} take {bytes} bytes, and the limit is {limit}", new.group_name);
    Err(BrokerError::GroupConfig { what })
}

impl GroupTable {
    /// A group's size in bytes in one page of a paged response. Its name is a key in three JSON maps. Only two of
    /// them are counted here, because the paging code adds the key's length once itself.
    pub(super) fn row_bytes(&self, group: &GroupView) -> usize {
        2 * group.name.len() + json_len(&(&group.config, &group.forbidden, &group.history, self.starts.of(&group.name)))
    }

    pub(super) fn warn_if_too_large(&self, group: &GroupView) {
        let bytes = self.row_bytes(group);
        if bytes > MAX_FRAME_LEN {
            let group = &*group.name;
            tracing::warn!(group, bytes, "a group is too large for slaves to copy; shorten its settings, or delete it");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::GroupRules;
    use super::*;
    use crate::env::Millis;
    use crate::proto::body::group_history::{GroupStart, StoredGroups, TopicDeletion};
    use crate::proto::body::{SimpleSubscriptionData, SubscriptionGroupWrapper};
    use crate::proto::pages::{PAGE_BYTES, Paged};

    const WALL: Millis = Millis(1_700_000_000_000);

    fn table(stored: impl IntoIterator<Item = SubscriptionGroupConfig>) -> GroupTable {
        let subscription_group_table = stored.into_iter().map(|config| (config.group_name.clone(), config)).collect();
        let loaded = SubscriptionGroupWrapper { subscription_group_table, ..SubscriptionGroupWrapper::default() };
        GroupTable::new(GroupRules { auto_create: true, groups_max: 100 }, loaded, WALL, &mut Vec::new())
    }

    fn group(name: &str, bytes: usize) -> SubscriptionGroupConfig {
        let subscription = SimpleSubscriptionData { expression: "x".repeat(bytes), ..Default::default() };
        SubscriptionGroupConfig {
            subscription_data_set: Some(vec![subscription]),
            ..SubscriptionGroupConfig::new(name)
        }
    }

    #[test]
    fn large_settings_are_refused_unless_they_are_stored_or_another_masters() {
        let mut groups = table([group("old", 50_000)]);
        let mut update = |config| groups.update(vec![config], WALL, &mut Vec::new()).map_err(|it| it.to_string());
        assert_eq!(update(group("new", 30_000)), Ok(()));
        let refusal = update(group("new", 40_000)).unwrap_err();
        assert!(refusal.contains("group new") && refusal.contains("32768"), "{refusal}");
        assert!(update(group("old", 70_000)).is_err());
        assert_eq!(update(group("old", 50_001)), Ok(()));
        assert_eq!(groups.copy(group("theirs", 50_000), WALL, &mut Vec::new()), Ok(()));
    }

    #[test]
    fn large_stored_groups_reach_a_slave_in_pages_that_fit_a_frame() {
        let master = table(["shop1", "shop2", "shop3"].map(|name| group(name, 6 << 20)));
        assert!(master.delta(0).is_none());
        let mut copy = StoredGroups { data_version: master.version(), ..StoredGroups::default() };
        let mut after = None;
        loop {
            let (page, next) = master.page(after.as_deref(), PAGE_BYTES);
            assert!(page.subscription_group_table.keys().filter(|name| name.starts_with("shop")).count() <= 1);
            copy.append(page);
            let Some(key) = next else { break };
            after = Some(key);
        }
        assert!(copy == master.stored());
    }

    #[test]
    fn the_largest_row_fits_a_frame() {
        let topics = Vec::from_iter((0..=TOPICS_MAX).map(|number| format!("{number:0255}")));
        let mut groups = table([]);
        let forbidden = topics[..TOPICS_MAX].iter().map(|topic| (topic.clone(), 4)).collect();
        groups.put(group("g", SETTINGS_BYTES_MAX), forbidden);
        assert!(groups.set_readable("g", "one-more", Some(false), WALL, &mut Vec::new()).is_err());

        let deletion = Some(TopicDeletion { time: WALL, is_outlived: false });
        let start = GroupStart { time: WALL, log_end: u64::MAX, deletion, ..GroupStart::default() };
        let start = GroupStart { is_from_oldest: true, is_first: true, ignores_store_times: true, ..start };
        topics.iter().for_each(|topic| groups.begin("g", topic, start, usize::MAX, &mut Vec::new()));
        assert_eq!(groups.starts().count(), TOPICS_MAX);
        assert!(groups.row_bytes(groups.get("g").unwrap()) < MAX_FRAME_LEN * 3 / 4);
    }
}
