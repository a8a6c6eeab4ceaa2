//! Renders a run as an HTML page: a timeline per machine with messages, faults, offsets, every event, and the
//! violation.
//!
//! The page is one self-contained file. It is drawn on a canvas, so that a hundred thousand events scroll smoothly.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::plan::Plan;
use crate::report::{commit, flags, matters};
use crate::runner::Outcome;
use crate::trace::{Noted, Recording, What};
use crate::transcript::{Filter, Line, Transcript, lasts_and_machines, replay};

const PAGE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");
const BESIDE: &str = include_str!("beside.html");
const SCRIPT: [&str; 3] = [include_str!("model.js"), include_str!("timeline.js"), include_str!("page.js")];

/// Runs a plan, and renders it as an HTML page.
pub fn run_as_page(plan: &Plan, which: &str) -> (Outcome, String) {
    let mut lines = Vec::new();
    let outcome = replay(plan, &Filter::default(), &mut |line| lines.push(line));
    let page = page_of(plan, &outcome, &lines, which);
    (outcome, page)
}

/// Renders a finished run as an HTML page. Frames are not decoded, since their bytes were not recorded. [`run_as_page`]
/// decodes them.
pub fn page(plan: &Plan, outcome: &Outcome, which: &str) -> String {
    let mut transcript = Transcript::new(&outcome.recording.names);
    let lines: Vec<Line> = outcome.recording.events.iter().map(|event| transcript.event(event)).collect();
    page_of(plan, outcome, &lines, which)
}

fn page_of(plan: &Plan, outcome: &Outcome, lines: &[Line], which: &str) -> String {
    let recording = &outcome.recording;
    let finding = outcome.violation.as_ref().map(|violation| violation.finding.as_str());
    let data = json!({
        "title": format!("{} {}", plan.scenario, plan.seed),
        "commit": commit(),
        "hash": format!("{:016x}", outcome.hash),
        "simulated": outcome.simulated.as_secs_f64(),
        "began": outcome.began.as_secs_f64(),
        "which": format!("{which}{}", flags(&plan.canaries)),
        "checker": outcome.violation.as_ref().map(|violation| violation.checker),
        "finding": finding,
        "message": finding.and_then(|finding| matters(recording, finding).messages.first().copied()),
        "plan": plan.text(),
        "trace": trace(&recording.names, lines),
        "faults": faults(recording),
        "offsets": offsets(recording),
    });
    // Escape `</`, which could end the script element that holds the data.
    let data = data.to_string().replace("</", "<\\/");
    let script = SCRIPT.join("\n");
    PAGE.replace("/*STYLE*/", STYLE).replace("/*SCRIPT*/", &script).replace("/*DATA*/", &data)
}

/// Combines the HTML pages of a failing and a passing run side by side, and shows where they diverge.
pub fn beside(fails: &str, passes: &str) -> String {
    let quoted = |page: &str| page.replace('&', "&amp;").replace('"', "&quot;");
    BESIDE.replace("/*FAILS*/", &quoted(fails)).replace("/*PASSES*/", &quoted(passes))
}

/// Encodes trace lines as rows of numbers: microseconds since the previous line, machine, sender or -1, kind, event,
/// text, messages. Names and texts are indexes into tables, since many repeat.
fn trace(names: &[String], lines: &[Line]) -> Value {
    let mut machines = Table::default();
    let mut whats = Table::default();
    let mut texts = Table::default();
    for name in names {
        machines.place(name);
    }
    let mut before = 0;
    let rows: Vec<Value> = lines
        .iter()
        .map(|line| {
            let at = line.at.as_nanos().saturating_add(500) as i64 / 1_000;
            let step = at - std::mem::replace(&mut before, at);
            let machine = machines.place(&line.machine);
            let sender = line.sender.as_ref().map_or(-1, |sender| machines.place(sender));
            let mut row =
                vec![step, machine, sender, line.kind as i64, whats.place(line.what), texts.place(&line.text)];
            row.extend(line.messages.iter().map(|message| *message as i64));
            json!(row)
        })
        .collect();
    json!({ "names": machines.rows, "whats": whats.rows, "texts": texts.rows, "rows": rows })
}

