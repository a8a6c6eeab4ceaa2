//! Fallback responses for requests that are outstanding when the store closes or the master is lost. A long poll gets
//! an empty result, and any other request an error.

use std::pin::pin;
use std::sync::Arc;

use futures::future::{BoxFuture, Either, select};

use super::handlers::pop;
use super::responses::ReplyTo;
use crate::broker::pull::flag;
use crate::env::Changes;
use crate::net::Answer;
use crate::proto::remoting::requests::{NotificationResponse, PullHeader, PullResponse};
use crate::proto::remoting::{Head, RawFrame, Response, request, response};

/// The kind of a long poll. After an empty result its client polls again at once; after an error it would pause.
#[derive(Clone, Copy, Debug)]
pub(super) enum LongPoll {
    Pull { offset: i64 },
    Pop,
    Notification,
}

/// A request that has no response yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Owed {
    pub reply: ReplyTo,
    pub long_poll: Option<LongPoll>,
}

impl Owed {
    pub(super) fn of(head: &Head<'_>, frame: &RawFrame<'_>) -> Owed {
        let long_poll = match head.code {
            request::PULL_MESSAGE | request::LITE_PULL_MESSAGE => {
                let waits = PullHeader::decode(&head.ext).ok().filter(|pull| pull.sys_flag & flag::SUSPEND != 0);
                waits.map(|pull| LongPoll::Pull { offset: pull.queue_offset })
            }
            request::POP_MESSAGE | request::POP_LITE_MESSAGE => Some(LongPoll::Pop),
            request::NOTIFICATION => Some(LongPoll::Notification),
            _ => None,
        };
        Owed { reply: ReplyTo::new(head, frame), long_poll }
    }

    /// An outstanding request that is not a long poll.
    pub(super) fn plain(reply: ReplyTo) -> Owed {
        Owed { reply, long_poll: None }
    }

    /// The fallback response: an empty result for a long poll, and otherwise SYSTEM_ERROR with this remark.
    pub(super) fn stand_in(self, remark: &str) -> Response {
        match self.long_poll {
            None => Response::error(response::SYSTEM_ERROR, remark),
            Some(LongPoll::Pull { offset }) => {
                Response::error(response::PULL_NOT_FOUND, remark).with_ext(&PullResponse::new(0, offset, 0, offset))
            }
            Some(LongPoll::Pop) => pop::with_empty_result(Response::error(response::POLLING_TIMEOUT, remark)),
            Some(LongPoll::Notification) => Response::success()
                .with_ext(&NotificationResponse { has_messages: Some(false), is_polling_full: Some(false) }),
        }
    }
}

/// Signals the end of a *run*, the time from opening the store to closing it, to connections that stay open afterwards.
/// The default value never fires, and costs nothing.
#[derive(Clone, Default)]
pub(super) struct RunEnd(Option<Arc<Changes>>);

pub(super) type Later = BoxFuture<'static, Option<Answer>>;

impl RunEnd {
    pub(super) fn new() -> RunEnd {
        RunEnd(Some(Arc::default()))
    }

    pub(super) fn reach(&self) {
        if let Some(ended) = &self.0 {
            ended.add();
        }
    }

    pub(super) fn is_reached(&self) -> bool {
        self.0.as_ref().is_some_and(|ended| ended.count() > 0)
    }

    /// Wraps `answer` so that it is cancelled at the end of the run. If a response is `owed`, the fallback is then
    /// sent.
    #[inline]
    pub(super) fn guard(&self, owed: Option<Owed>, answer: Later) -> Later {
        let Some(ended) = self.0.clone() else { return answer };
        Box::pin(async move {
            match select(pin!(ended.reached(1)), answer).await {
                Either::Left(_) => {
                    let owed = owed?;
                    owed.reply.answer(owed.stand_in("the broker changed its role; the request may have taken effect"))
                }
                Either::Right((answer, _)) => answer,
            }
        })
    }
}
