//! The columns of `metaq mqadmin`, which scripts read by their position. They are those of Apache's tool 5.3.3.

use metaq::proto::remoting::Language;

use crate::support::{Server, heartbeat};

const MESSAGE: &str = "Topic: T|Tags: [paid]|Keys: [k]|Queue ID: 0|Queue Offset: 0|CommitLog Offset: _|\
    Reconsume Times: 0|Born Timestamp: _ _|Store Timestamp: _ _|Born Host: _|Store Host: _|System Flag: 0";
const USERS: &str = "#UserName #Password #UserType #UserStatus";
const RIGHTS: &str = "#Subject #PolicyType #Resource #Actions #SourceIp #Decision";

/// Each command with lines that it prints in this order, separated by `|`. The first of them is its first line.
/// `_` stands for any word, and `$NAME` for an id or an address.
const PRINTED: &[(&str, &[&str])] = &[
    ("topicList -c", &["#Cluster Name #Topic #Consumer Group|DefaultCluster T g|DefaultCluster Unread"]),
    (
        "topicRoute -t T -l",
        &[
            "#ClusterName #BrokerName #BrokerAddrs #ReadQueue #WriteQueue #Perm",
            "DefaultCluster broker-a {0=$ADDRESS} 1 1 6|_|Total: 1 1 1",
        ],
    ),
    ("topicClusterList -t T", &["DefaultCluster"]),
    ("topicStatus -t T", &["#Broker Name #QID #Min Offset #Max Offset #Last Updated|broker-a 0 0 2 _ _"]),
    (
        "statsAll",
        &[
            "#Topic #Consumer Group #Accumulation #InTPS #OutTPS #InMsg24Hour #OutMsg24Hour",
            "T g 1 _ _ _ _|Unread 0 0.00 0 NO_CONSUMER",
        ],
    ),
    ("updateOrderConf -t Unread -m get", &["get orderConf success. topic=[Unread], orderConf=[broker-a:1]"]),
    (
        "clusterList",
        &[
            "#Cluster Name #Broker Name #BID #Addr #Version #InTPS(LOAD) #OutTPS(LOAD) #Timer(Progress) #PCWait(ms) \
             #Hour #SPACE #ACTIVATED",
            "DefaultCluster broker-a 0 $ADDRESS _ _ _ _ _ _ _ _ _ true",
        ],
    ),
    (
        "clusterList -m",
        &[
            "#Cluster Name #Broker Name #InTotalYest #OutTotalYest #InTotalToday #OutTotalToday",
            "DefaultCluster broker-a _ _ _ _",
        ],
    ),
    ("getBrokerConfig -c DefaultCluster", &["============Master: $ADDRESS============|brokerName = broker-a"]),
    ("getNamesrvConfig", &["============$NAMESERVER============|orderMessageEnable = _"]),
    (
        "haStatus -b $ADDRESS",
        &[
            "|#MasterAddr $ADDRESS|#MasterCommitLogMaxOffset _|#SlaveNum 0|#InSyncSlaveNum 0",
            "#SlaveAddr #SlaveAckOffset #Diff #TransferSpeed(KB/s) #Status #TransferFromWhere",
        ],
    ),
    (
        "brokerConsumeStats -b $ADDRESS -l 1",
        &[
            "#Topic #Group #Broker Name #QID #Broker Offset #Consumer Offset #Diff #LastTime",
            "T g broker-a 0 2 1 1 _ _|Diff Total: 1",
        ],
    ),
    ("producer -b $ADDRESS", &["producer group (pg) instance : _ language=_ _ _"]),
    ("producerConnection -g pg -t T", &["0001 p _ _ _"]),
    ("consumerProgress", &["#Group #Count #Version #Type #Model #TPS #Diff Total|g 1 _ PUSH CLUSTERING 0 1"]),
    (
        "consumerProgress -g g -s true",
        &[
            "#Topic #Broker Name #QID #Broker Offset #Consumer Offset #Client IP #Diff #Inflight #LastTime",
            "T broker-a 0 2 1 _ 1 0 _ _",
        ],
    ),
    (
        "consumerConnection -g g",
        &[
            "#ClientId #ClientAddr #Language #Version|c _ JAVA _|Below is subscription:|#Topic #SubExpression|T paid",
            "ConsumeType: CONSUME_PASSIVELY|MessageModel: CLUSTERING|ConsumeFromWhere: CONSUME_FROM_LAST_OFFSET",
        ],
    ),
    (
        "consumerStatus -g g",
        &[
            "#Index #ClientId #Version #ConsumerRunningInfoFile|1 c _ N/A|Same subscription in the same group of consumer",
        ],
    ),
    (
        "getConsumerConfig -g g",
        &[
            "=============================DefaultCluster:broker-a=============================",
            "groupName = g|consumeEnable = true|retryMaxTimes = 16|subscriptionDataSet =|attributes = {}",
        ],
    ),
    ("queryMsgByKey -t T -k k", &["#Message ID #QID #Offset|$ID 0 0"]),
    ("queryMsgById -t T -i $OFFSET_ID", &["OffsetID: $OFFSET_ID", MESSAGE, "Message Body: one"]),
    ("queryMsgByOffset -t T -b broker-a -i 0 -o 0", &["OffsetID: $OFFSET_ID", MESSAGE, "Message Body: one"]),
    ("queryMsgByUniqueKey -t T -i $ID", &[MESSAGE, "Message Body: one"]),
    (
        "queryMsgTraceById -i $ID",
        &[
            "#Type #ProducerGroup #ClientHost #SendTime #CostTimes #Status|Pub metaq-send _ _ _ _ success",
            "#Type #ConsumerGroup #ClientHost #ConsumerTime #CostTimes #Status|Sub g _ _ _ 7ms failed",
        ],
    ),
    ("sendMessage -t T -p three", &["#Broker Name #QID #Send Result #MsgId|broker-a 0 SEND_OK _"]),
    (
        "resetOffsetByTime -g g -t T -s 1970-01-01#00:00:05:000",
        &[
            "start reset consumer offset by specified, group[g], topic[T], force[true], \
             timestamp(string)[1970-01-01#00:00:05:000], timestamp(long)[5000]",
            "#brokerName #queueId #offset|broker-a 0 0",
        ],
    ),
    (
        "resetOffsetByTime -g g -t T -s 5 -b $ADDRESS -q 0 -o 2",
        &[
            "start reset consumer offset by specified, group[g], topic[T], queueId[0], broker[$ADDRESS], \
             timestamp(string)[5], timestamp(long)[5]",
            "reset consumer offset to 2",
        ],
    ),
    ("skipAccumulatedMessage -g g -t T", &["#brokerName #queueId #offset|broker-a 0 3"]),
    ("getUser -u shop", &[USERS, "shop ****** Normal enable"]),
    ("listUser", &[USERS, "shop ****** Normal enable"]),
    ("getAcl -s User:shop", &[RIGHTS, "User:shop Custom Topic:T [Pub, Sub] null Allow"]),
    ("listAcl", &[RIGHTS, "User:shop Custom Topic:T [Pub, Sub] null Allow"]),
];

