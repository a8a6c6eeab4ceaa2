//! Decodes pulls and encodes their responses. Records go from the store straight into the connection's buffer.

use std::cell::RefCell;
use std::pin::pin;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::{Either, select};

use super::gate::{Admitted, refuse};
use super::owed::{LongPoll, Owed};
use super::responses::{ReplyTo, refusal};
use super::service::{BrokerConnection, REQUEST_BYTES};
use super::store_host::Host;
use crate::access::{Actions, Need};
use crate::actors::state::Lane;
use crate::broker::BrokerError;
use crate::broker::pull::{self, PullRequest, ReadStatus};
use crate::broker::send_back::Keeps;
use crate::env::Canary;
use crate::frontend::Backend;
use crate::net::{Answer, Output};
use crate::ops::access::Ticket;
use crate::ops::pull::{Attempt, Lookups, Pull, PullParameters, Pulled};
use crate::proto::message::names;
use crate::proto::remoting::requests::{PullHeader, PullRefusal, PullResponse};
use crate::proto::remoting::{Head, Language, Response, ResponseFrame, request, response};

thread_local! {
    /// The header of the response being written.
    static HEADER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Handles a pull: it gets its response at once, becomes a long poll, or waits for the disk.
pub(super) fn take(
    backend: &Arc<Backend>,
    connection: &mut BrokerConnection,
    head: &Head<'_>,
    reply: ReplyTo,
    admitted: Option<Admitted<'_>>,
    output: &mut Output,
) {
    let header = match PullHeader::decode(&head.ext) {
        Ok(header) => header,
        Err(error) => return reply.write(&mut output.bytes, &Response::from(error)),
    };
    let parameters = PullParameters {
        request: PullRequest {
            lite: head.code == request::LITE_PULL_MESSAGE,
            group: &header.consumer_group,
            topic: &header.topic,
            queue_id: header.queue_id,
            sys_flag: header.sys_flag,
            subscription: header.subscription.as_deref(),
            sub_version: header.sub_version,
            expression_type: header.expression_type.as_deref(),
            connection: connection.handle.id(),
            peer: connection.peer,
        },
        from: header.queue_offset,
        commit_offset: header.commit_offset,
        hold_ms: header.suspend_timeout_millis,
        records_max: header.max_msg_nums,
        bytes_max: header.max_msg_bytes,
        compares_tags: head.language == Language::Java,
        keeps: Keeps::of(head.language),
    };
    let host = Host::for_pull(backend, connection, head.language, &parameters.request);
    let BrokerConnection { topics, groups, consumed, expressions, .. } = connection;
    match Pull::begin(backend.reader(), Lookups { topics, groups, consumed, expressions }, &parameters) {
        Ok(pull) => serve(backend, connection, (pull, host), header.queue_offset, reply, admitted, output),
        Err(error) => reply.write(&mut output.bytes, &pull_refusal(&error)),
    }
}

/// Makes the first attempt to read, inline in the session's task.
fn serve(
    backend: &Arc<Backend>,
    connection: &BrokerConnection,
    (mut pull, host): (Pull, Host),
    offset: i64,
    reply: ReplyTo,
    admitted: Option<Admitted<'_>>,
    output: &mut Output,
) {
    let out = &mut output.bytes;
    let access = &backend.node.access;
    let of_retries = admitted.as_ref().filter(|_| names::is_retry_topic(pull.topic())).cloned().map(Admitted::ticket);
    // Whether a filter matches would tell what the messages hold, also those that the caller may not read.
    if let Some(ticket) = of_retries.as_ref().filter(|_| pull.is_filtered())
        && let Err(denied) =
            ticket.seen.rules.permit(&ticket.caller, ticket.code, &Need::all_messages(pull.topic(), Actions::SUB))
    {
        return reply.write(out, &refuse(access, ticket, &denied));
    }
    let ticket = || admitted.map(|admitted| Box::new(admitted.ticket()));
    let start = out.len();
    // The header precedes the records, but depends on them. So write a guessed header, which nearly always has the
    // right length; the records can then follow it without a copy.
    let (next, min, max) = pull.expected_offsets(&backend.log);
    let answer = pull::Answer { code: response::SUCCESS, remark: ReadStatus::Found.name(), next, min, max };
    let frame = begin(out, reply, &Pulled { answer, suggested_broker_id: 0 });
    let body_at = out.len();
    let attempt = if host.is_known() { pull.read(backend.reader(), out) } else { Ok(Attempt::Wait) };
    if let Some(ticket) = &of_retries
        && let Err(denied) = ticket.check_retries(&out[body_at..])
    {
        out.truncate(start);
        return reply.write(out, &refuse(access, ticket, &denied));
    }
    match attempt {
        Ok(Attempt::Done(_)) if reply.oneway => out.truncate(start),
        Ok(Attempt::Done(pulled)) => HEADER.with_borrow_mut(|header| {
            host.write_into(&mut out[body_at..]);
            header.clear();
            let _ = begin(header, reply, &pulled);
            if header.len() == body_at - start {
                out[start..body_at].copy_from_slice(header);
            } else {
                out.splice(start..body_at, header.iter().copied());
            }
            frame.finish(out);
        }),
        Ok(Attempt::Wait) => {
            out.truncate(start);
            let finished =
                finish(Arc::clone(backend), connection.lane.unmetered(), (pull, host), Attempt::Wait, reply, ticket());
            let owed = Owed { reply, long_poll: Some(LongPoll::Pull { offset }) };
            connection.hold_poll(owed, Box::pin(finished), output);
        }
        Ok(Attempt::Cold) => {
            out.truncate(start);
            match connection.other_flow.acquire(REQUEST_BYTES) {
                Ok(permit) => {
                    let finished = finish(
                        Arc::clone(backend),
                        connection.lane.clone(),
                        (pull, host),
                        Attempt::Cold,
                        reply,
                        ticket(),
                    );
                    let finished = Box::pin(finished.inspect(|_| drop(permit)));
                    output.later(connection.run_end.guard(Some(Owed::plain(reply)), finished));
                }
                Err(error) => reply.write(out, &refusal(&error)),
            }
        }
        Err(error) => {
            out.truncate(start);
            reply.write(out, &pull_refusal(&error));
        }
    }
}

async fn finish(
    backend: Arc<Backend>,
    lane: Lane,
    (mut pull, mut host): (Pull, Host),
    mut attempt: Attempt,
    reply: ReplyTo,
    mut ticket: Option<Box<Ticket>>,
) -> Option<Answer> {
    let access = &backend.node.access;
    let mut records = Vec::new();
    if !host.is_known() {
        host = Box::pin(host.look_up(&backend.node)).await;
        attempt = match pull.read(backend.reader(), &mut records) {
            Ok(attempt) => attempt,
            Err(error) => return reply.answer(pull_refusal(&error)),
        };
    }
    let is_of_retries = names::is_retry_topic(pull.topic());
    let pulled = {
        let finished = pin!(pull.finish(attempt, backend.reader(), &lane, &mut records));
        let ticket = if backend.node.env.canary(Canary::WaitingPullKeepsRight) { None } else { ticket.as_mut() };
        match ticket {
            None => finished.await,
            Some(ticket) => {
                let ended = match select(Box::pin(ticket.revoked(access)), finished).await {
                    Either::Left((denied, _)) => Err(denied),
                    Either::Right((pulled, _)) => Ok(pulled),
                };
                // Another thread may have changed the rules while the records were read.
                match ended.and_then(|pulled| ticket.renew(access).map(|()| pulled)) {
                    Ok(pulled) => pulled,
                    Err(denied) => {
                        crate::sometimes!("a waiting pull lost its right");
                        return reply.answer(refuse(access, ticket, &denied));
                    }
                }
            }
        }
    };
    if let Some(ticket) = ticket.filter(|_| is_of_retries)
        && let Err(denied) = ticket.check_retries(&records)
    {
        return reply.answer(refuse(access, &ticket, &denied));
    }
    match pulled {
        Ok(_) if reply.oneway => None,
        Ok(pulled) => Some(Box::new(move |out: &mut Vec<u8>| {
            host.write_into(&mut records);
            let frame = begin(out, reply, &pulled);
            out.extend_from_slice(&records);
            frame.finish(out);
        })),
        Err(error) => reply.answer(pull_refusal(&error)),
    }
}

/// Begins the frame of a response; its records follow.
fn begin(out: &mut Vec<u8>, reply: ReplyTo, Pulled { answer, suggested_broker_id }: &Pulled) -> ResponseFrame {
    ResponseFrame::begin(out, reply.serialization, reply.opaque, answer.code, Some(answer.remark), |ext| {
        PullResponse::new(*suggested_broker_id, answer.next, answer.min, answer.max).encode(ext);
    })
}

/// The response to a refused pull, with `forbiddenType` if it was forbidden.
fn pull_refusal(error: &BrokerError) -> Response {
    refusal(error).with_ext(&PullRefusal { forbidden_type: error.forbidden_type() })
}
