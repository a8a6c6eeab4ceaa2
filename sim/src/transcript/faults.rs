//! Formats faults as sentences, and lists the faults of a run, whether its plan or its scenario's code injected them.

use std::time::Duration;

use serde_json::{Map, Value};

use super::{Kind, events, fill, span};
use crate::faults::Fault;
use crate::net::request_name;
use crate::trace::{Noted, Recording, What};

/// The text template of each kind of fault. Placeholders name the fault's fields. In a fault that has an unnamed value
/// besides its named fields, `{amount}` stands for that value.
const SENTENCES: &[(&str, &str)] = &[
    ("kill", "{machine} is killed and stays down for {down_us}"),
    ("power_cut", "{machine} loses power for {down_us}"),
    ("os_crash", "the kernel of {machine} crashes; it is down for {down_us}"),
    ("power_cut_all", "all brokers lose power for {down_us}"),
    ("stutter", "{machine} is paused {times} times for {step_us}"),
    ("clean_stop", "{machine} gets SIGTERM, stops, and loses power for {down_us}"),
    ("pause", "{machine} is paused for {for_us}"),
    ("crash_loop", "{machine} is killed {times} times, each {life_us} after its start"),
    ("cut", "the link between {a} and {b} is cut for {for_us}"),
    ("cut_one_way", "packets from {from} to {to} are lost for {for_us}"),
    ("clog", "packets from {from} to {to} are held back for {for_us}"),
    ("isolate", "{machine} is cut off from all others for {for_us}"),
    ("partition", "a partition cuts {part} off from the rest for {for_us}"),
    ("slow_link", "packets from {from} to {to} take {amount} ms, for {for_us}"),
    ("jitter", "some packets from {from} to {to} are very late, for {for_us}"),
    ("loss", "{amount} in 1,000 packets from {from} to {to} are lost, for {for_us}"),
    ("narrow", "the link from {from} to {to} carries {amount} bytes a second, for {for_us}"),
    ("tiny_segments", "segments from {from} to {to} hold at most {amount} bytes, for {for_us}"),
    ("deaf", "one machine receives nothing for {for_us}"),
    ("mute", "one machine's packets are lost for {for_us}"),
    ("halves", "the network splits in two for {for_us}"),
    ("bridge", "the network splits in two, with one machine in both halves, for {for_us}"),
    ("majorities_ring", "each machine reaches only its neighbours in a ring, for {for_us}"),
    ("one_way_uniform", "random links are cut in one direction for {for_us}"),
    ("flapping", "a partition comes and goes {amount} times within {for_us}"),
    ("swizzle", "machines are clogged one by one and released in another order, within {for_us}"),
    ("drop_requests", "up to {count} requests ({codes}) are dropped within {for_us}"),
    ("drop_responses", "up to {count} responses ({codes}) are dropped within {for_us}"),
    ("delay_requests", "up to {count} requests ({codes}) are {later_us} late, within {for_us}"),
    ("delay_responses", "up to {count} responses ({codes}) are {later_us} late, within {for_us}"),
    ("duplicate_requests", "up to {count} requests ({codes}) come again {later_us} later, within {for_us}"),
    ("damage_frames", "up to {count} frames ({codes}) get a wrong bit within {for_us}"),
    ("forget_connections", "the connections between {a} and {b} are dropped silently"),
    ("reset_connections", "the connections between {a} and {b} are reset"),
    ("port_refuses", "{machine} refuses new connections for {for_us}"),
    ("port_silent", "{machine} ignores new connections for {for_us}"),
    ("names_fail", "{machine} cannot resolve names for {for_us}"),
    ("few_sockets", "{machine} may hold {amount} sockets, for {for_us}"),
    ("short_backlog", "{machine} has an accept backlog of {amount}, for {for_us}"),
    ("small_window", "{machine} has a receive window of {amount} bytes, for {for_us}"),
    ("stall", "the disk of {machine} stalls for {for_us}"),
    ("fail_syncs", "{count} fsyncs fail on {machine} within {for_us}; the pages count as clean"),
    ("fail_syncs_reverting", "{count} fsyncs fail on {machine} within {for_us}; the writes are undone"),
    ("fail_syncs_keeping", "{count} fsyncs fail on {machine} within {for_us}; the pages stay dirty"),
    ("fail_syncs_unwritten", "{count} fsyncs fail on {machine} within {for_us}; new pages stay unwritten"),
    ("write_back_fails", "the kernel of {machine} fails to write its dirty pages back"),
    ("read_errors", "{count} reads fail on {machine} within {for_us}"),
    ("write_errors", "{count} writes fail on {machine} within {for_us}"),
    ("rename_errors", "{count} renames fail on {machine} within {for_us}"),
    ("dir_sync_errors", "{count} fsyncs of directories fail on {machine} within {for_us}"),
    ("slow_disk", "the disk of {machine} is {amount} times slower for {for_us}"),
    ("throttled_disk", "the disk of {machine} pauses after every {amount} bytes, for {for_us}"),
    ("cold_cache", "{machine} loses its page cache; a read takes {amount} µs, for {for_us}"),
    ("few_files", "{machine} may hold {amount} open files, for {for_us}"),
    ("no_inodes", "{machine} cannot create files for {for_us}"),
    ("disk_full", "the disk of {machine} has {free_kib} KiB free, for {for_us}"),
    ("clock_jump", "the clock of {machine} jumps by {by_ms} ms"),
    ("clock_drift", "the clock of {machine} drifts by {ppm} ppm for {for_us}"),
    ("clock_swing", "the clock of {machine} swings by up to {most_ms} ms every {period_ms} ms, for {for_us}"),
    ("clock_freeze", "the clock of {machine} stands still for {for_us}"),
    ("client_dies", "{machine} is killed and stays down for {down_us}"),
    ("client_vanishes", "{machine} loses power for {down_us}"),
    ("client_stalls", "{machine} is paused for {for_us}"),
    ("clients_stampede", "all clients are killed and start together after {down_us}"),
    ("disk_lost", "{machine} loses its disk and is down for {down_us}"),
    ("lying_disk", "the disk of {machine} ignores fsync for {for_us}, then loses power for {down_us}"),
    ("disks_swapped", "{machine} and {other} swap their disks and are down for {down_us}"),
    ("bit_rot", "bits rot in the commit log of {machine} while it is down for {down_us}"),
    ("derived_lost", "{machine} loses a queue or index file while it is down for {down_us}"),
    ("derived_cut", "{machine} loses half a queue or index file while it is down for {down_us}"),
    ("slow_names", "each look-up of a name takes {later_us}, for {for_us}"),
    ("stale_names", "each NameServer's name leads to the next one for {for_us}; all servers restart: {restart}"),
    ("cut_from_servers", "{machine} reaches only clients for {for_us}"),
    ("disk_fills", "a foreign file fills the disk of {machine} to {percent} % for {for_us}"),
    ("bucket_down", "the bucket does not respond for {for_us}"),
    ("bucket_refuses", "the bucket refuses all requests for {for_us}"),
    ("bucket_loses_responses", "the bucket carries requests out and loses its responses for {for_us}"),
    ("bucket_slow", "requests reach the bucket {later_us} late, for {for_us}"),
    ("bucket_corrupts", "what is read from the bucket is cut off or has a flipped bit for {for_us}"),
    ("bucket_forgets", "the bucket reports all objects as missing for {for_us}"),
    ("outage", "{machine} ends ({end}) and is down for {down_us}; its disk: {disk}"),
    ("pause_at", "tasks stand still for up to {pause_us} at {points}, for {for_us}"),
    ("refuse_appends", "appends are refused at {points}, for {for_us}"),
    ("restart", "{machine} gets SIGTERM, stops, and loses power for {down_us}"),
    ("rolling_restart", "each server in turn gets SIGTERM and is down for {down_us}"),
    ("promote", "an operator promotes {machine}; force: {force}"),
    ("disk_emptied", "{machine} is killed, and returns with an empty disk after {down_us}"),
    ("snapshot_restored", "{machine} is killed after {for_us}, and returns from a snapshot of now after {down_us}"),
    ("first_record_rots", "the first record of {machine} rots while it is down for {down_us}"),
    ("oldest_segment_lost", "{machine} loses its oldest segment while it is down for {down_us}"),
    ("move_in", "each server in turn is down for {down_us}, and gets its flag for failover"),
    ("controllers_wiped", "all controllers lose their files and are down for {down_us}"),
    ("move_out", "back to promotion by hand; each member in turn is down for {down_us}"),
];

