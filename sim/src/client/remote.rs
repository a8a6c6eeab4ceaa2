//! A minimal remoting client: requests to one server, and their responses.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::io;
use std::time::Duration;

use metaq::env::{Credentials, Env, Stream};
use metaq::proto::remoting::{Command, Response, Serialization, encode_response, frame, request};

use crate::security;

/// A connection to one server, which is opened on demand.
pub struct Remote {
    env: Env,
    address: String,
    stream: Option<Box<dyn Stream>>,
    received: Vec<u8>,
    chunk: Box<[u8; 8192]>,
    opaque: i32,
    connections: u64,
    /// Codes of the requests that the server has sent.
    requests: BTreeSet<i32>,
    back_checks: Vec<Command>,
    /// The body with which GET_CONSUMER_RUNNING_INFO is answered. Without one, it gets no response.
    pub(crate) running_info: Option<String>,
    /// The user who signs the requests. Initially that is the administrator, if the run has access control.
    pub(crate) user: Option<Credentials>,
}

impl Remote {
    /// The server at `address`, not connected yet.
    pub fn new(env: Env, address: impl Into<String>) -> Remote {
        let received = Vec::new();
        let chunk = Box::new([0; 8192]);
        Remote {
            env,
            address: address.into(),
            stream: None,
            received,
            chunk,
            opaque: 0,
            connections: 0,
            requests: BTreeSet::new(),
            back_checks: Vec::new(),
            running_info: None,
            user: security::credentials("admin"),
        }
    }

    /// The number of connections opened so far.
    pub fn connections(&self) -> u64 {
        self.connections
    }

    /// Takes the codes of the requests that the server has sent to this client since the last call. Such requests are
    /// read only while the client waits for a response.
    pub(crate) fn take_requests(&mut self) -> BTreeSet<i32> {
        std::mem::take(&mut self.requests)
    }

    /// Takes the transaction back-checks that the server has sent since the last call.
    pub(crate) fn take_back_checks(&mut self) -> Vec<Command> {
        std::mem::take(&mut self.back_checks)
    }

    /// Closes the connection.
    pub fn disconnect(&mut self) {
        self.stream = None;
        self.received.clear();
    }

    /// Sends a request and waits for its response, for `limit` in all. After an error the connection is closed, and it
    /// is unknown whether the server has executed the request.
    pub async fn call(&mut self, request: Command, limit: Duration) -> io::Result<Command> {
        let mut answers = [None];
        self.call_all(&mut [request], &mut answers, limit).await?;
        let [answer] = answers;
        answer.ok_or_else(|| io::Error::other("a one-way request has no answer"))
    }

    /// As [`Remote::call`], with several requests in one write. Each response is stored at its request's index in
    /// `answers` as it arrives, so some may be there after an error.
    pub async fn call_all(
        &mut self,
        requests: &mut [Command],
        answers: &mut [Option<Command>],
        limit: Duration,
    ) -> io::Result<()> {
        let clock = self.env.clock.clone();
        let ended = clock.timeout(limit, Box::pin(self.exchange(requests, answers))).await;
        let ended = ended.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()));
        if ended.is_err() {
            self.disconnect();
        }
        ended
    }

    async fn exchange(&mut self, requests: &mut [Command], answers: &mut [Option<Command>]) -> io::Result<()> {
        let mut bytes = Vec::new();
        for request in requests.iter_mut() {
            self.opaque += 1;
            request.opaque = self.opaque;
            let signed = self.user.as_ref().map(|user| request.clone().signed(user));
            signed.as_ref().unwrap_or(request).encode(Serialization::Json, &mut bytes).map_err(io::Error::other)?;
        }
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => {
                let stream = security::connect(&self.env, &self.address).await?;
                self.connections += 1;
                self.stream.insert(stream)
            }
        };
        write_all(&mut **stream, &bytes).await?;
        while requests.iter().zip(&*answers).any(|(request, answer)| !request.is_oneway() && answer.is_none()) {
            if let Some(frame) = frame::next(&self.received).map_err(io::Error::other)? {
                let command = Command::decode(&frame).map_err(io::Error::other)?;
                let len = frame.len;
                self.received.drain(..len);
                // Servers send requests too. This client records them, and responds to only one kind.
                if !command.is_response() {
                    self.requests.insert(command.code);
                    self.back_checks
                        .extend((command.code == request::CHECK_TRANSACTION_STATE).then(|| command.clone()));
                    if let (request::GET_CONSUMER_RUNNING_INFO, Some(body)) = (command.code, &self.running_info) {
                        let mut answer = Vec::new();
                        let response = Response::success().with_body(body.clone().into_bytes());
                        encode_response(&mut answer, Serialization::Json, command.opaque, &response);
                        write_all(&mut **stream, &answer).await?;
                    }
                }
                let asked = |request: &Command| command.is_response() && command.opaque == request.opaque;
                if let Some(index) = requests.iter().position(asked) {
                    answers[index] = Some(command);
                }
                continue;
            }
            let chunk = &mut self.chunk[..];
            match poll_fn(|cx| stream.poll_read(cx, chunk)).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                len => self.received.extend_from_slice(&self.chunk[..len]),
            }
        }
        Ok(())
    }
}

async fn write_all(stream: &mut dyn Stream, bytes: &[u8]) -> io::Result<()> {
    let mut sent = 0;
    while sent < bytes.len() {
        sent += poll_fn(|cx| stream.poll_write(cx, &bytes[sent..])).await?;
    }
    Ok(())
}
