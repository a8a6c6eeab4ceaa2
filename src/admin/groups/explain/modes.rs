//! Finds members whose way of consuming does not fit their group, their topic or each other.

use std::collections::BTreeSet;

use super::case::{Case, NAMED_MAX};
use super::{Cause, Finding};
use crate::admin::text::{sentence, words};
use crate::proto::body::reports::TopicProgress;
use crate::proto::body::{ConsumeType, ConsumerConnection, MessageModel};
use crate::proto::remoting::version::V4_1_0_SNAPSHOT;

impl Case<'_> {
    /// The findings for a broadcasting group. Its members keep their own offsets, so brokers know little more than the
    /// requests that they refused.
    pub(super) fn of_broadcasting(&self) -> Vec<Finding> {
        let refusals = [self.missing_right(&[]), self.login_refused(&[]), self.broadcast_refused()];
        let mut found = Vec::from_iter(refusals.into_iter().flatten().chain(self.paused(&[])));
        let is_refused = !found.is_empty();
        found.extend(self.no_topics());
        found.extend(self.misses());
        if !is_refused {
            let what = sentence!("Cannot tell: the members of a broadcasting group keep their offsets themselves.");
            let skips = sentence!(
                "A member skips what a new queue has when it first reads it, and what a removed queue still has."
            );
            found.push(Finding::new(
                Cause::Unknown,
                what,
                [skips],
                sentence!("Look at each member's own log and metrics."),
            ));
        }
        found
    }

    fn broadcast_refused(&self) -> Option<Finding> {
        let mut configs = self.reports.iter().filter_map(|(broker, report)| Some((broker, report.config.as_ref()?)));
        let (broker, config) = configs.find(|(_, it)| !it.consume_enable || !it.consume_broadcast_enable)?;
        let (what, command) = if config.consume_enable {
            (
                sentence!("The members broadcast, and the group's settings at {0} do not allow that.", broker),
                words!("group update {} --broadcast true", self.group),
            )
        } else {
            (
                sentence!("The group's settings at {0} do not allow it to consume.", broker),
                words!("group update {} --consume true", self.group),
            )
        };
        let next = sentence!("If that is not intended, change it with {0}.", self.command(&command));
        Some(Finding::new(Cause::SwitchedOff, what, [], next))
    }

    pub(super) fn mixed_members(&self) -> Option<Finding> {
        let mixed = self.reports.iter().find_map(|(_, report)| report.mixed.as_ref())?;
        let what = sentence!(
            "Some members pull topic {0}, so those that receive it by gRPC or POP stand by and get no messages.",
            &*mixed.topic
        );
        let pulling = mixed.pulling.iter().take(NAMED_MAX).map(|member| sentence!("Member {0} pulls.", &**member));
        let receiving =
            mixed.receiving.iter().take(NAMED_MAX).map(|member| sentence!("Member {0} receives.", &**member));
        let next = sentence!(
            "They take over when the last pulling member has left. Finish the move to one kind of client, or give each kind its own group."
        );
        Some(Finding::new(Cause::MixedMembers, what, pulling.chain(receiving), next).in_topic(&mixed.topic))
    }

    /// A few of the members that may be Java's remoting push consumer in POP mode.
    pub(super) fn java_receivers(&self) -> BTreeSet<&str> {
        if !self.queues().iter().any(|queue| queue.at.is_shared) {
            return BTreeSet::new();
        }
        let pushed = self.connections().filter(|members| members.consume_type == ConsumeType::ConsumePassively);
        let of_java = pushed.flat_map(|members| &members.connection_set).filter(|member| member.language == "JAVA");
        let clients: BTreeSet<_> = of_java.map(|member| member.client_id.as_str()).collect();
        clients.into_iter().take(NAMED_MAX).collect()
    }

    /// Reports a Java POP member that allows no retries. The broker keeps the retry count that it shows such a member
    /// below the member's own limit, which is impossible for a limit of 0.
    pub(super) fn no_retries(&self) -> Option<Finding> {
        let has_none = |client: &&str| {
            let limit = self.answers.get(*client).and_then(|answer| answer.properties.retries_max());
            limit.is_some_and(|limit| limit < 1)
        };
        let client = self.java_receivers().into_iter().find(has_none)?;
        let what = sentence!(
            "Member {0} allows no retries, so in POP mode it throws away a failed message that is over four hours old.",
            client
        );
        let command = self.command(&words!("group update {} --retries 0", self.group));
        let next = sentence!("Raise its maxReconsumeTimes to 1 or more. To have no retries, use {0}.", command);
        Some(Finding { client: Some(client.to_owned()), ..Finding::new(Cause::NoRetries, what, [], next) })
    }

    /// Warns of a defect of the C++ client 1.x. Brokers cannot see when it occurs, so this goes by the client's
    /// version.
    pub(super) fn drops_failures(&self) -> Option<Finding> {
        let is_pushed = |members: &&ConsumerConnection| {
            members.consume_type == ConsumeType::ConsumePassively && members.message_model != MessageModel::Broadcasting
        };
        let mut members = self.connections().filter(is_pushed).flat_map(|members| &members.connection_set);
        let client = &members.find(|it| it.language == "CPP" && it.version < V4_1_0_SNAPSHOT)?.client_id;
        let what = sentence!(
            "Member {0} uses the C++ client 1.x. Unless it is orderly, it drops a failed message that it cannot send back.",
            client.as_str()
        );
        let next = sentence!("Retry within the listener, or move to another client.");
        Some(Finding { client: Some(client.clone()), ..Finding::new(Cause::DropsFailures, what, [], next) })
    }

    /// Reports a FIFO topic that is consumed out of order. A remoting POP consumer requests ordering itself, so the
    /// group's setting alone does not decide this.
    pub(super) fn unordered_fifo(&self) -> Option<Finding> {
        let is_unordered = |topic: &&TopicProgress| {
            let has_received = topic.delivered > 0 && topic.queues.iter().any(|queue| queue.is_shared);
            topic.is_fifo && has_received && topic.queues.iter().all(|queue| !queue.is_ordered)
        };
        let reports = self.reports.iter().map(|(_, report)| report);
        let reports = reports.filter(|report| report.config.as_ref().is_some_and(|it| !it.consume_message_orderly));
        let topic = &reports.flat_map(|report| &report.topics).find(is_unordered)?.topic;
        let what = sentence!(
            "Topic {0} is a FIFO topic, but the group is not ordered, so messages can overtake each other.",
            topic
        );
        let command = self.command(&words!("group update {} --orderly true", self.group));
        let next = sentence!("If their order matters, use {0} and restart the consumers.", command);
        Some(Finding::new(Cause::UnorderedFifo, what, [], next).in_topic(topic))
    }
}