/// Parses a fault's JSON into the name of its kind and its fields.
fn parts(json: &str) -> Option<(String, Map<String, Value>)> {
    let (kind, value) = serde_json::from_str::<Map<String, Value>>(json).ok()?.into_iter().next()?;
    let mut fields = Map::new();
    for value in value.as_array().cloned().unwrap_or_else(|| vec![value]) {
        match value {
            Value::Object(named) => fields.extend(named),
            amount => drop(fields.insert("amount".to_owned(), amount)),
        }
    }
    Some((kind, fields))
}

/// Formats a fault's JSON as a sentence. A kind of fault without a template is shown as a list of its fields.
pub(super) fn sentence(json: &str) -> String {
    let Some((kind, fields)) = parts(json) else { return format!("fault {json}") };
    let text = match SENTENCES.iter().find(|(name, _)| *name == kind) {
        Some((_, template)) => fill(template, |name| fields.get(name).map_or("?".into(), |value| spell(name, value))),
        None => fields.iter().map(|(name, value)| format!("{name}={}", spell("", value))).collect::<Vec<_>>().join(" "),
    };
    format!("fault {kind}: {text}")
}

fn spell(name: &str, value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) if values.is_empty() => (if name == "codes" { "any" } else { "nobody" }).to_owned(),
        Value::Array(values) => values.iter().map(|value| spell(name, value)).collect::<Vec<_>>().join(", "),
        _ => match value.as_u64() {
            Some(code) if name == "codes" => request_name(code as i32),
            Some(micros) if name.ends_with("_us") => span(micros),
            _ => value.to_string(),
        },
    }
}

