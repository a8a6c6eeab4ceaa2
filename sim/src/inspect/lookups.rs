//! Checks that a message that can be pulled can also be looked up by key, by id and by time.

use crate::checkers::Violation;

/// The name of the lookup checker. Disks that a fault has corrupted are exempt.
/// INV-IDX-1.
pub const LOOKED_UP: &str = "what is stored can be looked up";

/// A message as a broker has returned it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The queue offset.
    pub offset: u64,
    /// The position in the commit log.
    pub position: u64,
    /// The store time in milliseconds.
    pub stored: i64,
    /// The values of the properties `UNIQ_KEY` and `KEYS`.
    pub keys: Vec<String>,
}

/// The results of looking up one record at a broker: by pull, by key, by id and by time.
#[derive(Clone, Debug)]
pub struct Sight {
    /// The record as it was pulled.
    pub record: Record,
    /// The store time of the previous record in the queue, if that was pulled too.
    pub stored_before: Option<i64>,
    /// The results of a query for each of the record's keys.
    pub by_keys: Vec<Vec<Record>>,
    /// The result of a lookup by the record's offset message id.
    pub by_id: Option<Record>,
    /// The result of a search for the first offset at or after the record's store time.
    pub first_since: u64,
    /// The result of a search for the last offset before the record's store time.
    pub last_before: u64,
}

/// Checks successive message lookups at one broker process.
#[derive(Default)]
pub struct Lookups {
    /// The log position of the last record that was found by all its keys. The index is built in log order, and may be
    /// far behind.
    indexed: Option<u64>,
}

impl Lookups {
    /// Checks the lookup results of one record. Returns false if the record may just not be indexed yet.
    ///
    /// # Errors
    /// If a result does not agree with the pull, or the index has skipped or lost the record.
    pub fn look(&mut self, sight: &Sight) -> Result<bool, Violation> {
        let wrong = |finding: String| Violation::new(LOOKED_UP, format!("{:?}: {finding}", sight.record));
        let record = &sight.record;
        if sight.by_id.as_ref() != Some(record) {
            return Err(wrong(format!("its id leads to {:?}", sight.by_id)));
        }
        by_time(sight).map_err(wrong)?;
        let mut is_indexed = true;
        for (key, found) in record.keys.iter().zip(&sight.by_keys) {
            if let Some(other) = found.iter().find(|other| !other.keys.contains(key)) {
                return Err(wrong(format!("the key {key} leads to {other:?}")));
            }
            is_indexed &= found.contains(record);
            if let Some(indexed) = self.indexed.filter(|indexed| !is_indexed && record.position <= *indexed) {
                return Err(wrong(format!("the key {key} does not lead to it, and the index has got to {indexed}")));
            }
        }
        if is_indexed && !record.keys.is_empty() {
            self.indexed = self.indexed.max(Some(record.position));
        }
        Ok(is_indexed)
    }
}

fn by_time(Sight { record, stored_before, first_since, last_before, .. }: &Sight) -> Result<(), String> {
    let agrees = match *stored_before {
        Some(before) if before > record.stored => return Err(format!("the one before it was stored at {before}")),
        Some(before) if before < record.stored => (*first_since, last_before + 1) == (record.offset, record.offset),
        Some(_) => *first_since < record.offset && last_before <= first_since,
        None => *first_since <= record.offset && last_before <= first_since,
    };
    let finding = || format!("{first_since} is said to be the first since its time, {last_before} the last before");
    agrees.then_some(()).ok_or_else(finding)
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// The lookup results of a correct broker, with one `change`. The record at offset n has the log position 100 n and
    /// the store time 10 n.
    fn sight(offset: u64, change: fn(&mut Sight)) -> Sight {
        let keys = vec![format!("unique-{offset}"), "shared".to_owned()];
        let record = Record { offset, position: offset * 100, stored: offset as i64 * 10, keys };
        let by_keys = vec![vec![record.clone()]; 2];
        let by_id = Some(record.clone());
        let stored_before = Some(record.stored - 10);
        let mut sight = Sight { record, stored_before, by_keys, by_id, first_since: offset, last_before: offset - 1 };
        change(&mut sight);
        sight
    }

    fn right(offset: u64) -> Sight {
        sight(offset, |_| {})
    }

    fn unindexed(offset: u64) -> Sight {
        sight(offset, |sight| sight.by_keys[1].clear())
    }

    #[test]
    fn all_ways_lead_to_the_record() {
        judges(
            |sights: &Vec<Sight>| {
                let mut lookups = Lookups::default();
                sights.iter().try_for_each(|sight| lookups.look(sight).map(drop))
            },
            &[
                (vec![right(5), unindexed(5)], "the index has forgotten it"),
                (vec![right(6), unindexed(5)], "the index has passed it over"),
                (vec![sight(5, |sight| sight.by_keys[0].push(right(4).record))], "a key finds what does not have it"),
                (vec![sight(5, |sight| sight.by_id = None)], "its id finds nothing"),
                (vec![sight(5, |sight| sight.by_id = Some(right(4).record))], "its id finds another"),
                (vec![sight(5, |sight| sight.first_since = 6)], "a replay from its time leaves it out"),
                (vec![sight(5, |sight| sight.stored_before = Some(50))], "a replay leaves out one of the same time"),
                (vec![sight(5, |sight| sight.last_before = 5)], "it is said to be older than itself"),
                (vec![sight(5, |sight| sight.stored_before = Some(51))], "store times go back"),
            ],
            &[
                (vec![right(5), right(4), right(6)], "all is right"),
                (vec![unindexed(5), right(5)], "the index is a little behind"),
                (vec![right(4), unindexed(6), unindexed(5)], "the index is far behind"),
                (vec![sight(5, |sight| sight.by_keys[1].push(right(4).record))], "another has the same key"),
                (
                    vec![sight(5, |s| (s.stored_before, s.first_since, s.last_before) = (Some(50), 3, 2))],
                    "three are of one time",
                ),
                (vec![sight(5, |s| (s.stored_before, s.last_before) = (None, 5))], "those before it have expired"),
            ],
        );
    }
}
