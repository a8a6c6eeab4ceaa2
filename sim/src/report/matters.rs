//! Selects the few events that the report of a failed run shows: the events of the messages that the checker's finding
//! names, and the faults that may have affected them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::history::Message;
use crate::report::numbers;
use crate::stage::failover::steps::ELECTED;
use crate::trace::{Recording, What};
use crate::transcript::{Strike, Transcript, messages_of, strikes};

const MESSAGES_MAX: usize = 2;
/// The maximum number of events shown for each message.
const LIFE_MAX: usize = 7;
const FAULTS_MAX: usize = 7;
const ELECTIONS_MAX: usize = 4;

/// The trace lines that a failure report shows, and the messages that they are about.
#[derive(Debug, Default)]
pub(crate) struct Matters {
    pub(crate) lines: Vec<String>,
    pub(crate) messages: Vec<Message>,
}

pub(crate) fn matters(recording: &Recording, finding: &str) -> Matters {
    let events = &recording.events;
    let lives = lives(recording, finding);
    let mut life: Vec<usize> = lives.values().flat_map(|life| shortened(recording, life)).collect();
    if life.is_empty() {
        life = mentions(recording, finding);
    }
    let strikes = strikes(recording);
    let mut faults: Vec<usize> = Vec::new();
    for strike in ranked(recording, &strikes, &life, finding) {
        if faults.len() < FAULTS_MAX && !faults.contains(&strike.index) {
            faults.push(strike.index);
        }
    }
    let mut chosen: BTreeSet<usize> = life.iter().chain(&faults).copied().collect();
    chosen.extend(elections(recording, life.iter().min().copied()));
    chosen.extend(events.iter().rposition(|event| event.what == What::Healing));
    chosen.extend(events.iter().position(|event| event.what == What::Violated));
    let mut transcript = Transcript::new(&recording.names);
    let line = |index: &usize| {
        let line = transcript.event(&events[*index]);
        let repeated = strikes.iter().find(|strike| strike.index == *index && strike.machines.len() > 1);
        match repeated.filter(|_| !matches!(line.what, "fault" | "ended")) {
            Some(strike) => format!("{line} (and {} more like it)", strike.machines.len() - 1),
            None => line.to_string(),
        }
    };
    let mut lines: Vec<String> = chosen.iter().map(line).collect();
    if strikes.len() > faults.len() {
        lines.push(format!(
            "{:>11} {} of {} faults are shown; `replay --faults` lists all",
            "",
            faults.len(),
            strikes.len()
        ));
    }
    Matters { lines, messages: lives.into_keys().collect() }
}

/// The indexes of the events with election results: the last one before the event `from`, and the next few. Without
/// `from`, the latest ones.
fn elections(recording: &Recording, from: Option<usize>) -> Vec<usize> {
    let events = &recording.events;
    let steps =
        (0..events.len()).filter(|index| events[*index].what == What::Step && *events[*index].words == *ELECTED);
    let all =
        Vec::from_iter(steps.filter_map(|step| events[..step].iter().rposition(|event| event.what == What::Group)));
    let first = match from {
        Some(from) => all.partition_point(|index| *index < from).saturating_sub(1),
        None => all.len().saturating_sub(ELECTIONS_MAX),
    };
    all.into_iter().skip(first).take(ELECTIONS_MAX).collect()
}

/// Finds the first few message numbers in a checker's `finding`, and returns the indexes of each message's events. A
/// number without events, such as an offset, is ignored.
fn lives(recording: &Recording, finding: &str) -> BTreeMap<Message, Vec<usize>> {
    let mut named = numbers(finding);
    let tagged = finding.split('#').skip(1).filter_map(|rest| rest.split(|c: char| !c.is_ascii_digit()).next());
    named.extend(tagged.filter_map(|digits| digits.parse::<Message>().ok()));
    let mut lives: BTreeMap<Message, Vec<usize>> = BTreeMap::new();
    for (index, event) in recording.events.iter().enumerate() {
        let may_name = event.numbers.first().is_some_and(|first| named.contains(first)) || event.words.contains('#');
        if may_name && event.what != What::Violated {
            for message in messages_of(event).into_iter().filter(|message| named.contains(message)) {
                lives.entry(message).or_default().push(index);
            }
        }
    }
    let mut lives = Vec::from_iter(lives);
    lives.sort_by_key(|(message, _)| finding.find(&message.to_string()));
    lives.into_iter().take(MESSAGES_MAX).collect()
}

