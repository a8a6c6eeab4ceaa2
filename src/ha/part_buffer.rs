//! A slave's reusable receive buffer for bytes of its master's log.

/// A buffer that is read into and emptied from the front, again and again, and is never filled with zeros twice.
#[derive(Debug, Default)]
pub struct PartBuffer {
    /// As long as the buffer ever was.
    bytes: Vec<u8>,
    len: usize,
}

impl PartBuffer {
    /// What is in it.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }

    /// How many bytes are in it.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether none are.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Room for `most` bytes behind what is in it; [`PartBuffer::grow`] says how many came.
    pub fn room(&mut self, most: usize) -> &mut [u8] {
        let end = self.len + most;
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
        }
        &mut self.bytes[self.len..end]
    }

    /// So many bytes came into the [`PartBuffer::room`] for them.
    pub fn grow(&mut self, bytes: usize) {
        self.len += bytes;
        assert!(self.len <= self.bytes.len(), "there was no room for them");
    }

    /// Adds bytes at the end.
    pub fn extend(&mut self, bytes: &[u8]) {
        self.room(bytes.len()).copy_from_slice(bytes);
        self.len += bytes.len();
    }

    /// Takes bytes out at the front; all there are, if there are fewer.
    pub fn drop_front(&mut self, bytes: usize) {
        let bytes = bytes.min(self.len);
        self.bytes.copy_within(bytes..self.len, 0);
        self.len -= bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_come_at_the_end_and_go_at_the_front() {
        let mut gathered = PartBuffer::default();
        gathered.extend(b"abc");
        gathered.room(10)[..2].copy_from_slice(b"de");
        gathered.grow(2);
        gathered.drop_front(1);
        assert_eq!((gathered.bytes(), gathered.len()), (&b"bcde"[..], 4));
        gathered.extend(b"f");
        gathered.drop_front(9);
        assert!(gathered.is_empty());
    }
}
