//! Reads raw bytes of the commit log, for replication to slaves.

use std::sync::Arc;

use super::cold::Wait;
use super::error::StoreError;
use super::handle::Store;
use crate::env::offload;
use crate::proto::PhysicalOffset;

impl Store {
    /// Appends `len` bytes of the log from position `at` on to `out`, confirmed or not. `false` if they are not there:
    /// expired, above the end, or not within one file.
    ///
    /// # Errors
    /// If the disk cannot read them.
    pub fn transfer(&self, at: PhysicalOffset, len: usize, out: &mut Vec<u8>) -> Result<bool, StoreError> {
        self.transfer_as(Wait::ForDevice, at, len, out)
    }

    fn transfer_as(&self, wait: Wait, at: PhysicalOffset, len: usize, out: &mut Vec<u8>) -> Result<bool, StoreError> {
        let read = self.log.read(wait, self.log.end(), &self.log.segments(), at.0, len, out);
        read.map_err(StoreError::io("read the commit log for a slave"))
    }

    /// [`Store::transfer`] that does not block the calling thread.
    pub(crate) async fn fetch(
        self: &Arc<Self>,
        at: PhysicalOffset,
        len: usize,
        out: &mut Vec<u8>,
    ) -> Result<bool, StoreError> {
        match self.transfer_as(Wait::Never, at, len, out) {
            Err(error) if error.is_cold() => {}
            read => return read,
        }
        let store = Arc::clone(self);
        let mut bytes = Vec::new();
        let read = async move { store.transfer(at, len, &mut bytes).map(|is_there| (is_there, bytes)) };
        let (is_there, bytes) = offload(&*self.env.disk, read).await?;
        out.extend_from_slice(&bytes);
        Ok(is_there)
    }
}
