//! Formats each recorded event as text.

use super::storage::short;
use super::Kind::{self, Client, Disk, Fault, Net, Other};
use super::{faults, fill, remoting, span, Transcript};
use crate::disk::DriveSettings;
use crate::history::Message;
use crate::trace::Noted;
use crate::world::NodeId;

/// The name, kind and text template of each event. Each placeholder but `{words}`, `{aside}`, `{state}`, `{paths}` and
/// `{fault}` takes the event's next number.
const EVENTS: &[(&str, Kind, &str)] = &[
    ("sending", Client, "sending {message}"),
    ("acknowledged", Client, "acknowledged {message} at offset {n} of {words}"),
    ("scheduled", Client, "scheduled {message}, due in {ms}"),
    ("refused", Client, "refused {message}"),
    ("unknown", Client, "unknown outcome of sending {message}"),
    ("prepared", Client, "prepared {message}: its half message is acknowledged"),
    ("deciding", Client, "deciding {message}: {decision}"),
    ("decided", Client, "decided {message}: the broker acknowledged the {decision}"),
    ("kept aside", Client, "kept aside {message}: the broker has given up checking it"),
    ("handed back", Client, "handed back {message}"),
    ("consumed", Client, "consumed {message} at offset {n} of {words}"),
    ("found", Client, "found {message} at offset {n} of {words}"),
    ("history", Client, "{words}"),
    ("answered", Client, "answered request={n}"),
    ("done", Client, "done connections={n}"),
    ("net listen", Net, "listen port={n}"),
    ("net connect", Net, "connect to {connection}{skip} port={n}"),
    ("net accept", Net, "accept from {connection}"),
    ("net refused", Net, "connect refused port={n}"),
    ("net no answer", Net, "connect timed out port={n}"),
    ("net no socket", Net, "accept failed: too many open files"),
    ("net data", Net, "data from {connection}{skip} bytes={n}"),
    ("net unwanted", Net, "data for a closed socket from {connection}{skip} bytes={n}"),
    ("net end", Net, "closed by {connection}{skip}{skip}"),
    ("net reset", Net, "reset by {connection}"),
    ("net gave up", Net, "TCP timeout: no acknowledgement from {connection}{skip}"),
    ("frame dropped", Net, "frame dropped on its way to {connection}{skip}: {request}"),
    ("frame delayed", Net, "frame delayed on its way to {connection}{skip}: {request}"),
    ("frame doubled", Net, "frame doubled on its way to {connection}{skip}: {request}"),
    ("frame damaged", Net, "frame damaged on its way to {connection}{skip}: {request}"),
    ("disk create", Disk, "create {skip}{paths}"),
    ("disk rename", Disk, "rename {paths}"),
    ("disk remove", Disk, "remove {paths}"),
    ("disk read", Disk, "read {file} from the device offset={n} bytes={n}"),
    ("disk blocks", Disk, "connections wait for the device: {paths}"),
    ("disk write", Disk, "write {file} offset={n} bytes={n}"),
    ("disk store", Disk, "write {file} offset={n} bytes={n}"),
    ("disk length", Disk, "set length of {file} bytes={n}"),
    ("disk allocate", Disk, "allocate {file} bytes={n}"),
    ("disk sync", Disk, "fsync {file}{skip}{aside}"),
    ("disk sync dir", Disk, "fsync directory {skip}{paths}"),
    ("disk sync failed", Disk, "fsync of {file}{skip} fails"),
    ("disk sync tells of a failure", Disk, "fsync of {file} reports a failed write-back"),
    ("disk full", Disk, "write fails: no space for pages={n}"),
    ("disk error", Disk, "disk error: {words} {file} {offset}"),
    ("fault", Fault, "{fault}"),
    ("violated", Fault, "VIOLATION {words}"),
    ("healing", Fault, "healing: faults end{aside}"),
    ("killed", Fault, "killed"),
    ("power cut", Fault, "power cut"),
    ("os crash", Fault, "os crash"),
    ("restarted", Fault, "restarted"),
    ("paused", Fault, "paused"),
    ("resumed", Fault, "resumed"),
    ("asked to stop", Fault, "asked to stop (SIGTERM)"),
    ("stopped", Fault, "stopped"),
    ("ended", Fault, "ended by itself: {words}"),
    ("promoted", Fault, "promoted to master"),
    ("clock shifted", Fault, "clock shifted by {signed} ms"),
    ("clock disturbed", Fault, "clock disturbed for {us}: {words}"),
    ("link", Fault, "link to {machine}: {state}"),
    ("link quality", Fault, "link quality to {machine}: {words}"),
    ("frame rule", Fault, "frame rule count={limit}: {words}"),
    ("port barred", Fault, "port {n}: {words}"),
    ("names fail", Fault, "name resolution fails: {yes}"),
    ("names slow", Fault, "each look-up of a name takes {ms}"),
    ("name misleads", Fault, "its name leads to {machine}"),
    ("sockets limited", Fault, "socket limit: {limit}"),
    ("backlog limited", Fault, "accept backlog: {limit}"),
    ("window limited", Fault, "receive window: {n} bytes"),
    ("net forgotten", Fault, "connections to {machine} silently dropped: {n}"),
    ("net reset both", Fault, "connections to {machine} reset: {n}"),
    ("disk stalls", Fault, "disk stalls for {ms}"),
    ("disk capacity", Fault, "disk capacity: {n} bytes"),
    ("disk rots", Fault, "bit rot in {paths} offset={n} bit={n}"),
    ("disk will fail", Fault, "disk fails its next {n} fsyncs and leaves the pages {state}"),
    ("disk write-back failed", Fault, "disk write-back failed files={n}"),
    ("disk fault", Fault, "disk fault, {words}: {limit}"),
    ("disk sector bad", Fault, "bad sector in {skip}{paths} offset={n}"),
    ("disk lost a file", Fault, "disk lost {paths}"),
    ("disk lost half a file", Fault, "disk lost the second half of {paths}"),
    ("disk replaced", Fault, "disk replaced by an empty one or a snapshot"),
    ("disks swapped", Fault, "disk swapped with that of {machine}"),
    ("mark", Other, "mark: {words}"),
    ("step", Other, "step: {words}"),
];

