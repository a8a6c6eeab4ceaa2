//! Classifies an S3 server's errors, and suggests remedies.

use bytes::Bytes;
use http::{Response, StatusCode};

use super::text_of;
use crate::env::BucketError;

/// Returns the body of a successful response, or classifies the error. Only the code and the region of an error's body
/// are quoted, since its other parts can contain the request's credentials.
pub(crate) fn judge(response: Response<Bytes>) -> Result<Bytes, BucketError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response.into_body());
    }
    let header = response.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
    let region = word_of(response.body(), "Region").or(header.filter(is_word).map(str::to_owned));
    let code = word_of(response.body(), "Code").unwrap_or_default();
    let message = format!("the server responded with {} {code}", status.as_u16()).trim_end().to_owned();
    match &*code {
        "NoSuchKey" => Err(BucketError::Missing),
        _ if status == StatusCode::RANGE_NOT_SATISFIABLE => Ok(Bytes::new()),
        "RequestTimeout" | "BadDigest" | "IncompleteBody" | "KMS.ThrottlingException" => {
            Err(BucketError::Unavailable(message))
        }
        _ => Err(match remedy(status, &code, region) {
            Some(remedy) => BucketError::Refused(format!("{message}: {remedy}")),
            None if status.is_server_error() || [408, 429].contains(&status.as_u16()) => {
                BucketError::Unavailable(message)
            }
            None => BucketError::Refused(message),
        }),
    }
}

/// The error's code, if new credentials may fix the error.
pub(super) fn key_refusal(response: &Response<Bytes>) -> Option<String> {
    const CODES: [&str; 7] = [
        "ExpiredToken",
        "InvalidToken",
        "InvalidSecurityToken",
        "SecurityTokenExpired",
        "TokenRefreshRequired",
        "InvalidAccessKeyId",
        "SignatureDoesNotMatch",
    ];
    if !response.status().is_client_error() {
        return None;
    }
    word_of(response.body(), "Code").filter(|code| CODES.contains(&code.as_str()))
}

/// Checks the body of an upload's response: a server or a proxy can report a failure after it has sent the status 200.
pub(super) fn check_upload(body: &[u8]) -> Result<(), BucketError> {
    match word_of(body, "Code") {
        Some(code) => Err(BucketError::Unavailable(format!("the server responded with 200 and the error {code}"))),
        None => Ok(()),
    }
}

/// The remedy for an error, if one is known.
fn remedy(status: StatusCode, code: &str, region: Option<String>) -> Option<String> {
    const KEY: &str = "check tieredStoreCredentialsFile, or the role, and the key's rights";
    let remedy = match (code, region) {
        ("NoSuchBucket", _) => "create the bucket, or correct tieredStoreUrl",
        ("RequestTimeTooSkewed", _) => "this machine's clock differs from the server's",
        ("SecondLevelDomainForbidden" | "PathStyleDomainForbidden", _) => {
            "put the bucket into the host name of tieredStoreUrl, and set tieredStorePathStyle=false"
        }
        ("ExpiredToken" | "InvalidToken" | "SecurityTokenExpired" | "TokenRefreshRequired", _) => {
            "renew the token in tieredStoreCredentialsFile"
        }
        ("QuotaExceeded" | "XMinioAdminBucketQuotaExceeded" | "XMinioStorageFull", _) => "the bucket is full",
        ("InvalidObjectState", _) => "the object is archived; restore it, and remove the bucket's rule that archives",
        ("AccessDenied" | "InvalidAccessKeyId" | "SignatureDoesNotMatch", _) => KEY,
        _ if status.is_server_error() || [408, 429].contains(&status.as_u16()) => return None,
        _ if code.starts_with("KMS.") => "check tieredStoreKmsKeyId, that this key is enabled, and the right to use it",
        (_, Some(region)) if status != StatusCode::FORBIDDEN => {
            return Some(format!("the bucket is in the region {region}; correct tieredStoreRegion and tieredStoreUrl"));
        }
        ("AuthorizationHeaderMalformed", _) => "check tieredStoreRegion",
        _ if status.is_redirection() => "no redirect is followed; give the final address in tieredStoreUrl",
        ("", _) if [401, 403].contains(&status.as_u16()) => KEY,
        ("", _) => "check tieredStoreUrl and tieredStorePathStyle",
        _ => return None,
    };
    Some(remedy.to_owned())
}

fn is_word(text: &&str) -> bool {
    text.len() <= 40 && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.')
}

/// The text of the child `name` of the XML element `Error`, which STS wraps in another element.
pub(super) fn word_of(body: &[u8], name: &str) -> Option<String> {
    let body = String::from_utf8_lossy(body);
    let document = roxmltree::Document::parse(&body).ok()?;
    let error = document.descendants().find(|node| node.tag_name().name() == "Error")?;
    text_of(error, name).filter(is_word).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_gets_the_cure_of_its_code() {
        for (status, code, ends) in [
            (403, "SecondLevelDomainForbidden", "tieredStorePathStyle=false"),
            (403, "PathStyleDomainForbidden", "tieredStorePathStyle=false"),
            (400, "ExpiredToken", "renew the token in tieredStoreCredentialsFile"),
            (403, "QuotaExceeded", "the bucket is full"),
            (400, "XMinioAdminBucketQuotaExceeded", "the bucket is full"),
            (403, "InvalidObjectState", "rule that archives"),
            (403, "NeverHeardOf", "403 NeverHeardOf"),
        ] {
            let response =
                Response::builder().status(status).body(format!("<Error><Code>{code}</Code></Error>").into());
            let Err(BucketError::Refused(message)) = judge(response.unwrap()) else { panic!("{code}") };
            assert!(message.contains(code) && message.ends_with(ends), "{message}");
        }
    }

    #[test]
    fn an_error_behind_the_status_200_is_a_failure() {
        assert!(check_upload(b"<Error><Code>InternalError</Code></Error>").is_err());
        assert_eq!(check_upload(b""), Ok(()));
    }

    #[test]
    fn an_error_of_kms_keeps_its_code_and_names_the_key() {
        let judged = |code: &str| {
            let body = Bytes::from(format!("<Error><Code>{code}</Code></Error>"));
            judge(Response::builder().status(400).body(body).unwrap())
        };
        for code in ["KMS.NotFoundException", "KMS.DisabledException"] {
            let Err(BucketError::Refused(message)) = judged(code) else { panic!("{code}") };
            assert!(message.contains(code) && message.contains("tieredStoreKmsKeyId"), "{message}");
        }
        assert!(matches!(judged("KMS.ThrottlingException"), Err(BucketError::Unavailable(_))));
    }
}
