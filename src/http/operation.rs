//! An operation of `admin` behind a route: its parameters, the schema of its result, and how it is run.

use std::cell::RefCell;
use std::future::Future;
use std::rc::Rc;

use anyhow::Result;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use futures::future::LocalBoxFuture;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;

use super::data::{Data, LIMITS};
use super::parameters::{JSON, Parameters};
use super::reply::{Problem, Reply, success};
use crate::admin::cluster::{Caller, ScopeArgs, Session};
use crate::admin::record::camel_case;
use crate::admin::text::bounded_line;
use crate::admin::{Cluster, Plan, note};
use crate::client::ClientOptions;

const NOTES_MAX: usize = 100;
/// The most messages that one request reads.
const MESSAGES_MAX: u64 = 1000;

/// Runs an operation and returns its result as JSON.
type Run = Box<dyn Fn(Cluster, ArgMatches) -> LocalBoxFuture<'static, Result<Vec<u8>>> + Send + Sync>;

pub(super) struct Operation {
    pub method: &'static str,
    pub path: &'static str,
    pub command: &'static str,
    pub summary: &'static str,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    /// A clap command with only this operation's arguments. Parameters are text, so the parser of the command line
    /// validates them too.
    arguments: Command,
    run: Run,
}

#[derive(Args)]
struct WithDryRun<A: Args> {
    #[command(flatten)]
    args: A,
    /// Change nothing, and return what would change
    #[arg(long)]
    dry_run: bool,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
enum PlanOrDone<Changes, Done> {
    /// The planned changes, returned with `dryRun`.
    Plan(Changes),
    Done(Done),
}

impl Operation {
    pub(super) fn new<A, R, F>(
        request: &'static str,
        command: &'static str,
        summary: &'static str,
        operation: impl Fn(Cluster, A) -> F + Copy + Send + Sync + 'static,
    ) -> Operation
    where
        A: Args,
        R: Data,
        F: Future<Output = Result<R>>,
    {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let run: Run = Box::new(move |cluster, matches| {
            Box::pin(async move {
                let json = operation(cluster, A::from_arg_matches(&matches)?).await?.into_json();
                LIMITS.check(json.len()).map(|()| json)
            })
        });
        let arguments = ScopeArgs::augment_args(A::augment_args(Command::new(command))).no_binary_name(true);
        Operation {
            method,
            path,
            command,
            summary,
            schema: SchemaGenerator::subschema_for::<R::Described>,
            arguments,
            run,
        }
    }

    /// Creates a destructive operation. It needs no confirmation; with `dryRun` it only returns its plan.
    pub(super) fn planned<A, C, D, F>(
        request: &'static str,
        command: &'static str,
        summary: &'static str,
        operation: impl Fn(Cluster, A) -> F + Copy + Send + Sync + 'static,
    ) -> Operation
    where
        A: Args,
        C: Serialize + JsonSchema,
        D: Serialize + JsonSchema,
        F: Future<Output = Result<Plan<C, D>>>,
    {
        Operation::new(
            request,
            command,
            summary,
            move |mut cluster: Cluster, WithDryRun { args, dry_run }| async move {
                cluster.limits.plan_rows = if dry_run { usize::MAX } else { 0 };
                match operation(cluster.clone(), args).await? {
                    Plan { question: Some((what, changes)), .. } if dry_run => {
                        note!(cluster, "dry run: nothing was changed; this would {what}");
                        Ok(PlanOrDone::Plan(changes))
                    }
                    Plan { apply, .. } => apply.await.map(PlanOrDone::Done),
                }
            },
        )
    }