fn row(what: &str) -> Option<(Kind, &'static str)> {
    EVENTS.iter().find(|(name, ..)| *name == what).map(|(_, kind, template)| (*kind, *template))
}

pub(super) fn kind_of(event: &Noted) -> Kind {
    // Healing resets every disk to its full size, whether or not a fault had shrunk it, so this event is not a fault.
    if event.what == "disk capacity" && event.numbers.first() == Some(&DriveSettings::SSD.capacity) {
        return Disk;
    }
    match (row(event.what), event.what.split(' ').next()) {
        (Some((kind, _)), _) => kind,
        (None, Some("net" | "frame")) => Net,
        (None, Some("disk")) => Disk,
        (None, _) => Other,
    }
}

/// Returns the kind and the text of an event. An event without a template is shown as its name and arguments.
pub(super) fn describe(event: &Noted, known: &Transcript) -> (Kind, String) {
    let mut numbers = event.numbers.iter().copied();
    let template = row(event.what).map(|(_, template)| template);
    let text = template.map_or(event.what.to_owned(), |template| {
        fill(template, |placeholder| match placeholder {
            "words" => event.words.to_string(),
            "aside" if event.words.is_empty() => String::new(),
            "aside" => format!(" ({})", event.words),
            "state" => event.words.to_lowercase(),
            "paths" => event.words.split(' ').map(short).collect::<Vec<_>>().join(" to "),
            "fault" => faults::sentence(&event.words),
            _ => numbers.next().map_or(String::new(), |number| value(placeholder, number, event.node, known)),
        })
    });
    let mut parts = vec![text];
    parts.extend(numbers.map(|number| number.to_string()));
    if template.is_none() && !event.words.is_empty() {
        parts.push(event.words.to_string());
    }
    (kind_of(event), parts.join(" "))
}

fn value(placeholder: &str, number: u64, node: NodeId, known: &Transcript) -> String {
    match placeholder {
        "skip" => String::new(),
        "message" => format!("#{number}"),
        "decision" => (if number == 1 { "commit" } else { "rollback" }).to_owned(),
        "yes" => (if number == 0 { "no" } else { "yes" }).to_owned(),
        "limit" if number >= u64::from(u32::MAX) => "unlimited".to_owned(),
        "signed" => format!("{:+}", number as i64),
        "offset" => format!("offset={number}"),
        "us" => span(number),
        "ms" => span(number.saturating_mul(1_000)),
        "request" => remoting::request_name(number as i32),
        "machine" => known.name(NodeId(number as u32)).to_string(),
        "file" => known.storage.name(node, number),
        "connection" => match known.connections.peer(number, node) {
            Some(peer) => format!("{} connection={number}", known.name(peer)),
            None => format!("connection {number}"),
        },
        _ => number.to_string(),
    }
}

/// The messages that an event is about: its first number if its template has `{message}`, or else each `#10017` in its
/// text.
pub(crate) fn messages_of(event: &Noted) -> Vec<Message> {
    if !event.numbers.is_empty() && row(event.what).is_some_and(|(_, template)| template.contains("{message}")) {
        return vec![event.numbers[0]];
    }
    let digits = |text: &str| text.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    event.words.split('#').skip(1).filter_map(digits).collect()
}
