//! What a member of a group with failover sends on the HA port before AutoSwitchHA's handshake. It is metaq's own.
//!
//! ```text
//! magic (4)  epoch (4)  id (8)  start (8)  lost before (8)
//! ```

/// The first bytes of a [`Hello`]. As a DefaultHA report they would be a negative position, so no other slave begins
/// with them.
pub(crate) const MAGIC: [u8; 4] = [0xFF, b'M', b'Q', 1];
/// Bytes of a [`Hello`].
pub(crate) const HELLO_LEN: usize = 32;

/// Identifies the slave, and the epoch of the master that it intends to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hello {
    /// The epoch whose master the controllers have named to the slave.
    pub epoch: i32,
    pub id: u64,
    /// The id of the slave's current start.
    pub start: u64,
    /// The slave's disk has lost the log before this position; 0 if it has lost nothing.
    pub lost_before: u64,
}

impl Hello {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let numbers = [self.id, self.start, self.lost_before].map(u64::to_be_bytes);
        [&MAGIC[..], &self.epoch.to_be_bytes(), numbers.as_flattened()].concat()
    }

    /// Decodes a `Hello`, or returns `None` unless `bytes` begin with a complete one.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Hello> {
        let rest = bytes.strip_prefix(&MAGIC)?;
        let number = |at: usize| Some(u64::from_be_bytes(*rest.get(at..)?.first_chunk()?));
        let epoch = i32::from_be_bytes(*rest.first_chunk()?);
        Some(Hello { epoch, id: number(4)?, start: number(12)?, lost_before: number(20)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hello_is_read_only_when_it_is_whole() {
        let hello = Hello { epoch: 7002, id: 3, start: 1 << 52, lost_before: 4096 };
        let bytes = hello.encode();
        assert_eq!((bytes.len(), Hello::decode(&bytes)), (HELLO_LEN, Some(hello)));
        assert!((0..HELLO_LEN).all(|len| Hello::decode(&bytes[..len]).is_none()));
        assert_eq!(Hello::decode(&[0; HELLO_LEN]), None);
    }
}
