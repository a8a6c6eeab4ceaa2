//! `metaq group reset` and `clone` for groups that are idle or broadcast.

use metaq::proto::body::{HeartbeatData, MessageModel, from_slice, to_vec};
use metaq::proto::remoting::{Command, request};

use crate::released::{SETTINGS, unpack};
use crate::support::{Client, Peer, Server, encoded, heartbeat, set_flags};

const UNKNOWN: &str = "group all broadcasts, so no broker knows where its members are";

#[test]
fn a_reset_or_a_clone_ends_an_idle_time() {
    for line in ["group reset billing Orders --to begin --yes", "group clone other billing --yes"] {
        // The group `billing` is saved as idle there.
        let folder = unpack("9/starts.tar.gz");
        let start = || Server::in_directory(&folder.path().join("data"), &set_flags(&SETTINGS));
        let is_idle = |server: &Server| server.done("group delete --idle 60s --dry-run").contains("billing");
        let server = start();
        server.done("tail Orders -g other --from begin");
        assert!(is_idle(&server));

        server.done(line);
        assert!(!is_idle(&server), "after {line}");
        server.end(libc::SIGKILL);
        assert!(!is_idle(&start()), "after {line} and a crash");
    }
}

/// Connects a broadcasting member of the group `all` in the topic `T`.
fn join_broadcasting(server: &Server) -> Peer {
    let mut data: HeartbeatData = from_slice(&heartbeat("anna", "all", "T", ("*", 1)).body).unwrap();
    data.consumer_data_set[0].message_model = MessageModel::Broadcasting;
    let mut member = Peer::connect(server.broker());
    member.write(&encoded(&Command::request(request::HEART_BEAT).with_body(to_vec(&data))));
    server.until("group list --format {group}:{model}", |ran| ran.out.contains("all:broadcasting"));
    member
}

fn leave(server: &Server, member: Peer) {
    drop(member);
    server.until("group list --format {group}:{model}", |ran| ran.out.contains("all:") && !ran.says("broadcasting"));
}

fn with_two_messages() -> Server {
    let server = Server::start();
    server.done("topic create T --queues 1");
    server.done("send T a b");
    server
}

#[test]
fn no_command_shows_or_restores_an_offset_that_broadcasting_members_do_not_use() {
    let server = with_two_messages();
    server.done("tail T -g other --from begin");
    let check = || {
        for line in ["group reset all T --to end", "group clone other all"] {
            let plan = server.json(&format!("{line} --dry-run"));
            assert!(plan[0]["now"].is_null() && plan[0]["then"] == 2, "{line}: {plan}");
        }
        server.exits("group reset all T --to end --yes", 0, UNKNOWN);
        for line in
            ["group reset all T --undo", "group reset all T --to 1 --rewind-only", "group clone all copy --topic T"]
        {
            server.exits(&format!("{line} --yes"), 1, UNKNOWN);
        }
    };
    let member = join_broadcasting(&server);
    check();
    leave(&server, member);
    check();
}

#[test]
fn a_group_that_has_turned_to_broadcasting_is_not_put_back_to_its_old_offsets() {
    let server = with_two_messages();
    server.done("tail T -g all --from begin --max 1");
    let member = join_broadcasting(&server);
    server.done("group reset all T --to end --yes");
    leave(&server, member);
    server.exits("group reset all T --undo --yes", 1, "had no offsets in T before its last reset");
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_that_move_or_drop_a_groups_work_name_its_waiting_retries() {
    const ONE: &str = "1 failed message waiting for a retry";
    const TWO: &str = "2 failed messages waiting for a retry";
    let server = with_two_messages();
    server.done("tail T -g g --from begin");
    let lines = ["group clone g h", "group reset g T --to end", "group forget g T", "group delete g"];
    for line in lines {
        assert!(!server.run(&format!("{line} --dry-run")).says("retry"), "{line}");
    }
    let client = Client::connect(server.broker()).await;
    let failed = client.wait_messages("other", "T", 0).await;
    client.send_back("g", &failed[0], 18, 16).await;
    server.until("topic show %RETRY%g", |ran| ran.code == Some(0));
    for line in lines.into_iter().chain(["group delete --idle 1ms"]) {
        server.exits(&format!("{line} --dry-run"), 0, ONE);
    }
    for topic in ["T", "%RETRY%g"] {
        server.exits(&format!("mqadmin resetOffsetByTime -g g -t {topic} -s now"), 0, ONE);
    }

    // A retry that is due stays behind as well, unless its own topic is reset.
    client.send("%RETRY%g", "due", &[("RETRY_TOPIC", "T")]).await;
    server.exits("group clone g h --yes", 0, TWO);
    server.exits("group reset g T --to end --yes", 0, TWO);
    server.exits("group reset g %RETRY%g --to end --yes", 0, ONE);
}
