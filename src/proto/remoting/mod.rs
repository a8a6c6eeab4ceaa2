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
pub use command::{Command, EncodeError};
pub(crate) use ext::beginning;
pub use ext::{ExtField, ExtFields, ExtSink, FieldError, MAX_EXT_FIELDS, ToExt};
pub use ext_list::ExtList;
pub use frame::{FrameError, RawFrame, Serialization};
pub use head::{FLAG_ONEWAY, FLAG_RESPONSE, Head, HeadError};
pub use language::Language;
pub(crate) use reason::Reason;
pub use text::Text;
pub use writer::ExtWriter;

#[cfg(test)]
mod reference;