/// Lists the run's faults for the page, each with its kind, its start and end in seconds, and its machines.
fn faults(recording: &Recording) -> Vec<Value> {
    let episode = |event: &Noted| {
        let (kind, lasts, machines) = lasts_and_machines(&event.words)?;
        Some(json!([kind, event.at.as_secs_f64(), (event.at + lasts).as_secs_f64(), machines]))
    };
    recording.events.iter().filter(|event| event.what == What::Fault).filter_map(episode).collect()
}

/// For each queue, its acknowledged and its consumed offsets over time, as pairs of microseconds and offset.
fn offsets(recording: &Recording) -> BTreeMap<&str, [Vec<[u64; 2]>; 2]> {
    let mut queues: BTreeMap<&str, [Vec<[u64; 2]>; 2]> = BTreeMap::new();
    for event in &recording.events {
        if let (What::Acknowledged | What::Consumed, Some(offset)) = (event.what, event.numbers.get(1)) {
            let steps = &mut queues.entry(&event.words).or_default()[usize::from(event.what == What::Consumed)];
            steps.push([event.at.as_micros() as u64, *offset]);
        }
    }
    queues
}

/// Interns strings: gives each distinct text an index.
#[derive(Default)]
struct Table {
    places: BTreeMap<String, i64>,
    rows: Vec<String>,
}

impl Table {
    fn place(&mut self, text: &str) -> i64 {
        if let Some(place) = self.places.get(text) {
            return *place;
        }
        let place = self.rows.len() as i64;
        self.places.insert(text.to_owned(), place);
        self.rows.push(text.to_owned());
        place
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::Violation;
    use crate::scenarios;
    use crate::world::NodeId;
    use std::time::Duration;

    fn outcome(events: usize) -> Outcome {
        let event = |index: usize| Noted {
            at: Duration::from_micros(index as u64 * 300),
            node: NodeId(index as u32 % 6),
            what: [What::NetData, What::DiskWrite, What::Acknowledged][index % 3],
            numbers: [index as u64, 0, 132][..].into(),
            words: ["", "broker-0/orders/1"][index % 2].into(),
        };
        Outcome {
            violation: Some(Violation::new("a checker", "</script> is no way out")),
            hash: 7,
            events: events as u64,
            simulated: Duration::from_secs(30),
            began: Duration::from_millis(1),
            recording: Recording { names: vec!["world".into(); 6], events: (0..events).map(event).collect() },
        }
    }

    #[test]
    fn a_page_stands_alone_and_nothing_breaks_out_of_its_data() {
        let page = page(&scenarios::ALL[0].plan(1), &outcome(10), "ping 1");
        assert!(!page.contains("/*DATA*/") && !page.contains("/*SCRIPT*/") && !page.contains("/*STYLE*/"));
        assert!(!page.contains("http://") && !page.contains("https://") && !page.contains("src="));
        assert!(page.contains("<\\/script> is no way out"));
    }

    #[test]
    fn two_pages_become_one() {
        let fails = "<p class=\"a\">&amp;</p>";
        let passes = "<p>/*FAILS*/</p>";
        let page = beside(fails, passes);
        assert!(page.contains("srcdoc=\"<p class=&quot;a&quot;>&amp;amp;</p>\""), "{page}");
        assert!(page.contains("srcdoc=\"<p>/*FAILS*/</p>\""));
    }

    #[test]
    fn a_hundred_thousand_events_stay_below_ten_megabytes() {
        let page = page(&scenarios::ALL[0].plan(1), &outcome(100_000), "ping 1");
        assert!(page.len() < 10_000_000, "{} bytes", page.len());
    }
}
