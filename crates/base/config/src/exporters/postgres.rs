//! Arguments of the PostgreSQL exporter.

use std::time::Duration;

use super::Arguments;
pub use super::postgres_url::{Authorities, ChannelBinding, PostgresUrl, SslMode, TcpOptions};
use crate::{ConfigError, units};

/// PostgreSQL truncates longer identifiers without an error.
const NAME_BYTES_MAX: usize = 63;

/// Settings of a PostgreSQL exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostgresConfig {
    /// The database, including the arguments `username` and `password`.
    pub url: PostgresUrl,
    /// The schema of the tables: lower-case letters, digits and underscores.
    pub schema: String,
    /// Interval at which changed rows are sent.
    pub flush_interval: Duration,
    /// How long rows are kept after the end of their root instance; `None` for ever.
    pub retention: Option<Duration>,
}

impl PostgresConfig {
    pub(super) fn shares_tables(&self, other: &PostgresConfig) -> bool {
        let database = |url: &PostgresUrl| url.database.clone().or(url.user.clone());
        let (ours, theirs) = (&self.url, &other.url);
        self.schema == other.schema
            && database(ours) == database(theirs)
            && ours.hosts.iter().any(|host| theirs.hosts.contains(host))
    }
}

pub(super) fn read(args: &Arguments) -> Result<PostgresConfig, ConfigError> {
    let mut url = PostgresUrl::parse(args.required("url")?).map_err(|reason| {
        ConfigError::Incomplete(format!("{} is invalid: {reason}.", args.key("url")))
    })?;
    let differs = |name| args.wrong(name, "left out, since the url has a different one");
    let username = match url.user {
        Some(_) => args.text("username"),
        None => Some(args.required("username")?),
    };
    if username.is_some_and(|name| url.user.get_or_insert(name.to_owned()) != name) {
        return Err(differs("username"));
    }
    let password = args.secret("password");
    if password.is_some_and(|password| *url.password.get_or_insert(password.clone()) != password) {
        return Err(differs("password"));
    }
    let expected = "1 to 63 lower-case letters, digits and underscores, not beginning with pg_";
    let schema = args.parse("schema", expected, |name| {
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        let fits = (1..=NAME_BYTES_MAX).contains(&name.len());
        (fits && name.chars().all(is_plain) && !name.starts_with("pg_")).then(|| name.to_owned())
    })?;
    let expected = format!("{}, or left out to keep everything", units::PERIOD);
    let retention = args.parse("retention", &expected, |text| {
        units::period(text).filter(|age| !age.is_zero())
    })?;
    Ok(PostgresConfig {
        url,
        schema: schema.unwrap_or_else(|| "skep".to_owned()),
        flush_interval: args.flush_interval()?.unwrap_or(Duration::from_millis(500)),
        retention,
    })
}
