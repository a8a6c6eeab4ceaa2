//! Admin requests for users and their ACL policies. Each master has its own table of them.

use serde::de::DeserializeOwned;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::access::{AclInfo, UserInfo};
use crate::proto::body::{BrokerData, to_vec};
use crate::proto::remoting::requests::{AclRequest, UserRequest};
use crate::proto::remoting::{Command, request};

impl Admin {
    /// The users of one broker.
    pub(crate) async fn users(&self, broker: &BrokerData) -> Result<Vec<UserInfo>, Error> {
        list(&self.read(broker, &Command::request(request::AUTH_LIST_USER)).await?)
    }

    /// The policies of one broker.
    pub(crate) async fn acls(&self, broker: &BrokerData) -> Result<Vec<AclInfo>, Error> {
        list(&self.read(broker, &Command::request(request::AUTH_LIST_ACL)).await?)
    }

    /// The users and the policies of the master or slave at `address`.
    pub(crate) async fn users_at(&self, address: &str) -> Result<(Vec<UserInfo>, Vec<AclInfo>), Error> {
        let users = list(&self.ask(address, Command::request(request::AUTH_LIST_USER)).await?)?;
        Ok((users, list(&self.ask(address, Command::request(request::AUTH_LIST_ACL)).await?)?))
    }

    /// Sends the request `code` about a user to a master. Like the ACL changes below, it returns the broker's warning,
    /// if any.
    pub(crate) async fn change_user(&self, master: &str, code: i32, user: &UserInfo) -> Result<Option<String>, Error> {
        let header = UserRequest { username: user.username.as_deref().map(Into::into) };
        self.change_access(master, Command::request(code).with_ext(&header).with_body(to_vec(user))).await
    }

    /// Adds entries to a user's policy. They replace existing entries for the same resources.
    pub(crate) async fn put_acl(&self, master: &str, acl: &AclInfo) -> Result<Option<String>, Error> {
        let header = AclRequest { subject: acl.subject.as_deref().map(Into::into), policy_type: None, resource: None };
        self.change_access(master, Command::request(request::AUTH_CREATE_ACL).with_ext(&header).with_body(to_vec(acl)))
            .await
    }

    /// Deletes a user's entries of one policy type and resource, or all.
    pub(crate) async fn delete_acl(
        &self,
        master: &str,
        user: &str,
        only: Option<(&str, &str)>,
    ) -> Result<Option<String>, Error> {
        let (policy_type, resource) = only.map(|(policy, resource)| (policy.into(), resource.into())).unzip();
        let header = AclRequest { subject: Some(format!("User:{user}").into()), policy_type, resource };
        self.change_access(master, Command::request(request::AUTH_DELETE_ACL).with_ext(&header)).await
    }

    async fn change_access(&self, master: &str, command: Command) -> Result<Option<String>, Error> {
        Ok(self.change(master, command).await?.remark.filter(|remark| !remark.is_empty()))
    }
}

/// Decodes a JSON list from a response. Brokers send an empty list as an empty body.
fn list<T: DeserializeOwned>(answer: &Command) -> Result<Vec<T>, Error> {
    if answer.body.is_empty() {
        return Ok(Vec::new());
    }
    read_body(answer)
}
