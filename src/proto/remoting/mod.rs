//! Frames, headers, request and response codes and their typed fields.
//!
//! From bytes to a request: [`frame::next`] cuts a frame off the stream, [`Head::parse`] reads its header, and a type
//! of [`requests`] picks the fields its code needs out of [`Head::ext`].

mod answer;
mod binary;
pub mod codes;
mod command;
mod ext;
mod ext_list;
pub mod frame;
#[cfg(feature = "internals")]
pub mod fuzzing;
mod head;
mod json;
mod language;
pub(crate) mod on_behalf;
mod reason;
pub mod requests;
pub(crate) mod signature;
mod text;
pub mod version;
mod writer;

pub use answer::{Response, ResponseFrame, encode_response};
pub(crate) use binary::with_lossy_values;
pub use codes::{own_request, request, response};
pub use command::Command;
pub(crate) use ext::beginning;
pub use ext::{ExtFields, ExtSink, ExtSource, FieldError, MAX_EXT_FIELDS, ToExt};
pub use frame::{RawFrame, Serialization};
pub use head::{Head, HeadError};
pub use language::Language;
pub use reason::Reason;
pub use text::Text;
#[cfg(feature = "internals")]
pub use {command::EncodeError, frame::FrameError};

#[cfg(test)]
mod reference;
