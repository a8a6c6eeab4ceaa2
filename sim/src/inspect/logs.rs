//! Checks that a slave's commit log equals its master's, byte for byte.

use metaq::proto::message::parse;
use metaq::proto::message::record::{BLANK_SIZE, BodyCrc, Parsed};

use crate::commit_log::Segments;

/// Compares two logs from the first segment that both still have, since each broker deletes old segments independently.
/// A preallocated segment holds nothing and may be missing.
///
/// A slave whose disk has faked fsyncs (`has_lied`) may lack the filler that pads a segment after its last record.
/// Corrupt records are repaired from other brokers, but the filler is not, since it holds no message.
///
/// # Errors
/// Names the first byte that differs.
pub fn same_log(master: &Segments, slave: &Segments, has_lied: bool) -> Result<(), String> {
    let oldest = master.keys().next().zip(slave.keys().next()).map(|(theirs, own)| theirs.max(own));
    for name in master.keys().chain(slave.keys()).filter(|name| Some(*name) >= oldest) {
        let [theirs, own] = [master, slave].map(|log| log.get(name).map_or(&[][..], Vec::as_slice));
        if theirs == own {
            continue;
        }
        let byte = |bytes: &[u8], at: usize| bytes.get(at).copied().unwrap_or(0);
        let differs = |at: &usize| byte(theirs, *at) != byte(own, *at) && !(has_lied && is_in_filler(theirs, *at));
        if let Some(at) = (0..theirs.len().max(own.len())).find(differs) {
            return Err(format!("byte {at} of {name}"));
        }
    }
    Ok(())
}

fn is_in_filler(segment: &[u8], at: usize) -> bool {
    (at.saturating_sub(BLANK_SIZE - 1)..=at).any(|begin| {
        let rest = segment.get(begin..).unwrap_or_default();
        matches!(parse(rest, BodyCrc::Trust), Ok(Parsed::Blank { size }) if size as usize == rest.len())
    })
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// Builds a log from files written as `name:content`. `.` is a zero byte, `#` the filler that ends a segment, and
    /// `-` as many zeros as a filler has bytes.
    fn log(text: &str) -> Segments {
        let bytes = |byte| match byte {
            b'.' => vec![0],
            b'#' => vec![0, 0, 0, 8, 0xCB, 0xD4, 0x31, 0x94],
            b'-' => vec![0; BLANK_SIZE],
            byte => vec![byte],
        };
        let files = text.split_whitespace().filter_map(|file| file.split_once(':'));
        files.map(|(name, content)| (name.to_owned(), content.bytes().flat_map(bytes).collect())).collect()
    }

    #[test]
    fn slaves_get_their_masters_log() {
        judges(
            |(master, slave, has_lied)| same_log(&log(master), &log(slave), *has_lied),
            &[
                (("1:abc", "1:ab.", false), "it lags"),
                (("1:ab.", "1:abc", false), "it kept what its master lost"),
                (("1:abc", "1:axc", true), "a record differs"),
                (("1:abc 2:d", "", false), "it has nothing"),
                (("1:abc 2:def 3:g", "1:abc 3:g", false), "a file in the middle is missing"),
                (("1:ab# 2:c", "1:ab- 2:c", false), "the mark is missing on an honest disk"),
            ],
            &[
                (("1:abc 2:d..", "1:abc 2:d..", false), "they are equal"),
                (("2:def", "1:abc 2:def", false), "the master has deleted a file"),
                (("1:abc 2:def", "2:def", false), "the slave has"),
                (("1:ab. 2:...", "1:ab.", false), "a file was made ahead"),
                (("1:ab# 2:c", "1:ab- 2:c", true), "a disk that lied lost the mark"),
            ],
        );
    }
}