/// Parses a fault's JSON into the name of its kind, its duration and the machines that it names.
pub(crate) fn lasts_and_machines(json: &str) -> Option<(String, Duration, Vec<String>)> {
    let (kind, fields) = parts(json)?;
    let values = fields.values().flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
    let machines = values.filter_map(Value::as_str).map(str::to_owned).collect();
    Some((kind, serde_json::from_str::<Fault>(json).ok()?.lasts(), machines))
}

/// A fault that struck in a run.
#[derive(Clone, Debug)]
pub(crate) struct Strike {
    /// The index of the fault's first event in the recording.
    pub(crate) index: usize,
    pub(crate) at: Duration,
    pub(crate) until: Duration,
    pub(crate) machines: Vec<String>,
    /// Whether the fault ended a process.
    pub(crate) kills: bool,
    /// Whether the fault may have destroyed data: unsynced writes, a disk's content, or the log of a replaced master.
    pub(crate) loses_data: bool,
    /// The injected fault, of which this may be a later step. It is `None` if the scenario's code called the world
    /// directly.
    pub(crate) fault: Option<Fault>,
    /// Whether a process exited by itself, as opposed to an injected fault.
    pub(crate) is_reaction: bool,
}

/// Lists the faults of a run in order. A fault and its immediate effects form one [`Strike`]. A later crash that it
/// causes is a separate one.
pub(crate) fn strikes(recording: &Recording) -> Vec<Strike> {
    let mut strikes: Vec<Strike> = Vec::new();
    for (index, event) in recording.events.iter().enumerate().filter(|(index, _)| begins_harm(recording, *index)) {
        let at = event.at;
        let what = event.what;
        let machine = recording.names.get(event.node.0 as usize).cloned().unwrap_or_default();
        let kills = matches!(what, What::Killed | What::PowerCut | What::OsCrash | What::AskedToStop | What::Ended);
        let loses_data = LOSES_DATA.contains(&what);
        let is_reaction = what == What::Ended;
        let mut strike =
            Strike { index, at, until: at, machines: vec![machine], kills, loses_data, fault: None, is_reaction };
        if what == What::Fault {
            let (_, lasts, machines) = lasts_and_machines(&event.words).unwrap_or_default();
            let fault: Option<Fault> = serde_json::from_str(&event.words).ok();
            let loses_data = fault.as_ref().is_some_and(|fault| fault.kind().harm.takes_unsynced());
            strikes.push(Strike { until: at + lasts, machines, loses_data, fault, ..strike });
            continue;
        }
        let is_part_of = |last: &&mut Strike| {
            let first = recording.events[last.index].what;
            last.at == at && (matches!(first, What::Fault | What::Ended) || (first == what && !kills))
        };
        if let Some(last) = strikes.last_mut().filter(is_part_of) {
            last.machines.append(&mut strike.machines);
            last.kills = last.kills || kills;
            last.loses_data = last.loses_data || loses_data;
            continue;
        }
        let cause = strikes.iter().rev().find(|earlier| earlier.goes_on_with(event, &strike.machines[0]));
        strike.fault = cause.and_then(|cause| cause.fault.clone());
        if strike.fault.is_none() || kills {
            strikes.push(strike);
        }
    }
    strikes
}

