//! `metaq mqadmin`, completions, manual pages.

use tempfile::TempDir;

use crate::support::{Server, run, text};

#[test]
fn mqadmins_names_and_options_work() {
    let server = Server::start();
    let mqadmin = |args: &[&str]| server.run(&[&["mqadmin"], args].concat());
    let done = |args: &[&str]| {
        let ran = mqadmin(args);
        assert_eq!(ran.code, Some(0), "{args:?} {ran:?}");
        assert!(ran.err.starts_with("hint: here this is `metaq "), "{ran:?}");
        ran.out
    };
    done(&["updateTopic", "-c", "DefaultCluster", "-t", "Orders", "-r", "2", "-w", "2"]);
    done(&["updateTopic", "-c", "DefaultCluster", "-t", "Orders", "-r", "4", "-w", "2", "-p", "6"]);
    done(&["updateTopicPerm", "-t", "Orders", "-p", "6", "-b", "broker-a"]);
    let brokers = server.json(&["cluster", "list"]);
    let address = brokers[0]["address"].as_str().unwrap();
    done(&["updateTopicPerm", "-t", "Orders", "-p", "4", "-b", address]);
    assert!(done(&["topicRoute", "-t", "Orders"]).replace([' ', '\n'], "").contains(r#""perm":4,"readQueueNums":4"#));
    done(&["updateTopic", "-t", "Orders", "-r", "4", "-w", "2", "-b", address]);
    assert!(done(&["topicList"]).contains("Orders"));
    done(&["updateTopic", "-t", "Once", "-r", "1", "-w", "1", "-a", "+deduplication.window=600000"]);
    done(&["updateTopic", "-t", "Ordered", "-r", "2", "-w", "2", "-o", "true"]);
    assert!(done(&["updateOrderConf", "-t", "Ordered", "-m", "get"]).ends_with("orderConf=[broker-a:2]\n"));
    done(&["updateOrderConf", "-t", "Ordered", "-m", "put", "-v", "broker-a:4;broker-b:4"]);
    assert_eq!(server.json(&["topic", "order", "Ordered"])[1], serde_json::json!({"broker": "broker-b", "queues": 4}));
    done(&["updateOrderConf", "-t", "Ordered", "-m", "delete"]);
    server.fails(&["topic", "order", "Ordered"], 1, &["topic `Ordered` has no key queues"]);
    assert!(done(&["topicList", "-n", server.nameserver(), "-c"]).contains("Orders"));
    for body in ["one", "-two"] {
        done(&["sendMessage", "-t", "Orders", "-p", body, "-k", "k1", "-c", "tagA"]);
    }
    assert!(done(&["topicStatus", "-t", "Orders", "--json"]).contains(r#""messages":2"#));
    assert!(done(&["topicRoute", "-t", "Orders", "-l"]).contains("broker-a"));
    assert!(done(&["printMsg", "-t", "Orders", "-s", "tagA"]).contains("-two"));
    server.until(&["message", "find", "Orders", "-k", "k1"], |ran| ran.out.contains("one") && ran.out.contains("-two"));
    let found = server.json(&["message", "find", "Orders", "-k", "k1"]);
    let [id, offset_id] = ["id", "offsetId"].map(|key| found[0][key].as_str().unwrap());
    assert!(done(&["queryMsgByKey", "-t", "Orders", "-k", "k1"]).contains(id));
    assert!(done(&["queryMsgById", "-t", "Orders", "-i", offset_id]).contains("one"));
    assert!(done(&["queryMsgByUniqueKey", "-t", "Orders", "-i", id, "-a"]).contains("one"));
    let untraced = mqadmin(&["queryMsgTraceById", "-i", id, "-t", "RMQ_SYS_TRACE_TOPIC"]);
    assert!(untraced.code == Some(1) && untraced.err.contains("metaq message trace"), "{untraced:?}");
    let queue = found[0]["queue"].to_string();
    assert!(done(&["queryMsgByOffset", "-t", "Orders", "-b", "broker-a", "-i", &queue, "-o", "0"]).contains("one"));
    let printed = done(&["printMsgByQueue", "-t", "Orders", "-a", "broker-a", "-i", &queue, "-p", "true"]);
    assert!(printed.contains("one"), "{printed}");
    done(&["consumeMessage", "-t", "Orders", "-g", "billing", "-c", "2"]);
    server.done(&["tail", "Orders", "-g", "billing", "--from", "begin", "--max", "2"]);
    assert!(done(&["consumerProgress"]).contains("billing"));
    assert!(done(&["consumerProgress", "-g", "billing", "-t", "Orders"]).contains("#Consumer Offset"));
    assert_eq!(server.exits("mqadmin consumerConnection -g billing", 0, "no clients are connected").out, "");
    done(&["consumerStatus", "-g", "billing", "-i", "somebody", "-s"]);
    let sent = done(&["sendMessage", "-t", "Orders", "-p", "three", "-b", "broker-a", "-i", "1"]);
    assert!(sent.lines().nth(1).unwrap().split_whitespace().take(2).eq(["broker-a", "1"]), "{sent}");
    done(&["resetOffsetByTime", "-g", "billing", "-t", "Orders", "-s", "0"]);
    done(&["resetOffsetByTime", "-g", "billing", "-t", "Orders", "-s", "-1", "-f", "true"]);
    done(&["skipAccumulatedMessage", "-g", "billing", "-t", "Orders"]);
    done(&["cloneGroupOffset", "-s", "billing", "-d", "copy", "-t", "Orders"]);
    assert!(done(&["clusterList"]).contains("broker-a") && done(&["clusterList", "-m"]).contains("#OutTotalToday"));
    assert!(done(&["brokerStatus", "-c", "DefaultCluster"]).contains("putTps"));
    assert!(done(&["statsAll", "-a"]).contains("Orders"));
    assert!(done(&["getBrokerConfig", "-b", address]).contains("brokerName"));
    assert_eq!(server.exits("mqadmin producerConnection -g pg -t Orders", 0, "no clients are connected").out, "");
    done(&["updateSubGroup", "-c", "DefaultCluster", "-g", "copy", "-s", "false", "-r", "3", "-q", "2"]);
    let copy = server.json(&["group", "show", "copy"]);
    assert_eq!(
        (&copy["consumeEnabled"], &copy["retriesMax"], &copy["retryQueues"]),
        (&false.into(), &3.into(), &2.into())
    );
    assert_eq!(copy["broadcastEnabled"], false, "as there: what is not named is not kept");
    done(&["deleteSubGroup", "-g", "billing", "-c", "DefaultCluster", "-r", "true"]);
    done(&["deleteTopic", "-t", "Orders", "-c", "DefaultCluster"]);
    let gone = mqadmin(&["topicRoute", "-t", "Orders"]);
    assert_eq!(gone.code, Some(1), "{gone:?}");
    assert!(gone.err.contains("topic `Orders` not found"), "{gone:?}");
    let unknown = mqadmin(&["electMaster"]);
    assert_eq!(unknown.code, Some(2), "{unknown:?}");
}

#[test]
fn shells_and_manuals_are_served() {
    for (shell, what) in [("bash", "complete -F _metaq"), ("zsh", "#compdef metaq"), ("fish", "complete -c metaq")] {
        let script = run(&["completions", shell]);
        assert_eq!(script.code, Some(0));
        assert!(script.says(what) && script.says("redrive"), "{shell}");
    }
    let directory = TempDir::new().unwrap();
    assert!(run(&["man"]).says(".TH metaq 1"));
    assert_eq!(run(&["man", "--out", text(&directory.path().join("man1"))]).code, Some(0));
    let page = std::fs::read_to_string(directory.path().join("man1/metaq-dlq-redrive.1")).unwrap();
    assert!(page.contains("The messages go to the group"), "{page}");
}

#[test]
fn the_start_lines_of_apaches_image_get_a_tip() {
    let lines: [(&[&str], &str); 7] = [
        (&["sh", "mqbroker"], "`metaq broker`"),
        (&["sh", "mqbroker", "-n", "namesrv:9876", "--enable-proxy"], "`metaq broker`"),
        (&["./mqnamesrv"], "`metaq nameserver`"),
        (&["/bin/bash", "/home/rocketmq/rocketmq-5.3.2/bin/mqproxy"], "`--grpc HOST:PORT`"),
        (&["sh", "-c", "sleep 5 && sh mqbroker -c broker.conf"], "`metaq broker`"),
        (&["sh", "mqadmin", "topicList"], "`metaq mqadmin`"),
        (&["bash", "start.sh"], "has no shell"),
    ];
    for (line, tip) in lines {
        let ran = run(line);
        assert!(ran.code == Some(2) && ran.err.contains(tip) && ran.err.contains("has no shell"), "{line:?}: {ran:?}");
    }
    assert!(!run("topic mqbroker").err.contains("has no shell"));
}

#[test]
fn mqadmin_trims_values_and_passes_over_stray_words_unless_it_changes_something() {
    let server = Server::start();
    server.done(&["mqadmin", "updateTopic", "-c", "DefaultCluster", "-t", " Orders\r", "-r", "4", "-w", "4\r"]);
    server.done(&["mqadmin", "updateTopic", "-t", "Pay", "-r", "2", "-w", "2", "\r"]);
    server.until("topic list --format {topic}={queues}", |ran| ran.out == "Orders=4\nPay=2\n");

    let status = server.done(&["mqadmin", "topicStatus", "-t", "Orders\r"]);
    for line in ["mqadmin topicStatus topicList -t Orders", "mqadmin topicStatus --topic Orders topicList"] {
        assert_eq!(server.exits(line, 0, "`topicList` belongs to no option").out, status);
    }
    server.exits("mqadmin deleteTopic -t Pay c Other", 2, "unexpected argument 'c'");
    server.done("topic show Pay");
}