/// For a finding that names no message: selects client events about the topics and queues that it names, up to the
/// earliest time that it names.
fn mentions(recording: &Recording, finding: &str) -> Vec<usize> {
    let is_name = |word: &&str| {
        word.starts_with(char::is_alphabetic)
            && word.contains(['-', '/'])
            && !recording.names.iter().any(|name| name == word)
    };
    let names: Vec<&str> = finding.split([' ', ',', ':']).filter(is_name).collect();
    let until = times_in(finding).min().map_or(Duration::MAX, |at| at + Duration::from_millis(1));
    let mentions = recording.events.iter().enumerate().filter(|(_, event)| {
        event.what == What::History && event.at <= until && event.words.split(' ').any(|word| names.contains(&word))
    });
    shortened(recording, &Vec::from_iter(mentions.map(|(index, _)| index))).into_iter().collect()
}

/// Limits a list of event indexes to [`LIFE_MAX`]. It prefers the last event, then the first occurrence of each kind of
/// event, then the latest events.
fn shortened(recording: &Recording, life: &[usize]) -> BTreeSet<usize> {
    let mut sorts = BTreeSet::new();
    let is_first = |index: &&usize| {
        let event = &recording.events[**index];
        let decision = event.numbers.get(1).filter(|_| matches!(event.what, What::Deciding | What::Decided));
        sorts.insert((event.what, event.words.split(' ').next(), decision))
    };
    let mut kept = BTreeSet::new();
    for index in life.last().into_iter().chain(life.iter().filter(is_first)).chain(life.iter().rev()) {
        if kept.len() < LIFE_MAX {
            kept.insert(*index);
        }
    }
    kept
}

/// Ranks all faults by how likely they are to have caused the finding. A fault may appear more than once.
fn ranked<'a>(recording: &Recording, strikes: &'a [Strike], life: &[usize], finding: &str) -> Vec<&'a Strike> {
    let life = life.iter().map(|index| &recording.events[*index]);
    // A message is most at risk right after each of its events, and after the time at which it is due.
    let mut moments: Vec<Duration> = times_in(finding).collect();
    for event in life.clone() {
        moments.push(event.at);
        let base = if event.words.contains("due in") { event.at } else { Duration::ZERO };
        moments.extend(times_in(&event.words).map(|time| base + time));
        if let (What::Scheduled, Some(delay_ms)) = (event.what, event.numbers.get(1)) {
            moments.push(event.at + Duration::from_millis(*delay_ms));
        }
    }
    moments.sort_unstable_by(|a, b| b.cmp(a));

    let texts: Vec<&str> = life.map(|event| &*event.words).chain([finding]).collect();
    let is_named = |name: &str| texts.iter().flat_map(|text| text.split([' ', '/', ',', ':'])).any(|word| word == name);
    // A queue's name includes its broker. That broker's slaves hold the message too.
    let is_home = |name: &str| is_named(name) || name.split_once("-slave-").is_some_and(|(broker, _)| is_named(broker));
    let mut machines: Vec<&String> = recording.names.iter().filter(|name| is_home(name)).collect();
    if !machines.iter().any(|name| name.starts_with("broker")) {
        machines.extend(recording.names.iter().filter(|name| name.starts_with("broker")));
    }
    let is_near = |strike: &&Strike| strike.machines.iter().any(|name| machines.contains(&name));

    let mut ranked = Vec::new();
    let harms: [fn(&Strike) -> bool; 2] =
        [|strike| strike.loses_data && strike.kills, |strike| strike.loses_data || strike.kills];
    for is_harm in harms {
        for (moment, machine) in moments.iter().flat_map(|moment| machines.iter().map(move |name| (moment, name))) {
            let strikes_next =
                |strike: &&Strike| strike.at >= *moment && strike.machines.contains(machine) && is_harm(strike);
            ranked.extend(strikes.iter().find(strikes_next));
        }
    }
    let first = moments.last().copied().unwrap_or_default();
    let later = || strikes.iter().rev().filter(|strike| strike.until >= first);
    ranked.extend(later().filter(is_near).filter(|strike| strike.loses_data).take(FAULTS_MAX / 2));
    ranked.extend(strikes.iter().filter(|strike| moments.iter().any(|at| (strike.at..=strike.until).contains(at))));
    ranked.extend(later().filter(is_near));
    ranked.extend(strikes.iter().rev());
    ranked
}

