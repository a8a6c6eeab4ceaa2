//! Keeps the standbys' last heartbeats, and derives how far each one is behind.
//!
//! Raft holds only their names, in [`Group::standbys`], so that a silent one is missed. A standby is no member of a
//! replica group: no election, in-sync set or adoption knows of it (INV-SB-1).

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use super::groups::{Change, GROUPS_MAX, Groups, Refusal, Step, because};
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::controller::Group;
use crate::proto::standby::{CopyReport, StandbyAnswer, StandbyHeartbeat, StandbyLag, check_name};

/// The most standbys of a cluster.
const STANDBYS_MAX: usize = 8;
/// A standby counts as running for this long after a heartbeat, in ms.
const RUNS_FOR_MS: u64 = 3_000;
/// A second process of a standby's name is reported for this long after its last heartbeat, in ms.
const RIVAL_SHOWN_MS: u64 = 10_000;
const RIVAL: &str =
    "a second process has this name, so these figures may not be those of the folder that you mean: stop one";
/// Of all texts about one copy.
const TEXT_BYTES_MAX: usize = 4_000;

/// Times are monotonic, except where they are named `wall`.
pub(crate) struct Standbys {
    heard: BTreeMap<String, (StandbyHeartbeat, Millis)>,
    /// The names that a second process has used, and when it last did.
    rivals: BTreeMap<String, Millis>,
    began: Millis,
}

impl Standbys {
    pub(super) fn new(now: Millis) -> Standbys {
        Standbys { heard: BTreeMap::new(), rivals: BTreeMap::new(), began: now }
    }

    pub(crate) fn on_heartbeat(
        &mut self,
        groups: &Groups,
        heartbeat: StandbyHeartbeat,
        now: Millis,
    ) -> Result<StandbyAnswer, Refusal> {
        check_name(&heartbeat.name).map_err(Refusal::Because)?;
        let is_long = |copy: &CopyReport| {
            copy.trouble.iter().chain(&copy.weaker_settings).map(|text| text.len() + 1).sum::<usize>() > TEXT_BYTES_MAX
        };
        if heartbeat.copies.len() > GROUPS_MAX || heartbeat.copies.values().any(is_long) {
            return because("a field of the heartbeat is out of range");
        }
        let listed = listed(groups);
        self.heard.retain(|name, (_, at)| listed.contains(name.as_str()) || now.since(*at) < RUNS_FOR_MS);
        let known = self.names(groups, now);
        if !known.contains(heartbeat.name.as_str()) && known.len() >= STANDBYS_MAX {
            return because(format!("the cluster has {STANDBYS_MAX} standbys; remove one with `metaq standby forget`"));
        }

        let digest = digest(groups);
        let without_marks =
            |(name, group): (&str, &Group)| (name.to_owned(), Group { marks: Vec::new(), ..group.clone() });
        let answer = StandbyAnswer {
            digest,
            groups: (heartbeat.digest != Some(digest)).then(|| groups.iter().map(without_marks).collect_map()),
            has_rival: self.running(&heartbeat.name, now).is_some_and(|other| other.run != heartbeat.run),
            ..StandbyAnswer::default()
        };
        self.rivals.retain(|_, at| now.since(*at) < RIVAL_SHOWN_MS);
        if answer.has_rival {
            self.rivals.insert(heartbeat.name, now);
        } else {
            // After a crash, the rival was only the next process.
            if self.heard.get(&heartbeat.name).is_some_and(|(last, _)| last.run != heartbeat.run) {
                self.rivals.remove(&heartbeat.name);
            }
            self.heard.insert(heartbeat.name.clone(), (heartbeat, now));
        }
        Ok(answer)
    }

    fn running(&self, name: &str, now: Millis) -> Option<&StandbyHeartbeat> {
        self.heard.get(name).filter(|(_, at)| now.since(*at) < RUNS_FOR_MS).map(|(heartbeat, _)| heartbeat)
    }

    /// Those that Raft lists, and those that run.
    fn names<'a>(&'a self, groups: &'a Groups, now: Millis) -> BTreeSet<&'a str> {
        let mut names = listed(groups);
        names.extend(self.heard.keys().map(String::as_str).filter(|name| self.running(name, now).is_some()));
        names
    }

    /// The next change that lists a running standby in a group that it copies.
    pub(crate) fn decide(&self, groups: &Groups, now: Millis) -> Option<Change> {
        for heartbeat in self.heard.keys().filter_map(|name| self.running(name, now)) {
            for (name, copy) in &heartbeat.copies {
                let group = groups.managed(name).filter(|group| group.id == copy.group);
                if group.is_some_and(|group| !group.standbys.contains(&heartbeat.name)) {
                    let step = Step::Standby { standby: heartbeat.name.clone(), is_expected: true };
                    return Some(Change { name: name.clone(), step });
                }
            }
        }
        None
    }

