//! A bucket on a server that speaks S3.

mod endpoint;
mod errors;
mod key_file;
mod login;

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{
    self as signing, PayloadChecksumKind, PercentEncodingMode, SignableBody, SignableRequest, SigningSettings,
    UriPathNormalizationMode,
};
use aws_sigv4::sign::v4::SigningParams;
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use http::{Method, Request, Response};
use http_body_util::Full;
use md5::{Digest, Md5};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use self::endpoint::Endpoint;
pub(crate) use self::endpoint::Way;
pub(crate) use self::errors::judge;
use self::login::Login;
pub(crate) use self::login::Source;
use crate::env::{Bucket, BucketCall, BucketError, Env, Listed, Millis, offload};

/// The maximum size of an XML response. A listing of 1,000 objects has a few hundred KiB.
const XML_BYTES_MAX: usize = 8 << 20;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) struct S3Options {
    pub is_tls: bool,
    /// The host, with its port unless that is the scheme's.
    pub authority: String,
    /// `BUCKET/`, or empty if the host names the bucket.
    pub bucket_path: String,
    /// The prefix of every object name.
    pub prefix: String,
    pub region: String,
    /// The headers of each PUT that ask for encryption.
    pub encryption: Vec<(&'static str, String)>,
}

pub(crate) struct S3 {
    env: Env,
    options: S3Options,
    endpoint: Endpoint,
    login: Login,
    /// Whether it was logged that the server does not confirm encryption.
    has_warned: AtomicBool,
}

impl S3 {
    /// Reads the credentials and CA files, and again when they change. The error names the setting that is wrong.
    pub(crate) fn open(env: &Env, options: S3Options, transport: Way, source: Source) -> Result<S3, String> {
        let login = Login::open(env, source, &transport)?;
        let endpoint = Endpoint::open(env, options.is_tls, options.authority.clone(), transport)?;
        Ok(S3 { env: env.clone(), options, endpoint, login, has_warned: AtomicBool::new(false) })
    }

    fn object(&self, method: Method, name: &str) -> http::request::Builder {
        Request::builder().method(method).uri(format!("/{}{}{name}", self.options.bucket_path, self.options.prefix))
    }

    /// Signs and sends a request. Returns the body of a successful response, of up to `len_max` bytes.
    async fn call(&self, request: http::request::Builder, body: Bytes, len_max: usize) -> Result<Bytes, BucketError> {
        let mut request = self.endpoint.request(request, body)?;
        if let Some(credentials) = self.login.credentials(&self.env).await? {
            let signed = self.sign(&mut request, credentials);
            signed.ok_or_else(|| BucketError::Refused("the request cannot be signed".to_owned()))?;
        }
        let is_upload = request.method() == Method::PUT;
        let response = self.endpoint.send(request, len_max).await?;
        if is_upload && response.status().is_success() {
            self.warn_if_unencrypted(&response);
        }
        match errors::key_refusal(&response) {
            Some(code) if self.login.renew_early() => Err(BucketError::Unavailable(format!(
                "the server responded with {} {code}: asking tieredStoreCredentialsSource for another key",
                response.status().as_u16()
            ))),
            _ => judge(response),
        }
    }

    /// Warns once if an upload's response lacks the encryption headers, which an encrypting server echoes. Values are
    /// not compared, since a key's alias is replaced by the key.
    fn warn_if_unencrypted(&self, response: &Response<Bytes>) {
        let is_confirmed = self.options.encryption.iter().all(|(name, _)| response.headers().contains_key(*name));
        if !is_confirmed && !self.has_warned.swap(true, Ordering::Relaxed) {
            tracing::warn!("the bucket's server does not confirm tieredStoreEncryption; objects may be unencrypted");
        }
    }

    fn sign(&self, request: &mut Request<Full<Bytes>>, credentials: Credentials) -> Option<()> {
        let mut settings = SigningSettings::default();
        settings.percent_encoding_mode = PercentEncodingMode::Single;
        settings.uri_path_normalization_mode = UriPathNormalizationMode::Disabled;
        settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
        let identity = credentials.into();
        let now = SystemTime::UNIX_EPOCH + Duration::from_millis(self.env.clock.now().since(Millis(0)));
        let params = SigningParams::builder().identity(&identity).region(&self.options.region).name("s3");
        let params = params.time(now).settings(settings).build().ok()?.into();
        let url = format!("http://{}{}", self.options.authority, request.uri());
        let headers = request.headers().iter().filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)));
        // The signed Content-MD5 covers the body.
        let signable =
            SignableRequest::new(request.method().as_str(), url, headers, SignableBody::UnsignedPayload).ok()?;
        // At the trace level, the signer would log the key's id and the session token.
        let signed = tracing::dispatcher::with_default(&tracing::Dispatch::none(), || signing::sign(signable, &params));
        signed.ok()?.into_parts().0.apply_to_request_http1x(request);
        Some(())
    }
}