/// Parses the times in a text: `12.345 s`, `12.345s` or `345.678ms`.
fn times_in(text: &str) -> impl Iterator<Item = Duration> + '_ {
    let words = text.split([' ', ',', ';', ':', '`']);
    words.clone().zip(words.skip(1).chain([""])).filter_map(|(word, next)| {
        let (number, unit) = word.split_at(word.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(word.len()));
        let per_second = match if unit.is_empty() { next } else { unit } {
            "s" => 1.0,
            "ms" => 1e3,
            _ => return None,
        };
        // A whole number is a limit or a setting, not a time of the run.
        let number: f64 = number.parse().ok().filter(|_| number.contains('.'))?;
        Duration::try_from_secs_f64(number / per_second).ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::Noted;
    use crate::world::NodeId;

    const WORLD: u32 = 0;
    const BROKER: u32 = 1;
    const OTHER_BROKER: u32 = 2;
    const PRODUCER: u32 = 3;

    fn noted(ms: u64, node: u32, what: What, numbers: &[u64], words: &str) -> Noted {
        Noted { at: Duration::from_millis(ms), node: NodeId(node), what, numbers: numbers.into(), words: words.into() }
    }

    /// Builds the report's lines for `events`, mixed with a hundred irrelevant faults.
    fn among_noise(mut events: Vec<Noted>, finding: &str) -> Matters {
        events.extend((0..50).map(|index| noted(1_000 * index + 1, OTHER_BROKER, What::Paused, &[], "")));
        events.extend((0..50).map(|index| noted(1_000 * index + 2, BROKER, What::DiskStalls, &[5], "")));
        events.extend((0..1_000).map(|index| noted(index, BROKER, What::NetData, &[10_001, 0, 9], "")));
        events.sort_by_key(|event| event.at);
        let names = ["world", "broker-0", "broker-1", "producer-0"].map(str::to_owned).to_vec();
        let matters = matters(&Recording { names, events }, finding);
        assert!(matters.lines.len() <= LIFE_MAX + FAULTS_MAX + 3, "{matters:#?}");
        matters
    }

    fn assert_has(matters: &Matters, needed: &[&str]) {
        let lines: Vec<String> =
            matters.lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")).collect();
        for needed in needed {
            assert!(lines.iter().any(|line| line.contains(needed)), "`{needed}` is missing in {lines:#?}");
        }
    }

    fn power_cuts(node: u32) -> impl Iterator<Item = Noted> {
        (1..40).map(move |second| noted(1_000 * second + 500, node, What::PowerCut, &[], ""))
    }

    #[test]
    fn the_first_power_cut_of_its_broker_after_the_acknowledgement_matters() {
        let mut events = vec![
            noted(7_100, PRODUCER, What::Sending, &[10_001], ""),
            noted(7_200, PRODUCER, What::Acknowledged, &[10_001, 20_000], "broker-0/orders/1"),
            noted(7_300, PRODUCER, What::Sending, &[10_002], ""),
            noted(60_000, WORLD, What::Violated, &[], "10001 is lost"),
        ];
        events.extend(power_cuts(OTHER_BROKER).chain(power_cuts(BROKER)));
        let matters = among_noise(events, "10001 was acknowledged at 20000 of broker-0/orders/1 and is lost");
        assert_has(
            &matters,
            &["sending #10001", "acknowledged #10001", "7.500000 broker-0 power cut", "VIOLATION", "of 178 faults"],
        );
        assert!(!matters.lines.concat().contains("10002"), "{matters:#?}");
        assert_eq!(matters.messages, [10_001]);
    }

    #[test]
    fn the_power_cut_after_a_commit_matters() {
        let mut events = vec![
            noted(100, PRODUCER, What::Sending, &[9_000_001], ""),
            noted(200, PRODUCER, What::Prepared, &[9_000_001], ""),
        ];
        events.extend((0..30).map(|again| noted(20_100 + again, PRODUCER, What::Deciding, &[9_000_001, 1], "")));
        events.push(noted(20_200, PRODUCER, What::Decided, &[9_000_001, 1], ""));
        events.extend(power_cuts(BROKER));
        let matters = among_noise(events, "9000001 was committed and never came");
        assert_has(
            &matters,
            &["prepared #9000001", "deciding #9000001: commit", "decided #9000001", "20.500000 broker-0 power cut"],
        );
    }

    #[test]
    fn a_timed_message_is_due_after_its_delay() {
        let mut events = vec![noted(10_000, PRODUCER, What::History, &[], "timed #10001, due in 2.300 s")];
        events.extend(power_cuts(BROKER));
        assert_has(
            &among_noise(events, "10001 was accepted and is lost"),
            &["timed #10001", "12.500000 broker-0 power cut"],
        );
    }

    #[test]
    fn a_finding_about_a_topic_shows_what_clients_saw_of_it_and_the_next_power_cut() {
        let mut events = vec![noted(3_100, PRODUCER, What::History, &[], "created topic made-1")];
        events.extend(power_cuts(BROKER));
        let matters = among_noise(events, "made-1 was made and is not there");
        assert_has(&matters, &["created topic made-1", "3.500000 broker-0 power cut"]);
    }

    #[test]
    fn a_report_shows_the_elections_around_the_message() {
        let mut events = vec![noted(5_100, PRODUCER, What::Sending, &[10_001], "")];
        for epoch in 1..20 {
            events.push(noted(epoch * 1_000, BROKER, What::Group, &[], &format!("epoch {epoch},")));
            events.push(noted(epoch * 1_000, WORLD, What::Step, &[], ELECTED));
        }
        assert_has(&among_noise(events.clone(), "10001 is lost"), &["epoch 5,", "epoch 6,"]);
        assert_has(&among_noise(events, "no master"), &["epoch 19,"]);
    }

    #[test]
    fn times_are_read_with_their_units() {
        let times = Vec::from_iter(times_in("at 1.5 s, due at 250.0ms; within 5 s, 0.1@locker-2, 10.0.0.2 at 2.25s"));
        assert_eq!(times, [1_500, 250, 2_250].map(Duration::from_millis));
    }

    #[test]
    fn a_fault_of_the_plan_is_one_line_and_one_of_the_code_another() {
        let events = vec![
            noted(1, WORLD, What::Fault, &[], r#"{"power_cut":{"machine":"broker-0","down_us":5000}}"#),
            noted(1, BROKER, What::PowerCut, &[], ""),
            noted(6, BROKER, What::Restarted, &[], ""),
            noted(9, BROKER, What::ClockShifted, &[-2_000i64 as u64], ""),
        ];
        let matters = matters(&Recording { names: vec!["world".into(), "broker-0".into()], events }, "no end");
        assert_has(&matters, &["fault power_cut: broker-0 loses power for 5 ms", "broker-0 clock shifted by -2000 ms"]);
        assert_eq!(matters.lines.len(), 2, "{matters:#?}");
    }
}
