//! The addresses and credentials with which a command connects: from flags, the environment or a context.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use clap::{Args, FromArgMatches};
use serde::{Deserialize, Serialize};

use super::contexts::Contexts;
use crate::admin::Failure;
use crate::admin::text::words;
use crate::client::{ClientOptions, Credentials, TlsOptions};
use crate::env::real;

/// The default NameServer address.
pub const DEFAULT_NAMESERVER: &str = "127.0.0.1:9876";
const HEADING: &str = "Connection";

/// The connection options that a context can hold. They have no secret, only the path of one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Login {
    /// NameServer addresses, separated by `;` (default: the context's, then 127.0.0.1:9876)
    #[arg(short = 'n', long = "namesrv", value_name = "HOST:PORT", env = "NAMESRV_ADDR", hide_env_values = true, help_heading = HEADING)]
    pub nameservers: Option<String>,
    /// Sign requests as this user. The secret comes from --secret-file, METAQ_SECRET or a prompt
    #[arg(long = "user", id = "login_user", value_name = "NAME", env = "METAQ_USER", hide_env_values = true, help_heading = HEADING)]
    pub user: Option<String>,
    /// File whose first line is the user's secret
    #[arg(long, value_name = "FILE", env = "METAQ_SECRET_FILE", hide_env_values = true, help_heading = HEADING)]
    pub secret_file: Option<PathBuf>,
    /// Use TLS and trust the system's CAs. The other --tls options imply it
    #[arg(long, help_heading = HEADING)]
    pub tls: bool,
    /// Trust the CAs or the server certificates in this PEM file
    #[arg(long, value_name = "FILE", env = "METAQ_TLS_CA", hide_env_values = true, help_heading = HEADING)]
    pub tls_ca: Option<PathBuf>,
    /// Present the client certificate in this PEM file
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub tls_cert: Option<PathBuf>,
    /// PEM file with that certificate's key (default: the certificate's file)
    #[arg(long, value_name = "FILE", requires = "tls_cert", help_heading = HEADING)]
    pub tls_key: Option<PathBuf>,
    /// Do not verify the servers' certificates
    #[arg(long, help_heading = HEADING)]
    pub tls_insecure: bool,
}

/// The connection options of a command.
#[derive(Clone, Debug, Args)]
pub struct LoginArgs {
    #[command(flatten)]
    given: Login,
    /// Take the other connection options from this context (default: the current one, unless -n names other NameServers)
    #[arg(long, value_name = "NAME", env = "METAQ_CONTEXT", hide_env_values = true, help_heading = HEADING)]
    context: Option<String>,
}

impl LoginArgs {
    /// The context whose NameServers a command uses, if any.
    pub fn context_name(&self) -> Option<String> {
        let contexts = Contexts::load().ok()?;
        let name = self.context.clone().or(contexts.current.clone())?;
        (contexts.get(&name).ok()?.nameservers() == self.resolve().ok()?.nameservers()).then_some(name)
    }

    /// The connection options from the environment alone. `nameservers` overrides NAMESRV_ADDR.
    pub fn of_environment(nameservers: Option<String>) -> Result<LoginArgs> {
        let matches = LoginArgs::augment_args(clap::Command::new("metaq")).try_get_matches_from(["metaq"])?;
        let mut args = LoginArgs::from_arg_matches(&matches)?;
        args.given.nameservers = nameservers.or(args.given.nameservers);
        Ok(args)
    }

    /// The options, completed by the context.
    pub fn resolve(&self) -> Result<Login> {
        let contexts = Contexts::load()?;
        let mut given = self.given.clone();
        let Some(name) = &self.context else {
            // One cluster's credentials are not sent to another.
            let fits =
                |context: &&Login| given.nameservers.as_deref().is_none_or(|given| given == context.nameservers());
            let current = contexts.current()?.filter(fits).cloned();
            return Ok(given.or(current.unwrap_or_default()));
        };
        // NAMESRV_ADDR is often set for other programs, and does not override a context that is selected explicitly.
        given.nameservers.take_if(|given| std::env::var("NAMESRV_ADDR").is_ok_and(|set| set == *given));
        Ok(given.or(contexts.get(name)?.clone()))
    }

    /// The options that a command in a hint needs to reach the same cluster.
    pub fn flags(&self) -> String {
        let assumed = LoginArgs::of_environment(None).unwrap_or_else(|_| self.clone());
        let mut given = self.given.clone();
        let is_assumed = |given: &mut String| assumed.resolve().is_ok_and(|assumed| assumed.nameservers() == given);
        given.nameservers.take_if(is_assumed);
        given.user.take_if(|given| assumed.given.user.as_ref() == Some(given));
        given.secret_file.take_if(|given| assumed.given.secret_file.as_ref() == Some(given));
        given.tls_ca.take_if(|given| assumed.given.tls_ca.as_ref() == Some(given));
        let context = if self.context == assumed.context { None } else { self.context.as_ref() };
        given.flags() + &context.map_or_else(String::new, |name| words!(" --context {}", name))
    }
}

