//! Messages: stored records, properties, batches, ids and names.
//!
//! A message travels as a body and a text of properties, and is stored in the commit log as a *record*, the same bytes
//! a consumer gets. Reading is zero-copy ([`record::RecordView`] borrows from the log), writing appends straight to the
//! batch that goes to the log ([`encode::encode_record`]). No map is built from properties and nothing is allocated per
//! message on the way in or out.

pub mod batch;
pub mod delay_levels;
pub mod encode;
#[cfg(feature = "internals")]
pub mod fuzzing;
pub mod hash;
pub mod ids;
pub(crate) mod lite;
pub mod names;
pub mod op;
pub(crate) mod packed;
pub mod properties;
pub mod recall_handle;
pub(crate) mod receipt;
pub mod record;
pub mod seal;
pub mod sys_flag;
pub mod system;
pub mod unique_key;
pub mod trace;
mod view;

pub use delay_levels::DelayLevels;
pub use encode::{NewRecord, encode_record, patch_offsets};
pub use recall_handle::RecallHandle;
pub use record::{BodyCrc, Parsed, RecordView, parse};
pub use unique_key::UniqueKeys;
#[cfg(feature = "internals")]
pub use {encode::EncodeError, properties::Edit, record::RecordError};
