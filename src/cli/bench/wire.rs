//! TLS and signatures for the bench's own client.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, io};

use anyhow::{Context as _, Result, anyhow, ensure};
use futures::FutureExt;

use super::target::resolve;
use crate::client::ClientOptions;
use crate::env::Credentials;
use crate::env::real::poll::{Poller, Socket};
use crate::env::{Clock, Stream, real};
use crate::net::reload::Files;
use crate::net::tls::Connector;
use crate::proto::remoting::{Command, Head, frame, signature};
use crate::proto::remoting::{ExtFields, Text};

/// The timeout of the TCP connect, and again of the TLS handshake.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);

/// The TLS options and credentials for a cluster. The default is plain text without signatures.
#[derive(Clone, Default)]
pub struct Wire {
    pub options: ClientOptions,
    tls: Option<Arc<Connector>>,
}

impl fmt::Debug for Wire {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.options.fmt(f)
    }
}

impl Wire {
    pub fn new(options: ClientOptions) -> Result<Wire> {
        let env = real::env();
        let tls =
            options.tls.as_ref().map(|tls| Connector::load(&mut Files::on(&*env.disk), tls, &env.clock).map(Arc::new));
        Ok(Wire { tls: tls.transpose().map_err(|reason| anyhow!(reason))?, options })
    }

    /// Opens a connection that `poller` watches under `token`.
    pub fn connect(&self, clock: &dyn Clock, address: &str, poller: &Poller, token: u64) -> Result<Channel> {
        let socket = Socket::connect(resolve(address)?, CONNECT_LIMIT)
            .with_context(|| format!("cannot connect to {address}"))?;
        poller.watch(&socket, token)?;
        let Some(tls) = &self.tls else { return Ok(Channel { stream: Box::new(socket), is_tls: false }) };
        let mut waiting = Poller::new()?;
        let end = clock.monotonic() + CONNECT_LIMIT;
        waiting.watch(&socket, 0)?;
        let mut handshake = pin!(tls.connect(Box::new(socket), address));
        loop {
            if let Some(stream) = handshake.as_mut().now_or_never() {
                return Ok(Channel {
                    stream: stream.with_context(|| format!("the TLS handshake with {address} failed"))?,
                    is_tls: true,
                });
            }
            ensure!(clock.monotonic() < end, "the TLS handshake with {address} timed out");
            waiting.wait(Some(Duration::from_millis(100)), &mut Vec::new())?;
        }
    }

    /// Whether [`Wire::sign`] changes anything.
    pub fn signs(&self) -> bool {
        self.options.credentials.is_some()
    }

    /// Appends whole frames with JSON headers to `out`, signed if there are credentials.
    pub fn sign(&self, mut frames: &[u8], out: &mut Vec<u8>) -> Result<()> {
        const FIELDS: &[u8] = b"\"extFields\":{";
        let mut head = Head::default();
        while let (Some(credentials), Some(frame)) = (&self.options.credentials, frame::next(frames)?) {
            head.read(frame.serialization, frame.header)?;
            let start = out.len();
            match memchr::memmem::find(frame.header, FIELDS) {
                Some(at) if !head.ext.is_empty() => {
                    let (before, behind) = frames[..frame.len].split_at(8 + at + FIELDS.len());
                    out.extend_from_slice(before);
                    write_json_fields(out, credentials, &head.ext, frame.body);
                    out.extend_from_slice(behind);
                    let len = out.len() - start;
                    out[start..][..4].copy_from_slice(&(len as u32 - 4).to_be_bytes());
                    out[start + 4..][..4].copy_from_slice(&((len - 8 - frame.body.len()) as u32).to_be_bytes());
                }
                _ => Command::of(&head, &frame).signed(credentials).encode(frame.serialization, out)?,
            }
            frames = &frames[frame.len..];
        }
        out.extend_from_slice(frames);
        Ok(())
    }
}

/// Appends the two fields that sign a request, as members of a JSON object, each followed by a comma.
fn write_json_fields(out: &mut Vec<u8>, credentials: &Credentials, ext: &ExtFields<'_>, body: &[u8]) {
    let own = (signature::ACCESS_KEY.into(), Some(Text::plain(&credentials.user)));
    let fields = ext.iter().map(|field| (field.name.str(), field.value)).chain([own]);
    let signed = signature::signature_of(&credentials.secret, fields, body);
    for (name, value) in [(signature::ACCESS_KEY, &credentials.user), (signature::SIGNATURE, &signed)] {
        out.extend_from_slice(&[b"\"", name.as_bytes(), b"\":"].concat());
        serde_json::to_writer(&mut *out, value).expect("a text can be written to memory");
        out.push(b',');
    }
}

/// A non-blocking connection, with or without TLS.
pub struct Channel {
    stream: Box<dyn Stream>,
    is_tls: bool,
}

impl Channel {
    /// Reads the available bytes; `None` if there are none. If `into` is not filled, no more are available.
    pub fn read(&mut self, into: &mut [u8]) -> io::Result<Option<usize>> {
        let mut filled = 0;
        while filled < into.len() && (filled == 0 || self.is_tls) {
            match self.stream.poll_read(&mut Context::from_waker(Waker::noop()), &mut into[filled..])? {
                Poll::Ready(0) => return Ok(Some(filled)),
                Poll::Ready(read) => filled += read,
                Poll::Pending => break,
            }
        }
        Ok(Some(filled).filter(|filled| *filled > 0))
    }

    /// Writes as many bytes as the socket accepts; `None` if it would block.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<Option<usize>> {
        Ok(match self.stream.poll_write(&mut Context::from_waker(Waker::noop()), bytes)? {
            Poll::Ready(written) => Some(written),
            Poll::Pending => None,
        })
    }
}
