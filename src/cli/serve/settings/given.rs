//! Distinguishes a flag on the command line from its default value.

use std::ops::{Deref, DerefMut};

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, Error, FromArgMatches};

/// Arguments, and which of them were on the command line.
#[derive(Debug)]
pub struct Given<A> {
    args: A,
    ids: Vec<String>,
}

impl<A> Given<A> {
    /// Whether the flag of this field was on the command line.
    pub fn has(&self, field: &str) -> bool {
        self.ids.iter().any(|id| id == field)
    }
}

impl<A> Deref for Given<A> {
    type Target = A;

    fn deref(&self) -> &A {
        &self.args
    }
}

impl<A> DerefMut for Given<A> {
    fn deref_mut(&mut self) -> &mut A {
        &mut self.args
    }
}

impl<A: FromArgMatches> FromArgMatches for Given<A> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let ids = matches.ids().filter(|id| matches.value_source(id.as_str()) == Some(ValueSource::CommandLine));
        Ok(Given { args: A::from_arg_matches(matches)?, ids: ids.map(ToString::to_string).collect() })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Given::from_arg_matches(matches)?;
        Ok(())
    }
}

impl<A: Args> Args for Given<A> {
    fn augment_args(command: Command) -> Command {
        A::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        A::augment_args_for_update(command)
    }
}