    /// Returns `Some` if `path` matches this route. The inner value is the segment that matches the route's `{…}`.
    pub(super) fn matches<'a>(&self, path: &'a str) -> Option<Option<&'a str>> {
        let mut segments = path.split('/');
        let mut subject = None;
        for expected in self.path.split('/') {
            match segments.next()? {
                segment if expected.starts_with('{') && !segment.is_empty() => subject = Some(segment),
                segment if segment == expected => {}
                _ => return None,
            }
        }
        segments.next().is_none().then_some(subject)
    }

    /// The operation's arguments with their parameter names, except the one that is in the path.
    pub(super) fn parameters(&self) -> Vec<(String, &Arg)> {
        let subject =
            if self.path.contains('{') { self.arguments.get_positionals().next().map(Arg::get_id) } else { None };
        let name = |arg: &Arg| {
            let shown = arg.get_value_names().map(|names| names[0].to_lowercase()).filter(|name| !name.contains('='));
            arg.get_long().map(camel_case).or(shown).unwrap_or_else(|| arg.get_id().to_string())
        };
        self.arguments.get_arguments().filter(|arg| Some(arg.get_id()) != subject).map(|arg| (name(arg), arg)).collect()
    }

    pub(super) fn takes_json(arg: &Arg) -> bool {
        arg.get_action().takes_values() && arg.get_value_names().is_some_and(|names| names[0] == JSON)
    }

    /// Runs the operation on this thread, which must be free to block.
    pub(super) fn run(
        &self,
        subject: Option<String>,
        parameters: Parameters,
        (nameservers, options): (String, ClientOptions),
    ) -> Result<Reply, Problem> {
        let matches = self.parse(subject, parameters)?;
        let scope = ScopeArgs::from_arg_matches(&matches).map_err(|_| Problem::internal())?;
        let notes = Rc::new(Notes::default());
        let hint_flags = String::new();
        let caller = notes.clone();
        let session =
            Session { nameservers, options, scope, awaits_brokers: false, hint_flags, limits: LIMITS, caller };
        let data = session.run(|cluster| (self.run)(cluster, matches))?;
        Ok(success(&data, notes.0.take()))
    }

    /// Parses the parameters as a command line. No value can be mistaken for a flag: each is joined to its flag with
    /// `=`, or follows `--`.
    fn parse(&self, subject: Option<String>, mut given: Parameters) -> Result<ArgMatches, Problem> {
        let mut counts = ["max", "last"].into_iter().filter_map(|name| given.get(name)).flatten();
        if self.method == "GET" && counts.any(|count| count.parse::<u64>().is_ok_and(|count| count > MESSAGES_MAX)) {
            return Err(Problem::bad_request(format!("one request reads at most {MESSAGES_MAX} messages")));
        }
        let known = self.parameters();
        let mut flags = Vec::new();
        let mut positionals = Vec::from_iter(subject);
        for (name, arg) in &known {
            let values = given.remove(name).unwrap_or_default();
            match (arg.get_long(), arg.get_action()) {
                _ if values.is_empty() && arg.is_required_set() => {
                    return Err(Problem::bad_request(format!("the parameter `{name}` is missing")));
                }
                (None, _) => positionals.extend(values),
                (Some(long), ArgAction::SetTrue) => match values.last().map(String::as_str) {
                    Some("true" | "") => flags.push(format!("--{long}")),
                    Some("false") | None => {}
                    Some(_) => return Err(Problem::bad_request(format!("`{name}` is true or false"))),
                },
                (Some(long), _) => flags.extend(values.iter().map(|value| format!("--{long}={value}"))),
            }
        }
        if let Some(name) = given.keys().next() {
            let known: Vec<&str> = known.iter().map(|(name, _)| name.as_str()).collect();
            let problem = Problem::bad_request(format!("unknown parameter `{name}`"));
            return Err(problem.hint(format!("known: {}", known.join(", "))));
        }
        let words = flags.into_iter().chain(["--".to_owned()]).chain(positionals);
        self.arguments.clone().try_get_matches_from(words).map_err(|error| {
            let text = error.to_string();
            let reason = text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default();
            Problem::bad_request(reason.split_whitespace().collect::<Vec<_>>().join(" "))
        })
    }
}

#[derive(Default)]
struct Notes(RefCell<Vec<String>>);

impl Caller for Notes {
    fn note(&self, text: &str) {
        let mut notes = self.0.borrow_mut();
        if notes.len() < NOTES_MAX {
            notes.push(bounded_line(text));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::any::TypeId;
    use std::path::PathBuf;

    use super::*;
    use crate::admin::messages::send::SendMessages;
    use crate::http::operations::OPERATIONS;

    #[test]
    fn no_parameter_names_a_file_or_is_there_twice() {
        for operation in &*OPERATIONS {
            operation.arguments.clone().debug_assert();
            let parameters = operation.parameters();
            assert!(parameters.iter().all(|(_, arg)| arg.get_value_parser().type_id() != TypeId::of::<PathBuf>()));
            assert_eq!(
                std::collections::BTreeMap::from_iter(parameters.clone()).len(),
                parameters.len(),
                "{}",
                operation.command
            );
        }
    }

    #[test]
    fn no_value_passes_for_a_flag() {
        let send = OPERATIONS.iter().find(|operation| operation.command == "send").unwrap();
        let given = |name: &str| [("body", "--trace"), (name, "-k")].map(|(k, v)| (k.to_owned(), vec![v.to_owned()]));
        let matches = send.parse(Some("-t".to_owned()), given("tag").into()).unwrap();
        let SendMessages { topic, bodies, tag, trace, .. } = SendMessages::from_arg_matches(&matches).unwrap();
        assert_eq!((&*topic, &*bodies[0], tag.as_deref(), trace), ("-t", "--trace", Some("-k"), false));
        assert!(send.parse(None, given("file").into()).is_err());
    }
}
