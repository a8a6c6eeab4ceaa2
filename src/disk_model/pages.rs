//! Bytes of a file in pages; holes take no memory and read as zeros.

use std::ops::Range;

/// Size of a page, the unit of space on the simulated disk.
pub const PAGE: usize = 4096;
/// The unit the device writes as a whole.
pub const SECTOR: usize = 512;

type Page = Box<[u8; PAGE]>;

/// A file's content.
#[derive(Clone, Default)]
pub struct Pages {
    len: u64,
    pages: Vec<Option<Page>>,
}

impl Pages {
    #[allow(clippy::len_without_is_empty, reason = "it is a file's length")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Sets the length. Truncated bytes read as zeros when the file grows again.
    pub fn set_len(&mut self, len: u64) {
        let count = len.div_ceil(PAGE as u64) as usize;
        if len < self.len {
            self.pages.truncate(count);
            let used = (len % PAGE as u64) as usize;
            if let (Some(Some(page)), true) = (self.pages.last_mut(), used > 0) {
                page[used..].fill(0);
            }
        } else {
            self.pages.resize_with(count, || None);
        }
        self.len = len;
    }

    /// Writes bytes, which must not go beyond the current length.
    pub fn write(&mut self, mut at: u64, mut bytes: &[u8]) {
        assert!(at + bytes.len() as u64 <= self.len, "a write beyond the end of the pages");
        while !bytes.is_empty() {
            let index = (at / PAGE as u64) as usize;
            let start = (at % PAGE as u64) as usize;
            let (now, rest) = bytes.split_at(bytes.len().min(PAGE - start));
            let page = self.pages[index].get_or_insert_with(|| Box::new([0; PAGE]));
            page[start..start + now.len()].copy_from_slice(now);
            at += now.len() as u64;
            bytes = rest;
        }
    }

    /// Reads up to the end; returns the number of bytes.
    pub fn read(&self, at: u64, into: &mut [u8]) -> usize {
        let len = (self.len.saturating_sub(at)).min(into.len() as u64) as usize;
        let mut done = 0;
        while done < len {
            let position = at + done as u64;
            let index = (position / PAGE as u64) as usize;
            let start = (position % PAGE as u64) as usize;
            let count = (len - done).min(PAGE - start);
            let target = &mut into[done..done + count];
            match &self.pages[index] {
                Some(page) => target.copy_from_slice(&page[start..start + count]),
                None => target.fill(0),
            }
            done += count;
        }
        len
    }

    /// Up to `len` bytes from `at` on.
    pub fn slice(&self, at: u64, len: usize) -> Vec<u8> {
        let mut bytes = vec![0; self.len().saturating_sub(at).min(len as u64) as usize];
        self.read(at, &mut bytes);
        bytes
    }

    /// Makes one page a hole.
    pub fn clear_page(&mut self, index: usize) {
        if let Some(page) = self.pages.get_mut(index) {
            *page = None;
        }
    }

    /// Copies one page from `other`, if both have a page of this index.
    pub fn copy_page(&mut self, index: usize, other: &Pages) {
        if let (Some(mine), Some(theirs)) = (self.pages.get_mut(index), other.pages.get(index)) {
            mine.clone_from(theirs);
        }
    }

    /// The byte ranges in which `other` differs: in each sector from the first differing byte to the last, and the
    /// difference in length.
    pub fn differences(&self, other: &Pages) -> Vec<Range<u64>> {
        const HOLE: &[u8; PAGE] = &[0; PAGE];
        let mut ranges = Vec::new();
        for (index, (mine, theirs)) in self.pages.iter().zip(&other.pages).enumerate().filter(|(_, (a, b))| a != b) {
            let mine = mine.as_deref().unwrap_or(HOLE);
            let theirs = theirs.as_deref().unwrap_or(HOLE);
            for start in (0..PAGE).step_by(SECTOR) {
                let differing = || {
                    (start..start + SECTOR).filter(|at| mine[*at] != theirs[*at]).map(|at| (index * PAGE + at) as u64)
                };
                ranges.extend(differing().next().zip(differing().next_back()).map(|(first, last)| first..last + 1));
            }
        }
        if self.len != other.len {
            ranges.push(self.len.min(other.len)..self.len.max(other.len));
        }
        ranges
    }

    /// The number of allocated pages.
    pub fn used(&self) -> u64 {
        self.pages.iter().filter(|page| page.is_some()).count() as u64
    }

    /// The number of pages that a write of `len` bytes at `at` would have to allocate.
    pub fn missing(&self, at: u64, len: usize) -> u64 {
        if len == 0 {
            return 0;
        }
        let first = (at / PAGE as u64) as usize;
        let last = ((at + len as u64 - 1) / PAGE as u64) as usize;
        (first..=last).filter(|index| !matches!(self.pages.get(*index), Some(Some(_)))).count() as u64
    }

    /// Allocates all pages up to the file's length.
    pub fn fill_holes(&mut self) {
        for page in &mut self.pages {
            page.get_or_insert_with(|| Box::new([0; PAGE]));
        }
    }
}

/// The indexes of the pages that hold a byte range.
pub fn pages(at: u64, len: usize) -> Range<usize> {
    let first = at as usize / PAGE;
    first..if len == 0 { first } else { (at as usize + len).div_ceil(PAGE) }
}