    /// The step that stops expecting a standby. One that runs would be listed again at once.
    pub(super) fn forget(&self, standby: &str, now: Millis) -> Result<Step, Refusal> {
        match self.running(standby, now) {
            Some(_) => because(format!("the standby {standby} runs: stop it first, and wait 3 s")),
            None => Ok(Step::Standby { standby: standby.to_owned(), is_expected: false }),
        }
    }

    /// A row for each standby and replica group. `master_end` tells where the log of a group's running master ends.
    pub(super) fn lags(
        &self,
        groups: &Groups,
        master_end: impl Fn(&str, &Group) -> Option<u64>,
        now: Millis,
        wall: Millis,
    ) -> Vec<StandbyLag> {
        let mut lags = Vec::new();
        for standby in self.names(groups, now) {
            let heard = self.heard.get(standby);
            let has_rival = self.rivals.get(standby).zip(heard).is_some_and(|(rival, (_, own))| {
                now.since(*rival) < RIVAL_SHOWN_MS && rival.since(*own) < RUNS_FOR_MS / 3
            });
            for (name, group) in groups.all_managed() {
                let copy = heard.and_then(|(it, _)| it.copies.get(name)).filter(|copy| copy.group == group.id);
                let lag = copy.map(|copy| StandbyLag::of(copy, master_end(name, group), wall));
                let mut lag = lag.unwrap_or_default();
                if has_rival {
                    lag.trouble = Some(RIVAL.to_owned());
                }
                lags.push(StandbyLag {
                    standby: standby.to_owned(),
                    broker: name.to_owned(),
                    silent_ms: now.since(heard.map_or(self.began, |(_, at)| *at)),
                    ..lag
                });
            }
        }
        lags
    }
}

fn listed(groups: &Groups) -> BTreeSet<&str> {
    groups.all_managed().flat_map(|(_, group)| &group.standbys).map(String::as_str).collect()
}