impl Bucket for S3 {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()> {
        Box::pin(async move {
            // Servers verify Content-MD5, while some ignore a wrong SHA-256.
            let body = bytes.clone();
            let digest = offload(&*self.env.disk, async move { BASE64_STANDARD.encode(Md5::digest(&body)) }).await;
            let mut request = self.object(Method::PUT, name).header("content-md5", digest);
            for (name, value) in &self.options.encryption {
                request = request.header(*name, value);
            }
            errors::check_upload(&self.call(request, bytes, XML_BYTES_MAX).await?)
        })
    }

    fn get<'a>(&'a self, name: &'a str, part: Range<u64>) -> BucketCall<'a, Bytes> {
        // Some servers send just the part with status 200.
        let request = self.object(Method::GET, name).header("range", format!("bytes={}-{}", part.start, part.end - 1));
        Box::pin(self.call(request, Bytes::new(), (part.end - part.start) as usize))
    }

    fn delete<'a>(&'a self, name: &'a str) -> BucketCall<'a, ()> {
        Box::pin(async move {
            match self.call(self.object(Method::DELETE, name), Bytes::new(), XML_BYTES_MAX).await {
                Ok(_) | Err(BucketError::Missing) => Ok(()),
                Err(error) => Err(error),
            }
        })
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<String>) -> BucketCall<'a, (Vec<Listed>, Option<String>)> {
        let S3Options { bucket_path, prefix: own, .. } = &self.options;
        let token = token.map(|token| format!("continuation-token={}&", encoded(&token))).unwrap_or_default();
        let query = format!("{token}list-type=2&prefix={}", encoded(&format!("{own}{prefix}")));
        let request = Request::builder().uri(format!("/{}?{query}", bucket_path.trim_end_matches('/')));
        Box::pin(async move {
            let page = parse_listing(&self.call(request, Bytes::new(), XML_BYTES_MAX).await?, own);
            page.ok_or_else(|| BucketError::Refused("the response is not a listing of objects".to_owned()))
        })
    }
}

pub(crate) fn parse_listing(bytes: &[u8], prefix: &str) -> Option<(Vec<Listed>, Option<String>)> {
    let document = roxmltree::Document::parse(std::str::from_utf8(bytes).ok()?).ok()?;
    let root = Some(document.root_element()).filter(|root| root.tag_name().name() == "ListBucketResult")?;
    let listed = |entry| {
        let modified: jiff::Timestamp = text_of(entry, "LastModified")?.parse().ok()?;
        let name = text_of(entry, "Key")?.strip_prefix(prefix)?.to_owned();
        let len = text_of(entry, "Size")?.parse().ok()?;
        Some(Listed { name, len, modified: Millis(modified.as_second() * 1_000) })
    };
    let all =
        root.children().filter(|child| child.tag_name().name() == "Contents").map(listed).collect::<Option<_>>()?;
    match text_of(root, "IsTruncated") {
        Some("true") => Some((all, Some(text_of(root, "NextContinuationToken")?.to_owned()))),
        _ => Some((all, None)),
    }
}

fn text_of<'a>(parent: roxmltree::Node<'a, '_>, name: &str) -> Option<&'a str> {
    parent.children().find(|child| child.tag_name().name() == name)?.text()
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}
