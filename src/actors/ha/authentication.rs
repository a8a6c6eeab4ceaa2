//! Authenticates slaves on the HA port. That port serves the whole log, so a protected master admits only members of
//! its cluster: by a listed address, by a client certificate, or by this challenge-response on the inner credentials.
//!
//! ```text
//! master: MARK, 16 random bytes
//! slave:  MARK, HMAC-SHA256 of those bytes     among its first bytes; the master cuts it out
//! master: 1 (a member) or 0
//! ```
//!
//! The master sends first, so a slave with credentials can still follow a master that does not authenticate.

use std::io;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use ring::hmac;

use crate::actors::security::{AccessControl, Security};
use crate::config::security::AccessConfig;
use crate::env::{Canary, Credentials, Env, Stream};
use crate::net::{Entrance, EntranceError, Prefixed};
use crate::proto::addresses::Addresses;

/// The prefix of a challenge and of a proof. It differs from a master's frames, which begin with 0. An Apache slave
/// reads it as the header of an oversized frame.
const MARK: &[u8; 12] = b"METAQ-PROOF1";
const CHALLENGE_LEN: usize = MARK.len() + 16;
const PROOF_LEN: usize = MARK.len() + 32;
/// How many bytes a slave may send before its proof.
const BEFORE_PROOF_MAX: usize = 256;
const PURPOSE: &str = "metaq replication";

/// One broker's authentication on the HA port, as a master and as a slave.
pub(crate) struct SlaveAuthentication {
    env: Env,
    entrance: Arc<Entrance>,
    access: Arc<AccessControl>,
    listed: Addresses,
    /// Whether slaves have to authenticate.
    is_closed: bool,
    /// Whether this broker connects to its master without TLS (`haPlainText`).
    is_plain: bool,
}

impl SlaveAuthentication {
    pub(crate) fn new(
        security: &Security,
        access: &Arc<AccessControl>,
        config: &AccessConfig,
    ) -> Result<SlaveAuthentication, String> {
        let listed: Addresses = config.ha_allowed_addresses.parse()?;
        Ok(SlaveAuthentication {
            env: security.env.clone(),
            entrance: Arc::clone(&security.entrance),
            access: Arc::clone(access),
            is_closed: access.is_on()
                || access.has_members()
                || !listed.is_empty()
                || !config.ha_trust_cert_path.is_empty(),
            listed,
            is_plain: config.ha_plain_text,
        })
    }

