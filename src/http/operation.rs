//! An operation of `admin` behind a route: its parameters, the schema of its result, and how it is run.

use std::cell::RefCell;
use std::future::Future;
use std::rc::Rc;
use std::sync::Arc;

use anyhow::Result;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use futures::future::LocalBoxFuture;
use hyper::StatusCode;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;

use super::data::{Data, LIMITS};
use super::parameters::{JSON, Parameters};
use super::plans::{Asked, Claim, Plans};
use super::reply::{Problem, Reply, report, success};
use crate::admin::cluster::{Caller, ScopeArgs, Session};
use crate::admin::record::camel_case;
use crate::admin::text::bounded_line;
use crate::admin::{Cluster, Extent, Outdated, Plan, confirm, note};
use crate::client::ClientOptions;

const UNKNOWN_PLAN: &str = "this plan has expired, or has been tried already; check the new one";
const BUSY_PLAN: &str = "a plan for this name is still running; confirm again in a moment";
const NOTES_MAX: usize = 100;
/// The most messages that one request reads.
const MESSAGES_MAX: u64 = 1000;

type Run = Box<dyn Fn(Cluster, ArgMatches, Step) -> LocalBoxFuture<'static, Result<Outcome>> + Send + Sync>;

/// What to do with an operation that has a plan.
enum Step {
    Show,
    /// Run it without a plan that anybody has seen.
    Run,
    Confirm(Arc<Extent>),
}

struct Outcome {
    /// The result as JSON.
    data: Vec<u8>,
    /// Set if the result is a plan.
    extent: Option<Extent>,
}

impl Outcome {
    fn of(result: impl Data, extent: Option<Extent>) -> Result<Outcome> {
        let data = result.into_json();
        LIMITS.check(data.len()).map(|()| Outcome { data, extent })
    }
}

pub(super) struct Operation {
    pub method: &'static str,
    pub path: &'static str,
    pub command: &'static str,
    pub summary: &'static str,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    pub has_plan: bool,
    /// A clap command with only this operation's arguments. Parameters are text, so the parser of the command line
    /// validates them too.
    arguments: Command,
    run: Run,
}

#[derive(Args)]
struct Planning {
    /// Change nothing, and return what would change
    #[arg(long)]
    dry_run: bool,
    /// The `confirm` of a dry run with the same parameters: do no more than that has shown, and only once
    #[arg(long, value_name = "ID", conflicts_with = "dry_run")]
    confirm: Option<String>,
}

/// Describes the result of an operation that has a plan.
#[derive(JsonSchema)]
#[serde(untagged)]
#[schemars(inline, description = "")]
#[expect(dead_code, reason = "only its schema is used")]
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
        let run: Run = Box::new(move |cluster, matches, _| {
            Box::pin(async move { Outcome::of(operation(cluster, A::from_arg_matches(&matches)?).await?, None) })
        });
        let schema = SchemaGenerator::subschema_for::<R::Described>;
        Operation::of([request, command, summary], schema, A::augment_args, run)
    }

    fn of(
        [request, command, summary]: [&'static str; 3],
        schema: fn(&mut SchemaGenerator) -> Schema,
        with_arguments: fn(Command) -> Command,
        run: Run,
    ) -> Operation {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let arguments = ScopeArgs::augment_args(with_arguments(Command::new(command))).no_binary_name(true);
        Operation { method, path, command, summary, schema, has_plan: false, arguments, run }
    }

    /// Creates a destructive operation. With `dryRun` it only returns its plan, which `confirm` then runs. With neither
    /// it runs at once.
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
        let run: Run = Box::new(move |mut cluster, matches, step| {
            Box::pin(async move {
                let args = A::from_arg_matches(&matches)?;
                let shows = matches!(step, Step::Show);
                cluster.limits.plan_rows = if shows { usize::MAX } else { 0 };
                let plan_at = |cluster| Box::pin(operation(cluster, args));
                if let Step::Confirm(shown) = step {
                    return Outcome::of(confirm(cluster, shown, plan_at).await?, None);
                }
                match plan_at(cluster.clone()).await? {
                    Plan { question: Some((what, changes)), extent, .. } if shows => {
                        note!(cluster, "dry run: nothing was changed; this would {what}");
                        Outcome::of(changes, Some(extent))
                    }
                    Plan { apply, .. } => Outcome::of(apply.await?, None),
                }
            })
        });
        let schema = SchemaGenerator::subschema_for::<PlanOrDone<C, D>>;
        let with_arguments = |command| Planning::augment_args(A::augment_args(command));
        Operation { has_plan: true, ..Operation::of([request, command, summary], schema, with_arguments, run) }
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
        connection: (String, ClientOptions),
        plans: &Plans,
    ) -> Result<Reply, Problem> {
        let user = connection.1.credentials.as_ref().map(|credentials| credentials.user.as_str());
        let asked = self.has_plan.then(|| Asked::new(user, self.command, subject.as_deref(), &parameters));
        let matches = self.parse(subject, parameters)?;
        let take = |step| {
            let (Outcome { data, extent }, notes) = self.take(step, &matches, connection.clone())?;
            let id = asked.clone().zip(extent).map(|(asked, extent)| plans.show(asked, extent));
            anyhow::Ok((report(&data, notes, id.as_deref()), id.is_some()))
        };
        let Some(asked) = &asked else { return Ok(success(take(Step::Run)?.0)) };
        let Planning { dry_run, confirm } = Planning::from_arg_matches(&matches).map_err(|_| Problem::internal())?;
        let Some(id) = confirm else { return Ok(success(take(if dry_run { Step::Show } else { Step::Run })?.0)) };
        let refusal = match plans.claim(&id, asked) {
            Claim::Done(body) => return Ok(success(body)),
            Claim::Shown(shown, turn) => match take(Step::Confirm(shown)) {
                Ok((body, _)) => {
                    turn.finish(&body);
                    return Ok(success(body));
                }
                Err(error) if error.is::<Outdated>() => {
                    Problem::new(StatusCode::CONFLICT, Outdated.to_string()).hint(Outdated::HINT)
                }
                Err(error) => return Err(error.into()),
            },
            Claim::Busy => return Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, BUSY_PLAN)),
            Claim::Unknown => Problem::new(StatusCode::CONFLICT, UNKNOWN_PLAN),
        };
        match take(Step::Show)? {
            (plan, true) => Err(refusal.with_plan(&plan)),
            (nothing_to_do, false) => Ok(success(nothing_to_do)),
        }
    }

    /// Takes one step over connections of its own, and returns its notes too.
    fn take(
        &self,
        step: Step,
        matches: &ArgMatches,
        (nameservers, options): (String, ClientOptions),
    ) -> Result<(Outcome, Vec<String>)> {
        let scope = ScopeArgs::from_arg_matches(matches)?;
        let notes = Rc::new(Notes::default());
        let hint_flags = String::new();
        let caller = notes.clone();
        let session =
            Session { nameservers, options, scope, awaits_brokers: false, hint_flags, limits: LIMITS, caller };
        let outcome = session.run(|cluster| (self.run)(cluster, matches.clone(), step))?;
        Ok((outcome, notes.0.take()))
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
