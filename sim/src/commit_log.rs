//! Reads the files of a machine's commit log from its simulated disk.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use metaq::env::{Disk, OpenMode};
use metaq::proto::message::parse;
use metaq::proto::message::record::{BodyCrc, Parsed};

use crate::disk::disk_of;
use crate::well_known::LOG;
use crate::world::{NodeId, World};

/// The files of a log by their names.
pub type Segments = BTreeMap<String, Vec<u8>>;

/// The physical offset at which the records of a machine's commit log end. The machine need not be running.
pub fn log_length(world: &World, node: NodeId) -> u64 {
    let Ok(files) = files_on(&disk_of(world, node)) else { return 0 };
    let mut end = 0;
    for (name, bytes) in files {
        let mut at = 0;
        while let Ok(parsed) = parse(&bytes[at..], BodyCrc::VerifyRecord) {
            at += match parsed {
                Parsed::Record(record) => record.bytes().len(),
                Parsed::Blank { size } => size as usize,
            };
        }
        if at > 0 {
            end = name.parse().unwrap_or(0) + at as u64;
        }
    }
    end
}

pub(crate) fn files_on(disk: &dyn Disk) -> io::Result<Segments> {
    let mut files = Segments::new();
    for entry in disk.read_dir(Path::new(LOG))?.into_iter().filter(|entry| !entry.is_dir) {
        let file = disk.open(&Path::new(LOG).join(&entry.name), OpenMode::Read)?;
        let mut bytes = vec![0; file.len()? as usize];
        file.read_at(0, &mut bytes)?;
        files.insert(entry.name, bytes);
    }
    Ok(files)
}
