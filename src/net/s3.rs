//! A bucket on a server that speaks S3. It follows no redirect, and asks no source of credentials but their file.

use std::ops::Range;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{
    self as signing, PayloadChecksumKind, PercentEncodingMode, SignableBody, SignableRequest, SigningSettings,
    UriPathNormalizationMode,
};
use aws_sigv4::sign::v4::SigningParams;
use base64::prelude::{Engine, BASE64_STANDARD};
use bytes::Bytes;
use futures::future::{select, Either, Fuse, FusedFuture, FutureExt};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{handshake, Connection, SendRequest};
use hyper_util::rt::TokioIo;
use md5::{Digest, Md5};
use percent_encoding::{utf8_percent_encode, AsciiSet, NON_ALPHANUMERIC};
use time::format_description::well_known::Rfc3339;

use super::http2::Http2Io;
use super::s3_credentials;
use super::tls::{ClientOptions, Connector};
use super::watched::{Files, Watched};
use crate::env::{offload, Bucket, BucketCall, BucketError, Env, Listed, Millis};

/// A page of 1,000 objects has a few hundred KiB.
const XML_BYTES_MAX: usize = 8 << 20;
const IDLE_CONNECTIONS_MAX: usize = 16;
/// Servers and middleboxes drop idle connections, some without a word.
const IDLE_MS_MAX: u64 = 15_000;
const NO_CA: &str = "the bucket's server cannot be verified, because this machine has no CA certificates; install the \
                     package ca-certificates, or name a file in tieredStoreTrustCertPath";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) struct S3Options {
    pub is_tls: bool,
    /// The host, with its port unless that is the scheme's.
    pub authority: String,
    /// `BUCKET/`, or empty if the host names the bucket.
    pub bucket_path: String,
    /// Stands before every name.
    pub prefix: String,
    pub region: String,
    pub trusted: Option<PathBuf>,
    /// Without one, requests are not signed.
    pub credentials: Option<PathBuf>,
}

pub(crate) struct S3 {
    env: Env,
    options: S3Options,
    tls: Option<Arc<Watched<Connector>>>,
    credentials: Option<Arc<Watched<Credentials>>>,
    idle: Mutex<Vec<(Link, Millis)>>,
}

/// A connection has no task: whoever sends on it drives it, and closes it by giving up.
struct Link {
    sender: SendRequest<Full<Bytes>>,
    connection: Fuse<Connection<TokioIo<Http2Io>, Full<Bytes>>>,
}

impl S3 {
    /// Reads the files, and again when they change. The error names the one that is wrong.
    pub(crate) fn open(env: &Env, options: S3Options) -> Result<S3, String> {
        let trust = ClientOptions { trusted: options.trusted.clone(), ..ClientOptions::default() };
        let tls = options.is_tls.then(|| Connector::follow(env, trust)).transpose();
        let follow = |path: PathBuf| {
            let load = move |files: &mut Files<'_>| files.read(&path, s3_credentials::parse);
            Watched::follow(env, "the bucket's credentials", Arc::default(), load)
        };
        let credentials = options.credentials.clone().map(follow).transpose();
        let tls = tls.map_err(|why| format!("tieredStoreTrustCertPath: {why}"))?;
        if tls.as_ref().is_some_and(|tls| tls.get().trusts_nobody()) {
            tracing::error!("{NO_CA}");
        }
        Ok(S3 {
            tls,
            credentials: credentials.map_err(|why| format!("tieredStoreCredentialsFile: {why}"))?,
            env: env.clone(),
            options,
            idle: Mutex::default(),
        })
    }

    fn object(&self, method: Method, name: &str) -> http::request::Builder {
        Request::builder().method(method).uri(format!("/{}{}{name}", self.options.bucket_path, self.options.prefix))
    }