    /// At a master: authenticates an accepted connection.
    pub(super) async fn admit(&self, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, EntranceError> {
        if !self.is_closed {
            return self.entrance.admit(stream).await;
        }
        let rules = self.access.snapshot().rules;
        let admit = async {
            let is_listed = |ip| self.listed.contains(ip) || rules.trusted.contains(ip);
            match self.entrance.admit_replica(stream, |peer| is_listed(peer.ip())).await? {
                (stream, true) => Ok(stream),
                (stream, false) => self.challenge(Prefixed::new(stream, Vec::new()), &rules.members).await,
            }
        };
        self.entrance.in_time(Box::pin(admit), NO_MEMBER).await
    }

    async fn challenge(
        &self,
        mut stream: Prefixed,
        members: &[Arc<Credentials>],
    ) -> Result<Box<dyn Stream>, EntranceError> {
        let mut challenge = [0; CHALLENGE_LEN];
        challenge[..MARK.len()].copy_from_slice(MARK);
        self.env.rng.fill_secret(&mut challenge[MARK.len()..]);
        stream.write_all(&challenge).await?;
        let proof: Vec<u8> = loop {
            match memchr::memmem::find(&stream.ahead, MARK).filter(|at| at + PROOF_LEN <= stream.ahead.len()) {
                Some(at) => break stream.ahead.drain(at..at + PROOF_LEN).skip(MARK.len()).collect(),
                None if stream.ahead.len() < BEFORE_PROOF_MAX + PROOF_LEN && stream.look_ahead().await.is_ok() => {}
                None => return Err(EntranceError::Refused(NO_MEMBER)),
            }
        };
        let is_member =
            members.iter().any(|member| hmac::verify(&member.secret.derive(PURPOSE), &challenge, &proof).is_ok())
                || self.env.canary(Canary::ReplicationForAll);
        stream.write_all(&[u8::from(is_member)]).await?;
        is_member
            .then(|| Box::new(stream) as _)
            .ok_or(EntranceError::Refused("its inner credentials are not this broker's"))
    }

    /// At a slave: connects to the master. The returned stream responds to a challenge by itself.
    pub(super) async fn connect(&self, address: &str) -> io::Result<Box<dyn Stream>> {
        let stream =
            if self.is_plain { self.env.connect_plain(address).await? } else { self.env.connect(address).await? };
        let credentials = self.env.identity.as_ref().and_then(|identity| identity.credentials());
        Ok(Box::new(Proving { stream, credentials, step: Step::First, is_writing: false }))
    }
}

const NO_MEMBER: &str = "the peer is not authenticated: a slave needs the inner credentials, a certificate of haTrustCertPath, or an address in \
                         haAllowedAddresses";

/// A slave's stream to its master. It handles a challenge, if one comes, transparently to the caller.
struct Proving {
    stream: Box<dyn Stream>,
    credentials: Option<Arc<Credentials>>,
    step: Step,
    /// Whether a write of the caller is pending. It must complete before the proof is written.
    is_writing: bool,
}

enum Step {
    First,
    /// The bytes of the challenge that were received so far.
    Challenge(Vec<u8>),
    /// The bytes of the proof that are not written yet.
    Proof(Vec<u8>),
    Verdict,
    Open,
}

fn refusal(why: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, why)
}

impl Stream for Proving {
    fn peer_addr(&self) -> io::Result<std::net::SocketAddr> {
        self.stream.peer_addr()
    }

    fn local_addr(&self) -> io::Result<std::net::SocketAddr> {
        self.stream.local_addr()
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        loop {
            match &mut self.step {
                Step::Open => return self.stream.poll_read(cx, into),
                Step::First | Step::Challenge(_) => {
                    let read = ready!(self.stream.poll_read(cx, into))?;
                    let challenge = match std::mem::replace(&mut self.step, Step::Open) {
                        Step::Challenge(begun) if read > 0 => [&begun, &into[..read]].concat(),
                        _ if into[..read].first() == MARK.first() => into[..read].to_vec(),
                        _ => return Poll::Ready(Ok(read)),
                    };
                    self.step = match &self.credentials {
                        _ if challenge.len() < CHALLENGE_LEN => Step::Challenge(challenge),
                        Some(own) => {
                            Step::Proof([MARK, hmac::sign(&own.secret.derive(PURPOSE), &challenge).as_ref()].concat())
                        }
                        None => {
                            return Poll::Ready(Err(refusal(
                                "the master serves only authenticated slaves; set the inner credentials",
                            )));
                        }
                    };
                }
                Step::Proof(_) if self.is_writing => return Poll::Pending,
                Step::Proof(proof) if proof.is_empty() => {
                    self.step = Step::Verdict;
                    // Wake the task, so that it retries a write that waited for the proof.
                    cx.waker().wake_by_ref();
                }
                Step::Proof(proof) => match ready!(self.stream.poll_write(cx, proof))? {
                    0 => return Poll::Ready(Ok(0)),
                    written => drop(proof.drain(..written)),
                },
                Step::Verdict => match (ready!(self.stream.poll_read(cx, &mut into[..1]))?, into[0]) {
                    (1, 1) => self.step = Step::Open,
                    _ => return Poll::Ready(Err(refusal("the master does not accept this slave's inner credentials"))),
                },
            }
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if matches!(self.step, Step::Proof(_)) && !self.is_writing {
            return Poll::Pending;
        }
        let written = self.stream.poll_write(cx, bytes);
        self.is_writing = written.is_pending();
        written
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}
