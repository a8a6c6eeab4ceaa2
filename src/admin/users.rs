//! Admin operations on users: list, create, update, delete, and rotate secrets.

mod change;
mod survey;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::Path;

use anyhow::{Context, Result};
use clap::Args;
use serde_json::json;

use self::change::change;
use crate::admin::limits::{self, LimitArgs};
use crate::admin::text::{count, words};
use crate::admin::{Cluster, Extent, Failure, Needs, Plan, note, record};
use crate::config::encoding;
use crate::env::Disk;
use crate::proto::body::access::UserInfo;
use crate::proto::remoting::{own_request, request};

const SECRET_FILE_BYTES_MAX: usize = 4096;

#[derive(Debug, Args)]
pub struct ListUsers {
    /// User name
    pub name: Option<String>,
}

#[derive(Clone, Debug, Args)]
pub struct OneUser {
    /// User name
    pub name: String,
}

#[derive(Debug, Args)]
pub struct CreateUser {
    /// User name
    name: String,
    /// A super user has all rights
    #[arg(long = "super")]
    is_super: bool,
    #[command(flatten)]
    limits: LimitArgs,
}

#[derive(Debug, Args)]
pub struct UpdateUser {
    /// User name
    name: String,
    /// The user's type
    #[arg(long = "type", value_parser = ["super", "normal"], value_name = "TYPE")]
    user_type: Option<String>,
    /// A disabled user keeps its rights, but cannot connect
    #[arg(long, value_parser = ["enable", "disable"])]
    status: Option<String>,
    #[command(flatten)]
    limits: LimitArgs,
}

/// The secret that a change gives a user.
pub enum Secret<'a> {
    Given(String),
    /// A random secret. The callback receives it before any master does, because the command may be killed before a
    /// response arrives.
    Generated(&'a mut dyn FnMut(&str)),
}

record! {
    /// A user, with the brokers that agree on it.
    User, "no users";
    user: Option<String>, "USER";
    /// `super` or `normal`.
    r#type: String, "TYPE";
    enabled: bool, "ENABLED";
    /// Whether a secret rotation is in progress, so that the user has two valid secrets.
    rotating: bool, "ROTATING";
    /// The limit on bytes sent per second. Like the other limits, it applies at each replica group.
    send_rate: Option<i64>, "";
    connections: Option<i64>, "";
    topics: Option<i64>, "";
    /// Display text: the user's limits.
    limits: Option<String>, "LIMITS";
    brokers: Vec<String>, "BROKERS";
}

pub async fn list(cluster: Cluster, args: ListUsers) -> Result<Vec<User>> {
    let mut rows = Vec::new();
    let brokers = cluster.admin.brokers().await?;
    for (broker, users) in cluster.ask_each(&brokers, |broker| cluster.admin.users(broker)).await? {
        rows.extend(users.into_iter().filter(|user| args.name.is_none() || user.username == args.name).map(|user| {
            User {
                r#type: user.user_type.as_deref().unwrap_or("normal").to_lowercase(),
                enabled: user.user_status.as_deref() != Some("disable"),
                rotating: user.rotating,
                send_rate: user.limits.send_rate,
                connections: user.limits.connections,
                topics: user.limits.topics,
                limits: limits::text(user.limits),
                user: user.username,
                brokers: vec![broker.clone()],
            }
        }));
    }
    match args.name {
        Some(name) if rows.is_empty() => Err(not_found(&cluster, &name).into()),
        _ => Ok(merge_brokers(rows, |row| &mut row.brokers)),
    }
}

pub async fn create(cluster: &Cluster, args: CreateUser, secret: Secret<'_>) -> Result<()> {
    check_new_name(&args.name)?;
    let user_type = Some(if args.is_super { "Super" } else { "Normal" }.to_owned());
    let info = UserInfo { user_type, limits: args.limits.asked(), ..UserInfo::default() };
    change(cluster, &args.name, (request::AUTH_CREATE_USER, "created"), info, Some(secret)).await?;
    if !args.is_super {
        cluster.hint("give it rights with", &words!("acl grant {} Pub Topic:NAME", args.name));
    }
    Ok(())
}

/// Refuses the names that browsers and HTTP libraries take out of a URL's path, so that no route could name the user.
pub(super) fn check_new_name(name: &str) -> Result<(), Failure> {
    if [".", ".."].contains(&name) {
        return Err(Failure::usage(format!("a user cannot be named `{name}`")));
    }
    Ok(())
}

/// Updates a user. A `secret` replaces all earlier ones.
pub async fn update(cluster: &Cluster, args: UpdateUser, secret: Option<Secret<'_>>) -> Result<()> {
    let info = UserInfo {
        user_type: args.user_type,
        user_status: args.status,
        limits: args.limits.asked(),
        ..UserInfo::default()
    };
    change(cluster, &args.name, (request::AUTH_UPDATE_USER, "updated"), info, secret).await
}

/// Updates a user and replaces its secrets, for a caller that gets the new one only from the result. It needs every
/// master: a change that failed in part would put a secret in force that nobody knows.
pub async fn update_with_new_secret(cluster: &Cluster, args: UpdateUser) -> Result<String> {
    cluster.every_group(Needs::Master).await?;
    let mut secret = String::new();
    match update(cluster, args, Some(Secret::Generated(&mut |generated| generated.clone_into(&mut secret)))).await {
        Err(error) if !secret.is_empty() && super::failure::is_transient(&error) => {
            let failure = super::Failure::unreachable(super::failure::story(&error));
            Err(failure.hint(format!("the new secret `{secret}` may be in force; keep it and the old one")).into())
        }
        outcome => outcome.map(|()| secret),
    }
}

