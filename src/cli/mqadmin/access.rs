//! RocketMQ's commands for users and their rights.

use clap::{ArgGroup, Args, Subcommand};

use super::options::Brokers;
use super::words::Words;
use crate::access::subject_user;

#[derive(Debug, Subcommand)]
#[command(rename_all = "camelCase")]
pub enum AccessCommand {
    /// Runs `user create`
    CreateUser {
        #[command(flatten)]
        user: User,
        #[arg(short = 'p', long = "password", allow_hyphen_values = true)]
        password: String,
        #[arg(short = 't', long = "userType", value_parser = ["Super", "Normal"], ignore_case = true)]
        user_type: Option<String>,
    },
    /// Runs `user update`
    #[command(group = ArgGroup::new("change").required(true).multiple(true))]
    UpdateUser {
        #[command(flatten)]
        user: User,
        #[arg(short = 'p', long = "password", allow_hyphen_values = true, group = "change")]
        password: Option<String>,
        #[arg(short = 't', long = "userType", group = "change")]
        user_type: Option<String>,
        #[arg(short = 's', long = "userStatus", group = "change")]
        status: Option<String>,
    },
    /// Runs `user delete --yes`
    DeleteUser(User),
    /// Runs `user list NAME`
    GetUser(User),
    /// Runs `user list`
    ListUser {
        #[command(flatten)]
        brokers: Brokers,
        #[arg(short = 'f', long = "filter", hide = true)]
        filter: Option<String>,
    },
    /// Runs `acl create`
    CreateAcl(Entries),
    /// Runs `acl create`
    UpdateAcl(Entries),
    /// Runs `acl delete --yes`
    DeleteAcl {
        #[command(flatten)]
        subject: Subject,
        #[arg(short = 'r', long = "resources")]
        resources: Option<String>,
    },
    /// Runs `acl list NAME`
    GetAcl(Subject),
    /// Runs `acl list`
    ListAcl {
        #[command(flatten)]
        brokers: Brokers,
        #[arg(short = 's', long = "subject", value_parser = user_of)]
        user: Option<String>,
        #[arg(short = 'r', long = "resource", hide = true)]
        resource: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct User {
    #[command(flatten)]
    brokers: Brokers,
    #[arg(short = 'u', long = "username")]
    name: String,
}

#[derive(Debug, Args)]
pub struct Subject {
    #[command(flatten)]
    brokers: Brokers,
    #[arg(short = 's', long = "subject", value_parser = user_of)]
    user: String,
}

#[derive(Debug, Args)]
pub struct Entries {
    #[command(flatten)]
    subject: Subject,
    #[arg(short = 'r', long = "resources")]
    resources: String,
    #[arg(short = 'a', long = "actions")]
    actions: String,
    #[arg(short = 'i', long = "sourceIp")]
    from: Option<String>,
    #[arg(short = 'd', long = "decision", value_parser = ["Allow", "Deny"], ignore_case = true)]
    decision: String,
}

impl AccessCommand {
    /// The `-c` and `-b` options of a command that changes something; `None` for the others. RocketMQ's tool requires
    /// one of the two.
    pub fn changed_brokers(&self) -> Option<&Brokers> {
        match self {
            AccessCommand::CreateUser { user, .. }
            | AccessCommand::UpdateUser { user, .. }
            | AccessCommand::DeleteUser(user) => Some(&user.brokers),
            AccessCommand::CreateAcl(Entries { subject, .. })
            | AccessCommand::UpdateAcl(Entries { subject, .. })
            | AccessCommand::DeleteAcl { subject, .. } => Some(&subject.brokers),
            _ => None,
        }
    }

    /// The options without effect, and whether each was given.
    pub fn ignored(&self) -> Vec<(&'static str, bool)> {
        match self {
            AccessCommand::ListUser { filter, .. } => vec![("-f", filter.is_some())],
            AccessCommand::ListAcl { resource, .. } => vec![("-r", resource.is_some())],
            _ => Vec::new(),
        }
    }

    /// The new secret. It is kept out of the translated command line, which is printed.
    pub fn secret(&self) -> Option<&str> {
        match self {
            AccessCommand::CreateUser { password, .. } => Some(password),
            AccessCommand::UpdateUser { password, .. } => password.as_deref(),
            _ => None,
        }
    }

    pub fn words(self) -> Words {
        match self {
            AccessCommand::CreateUser { user, user_type, .. } => {
                let is_super = user_type.is_some_and(|given| given.eq_ignore_ascii_case("super"));
                user.words("user create").flag("--super", is_super)
            }
            AccessCommand::UpdateUser { user, password, user_type, status } => {
                let lower = |word: String| word.to_lowercase();
                let words = user.words("user update").flag("--reset-secret", password.is_some());
                words.option("--type", user_type.map(lower)).option("--status", status.map(lower))
            }
            AccessCommand::DeleteUser(user) => user.words("user delete --yes"),
            AccessCommand::GetUser(user) => user.words("user list"),
            AccessCommand::ListUser { brokers, .. } => Words::new("user list").brokers(brokers),
            AccessCommand::CreateAcl(args) | AccessCommand::UpdateAcl(args) => {
                let words = args.subject.words("acl create").name(args.actions).option("--from", args.from);
                let words = words.flag("--deny", args.decision.eq_ignore_ascii_case("deny"));
                args.resources.split(',').fold(words, Words::trimmed_name)
            }
            AccessCommand::DeleteAcl { subject, resources } => {
                // An empty `-r` is passed on as an empty resource and refused. Without a resource, all entries would be
                // deleted.
                let resources = resources.iter().flat_map(|list| list.split(','));
                resources.fold(subject.words("acl delete --yes"), Words::trimmed_name)
            }
            AccessCommand::GetAcl(subject) => subject.words("acl list"),
            AccessCommand::ListAcl { brokers, user, .. } => {
                user.into_iter().fold(Words::new("acl list").brokers(brokers), Words::name)
            }
        }
    }
}

impl User {
    fn words(self, command: &str) -> Words {
        Words::new(command).name(self.name).brokers(self.brokers)
    }
}

impl Subject {
    fn words(self, command: &str) -> Words {
        Words::new(command).name(self.user).brokers(self.brokers)
    }
}

fn user_of(subject: &str) -> Result<String, String> {
    subject_user(subject).map(str::to_owned)
}
