//! Changes the set of lite topics that a consumer subscribes to. That can displace another member, and move the group's
//! offsets.
//!
//! In an exclusive group, only PARTIAL_ADD displaces a member. A whole set takes no name that another member has. The
//! broker with the client's connection drops a lost name from the set that it repeats, so the old subscriber cannot be
//! the first at a new master.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::super::PopContext;
use super::search::first_stored_from;
use crate::actors::state::{Displacement, Lane, Log, Peers};
use crate::broker::BrokerError;
use crate::broker::lite::{Action, Changed, Contact, LiteGroup, Names, Reader, Terms};
use crate::broker::pop::{Book, Holder, Incarnation};
use crate::env::Canary;
use crate::proto::body::lite::{LiteAction, Start};
use crate::proto::message::lite;
use crate::store::lite::IncarnationView;

const CLIENT_ID_BYTES_MAX: usize = 255;

/// A request to change the set of lite topics that one client subscribes to.
pub(crate) struct Subscribe<'a> {
    pub group: &'a str,
    pub parent: &'a str,
    pub client: Holder,
    pub contact: Contact,
    pub action: LiteAction,
    pub names: &'a Names,
    pub start: Option<Start>,
}

/// The offset from which a group continues in a lite topic: absolute, or a number of messages back.
#[derive(Clone, Copy)]
enum Target {
    At(u64),
    Back(u64),
}

/// Changes a client's lite topic subscriptions. Returns `false` if this broker had no subscriptions of the client, so
/// that it lacks any earlier ones. When this returns, a moved offset is as durable as an acknowledged send.
pub(crate) async fn subscribe(
    pop_context: PopContext<'_>,
    (peers, lane): (&Peers, &Lane),
    request: &Subscribe<'_>,
) -> Result<bool, BrokerError> {
    let PopContext { node, log, tables, .. } = pop_context;
    let (action, names) = match request.action {
        LiteAction::PartialAdd => (Action::Add, request.names),
        LiteAction::PartialRemove => (Action::Remove, request.names),
        LiteAction::CompleteAdd => (Action::Replace, request.names),
        LiteAction::CompleteRemove => (Action::Replace, &Names::new()),
    };
    if !tables.is_master() {
        return Err(BrokerError::PopOnSlave);
    }
    let parent = super::parent(pop_context, request.parent)?;
    let group = super::group(pop_context, request.group)?;
    let lite_group = LiteGroup::bound_to(group.config(), request.parent)?;
    request.check()?;
    if lite_group.is_wildcard {
        let why = "gets all lite topics (lite.sub.wildcard), so its members cannot name any";
        return match names.is_empty() || action == Action::Remove {
            true => Ok(true),
            false => Err(BrokerError::LiteGroup { group: request.group.to_owned(), why }),
        };
    }
    if action == Action::Remove && node.env.canary(Canary::LiteRemovalIgnored) {
        return Ok(true);
    }
    let reader = super::reader(&parent, &group, Some(request.client));
    let terms = Terms {
        quota: lite_group.quota,
        all: node.settings().config.max_lite_subscription_count,
        is_exclusive: lite_group.is_exclusive && !node.env.canary(Canary::LiteNobodyDisplaced),
    };
    let change =
        || tables.ledgers.subscriptions().change((&reader, request.contact.clone()), action, names, terms, node.now());
    let mut targets = targets(log, lane, request).await?;
    let may_reset = match action {
        Action::Add => lite_group.is_exclusive && lite_group.resets_at_displacement,
        Action::Remove => lite_group.resets_at_removal,
        Action::Replace => false,
    };
    let may_move = may_reset || !targets.is_empty();
    let changed = if may_move {
        pop_context.check_journal()?;
        // Hold the lock of the POP state, so that no receive comes between the subscription and the offset change.
        tables.ledgers.change(|book| {
            let limit = node.settings().config.offsets_max;
            if book.len() + targets.len() > limit.max(book.len()) {
                return Err(BrokerError::TableFull { what: "queues of POP consumers", setting: "offsetsMax", limit });
            }
            let changed = change()?;
            let reset = changed.taken.iter().chain(&changed.removed).filter(|_| may_reset);
            for incarnation in reset.filter_map(|name| log.store.lite.incarnation(request.parent, name)) {
                targets.entry(incarnation.id).or_insert((incarnation, Target::At(0)));
            }
            move_offsets(log, book, &reader, targets.into_values());
            Ok(changed)
        })??
    } else {
        change()?
    };
    tables.ledgers.lines.wake(&reader.line());
    notify_displaced(peers, request.group, &changed);
    if may_move {
        tables.ledgers.saved().await?;
    }
    Ok(changed.had_set)
}

impl Subscribe<'_> {
    fn check(&self) -> Result<(), BrokerError> {
        let what = match self.start {
            _ if !self.names.iter().all(|name| lite::is_name(name)) => lite::NAME_RULE,
            _ if self.contact.client_id.len() > CLIENT_ID_BYTES_MAX => "a client id has at most 255 bytes",
            Some(start) if !start.is_valid() => "an offset option is LAST, MIN, MAX, or a number that is not negative",
            Some(start) if start != Start::LAST && self.action != LiteAction::PartialAdd => {
                "an offset option goes only with PARTIAL_ADD"
            }
            _ => return Ok(()),
        };
        Err(BrokerError::LiteRequest { what })
    }
}

/// Returns the offsets that the request's offset option selects, by the id of each lite topic's incarnation. A lite
/// topic without messages needs no entry, because the group will begin at its first message.
async fn targets(
    log: &Log,
    lane: &Lane,
    request: &Subscribe<'_>,
) -> Result<BTreeMap<u64, (IncarnationView, Target)>, BrokerError> {
    let mut targets = BTreeMap::new();
    let Some(start) = request.start.filter(|start| *start != Start::LAST) else { return Ok(targets) };
    for name in request.names {
        let Some(incarnation) = log.store.lite.incarnation(request.parent, name) else { continue };
        let target = match start {
            Start::MIN => Target::At(0),
            Start::Policy(_) => Target::At(incarnation.next),
            Start::Offset(offset) => Target::At(incarnation.next.min(offset as u64)),
            Start::TailN(count) => Target::Back(count as u64),
            Start::Timestamp(time) => Target::At(first_stored_from(log, lane, &incarnation, time).await?),
        };
        targets.insert(incarnation.id, (incarnation, target));
    }
    Ok(targets)
}

fn move_offsets(log: &Log, book: &mut Book, reader: &Reader, targets: impl Iterator<Item = (IncarnationView, Target)>) {
    // INV-LITE-4: a lite topic that has expired meanwhile gets no POP state.
    for (incarnation, target) in targets.filter(|(incarnation, _)| log.store.lite.next_offset(incarnation.id).is_some())
    {
        let next = match target {
            Target::At(offset) => offset,
            Target::Back(count) => {
                book.oldest_in(&reader.group, incarnation.id).unwrap_or(incarnation.next).saturating_sub(count)
            }
        };
        crate::sometimes!("a subscription moved its group in a lite topic");
        book.move_in_incarnation(
            &reader.group,
            &reader.parent,
            Incarnation { id: incarnation.id, name: Arc::clone(&incarnation.name) },
            next,
        );
    }
}

/// Notifies the members that lost an exclusive lite topic to another member. A member that misses the notice gets it
/// again when it sends its whole subscription set.
fn notify_displaced(peers: &Peers, group: &str, changed: &Changed) {
    for (name, Contact { client_id, connection }) in &changed.notices {
        let _ = peers.displaced(*connection, &Displacement { group, client_id, name });
    }
}
