//! Options and values that several nouns have.

use clap::{Args, ValueEnum};
use skep_protocol::Tenant;

/// Shorter numbers are ids of processes rather than keys.
const KEY_DIGITS_MIN: usize = 10;
/// A key has 19 digits at most.
const KEY_DIGITS_MAX: usize = 19;

/// In which tenant a command acts.
#[derive(Debug, Args)]
pub struct TenantArguments {
    /// Tenant to act in
    #[arg(id = "tenant", long = "tenant", value_name = "ID", value_parser = tenant, default_value = Tenant::DEFAULT_ID)]
    pub id: String,
}

/// To which tenant a command is restricted.
#[derive(Debug, Args)]
pub struct TenantFilter {
    /// Only in this tenant [default: all tenants of the caller]
    #[arg(id = "tenant", long = "tenant", value_name = "ID", value_parser = tenant)]
    pub id: Option<String>,
}

/// States of instances, as people call them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum State {
    /// Running or waiting.
    Active,
    /// Suspended until it is resumed.
    Suspended,
    /// Ended normally.
    Completed,
    /// Terminated before its end.
    #[value(alias = "canceled")]
    Cancelled,
}

impl State {
    /// Its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            State::Active => "ACTIVE",
            State::Suspended => "SUSPENDED",
            State::Completed => "COMPLETED",
            State::Cancelled => "TERMINATED",
        }
    }
}

/// Checks the id of a tenant.
pub fn tenant(text: &str) -> Result<String, String> {
    let tenant = Tenant::parse(text).map_err(|error| error.to_string())?;
    Ok(tenant.id().to_owned())
}

/// Whether this is the key of something.
pub fn is_key(word: &str) -> bool {
    (KEY_DIGITS_MIN..=KEY_DIGITS_MAX).contains(&word.len())
        && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// A key: digits only, since it becomes a part of a path.
pub fn key(text: &str) -> Result<String, String> {
    match is_key(text) {
        true => Ok(text.to_owned()),
        false => Err("expected a number such as 2251799813685249".to_owned()),
    }
}