/// 53 bits, as all numbers in the controllers' JSON.
fn digest(groups: &Groups) -> u64 {
    let mut hasher = DefaultHasher::new();
    for (name, group) in groups.iter() {
        (name, group.id, group.version).hash(&mut hasher);
    }
    hasher.finish() >> 11
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Canaries;
    use crate::proto::standby::Completeness;

    fn cluster() -> Groups {
        [("broker-a", 7), ("broker-b", 8)]
            .map(|(name, id)| (name.to_owned(), Group { id, ..Group::default() }))
            .into_iter()
            .collect()
    }

    /// It has copied `broker-a` up to position 100, and lacks nothing of it up to the time 5,000.
    fn heartbeat(name: &str, run: u64) -> StandbyHeartbeat {
        let completeness = Completeness { whole_at: Some(Millis(5_000)), offsets_at: None };
        let copy = CopyReport { group: 7, end: 100, master_end: Some(120), completeness, ..CopyReport::default() };
        StandbyHeartbeat { name: name.to_owned(), run, copies: [("broker-a".to_owned(), copy)].into(), digest: None }
    }

    fn with_listed_standby() -> (Standbys, Groups) {
        let mut groups = cluster();
        let mut standbys = Standbys::new(Millis(0));
        standbys.on_heartbeat(&groups, heartbeat("d", 1), Millis(0)).unwrap();
        groups.apply(&standbys.decide(&groups, Millis(0)).unwrap(), &Canaries::default()).unwrap();
        assert_eq!(standbys.decide(&groups, Millis(0)), None);
        (standbys, groups)
    }

    #[test]
    fn a_silent_standby_is_missed_until_it_is_forgotten() {
        let (standbys, mut groups) = with_listed_standby();
        let shown = |standbys: &Standbys, groups: &Groups| {
            let lags = standbys.lags(groups, |_, _| Some(300), Millis(60_000), Millis(65_000));
            Vec::from_iter(lags.into_iter().map(|lag| (lag.bytes, lag.behind_ms, lag.silent_ms)))
        };
        assert_eq!(shown(&standbys, &groups), [(Some(200), Some(60_000), 60_000), (None, None, 60_000)]);
        assert_eq!(shown(&Standbys::new(Millis(20_000)), &groups), [(None, None, 40_000); 2], "after a restart");

        assert!(standbys.forget("d", Millis(100)).is_err());
        let step = standbys.forget("d", Millis(60_000)).unwrap();
        groups.apply(&Change { name: "broker-a".to_owned(), step }, &Canaries::default()).unwrap();
        assert_eq!((shown(&standbys, &groups), standbys.decide(&groups, Millis(60_000))), (vec![], None));
    }

    #[test]
    fn a_copy_of_another_clusters_group_is_not_listed() {
        let mut standbys = Standbys::new(Millis(0));
        let mut foreign = heartbeat("d", 1);
        foreign.copies.get_mut("broker-a").unwrap().group = 9;
        standbys.on_heartbeat(&cluster(), foreign, Millis(0)).unwrap();
        assert_eq!(standbys.decide(&cluster(), Millis(0)), None);
        assert!(standbys.lags(&cluster(), |_, _| None, Millis(0), Millis(0)).iter().all(|it| it.behind_ms.is_none()));
    }

    #[test]
    fn a_second_process_of_a_name_counts_only_once_the_first_is_silent() {
        let (mut standbys, groups) = with_listed_standby();
        let mut has_rival =
            |run, at| standbys.on_heartbeat(&groups, heartbeat("d", run), Millis(at)).unwrap().has_rival;
        assert_eq!([has_rival(2, 1_000), has_rival(1, 2_000), has_rival(2, 4_000)], [true, false, true]);
        assert_eq!([has_rival(2, 5_000), has_rival(1, 5_100)], [false, true]);
    }

    #[test]
    fn two_running_processes_of_a_name_are_reported_and_a_restart_is_not() {
        for (what, heartbeats, now, is_reported) in [
            ("both run", [(2, 100), (1, 200)], 3_000, true),
            ("the second has stopped long ago", [(2, 100), (1, 200)], 11_000, false),
            ("the first has fallen silent", [(2, 2_000), (2, 2_500)], 2_500, false),
            ("the second has taken over", [(2, 2_000), (2, 3_000)], 3_000, false),
        ] {
            let (mut standbys, groups) = with_listed_standby();
            for (run, at) in heartbeats {
                standbys.on_heartbeat(&groups, heartbeat("d", run), Millis(at)).unwrap();
            }
            let lags = standbys.lags(&groups, |_, _| None, Millis(now), Millis(0));
            assert_eq!(lags[0].trouble.is_some(), is_reported, "{what}");
        }
    }

    #[test]
    fn groups_are_sent_only_when_they_have_changed() {
        let mut standbys = Standbys::new(Millis(0));
        let first = standbys.on_heartbeat(&cluster(), heartbeat("d", 1), Millis(0)).unwrap();
        assert_eq!(first.groups.unwrap().len(), 2);
        let informed = StandbyHeartbeat { digest: Some(first.digest), ..heartbeat("d", 1) };
        assert_eq!(standbys.on_heartbeat(&cluster(), informed.clone(), Millis(0)).unwrap().groups, None);
        let (_, changed) = with_listed_standby();
        assert!(standbys.on_heartbeat(&changed, informed, Millis(0)).unwrap().groups.is_some());
    }

    #[test]
    fn the_number_and_the_names_of_standbys_have_bounds() {
        let mut standbys = Standbys::new(Millis(0));
        let mut is_taken = |name: &str| standbys.on_heartbeat(&cluster(), heartbeat(name, 1), Millis(0)).is_ok();
        assert!(!is_taken("") && !is_taken("a\nb"));
        assert!((0..STANDBYS_MAX).all(|number| is_taken(&number.to_string())));
        assert!(!is_taken("more") && is_taken("0"));
    }

    #[test]
    fn the_copies_of_a_heartbeat_and_their_texts_have_bounds() {
        for (copies, texts, is_taken) in [
            (GROUPS_MAX, 0, true),
            (GROUPS_MAX + 1, 0, false),
            (1, TEXT_BYTES_MAX, true),
            (1, TEXT_BYTES_MAX + 1, false),
        ] {
            let copy = CopyReport { weaker_settings: vec![String::new(); texts], ..CopyReport::default() };
            let mut sent = heartbeat("d", 1);
            sent.copies = (0..copies).map(|number| (number.to_string(), copy.clone())).collect();
            let answer = Standbys::new(Millis(0)).on_heartbeat(&cluster(), sent, Millis(0));
            assert_eq!(answer.is_ok(), is_taken, "{copies} copies with {texts} empty texts");
        }
    }

    #[test]
    fn silent_standbys_that_no_group_lists_do_not_pile_up() {
        let mut standbys = Standbys::new(Millis(0));
        for minute in 0..3_i64 {
            for run in [1, 2] {
                standbys
                    .on_heartbeat(&cluster(), heartbeat(&minute.to_string(), run), Millis(60_000 * minute))
                    .unwrap();
            }
        }
        assert_eq!((standbys.heard.len(), standbys.rivals.len()), (1, 1));
    }
}