impl Login {
    pub fn nameservers(&self) -> &str {
        self.nameservers.as_deref().unwrap_or(DEFAULT_NAMESERVER)
    }

    pub fn uses_tls(&self) -> bool {
        self.tls || self.tls_insecure || self.tls_ca.is_some() || self.tls_cert.is_some()
    }

    /// Fills the missing options from `context`. The context's secret is used only with its user, and its key only with
    /// its certificate.
    fn or(self, context: Login) -> Login {
        let is_same_user = self.user.is_none() || self.user == context.user;
        let keeps_secret = is_same_user && std::env::var_os("METAQ_SECRET").is_none();
        Login {
            nameservers: self.nameservers.or(context.nameservers),
            user: self.user.or(context.user),
            secret_file: self.secret_file.or(if keeps_secret { context.secret_file } else { None }),
            tls: self.tls || context.tls,
            tls_insecure: self.tls_insecure || context.tls_insecure && self.tls_ca.is_none(),
            tls_ca: self.tls_ca.or(context.tls_ca),
            tls_key: if self.tls_cert.is_some() { self.tls_key } else { context.tls_key },
            tls_cert: self.tls_cert.or(context.tls_cert),
        }
    }

    /// Makes the file paths absolute, so that they work from any directory.
    pub fn absolute(mut self) -> Result<Login> {
        for path in
            [&mut self.secret_file, &mut self.tls_ca, &mut self.tls_cert, &mut self.tls_key].into_iter().flatten()
        {
            *path = std::path::absolute(&*path)?;
        }
        Ok(self)
    }

    /// The options as command-line flags, each with a space before it.
    pub fn flags(&self) -> String {
        let mut text = self.nameservers.as_ref().map_or_else(String::new, |nameservers| format!(" -n '{nameservers}'"));
        text.extend(self.user.as_ref().map(|user| words!(" --user {}", user)));
        for (flag, path) in [
            ("secret-file", &self.secret_file),
            ("tls-ca", &self.tls_ca),
            ("tls-cert", &self.tls_cert),
            ("tls-key", &self.tls_key),
        ] {
            text.extend(path.as_ref().map(|path| words!(" --{} {}", flag, path.display())));
        }
        if self.tls {
            text.push_str(" --tls");
        }
        if self.tls_insecure {
            text.push_str(" --tls-insecure");
        }
        text
    }

    /// Builds the client's credentials and TLS options. Reads the secret, or prompts for it.
    pub fn client_options(&self) -> Result<ClientOptions> {
        let mut options = ClientOptions::new();
        match (&self.user, &self.secret_file) {
            (Some(user), _) => options = options.credentials(Credentials::new(user, self.secret(user)?)),
            (None, Some(_)) => {
                return Err(Failure::usage("a secret file is given, but no user").hint("add `--user NAME`").into());
            }
            (None, None) => {}
        }
        if !self.uses_tls() {
            return Ok(options);
        }
        let mut tls = self.tls_ca.iter().fold(TlsOptions::new(), TlsOptions::ca_file);
        if let Some(certificate) = &self.tls_cert {
            tls = tls.client_certificate(certificate, self.tls_key.as_ref().unwrap_or(certificate));
        }
        Ok(options.tls(if self.tls_insecure { tls.insecure() } else { tls }))
    }

    fn secret(&self, user: &str) -> Result<String> {
        match (&self.secret_file, std::env::var("METAQ_SECRET")) {
            (Some(file), _) => read_secret(file),
            (None, Ok(secret)) => Ok(secret),
            (None, Err(_)) if std::io::stderr().is_terminal() => ask_secret(&words!("Secret of {}: ", user)),
            (None, Err(_)) => {
                let failure =
                    Failure::usage(format!("user `{user}` has no secret, and there is no terminal to ask at"));
                Err(failure.hint("give `--secret-file FILE`, or set METAQ_SECRET").into())
            }
        }
    }
}

/// Reads a secret from the first line of a file or pipe.
pub fn read_secret(path: &Path) -> Result<String> {
    crate::admin::users::read_secret(&*real::env().disk, path)
}

/// Prompts for a secret at the terminal, without echo.
pub fn ask_secret(prompt: &str) -> Result<String> {
    rpassword::prompt_password(prompt).context("cannot ask for the secret at the terminal")
}
