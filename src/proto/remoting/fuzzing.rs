//! Fuzz checks for remoting frames and headers, shared by the fuzz targets and the tests. Each takes any bytes, and
//! panics only on a bug.

use std::borrow::Cow;

use super::requests::{self, SendHeader, SendNames};
use super::{Command, ExtFields, Head, RawFrame, Serialization, ToExt, frame};

/// Checks that frames stay within the input, and that each header parses or fails without a panic.
pub fn frames(bytes: &[u8]) {
    let mut rest = bytes;
    while let Ok(Some(frame)) = frame::next(rest) {
        assert_eq!(frame.len, 8 + frame.header.len() + frame.body.len());
        assert_eq!(frame::announced_len(rest), Ok(Some(frame.len)));
        header(frame.serialization, frame.header);
        rest = &rest[frame.len..];
    }
}

/// Checks that a header which parses survives a round trip, both as a command and as each typed request.
pub fn header(serialization: Serialization, header: &[u8]) {
    let Ok(head) = Head::parse(serialization, header) else { return };
    typed(&head.ext);
    let command = Command::decode(&RawFrame { serialization, header, body: b"body", len: 0 }).expect("it was parsed");
    assert_eq!(rewritten(&command, Serialization::Json), Some(command.clone()), "JSON keeps everything");
    // The binary encoding drops empty strings and truncates numbers, but a second round trip changes nothing.
    if let Some(binary) = rewritten(&command, Serialization::RocketMq) {
        assert_eq!(rewritten(&binary, Serialization::RocketMq), Some(binary));
    }
}

fn rewritten(command: &Command, serialization: Serialization) -> Option<Command> {
    let mut out = Vec::new();
    command.encode(serialization, &mut out).ok()?;
    let frame = frame::next(&out).expect("we wrote it").expect("all of it");
    Some(Command::decode(&frame).expect("we wrote it"))
}

/// Checks that each typed header either rejects the fields or survives a round trip.
fn typed(ext: &ExtFields<'_>) {
    for code in [super::request::SEND_MESSAGE, super::request::SEND_MESSAGE_V2] {
        if let Ok(header) = SendHeader::decode(code, ext) {
            let written = written(&(SendNames::of(code), &header));
            assert_eq!(SendHeader::decode(code, &fields(&written)).as_ref(), Ok(&header));
        }
    }
    macro_rules! each {
        ($($name:ident)+) => {$(
            if let Ok(value) = requests::$name::decode(ext) {
                let written = written(&value);
                assert_eq!(requests::$name::decode(&fields(&written)).as_ref(), Ok(&value));
            }
        )+};
    }
    each! {
        SendResponse PushReplyMessage PullHeader PullResponse
        HeartbeatResponse UnregisterClient GetConsumerListByGroup NotifyConsumerIdsChanged
        QueryConsumerOffset UpdateConsumerOffset SearchOffsetByTimestamp GetMaxOffset GetMinOffset
        GetEarliestMsgStoretime OffsetResponse StoretimeResponse
        ConsumerSendMsgBack EndTransaction CheckTransactionState ResumeCheckHalfMessage RecallMessage
        RecallMessageResponse QueryMessage QueryMessageResponse ViewMessageById
        ResetOffset ResetConsumerClientOffset GetConsumerStatus GetConsumerRunningInfo ConsumeMessageDirectly
        UpdateAndCreateTopic DeleteTopicInBroker GetTopicConfig DeleteSubscriptionGroup GetSubscriptionGroupConfig
        UpdateAndGetGroupForbidden GetAllTopicConfig GetAllSubscriptionGroupConfig ExchangeBrokerHaInfo
        ResetMasterFlushOffset
        GetBrokerConfigResponse GetTopicStatsInfo GetConsumerConnectionList GetProducerConnectionList GetConsumeStats
        QueryTopicConsumeByWho QueryConsumeTimeSpan QueryCorrectionOffset CloneGroupOffset ViewBrokerStatsData
        GetBrokerConsumeStats QueryConsumeQueue QueryTopicsByConsumer QuerySubscriptionByConsumer
        PutKvConfig GetKvConfig DeleteKvConfig GetKvListByNamespace
        RegisterBroker UnregisterBroker GetRouteInfoByTopic BrokerHeartbeat QueryDataVersion
        QueryDataVersionResponse GetBrokerMemberGroup NotifyMinBrokerIdChange WipeWritePermOfBroker
        WipeWritePermOfBrokerResponse AddWritePermOfBroker AddWritePermOfBrokerResponse GetTopicsByCluster
        DeleteTopicInNamesrv RegisterTopicInNamesrv
        Credentials Routing
    }
}

fn written(value: &impl ToExt) -> Vec<(Cow<'static, str>, String)> {
    let mut sink: Vec<(Cow<'static, str>, String)> = Vec::new();
    value.encode(&mut sink);
    assert!(sink.iter().enumerate().all(|(at, (name, _))| !sink[..at].iter().any(|(earlier, _)| earlier == name)));
    sink
}

fn fields<'a>(written: &'a [(Cow<'static, str>, String)]) -> ExtFields<'a> {
    let pairs = written.iter().map(|(name, value)| (&**name, value.as_str()));
    ExtFields::from_pairs(pairs).expect("a type has few fields")
}
