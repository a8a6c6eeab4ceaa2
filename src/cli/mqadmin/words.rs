//! Builds the `metaq` command line that an `mqadmin` command is translated to.

use super::options::Brokers;
use crate::admin::text;

/// A `metaq` command line that is being built. Options come first, so that a positional argument may begin with `-`.
pub struct Words {
    options: Vec<String>,
    names: Vec<String>,
}

impl Words {
    pub fn new(command: &str) -> Words {
        Words { options: command.split(' ').map(str::to_owned).collect(), names: Vec::new() }
    }

    pub fn name(mut self, name: String) -> Words {
        self.names.push(name);
        self
    }

    /// Adds an item of a list as a positional argument, without the white space around it.
    pub fn trimmed_name(self, name: &str) -> Words {
        self.name(name.trim().to_owned())
    }

    pub fn flag(mut self, flag: &str, is_set: bool) -> Words {
        if is_set {
            self.options.push(flag.to_owned());
        }
        self
    }

    pub fn option(mut self, option: &str, value: Option<impl ToString>) -> Words {
        match value.map(|value| value.to_string()) {
            Some(value) if value.starts_with('-') => self.options.push(format!("{option}={value}")),
            Some(value) => self.options.extend([option.to_owned(), value]),
            None => {}
        }
        self
    }

    pub fn cluster(self, cluster: Option<String>) -> Words {
        self.option("--cluster", cluster)
    }

    pub fn brokers(self, brokers: Brokers) -> Words {
        self.cluster(brokers.cluster).option("--broker", brokers.broker)
    }

    pub fn finish(self) -> Vec<String> {
        let Words { mut options, names } = self;
        if names.iter().any(|name| name.starts_with('-')) {
            options.push("--".to_owned());
        }
        options.extend(names);
        options
    }
}

pub fn quoted(words: &[String]) -> String {
    words.iter().map(|word| text::quoted(word)).collect::<Vec<_>>().join(" ")
}