/// Adds `secret` as the user's second secret. With `None`, revokes the older secret.
pub async fn rotate(cluster: &Cluster, OneUser { name }: OneUser, secret: Option<Secret<'_>>) -> Result<()> {
    let begins = secret.is_some();
    let done = if begins { "added a secret to" } else { "revoked the old secret of" };
    change(cluster, &name, (own_request::ROTATE_SECRET, done), UserInfo::default(), secret).await?;
    if begins {
        cluster.hint("once all clients have it, revoke the old one with", &words!("user rotate {} --finish", name));
    }
    Ok(())
}

pub async fn delete(cluster: Cluster, OneUser { name }: OneUser) -> Result<Plan<Vec<User>>> {
    let changes = list(cluster.clone(), ListUsers { name: Some(name.clone()) }).await?;
    let mut extent = Extent::of(changes.iter().map(|user| json!(user)));
    // Ignore a refusal: the right to delete a user does not include the right to read its rights.
    let mut rights = Vec::new();
    if cluster.shows_plan() {
        rights = super::rights::merged_entries(&cluster, Some(&name), &[]).await.unwrap_or_default();
    }
    extent.join(Extent::of(rights.iter().map(|right| json!(right))));
    let also = if rights.is_empty() { String::new() } else { format!(" with {}", count(rights.len() as i64, "right")) };
    let what = format!("delete user `{name}`{also}{}", cluster.unseen(&mut extent).await);
    Ok(Plan::within(extent, what, changes, async move {
        change(&cluster, &name, (request::AUTH_DELETE_USER, "deleted"), UserInfo::default(), None).await
    }))
}

/// Reads a secret from the first line of a file or pipe.
pub fn read_secret(disk: &dyn Disk, path: &Path) -> Result<String> {
    read_with(disk, path, |text| Ok(first_line(text)?.0))
}

/// Reads a secret to assign to a user, from the first line of a file or pipe. It refuses a line that looks like a
/// heading, or has white space around it.
pub fn read_new_secret(disk: &dyn Disk, path: &Path) -> Result<String> {
    read_with(disk, path, new_secret_in)
}

fn read_with(disk: &dyn Disk, path: &Path, secret_in: fn(&str) -> Result<&str>) -> Result<String> {
    let unreadable = || format!("cannot read the secret in {}", path.display());
    let bytes = disk.read_to_end(path, SECRET_FILE_BYTES_MAX).with_context(unreadable)?;
    let text = encoding::decode(&bytes).map_err(anyhow::Error::msg).with_context(unreadable)?;
    Ok(secret_in(&text).with_context(unreadable)?.to_owned())
}

/// The first line, and the rest.
fn first_line(text: &str) -> Result<(&str, &str)> {
    let (first, rest) = text.split_once(['\r', '\n']).unwrap_or((text, ""));
    anyhow::ensure!(!first.is_empty(), "its first line is empty");
    Ok((first, rest))
}

/// Extracts a new secret from a file's content. A heading is refused, because it would be easy to guess.
fn new_secret_in(text: &str) -> Result<&str> {
    let (first, rest) = first_line(text)?;
    let is_heading = first.starts_with('#') || first.starts_with('[') && first.ends_with(']');
    anyhow::ensure!(
        !is_heading || rest.trim().is_empty(),
        "its first line looks like a comment or a heading; leave only the secret in the file"
    );
    anyhow::ensure!(first == first.trim(), "its first line begins or ends with white space; remove that");
    Ok(first)
}

pub(super) fn not_found(cluster: &Cluster, user: &str) -> Failure {
    Failure::not_found(format!("user `{user}` not found{}", cluster.place()))
        .hint(format!("list all with {}", cluster.command("user list")))
}

/// Shows the remark in a broker's response to a change as a warning.
pub(super) fn warn(cluster: &Cluster, broker: &str, remark: Option<String>) {
    if let Some(remark) = remark {
        note!(cluster, "warning: {broker}: {remark}");
    }
}

/// Sorts rows, and merges those that differ only in their `brokers`.
pub(super) fn merge_brokers<R: Debug>(rows: Vec<R>, brokers: fn(&mut R) -> &mut Vec<String>) -> Vec<R> {
    let mut merged = BTreeMap::new();
    for mut row in rows {
        let own = std::mem::take(brokers(&mut row));
        brokers(merged.entry(format!("{row:?}")).or_insert(row)).extend(own);
    }
    merged.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::new_secret_in;
    use crate::config::encoding::decode;

    #[test]
    fn a_comment_or_heading_is_no_secret() {
        for file in ["#prod\nhunter2\n", "[default]\r\nsecret=hunter2", "\nhunter2"] {
            assert!(new_secret_in(file).is_err(), "{file}");
        }
        for (file, secret) in [("#hunter2\n", "#hunter2"), ("\u{feff}hunter2\r\nnotes\r\n", "hunter2")] {
            assert_eq!(new_secret_in(&decode(file.as_bytes()).unwrap()).unwrap(), secret);
        }
    }

    #[test]
    fn white_space_around_a_new_secret_is_refused() {
        for file in ["hunter2  \n", "\thunter2"] {
            assert!(new_secret_in(file).is_err(), "{file}");
        }
        assert_eq!(new_secret_in("two words\n").unwrap(), "two words");
    }
}
