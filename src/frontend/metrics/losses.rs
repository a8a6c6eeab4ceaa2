//! Metrics of messages that end without delivery, or wait too long. Those of single consumer groups are in `clients.rs`.

use std::sync::atomic::Ordering;

use super::report::{Name, Report};
use crate::broker::admin::losses::Loss;
use crate::frontend::Backend;
use crate::store::parked;

const LOST: Name = ("metaq_lost_messages_total", "Messages that the broker has dropped, by cause.");
const LOST_RECENTLY: Name =
    ("metaq_recently_lost_messages", "Dropped messages by cause, until an hour after the last one.");
const GIVEN_UP: Name = ("metaq_given_up_messages_total", "Transactions given up.");
const UNDECIDED: Name = ("metaq_given_up_transactions", "Transactions that were given up, and are undecided.");
const OVERDUE: Name = ("metaq_overdue_transactions", "Transactions that are open after 15 back-checks.");
const HELD: Name =
    ("metaq_retention_held", "1 if the disk is filling, and unread or waiting messages hold its oldest segment.");
const CORRUPT: Name = ("metaq_corrupt_records", "Corrupt records that no other broker has.");
const QUARANTINED: Name = ("metaq_quarantined_files", "Truncated tails of the log in the folder parked.");

pub(super) fn add(report: &mut Report, Backend { node, log, half_messages, .. }: &Backend) {
    for loss in Loss::ALL {
        let labels = [("cause", loss.name())];
        report.counter(LOST, &labels, node.losses.total(loss) as f64);
        report.gauge(LOST_RECENTLY, &labels, node.losses.recent(loss, node.now()) as f64);
    }
    report.counter(GIVEN_UP, &[], half_messages.given_up.total.load(Ordering::Relaxed) as f64);
    if node.role.takes_writes() {
        report.gauge(OVERDUE, &[], half_messages.overdue() as f64);
        let blocker = log.store.holds.blockers().into_iter().next();
        let group = blocker.as_ref().and_then(|it| it.waiter.group()).unwrap_or_default();
        let topic = blocker.as_ref().map_or("", |it| &it.topic);
        report.gauge(HELD, &[("consumer_group", group), ("topic", topic)], f64::from(blocker.is_some()));
        report.gauge(UNDECIDED, &[], half_messages.given_up.undecided.load(Ordering::Relaxed) as f64);
    }
    report.gauge(CORRUPT, &[], log.store.lost_records() as f64);
    if let Ok(files) = parked::files(&*node.env.disk, log.store.root()) {
        report.gauge(QUARANTINED, &[], files.len() as f64);
    }
}
