//! Fuzz checks for an S3 server's responses.

use bytes::Bytes;
use http::{Response, StatusCode};

use crate::net::s3::{judge, parse_listing};
use crate::proto::tier::Name;

const PREFIX: &str = "metaq/";
/// An error repeats at most two short words of the body, whose other parts can quote credentials.
const ERROR_LEN_MAX: usize = 250;

/// The three digits of a status, and a body. A successful response is read as a listing.
pub fn s3(bytes: &[u8]) -> bool {
    let Some((digits, body)) = bytes.split_at_checked(3) else { return false };
    let Ok(status) = StatusCode::from_bytes(digits) else { return false };
    let mut response = Response::new(Bytes::copy_from_slice(body));
    *response.status_mut() = status;

    match judge(response) {
        Ok(body) => listing(&body),
        Err(error) => {
            let text = error.to_string();
            assert!(!status.is_success(), "{text}");
            assert!(text.len() <= ERROR_LEN_MAX, "{text}");
            assert!(!text.contains(char::is_control), "{text:?}");
            false
        }
    }
}

fn listing(body: &[u8]) -> bool {
    let Some((objects, _token)) = parse_listing(body, PREFIX) else { return false };
    for object in objects {
        if let Some(name) = Name::parse(&object.name) {
            assert_eq!(name.to_string(), object.name);
        }
    }
    true
}
