//! Topics that a send creates.

use super::{kill, start_broker, start_site};

#[test]
fn no_send_creates_a_topic_until_a_lost_group_is_retired() {
    let site = start_site();
    let _stays = start_broker(&site, "C", "a", 0, &[]);
    let lost = start_broker(&site, "C", "b", 0, &[]);
    site.done("topic create T --type fifo -b b");
    kill(&site, lost);
    site.exits("send T x", 3, "b is down");
    site.done("broker retire b --force --yes");
    assert_eq!(site.json("send T x")["broker"], "a");
}

#[test]
fn no_send_creates_a_topic_during_the_restart_of_a_group() {
    let site = start_site();
    let _stays = start_broker(&site, "C", "a", 0, &[]);
    let restarts = start_broker(&site, "C", "b", 0, &[]);
    site.done("topic create T --type fifo -b b");
    restarts.stop();
    site.exits("send T x", 3, "b is down");
}