const LOSES_DATA: [What; 11] = [
    What::PowerCut,
    What::OsCrash,
    What::Promoted,
    What::DiskReplaced,
    What::DisksSwapped,
    What::DiskRots,
    What::DiskSectorBad,
    What::DiskLostAFile,
    What::DiskLostHalfAFile,
    What::DiskWillFail,
    What::DiskWriteBackFailed,
];

impl Strike {
    /// True if `event` on `machine` is a later step of this fault.
    fn goes_on_with(&self, event: &Noted, machine: &str) -> bool {
        let Some(fault) = self.fault.as_ref().filter(|_| event.at <= self.until) else { return false };
        let is_here = self.machines.iter().any(|name| name == machine);
        let is_process = matches!(event.what, What::Killed | What::PowerCut | What::AskedToStop);
        match fault {
            Fault::Net(_) | Fault::Wire(_) => {
                let is_limit = matches!(event.what, What::SocketsLimited | What::BacklogLimited | What::WindowLimited);
                matches!(event.what, What::Link | What::LinkQuality) || (is_here && is_limit)
            }
            Fault::Disk(_) | Fault::Data(_) => is_here && (is_process || event.what.name().starts_with("disk")),
            _ => {
                let step = (fault.kind().name, event.what);
                is_here
                    && matches!(
                        step,
                        ("stutter", What::Paused) | ("crash_loop", What::Killed) | ("clean_stop", What::PowerCut)
                    )
            }
        }
    }
}

/// True if the event at `index` begins a fault, as opposed to ending one.
fn begins_harm(recording: &Recording, index: usize) -> bool {
    let event = &recording.events[index];
    match event.what {
        What::NetData | What::DiskWrite | What::DiskStore | What::DiskSync => false,
        What::Violated | What::Healing | What::Restarted | What::Resumed | What::Stopped => false,
        // Every run stops its brokers at its end, to check their stores. So a stop is a fault only if a restart
        // follows.
        What::AskedToStop => {
            recording.events[index..].iter().any(|later| later.node == event.node && later.what == What::Restarted)
        }
        What::Link => &*event.words != "Open",
        What::LinkQuality | What::PortBarred => !matches!(&*event.words, "healthy" | "open"),
        What::NamesFail | What::DiskFault | What::DiskWillFail | What::SocketsLimited => {
            event.numbers.first().is_some_and(|amount| (1..u64::from(u32::MAX)).contains(amount))
        }
        _ => events::kind_of(event) == Kind::Fault,
    }
}
