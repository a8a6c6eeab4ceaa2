//! Formats each recorded event as text.

use super::Kind::{self, Client, Disk, Fault, Net, Other};
use super::storage::short;
use super::{Transcript, faults, fill, span};
use crate::disk::DriveSettings;
use crate::history::Message;
use crate::net::request_name;
use crate::trace::{Noted, What};
use crate::world::NodeId;

/// The category and text template of each kind of event. Each placeholder but `{words}`, `{aside}`, `{state}`, `{paths}` and
/// `{fault}` takes the event's next number.
const EVENTS: &[(What, Kind, &str)] = &[
    (What::Sending, Client, "sending {message}"),
    (What::Acknowledged, Client, "acknowledged {message} at offset {n} of {words}"),
    (What::Scheduled, Client, "scheduled {message}, due in {ms}"),
    (What::Refused, Client, "refused {message}"),
    (What::Unknown, Client, "unknown outcome of sending {message}"),
    (What::Prepared, Client, "prepared {message}: its half message is acknowledged"),
    (What::Deciding, Client, "deciding {message}: {decision}"),
    (What::Decided, Client, "decided {message}: the broker acknowledged the {decision}"),
    (What::KeptAside, Client, "kept aside {message}: the broker has given up checking it"),
    (What::HandedBack, Client, "handed back {message}"),
    (What::Consumed, Client, "consumed {message} at offset {n} of {words}"),
    (What::Found, Client, "found {message} at offset {n} of {words}"),
    (What::History, Client, "{words}"),
    (What::Answered, Client, "answered request={n}"),
    (What::Done, Client, "done connections={n}"),
    (What::NetListen, Net, "listen port={n}"),
    (What::NetConnect, Net, "connect to {connection}{skip} port={n}"),
    (What::NetAccept, Net, "accept from {connection}"),
    (What::NetRefused, Net, "connect refused port={n}"),
    (What::NetNoAnswer, Net, "connect timed out port={n}"),
    (What::NetNoSocket, Net, "accept failed: too many open files"),
    (What::NetData, Net, "data from {connection}{skip} bytes={n}"),
    (What::NetUnwanted, Net, "data for a closed socket from {connection}{skip} bytes={n}"),
    (What::NetEnd, Net, "closed by {connection}{skip}{skip}"),
    (What::NetReset, Net, "reset by {connection}"),
    (What::NetGaveUp, Net, "TCP timeout: no acknowledgement from {connection}{skip}"),
    (What::FrameDropped, Net, "frame dropped on its way to {connection}{skip}: {request}"),
    (What::FrameDelayed, Net, "frame delayed on its way to {connection}{skip}: {request}"),
    (What::FrameDoubled, Net, "frame doubled on its way to {connection}{skip}: {request}"),
    (What::FrameDamaged, Net, "frame damaged on its way to {connection}{skip}: {request}"),
    (What::DiskCreate, Disk, "create {skip}{paths}"),
    (What::DiskRename, Disk, "rename {paths}"),
    (What::DiskRemove, Disk, "remove {paths}"),
    (What::DiskRead, Disk, "read {file} from the device offset={n} bytes={n}"),
    (What::DiskBlocks, Disk, "connections wait for the device: {paths}"),
    (What::DiskWrite, Disk, "write {file} offset={n} bytes={n}"),
    (What::DiskStore, Disk, "write {file} offset={n} bytes={n}"),
    (What::DiskLength, Disk, "set length of {file} bytes={n}"),
    (What::DiskAllocate, Disk, "allocate {file} bytes={n}"),
    (What::DiskSync, Disk, "fsync {file}{skip}{aside}"),
    (What::DiskSyncDir, Disk, "fsync directory {skip}{paths}"),
    (What::DiskSyncFailed, Disk, "fsync of {file}{skip} fails"),
    (What::DiskSyncTellsOfAFailure, Disk, "fsync of {file} reports a failed write-back"),
    (What::DiskFull, Disk, "write fails: no space for pages={n}"),
    (What::DiskError, Disk, "disk error: {words} {file} {offset}"),
    (What::Fault, Fault, "{fault}"),
    (What::Violated, Fault, "VIOLATION {words}"),
    (What::Healing, Fault, "healing: faults end{aside}"),
    (What::Killed, Fault, "killed"),
    (What::PowerCut, Fault, "power cut"),
    (What::OsCrash, Fault, "os crash"),
    (What::Restarted, Fault, "restarted"),
    (What::Paused, Fault, "paused"),
    (What::Resumed, Fault, "resumed"),
    (What::AskedToStop, Fault, "asked to stop (SIGTERM)"),
    (What::Stopped, Fault, "stopped"),
    (What::Ended, Fault, "ended by itself: {words}"),
    (What::Promoted, Fault, "promoted to master"),
    (What::ClockShifted, Fault, "clock shifted by {signed} ms"),
    (What::ClockStepped, Fault, "clock shifted by {signed} ms"),
    (What::ClockDisturbed, Fault, "clock disturbed for {us}: {words}"),
    (What::Link, Fault, "link to {machine}: {state}"),
    (What::LinkQuality, Fault, "link quality to {machine}: {words}"),
    (What::FrameRule, Fault, "frame rule count={limit}: {words}"),
    (What::PortBarred, Fault, "port {n}: {words}"),
    (What::NamesFail, Fault, "name resolution fails: {yes}"),
    (What::NamesSlow, Fault, "each look-up of a name takes {ms}"),
    (What::NameMisleads, Fault, "its name leads to {machine}"),
    (What::SocketsLimited, Fault, "socket limit: {limit}"),
    (What::BacklogLimited, Fault, "accept backlog: {limit}"),
    (What::WindowLimited, Fault, "receive window: {n} bytes"),
    (What::NetForgotten, Fault, "connections to {machine} silently dropped: {n}"),
    (What::NetResetBoth, Fault, "connections to {machine} reset: {n}"),
    (What::DiskStalls, Fault, "disk stalls for {ms}"),
    (What::DiskCapacity, Fault, "disk capacity: {n} bytes"),
    (What::DiskRots, Fault, "bit rot in {paths} offset={n} bit={n}"),
    (What::DiskWillFail, Fault, "disk fails its next {n} fsyncs and leaves the pages {state}"),
    (What::DiskWriteBackFailed, Fault, "disk write-back failed files={n}"),
    (What::DiskFault, Fault, "disk fault, {words}: {limit}"),
    (What::DiskSectorBad, Fault, "bad sector in {skip}{paths} offset={n}"),
    (What::DiskLostAFile, Fault, "disk lost {paths}"),
    (What::DiskLostHalfAFile, Fault, "disk lost the second half of {paths}"),
    (What::DiskReplaced, Fault, "disk replaced by an empty one or a snapshot"),
    (What::DisksSwapped, Fault, "disk swapped with that of {machine}"),
    (What::Mark, Other, "mark: {words}"),
    (What::Step, Other, "step: {words}"),
];

fn row(what: What) -> Option<(Kind, &'static str)> {
    EVENTS.iter().find(|(listed, ..)| *listed == what).map(|(_, kind, template)| (*kind, *template))
}

pub(super) fn kind_of(event: &Noted) -> Kind {
    // Healing resets every disk to its full size, whether or not a fault had shrunk it, so this event is not a fault.
    if event.what == What::DiskCapacity && event.numbers.first() == Some(&DriveSettings::SSD.capacity) {
        return Disk;
    }
    match (row(event.what), event.what.name().split(' ').next()) {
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
    let text = template.map_or(event.what.name().to_owned(), |template| {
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
        "request" => request_name(number as i32),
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
