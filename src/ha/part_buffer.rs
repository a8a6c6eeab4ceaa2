//! A slave's reusable receive buffer for bytes of its master's log.

/// A byte buffer that is filled at the end and drained from the front. It keeps its memory initialized, so that
/// repeated reads need not zero it again.
#[derive(Debug, Default)]
pub struct PartBuffer {
    /// The storage, which never shrinks. Only the first `len` bytes are content.
    bytes: Vec<u8>,
    len: usize,
}

impl PartBuffer {
    /// Returns the buffered bytes.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }

    /// Returns the number of buffered bytes.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the buffer holds no bytes.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns space for `most` bytes after the content. Call [`PartBuffer::grow`] with the number of bytes written to
    /// it.
    pub fn room(&mut self, most: usize) -> &mut [u8] {
        let end = self.len + most;
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
        }
        &mut self.bytes[self.len..end]
    }

    /// Adds to the content the first `bytes` bytes of the space that [`PartBuffer::room`] returned.
    pub fn grow(&mut self, bytes: usize) {
        self.len += bytes;
        assert!(self.len <= self.bytes.len(), "there was no room for them");
    }

    /// Adds bytes at the end.
    pub fn extend(&mut self, bytes: &[u8]) {
        self.room(bytes.len()).copy_from_slice(bytes);
        self.len += bytes.len();
    }

    /// Removes up to `bytes` bytes from the front.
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
