//! Fuzz checks for a bucket's catalog, and the names of its objects.

use crate::broker::tier::{self, Expiry, LogFacts};
use crate::env::Millis;
use crate::proto::tier::{Catalog, Change, Name};
use crate::store::tier::fuzzing::{change, sections};

const NOW: Millis = Millis(1_800_000_000_000);
const SEGMENT_SIZE: u64 = 16 << 10;

/// Sections that each hold a change of the journal. They are applied in order, and a master plans its work after each.
pub fn catalog(bytes: &[u8]) -> bool {
    if let Some(name) = std::str::from_utf8(bytes).ok().and_then(Name::parse) {
        assert_eq!(name.to_string().as_bytes(), bytes);
        return true;
    }
    let mut catalog = Catalog::default();
    for (number, content) in (1..).zip(sections(bytes)) {
        let Some(change) = change(content) else { return false };
        let log_end = number * SEGMENT_SIZE;
        catalog.apply(change, log_end);
        look_up(&catalog);
        plan(&catalog, log_end);
    }
    true
}

fn look_up(catalog: &Catalog) {
    for object in catalog.objects() {
        // No writer has a negative epoch, whose sign would read as a separator.
        let is_writable = !matches!(object.name, Name::Backup { epoch: ..0, .. });
        assert_eq!(Name::parse(&object.name.to_string()), is_writable.then_some(object.name));
    }
    for kept in catalog.queues.values() {
        assert!(catalog.ranges_from(kept.since).count() <= catalog.ranges.len());
    }
    catalog.uploaded_to();
}

fn plan(catalog: &Catalog, log_end: u64) {
    let log = LogFacts { min: SEGMENT_SIZE, safe: log_end, payload_end: log_end, segment_size: SEGMENT_SIZE };
    tier::range_to_cut(catalog, &log, NOW);
    tier::must_rewrite_state(catalog, &log, 0, log.min);
    tier::backup_start(catalog, &log);
    tier::outdated_backups(catalog, 24, NOW);
    tier::deletable(catalog, log.safe, NOW);
    tier::needed(catalog).for_each(drop);

    if let Some(mut expiry) = Expiry::plan(catalog, log_end, NOW, |_| tier::HOUR_MS) {
        for range in expiry.ranges.clone() {
            expiry.on_index(&range, None);
        }
        catalog.clone().apply(Change::Drop(expiry.finish()), log_end);
    }
}
