//! Headers of the requests about a stored message: send-back, transaction end, back-check, recall and queries.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// CONSUMER_SEND_MSG_BACK (36): a consumer returns a failed message, for a retry or for dead-lettering.
    pub struct ConsumerSendMsgBack<'a> {
        /// The physical offset of the record.
        offset: i64 = "offset",
        group: Cow<'a, str> = "group",
        /// Negative: dead-letter the message. 0: the broker chooses the delay. Otherwise the delay level of the retry.
        delay_level: i32 = "delayLevel",
        origin_msg_id: Option<Cow<'a, str>> = "originMsgId",
        origin_topic: Option<Cow<'a, str>> = "originTopic",
        unit_mode: bool = "unitMode" or false,
        /// Overrides the group's retry limit. Honored for clients from version 121 (3.4.9) on.
        max_reconsume_times: Option<i32> = "maxReconsumeTimes",
    }
}

ext_fields! {
    /// END_TRANSACTION (37): a producer commits or rolls back a transaction.
    pub struct EndTransaction<'a> {
        topic: Option<Cow<'a, str>> = "topic",
        producer_group: Cow<'a, str> = "producerGroup",
        /// The half record's queue offset.
        tran_state_table_offset: i64 = "tranStateTableOffset",
        /// The half record's physical offset.
        commit_log_offset: i64 = "commitLogOffset",
        /// 8: commit, 12: roll back, 0: unknown.
        commit_or_rollback: i32 = "commitOrRollback",
        from_transaction_check: bool = "fromTransactionCheck" or false,
        msg_id: Option<Cow<'a, str>> = "msgId",
        transaction_id: Option<Cow<'a, str>> = "transactionId",
    }
}

ext_fields! {
    /// An addition to an END_TRANSACTION without a decision, or with a rollback. metaq only.
    pub struct AskTurn {
        /// Refuse the request unless the transaction is open, and no earlier one with its order key is. A rollback is
        /// stored only while such an earlier one is open.
        asks_turn: bool = "asksTurn" or false,
    }
}

ext_fields! {
    /// CHECK_TRANSACTION_STATE (39): the broker's back-check of an open transaction, sent to a producer.
    pub struct CheckTransactionState<'a> {
        topic: Option<Cow<'a, str>> = "topic",
        /// The half record's queue offset.
        tran_state_table_offset: i64 = "tranStateTableOffset",
        /// The half record's physical offset.
        commit_log_offset: i64 = "commitLogOffset",
        /// The message's unique key.
        msg_id: Option<Cow<'a, str>> = "msgId",
        transaction_id: Option<Cow<'a, str>> = "transactionId",
        offset_msg_id: Option<Cow<'a, str>> = "offsetMsgId",
        broker_name: Option<Cow<'a, str>> = "bname",
    }
}

ext_fields! {
    /// RESUME_CHECK_HALF_MESSAGE (323): resumes the back-checks of a transaction that the broker has given up.
    pub struct ResumeCheckHalfMessage<'a> {
        /// The offset message id.
        msg_id: Cow<'a, str> = "msgId",
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// RECALL_MESSAGE (370): cancels a timer message before it is delivered.
    pub struct RecallMessage<'a> {
        producer_group: Option<Cow<'a, str>> = "producerGroup",
        topic: Cow<'a, str> = "topic",
        recall_handle: Cow<'a, str> = "recallHandle",
    }
}

ext_fields! {
    /// The response to RECALL_MESSAGE (370).
    pub struct RecallMessageResponse<'a> {
        /// The message's unique key.
        msg_id: Cow<'a, str> = "msgId",
        region: Option<Cow<'a, str>> = "MSG_REGION",
    }
}

ext_fields! {
    /// QUERY_MESSAGE (12): finds messages by key within a range of store times.
    pub struct QueryMessage<'a> {
        topic: Cow<'a, str> = "topic",
        /// One of the message's keys, or its unique key.
        key: Cow<'a, str> = "key",
        max_num: i32 = "maxNum",
        /// Store time, in ms.
        begin_timestamp: i64 = "beginTimestamp",
        /// Store time, in ms.
        end_timestamp: i64 = "endTimestamp",
        /// Whether `key` is a unique key; then the broker's own limit counts, not `max_num`.
        unique_key_query: bool = "_UNIQUE_KEY_QUERY" or false,
    }
}

ext_fields! {
    /// The response to QUERY_MESSAGE (12).
    pub struct QueryMessageResponse {
        /// When the key index was last updated, in ms.
        index_last_update_timestamp: i64 = "indexLastUpdateTimestamp",
        index_last_update_phyoffset: i64 = "indexLastUpdatePhyoffset",
        /// Present if the broker may have more messages than it has returned. metaq only.
        is_cut: Option<bool> = "isCut",
        /// The store time at which the index begins, if the query reaches back to messages in a bucket. metaq only.
        indexed_since: Option<i64> = "indexedSince",
    }
}

ext_fields! {
    /// VIEW_MESSAGE_BY_ID (33): returns the message at a commit log offset.
    pub struct ViewMessageById<'a> {
        /// The physical offset of the record.
        offset: i64 = "offset",
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// The index that QUERY_MESSAGE (12) searches. RocketMQ's tools send it from 5.4.0 on.
    pub lenient struct QueryIndex<'a> {
        /// `K` for keys, `U` for unique keys, `T` for tags.
        kind: Option<Cow<'a, str>> = "indexType",
    }
}