/// Whether a line has the words of the pattern, and no others. A word of the pattern that ends in `_` is a prefix.
fn matches(line: &str, pattern: &str) -> bool {
    let [words, wanted] = [line, pattern].map(|text| Vec::from_iter(text.split_whitespace()));
    let fits = |(word, wanted): (&&str, &&str)| {
        wanted.strip_suffix('_').map_or(word == wanted, |start| word.starts_with(start))
    };
    words.len() == wanted.len() && words.iter().zip(&wanted).all(fits)
}

#[tokio::test(flavor = "multi_thread")]
async fn mqadmin_prints_the_columns_of_apaches_tool() {
    let server = Server::with(&["--set", "traceTopicEnable=true"]);
    for line in [
        "topic create T -q 1",
        "topic create Unread -q 1",
        "topic order Unread --fix broker-a:1",
        "group create g",
        "user create shop",
        "acl grant shop Pub,Sub Topic:T",
    ] {
        server.done(line);
    }
    let sent = server.json("send T one --tag paid --key k --trace");
    let [id, offset_id] = ["id", "offsetId"].map(|key| sent[key].as_str().unwrap());
    server.done("send T two --tag paid");
    server.done("group reset g T --to 1 --yes");

    let client = server.client().await;
    let mut join = heartbeat("c", "g", "T", ("paid", 1));
    join.language = Language::Java;
    client.get(join).await;
    client.produce_as("p", "pg").await;
    let delivery = [
        ["SubBefore", "5000", "DefaultRegion", "g", "request", id, "0", "k"].join("\u{1}"),
        ["SubAfter", "request", id, "7", "false", "k", "4", "5007", "g"].join("\u{1}"),
    ];
    client.send("RMQ_SYS_TRACE_TOPIC", &(delivery.join("\u{2}") + "\u{2}"), &[("KEYS", id)]).await;
    server.until(&["message", "trace", id], |ran| ran.out.contains("sent") && ran.out.contains("consumed"));

    let address = server.broker().to_string();
    let values = [("$ID", id), ("$OFFSET_ID", offset_id), ("$ADDRESS", &address), ("$NAMESERVER", server.nameserver())];
    let filled = |text: &str| values.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value));
    let mut wrong = String::new();
    for (command, patterns) in PRINTED {
        let out = server.done(&format!("mqadmin {}", filled(command)));
        let patterns = filled(&patterns.join("|"));
        let mut patterns = patterns.split('|');
        let mut lines = out.lines();
        let first = patterns.next().filter(|first| !lines.next().is_some_and(|line| matches(line, first)));
        if let Some(missing) = first.or_else(|| patterns.find(|pattern| !lines.any(|line| matches(line, pattern)))) {
            wrong += &format!("`{command}` lacks `{missing}`:\n{out}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}
