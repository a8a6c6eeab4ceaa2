//! How much of a body is decompressed and shown.

use std::io::Read;

use anyhow::Result;
use bytes::Bytes;
use clap::Args;
use parking_lot::Mutex;

use crate::admin::Cluster;
use crate::client::{Allowance, Received};
use crate::proto::message::packed::{UNPACKED_MAX, decoder, read_all};

/// How much of each body a list of messages has.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct BodyArg {
    /// Show at most this many bytes of each body; the JSON key `bodyTruncated` says whether it has more
    #[arg(long, value_name = "BYTES")]
    pub body_max: Option<u32>,
}

/// A message with as much of its body as is shown. A whole body may still be compressed.
pub struct Excerpt {
    pub message: Received,
    /// `None` without `--body-max`.
    pub is_truncated: Option<bool>,
}

impl BodyArg {
    /// Cuts a message's body to `--body-max`, without decompressing the rest.
    pub fn excerpt(self, cluster: &Cluster, mut message: Received) -> Excerpt {
        let Some(max) = self.body_max else { return Excerpt { message, is_truncated: None } };
        let max = cluster.limits.result_bytes.min(UNPACKED_MAX.min(max.into()) as usize);
        if message.is_deferred() {
            let len = max as u64 + 1;
            match with_decoder_lock(|| read_all(decoder(message.sys_flag, &message.body)?.take(len), len)) {
                Ok(start) => {
                    message.body = start.into_boxed_slice().into();
                    message.body_error = None;
                }
                Err(error) => message.body_error = Some(error),
            }
        }
        let is_truncated = message.body.len() > max;
        if is_truncated {
            // Cut at a character boundary, because a partial UTF-8 character would make a text look binary.
            let split = std::str::from_utf8(&message.body[..max]).err().filter(|error| error.error_len().is_none());
            message.body = Bytes::copy_from_slice(&message.body[..split.map_or(max, |error| error.valid_up_to())]);
        }
        Excerpt { message, is_truncated: Some(is_truncated) }
    }
}

/// Decompresses a message's whole body. Fails if that exceeds the operation's limit.
pub fn unpacked(cluster: &Cluster, mut message: Received) -> Result<Received> {
    unpack(cluster, &mut message, &mut Allowance::of_list(cluster.limits.result_bytes))?;
    Ok(message)
}

/// Decompresses a body within `allowance`. A larger body stays compressed, which is an error if the operation has a
/// limit.
pub(super) fn unpack(cluster: &Cluster, message: &mut Received, allowance: &mut Allowance) -> Result<()> {
    if !message.is_deferred() {
        return Ok(());
    }
    with_decoder_lock(|| allowance.apply(message));
    cluster.limits.check(if message.is_deferred() { usize::MAX } else { 0 })
}

/// Whether the body has this text, after decompression.
pub fn contains(message: &Received, text: &str) -> bool {
    let finds = |body: &[u8]| memchr::memmem::find(body, text.as_bytes()).is_some();
    if message.is_deferred() { with_decoder_lock(|| finds(&message.unpacked().body)) } else { finds(&message.body) }
}

/// Runs `work` under a process-wide lock, because it briefly needs more memory than an operation's limit: a decoder can
/// hold 64 MiB.
fn with_decoder_lock<T>(work: impl FnOnce() -> T) -> T {
    static DECODER_LOCK: Mutex<()> = Mutex::new(());
    let _guard = DECODER_LOCK.lock();
    work()
}

/// The warning to show if the body could not be decompressed.
pub fn packed_warning(message: &Received) -> Option<String> {
    let error = message.body_error.as_ref()?;
    Some(format!("warning: the body of {} is shown compressed: {error}", message.offset_message_id()))
}

pub fn warn_if_packed(cluster: &Cluster, message: &Received) {
    if let Some(warning) = packed_warning(message) {
        cluster.caller().note(&warning);
    }
}