    /// The body of a successful response, which may have `len_max` bytes.
    async fn call(&self, request: http::request::Builder, body: Bytes, len_max: usize) -> Result<Bytes, BucketError> {
        let request = request.header("host", &self.options.authority).body(Full::new(body));
        let mut request = request.map_err(|error| BucketError::Refused(error.to_string()))?;
        self.sign(&mut request).ok_or_else(|| BucketError::Refused("the request cannot be signed".to_owned()))?;
        // The server may have closed an idle one. All four calls can be repeated.
        if let Some(link) = self.take_idle() {
            if let Ok(response) = self.exchange(link, request.clone(), len_max).await {
                return judge(response);
            }
        }
        judge(self.exchange(self.connect().await?, request, len_max).await?)
    }

    fn sign(&self, request: &mut Request<Full<Bytes>>) -> Option<()> {
        let Some(credentials) = &self.credentials else { return Some(()) };
        let mut settings = SigningSettings::default();
        settings.percent_encoding_mode = PercentEncodingMode::Single;
        settings.uri_path_normalization_mode = UriPathNormalizationMode::Disabled;
        settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
        let identity = Credentials::clone(&credentials.get()).into();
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

    fn take_idle(&self) -> Option<Link> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.env.clock.monotonic_ms();
        idle.retain(|(_, since)| now.since(*since) < IDLE_MS_MAX);
        idle.pop().map(|(link, _)| link)
    }

    async fn connect(&self) -> Result<Link, BucketError> {
        let S3Options { authority, is_tls, .. } = &self.options;
        let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let address =
            if has_port { authority.clone() } else { format!("{authority}:{}", if *is_tls { 443 } else { 80 }) };
        let failed = |error| BucketError::Unavailable(format!("cannot connect to {address}: {error}"));
        if self.tls.as_ref().is_some_and(|tls| tls.get().trusts_nobody()) {
            return Err(BucketError::Refused(NO_CA.to_owned()));
        }
        let mut stream = self.env.connect_plain(&address).await.map_err(failed)?;
        if let Some(tls) = &self.tls {
            stream = tls.get().connect(stream, &address).await.map_err(failed)?;
        }
        let (sender, connection) = handshake(TokioIo::new(Http2Io::of_client(stream))).await.map_err(lost)?;
        Ok(Link { sender, connection: connection.fuse() })
    }

    async fn exchange(
        &self,
        mut link: Link,
        request: Request<Full<Bytes>>,
        len_max: usize,
    ) -> Result<Response<Bytes>, BucketError> {
        let Link { sender, connection } = &mut link;
        let response = {
            let response = pin!(async {
                sender.ready().await.map_err(lost)?;
                let (head, body) = sender.send_request(request).await.map_err(lost)?.into_parts();
                let len_max = if head.status.is_success() { len_max } else { XML_BYTES_MAX };
                let body = Limited::new(body, len_max).collect().await.map_err(|error| {
                    match error.is::<LengthLimitError>() {
                        true => BucketError::Refused("the response is longer than what was asked for".to_owned()),
                        false => lost(error),
                    }
                })?;
                Ok(Response::from_parts(head, body.to_bytes()))
            });
            match select(response, &mut *connection).await {
                Either::Left((response, _)) => response?,
                // It has handed over all that it had read.
                Either::Right((_, response)) => response.await?,
            }
        };
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if !link.connection.is_terminated() && response.status().is_success() && idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push((link, self.env.clock.monotonic_ms()));
        }
        Ok(response)
    }
}

