//! Reads and writes the retention policy of object storage, which is itself an object in the bucket. Each new version
//! gets a new object name, and a listing finds the newest.

use bytes::Bytes;

use super::block::{seal_value, unseal_value};
use super::{Objects, TierError};
use crate::files::snapshot::Kind;
use crate::proto::tier::{Name, Object, TierRetentionPolicy};

const KIND: Kind = Kind { magic: *b"metaqTCH", version: 1 };

impl Objects {
    /// Lists the objects that hold retention policies, oldest first.
    pub(crate) async fn list_policies(&self) -> Result<Vec<Object>, TierError> {
        let listed = self.list("charter/").await?.into_iter();
        Ok(listed.filter_map(|it| Some(Object { name: Name::parse(&it.name)?, len: it.len })).collect())
    }

    pub(crate) async fn read_policy(&self, object: Object) -> Result<TierRetentionPolicy, TierError> {
        self.read(object.name, 0..object.len, |bytes: Bytes| unseal_value(KIND, &bytes)).await
    }

    pub(crate) async fn write_policy(&self, name: Name, policy: &TierRetentionPolicy) -> Result<Object, TierError> {
        let mut bytes = Vec::new();
        seal_value(KIND, policy, &mut bytes)?;
        self.put(name, bytes.into()).await
    }
}