impl Bucket for S3 {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()> {
        Box::pin(async move {
            // Servers check this, while some ignore a wrong SHA-256.
            let body = bytes.clone();
            let digest = offload(&*self.env.disk, async move { BASE64_STANDARD.encode(Md5::digest(&body)) }).await;
            self.call(self.object(Method::PUT, name).header("content-md5", digest), bytes, XML_BYTES_MAX)
                .await
                .map(drop)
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
        let encoded = |text: &str| utf8_percent_encode(text, RESERVED).to_string();
        let token = token.map(|token| format!("continuation-token={}&", encoded(&token))).unwrap_or_default();
        let query = format!("{token}list-type=2&prefix={}", encoded(&format!("{own}{prefix}")));
        let request = Request::builder().uri(format!("/{}?{query}", bucket_path.trim_end_matches('/')));
        Box::pin(async move {
            let page = parse_listing(&self.call(request, Bytes::new(), XML_BYTES_MAX).await?, own);
            page.ok_or_else(|| BucketError::Unavailable("the response is no listing of objects".to_owned()))
        })
    }
}

fn lost(error: impl std::fmt::Display) -> BucketError {
    BucketError::Unavailable(format!("the connection failed: {error}"))
}

fn text_of<'a>(parent: roxmltree::Node<'a, '_>, name: &str) -> Option<&'a str> {
    parent.children().find(|child| child.tag_name().name() == name)?.text()
}

/// Of an error's body only the code and the region are repeated: its other parts can quote the request with its credentials.
pub(crate) fn judge(response: Response<Bytes>) -> Result<Bytes, BucketError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response.into_body());
    }
    let body = String::from_utf8_lossy(response.body());
    let document = roxmltree::Document::parse(&body).ok();
    let is_word = |text: &&str| text.len() <= 40 && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let word = |name| text_of(document.as_ref()?.root_element(), name).filter(is_word);
    let header = response.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok()).filter(is_word);
    let code = word("Code").unwrap_or_default();
    let said = format!("the server responded with {} {code}", status.as_u16()).trim_end().to_owned();
    let cure = match (code, word("Region").or(header)) {
        ("NoSuchKey", _) => return Err(BucketError::Missing),
        _ if status == StatusCode::RANGE_NOT_SATISFIABLE => return Ok(Bytes::new()),
        ("RequestTimeout" | "BadDigest" | "IncompleteBody", _) => return Err(BucketError::Unavailable(said)),
        _ if status.is_server_error() || [408, 429].contains(&status.as_u16()) => {
            return Err(BucketError::Unavailable(said))
        }
        ("NoSuchBucket", _) => "create the bucket, or correct tieredStoreUrl".to_owned(),
        ("RequestTimeTooSkewed", _) => "this machine's clock differs from the server's".to_owned(),
        (_, Some(region)) if status != StatusCode::FORBIDDEN => {
            format!("the bucket is in the region {region}; correct tieredStoreRegion and tieredStoreUrl")
        }
        ("AuthorizationHeaderMalformed", _) => "check tieredStoreRegion".to_owned(),
        _ if status.is_redirection() => "no redirect is followed; give the final address in tieredStoreUrl".to_owned(),
        _ if [401, 403].contains(&status.as_u16()) => {
            "check tieredStoreCredentialsFile and the key's rights".to_owned()
        }
        _ => "check tieredStoreUrl and tieredStorePathStyle".to_owned(),
    };
    Err(BucketError::Refused(format!("{said}: {cure}")))
}

pub(crate) fn parse_listing(bytes: &[u8], prefix: &str) -> Option<(Vec<Listed>, Option<String>)> {
    let document = roxmltree::Document::parse(std::str::from_utf8(bytes).ok()?).ok()?;
    let root = Some(document.root_element()).filter(|root| root.tag_name().name() == "ListBucketResult")?;
    let listed = |entry| {
        let modified = time::OffsetDateTime::parse(text_of(entry, "LastModified")?, &Rfc3339).ok()?;
        let name = text_of(entry, "Key")?.strip_prefix(prefix)?.to_owned();
        let len = text_of(entry, "Size")?.parse().ok()?;
        Some(Listed { name, len, modified: Millis(modified.unix_timestamp() * 1_000) })
    };
    let all =
        root.children().filter(|child| child.tag_name().name() == "Contents").map(listed).collect::<Option<_>>()?;
    match text_of(root, "IsTruncated") {
        Some("true") => Some((all, Some(text_of(root, "NextContinuationToken")?.to_owned()))),
        _ => Some((all, None)),
    }
}
