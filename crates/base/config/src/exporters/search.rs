//! Arguments of the exporter to OpenSearch and Elasticsearch, with the names and defaults of Zeebe.

use std::path::PathBuf;
use std::time::Duration;

use super::Arguments;
use super::search_filter::SearchFilter;
use crate::{ConfigError, Secret};

/// The default of the servers' `http.max_content_length`.
const BULK_BYTES_MAX: u64 = 100 << 20;

/// The largest number that Zeebe's arguments hold.
const INT_MAX: u64 = i32::MAX as u64;

/// The server that the class name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SearchProduct {
    /// Retention uses index lifecycle management (ILM).
    Elasticsearch,
    /// Retention uses index state management (ISM).
    OpenSearch,
}

/// Settings of an exporter to OpenSearch or Elasticsearch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchConfig {
    /// The kind of server.
    pub product: SearchProduct,
    /// Nodes of one cluster, without credentials and final slashes. Not empty.
    pub urls: Vec<String>,
    /// Time limit of a request.
    pub request_timeout: Duration,
    /// How requests are authenticated.
    pub authentication: SearchAuthentication,
    /// Trusted certificate authorities, as PEM; without it, the system's.
    pub authorities: Option<PathBuf>,
    /// Number of records at which a bulk is sent.
    pub bulk_size: usize,
    /// Size at which a bulk is sent.
    pub bulk_bytes: usize,
    /// Time after which a bulk is sent.
    pub flush_interval: Duration,
    /// Prefix of indices, aliases and templates.
    pub prefix: String,
    /// The date in an index name, as a `strftime` format.
    pub date_format: String,
    /// Whether the exporter creates templates.
    pub creates_templates: bool,
    /// Shards of a new index; `None` for the default of its value type.
    pub shards: Option<u64>,
    /// Replicas of a new index.
    pub replicas: u64,
    /// Priority of the index templates.
    pub template_priority: u64,
    /// Deletion of old indices.
    pub retention: SearchRetention,
    /// The records to export.
    pub filter: SearchFilter,
}

/// How requests are authenticated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SearchAuthentication {
    /// Not at all.
    None,
    /// With a user name and a password.
    Basic(String, Secret),
    /// With AWS Signature Version 4.
    Aws {
        /// Name of the service.
        service: String,
        /// The region; `None` for `AWS_REGION`.
        region: Option<String>,
    },
}

/// The policy that deletes old indices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchRetention {
    /// Whether indices get the policy.
    pub is_enabled: bool,
    /// Whether the exporter writes the policy.
    pub is_managed: bool,
    /// Age at which an index is deleted, such as `30d`.
    pub minimum_age: String,
    /// Name of the policy.
    pub policy: String,
    /// Its description, in OpenSearch.
    pub description: String,
}

impl SearchConfig {
    pub(super) fn read(
        args: &Arguments<'_>,
        product: SearchProduct,
    ) -> Result<SearchConfig, ConfigError> {
        let expected = "http:// or https:// URLs, separated by commas; credentials belong in authentication.username and authentication.password";
        let urls = args.parse("url", expected, |text| text.split(',').map(url).collect())?;
        let urls = urls.unwrap_or_else(|| vec!["http://localhost:9200".to_owned()]);
        let authorities = args.text("security.certificatePath").map(PathBuf::from);
        if authorities.is_some() && !urls.iter().all(|url| url.starts_with("https:")) {
            return Err(args.wrong(
                "url",
                "https:// URLs, because security.certificatePath is set",
            ));
        }
        let expected =
            "up to 100 lower-case letters, digits, '-' and '.', beginning with a letter or digit";
        let prefix = args.parse("index.prefix", expected, |text| {
            name(text).filter(|name| !name.contains(|c: char| c == '_' || c.is_uppercase()))
        })?;
        let expected = "a pattern of yyyy, yy, MM, dd, DDD, HH, mm, YYYY, ww, '-', '.', '_' and quoted lower-case text";
        let date_format = args.parse("index.indexSuffixDatePattern", expected, date_format)?;
        let timeout = args.number("requestTimeoutMs", 1, INT_MAX)?;
        let bytes = args
            .number("bulk.memoryLimit", 1, INT_MAX)?
            .unwrap_or(10 << 20);
        let delay = Duration::from_secs(args.number("bulk.delay", 0, 3600)?.unwrap_or(5));
        Ok(SearchConfig {
            product,
            urls,
            request_timeout: Duration::from_millis(timeout.unwrap_or(30_000)),
            authentication: authentication(args)?,
            authorities,
            bulk_size: args.number("bulk.size", 1, INT_MAX)?.unwrap_or(1000) as usize,
            bulk_bytes: bytes.min(BULK_BYTES_MAX) as usize,
            flush_interval: delay.max(Duration::from_millis(100)),
            prefix: prefix.unwrap_or_else(|| "zeebe-record".to_owned()),
            date_format: date_format.unwrap_or_else(|| "%Y-%m-%d".to_owned()),
            creates_templates: args.boolean("index.createTemplate")?.unwrap_or(true),
            shards: args.number("index.numberOfShards", 1, 1024)?,
            replicas: args.number("index.numberOfReplicas", 0, 1024)?.unwrap_or(1),
            template_priority: args
                .number("index.templatePriority", 0, INT_MAX)?
                .unwrap_or(20),
            retention: retention(args)?,
            filter: SearchFilter::read(args)?,
        })
    }
}

fn url(text: &str) -> Option<String> {
    let text = text.trim().trim_end_matches('/');
    let text = match text.contains("://") {
        true => text.to_owned(),
        false => format!("http://{text}"),
    };
    // Requests are made of the text itself, which must therefore be a valid URI too.
    let (url, uri) = (
        url::Url::parse(&text).ok()?,
        text.parse::<http::Uri>().ok()?,
    );
    let is_base = url.query().or(url.fragment()).is_none() && !text.contains('@');
    (matches!(uri.scheme_str()?, "http" | "https") && is_base).then_some(text)
}

/// What [`name`] accepts.
const NAME: &str = "up to 100 letters, digits, '-', '_' and '.', beginning with a letter or digit";

/// A name that needs no escaping in a URL or in JSON.
fn name(text: &str) -> Option<String> {
    let is_valid = text.len() <= 100
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    is_valid.then(|| text.to_owned())
}

/// Translates a pattern of Java's `DateTimeFormatter`.
fn date_format(mut pattern: &str) -> Option<String> {
    let is_literal = |c: char| c.is_ascii_digit() || "-_.".contains(c);
    let mut format = String::new();
    while let Some(first) = pattern.chars().next() {
        if first == '\'' {
            let (text, rest) = pattern[1..].split_once('\'')?;
            format += text
                .chars()
                .all(|c| is_literal(c) || c.is_ascii_lowercase())
                .then_some(text)?;
            pattern = rest;
            continue;
        }
        let rest = pattern.trim_start_matches(first);
        format += match &pattern[..pattern.len() - rest.len()] {
            "yyyy" | "uuuu" => "%Y",
            "yy" | "uu" => "%y",
            "YYYY" => "%G",
            "ww" => "%V",
            "MM" => "%m",
            "dd" => "%d",
            "DDD" => "%j",
            "HH" => "%H",
            "mm" => "%M",
            run if is_literal(first) => run,
            _ => return None,
        };
        pattern = rest;
    }
    (1..=40).contains(&format.len()).then_some(format)
}

fn authentication(args: &Arguments<'_>) -> Result<SearchAuthentication, ConfigError> {
    const USER: &str = "authentication.username";
    const PASSWORD: &str = "authentication.password";
    let given = |name| args.text(name).filter(|text| !text.is_empty());
    let service = args
        .parse("aws.serviceName", NAME, name)?
        .unwrap_or_else(|| "es".to_owned());
    let region = args.parse("aws.region", NAME, name)?;
    match (
        args.boolean("aws.enabled")?.unwrap_or(false),
        given(USER),
        given(PASSWORD),
    ) {
        (true, None, None) => Ok(SearchAuthentication::Aws { service, region }),
        (true, ..) => Err(args.wrong("aws.enabled", "false if a user name or password is set")),
        (false, None, None) => Ok(SearchAuthentication::None),
        (false, Some(user), Some(password)) => Ok(SearchAuthentication::Basic(
            user.to_owned(),
            Secret::new(password),
        )),
        (false, ..) => {
            // Zeebe starts with such a configuration.
            args.notice(format!(
                "only one of {} and {PASSWORD} is set: requests carry no credentials",
                args.key(USER)
            ));
            Ok(SearchAuthentication::None)
        }
    }
}

fn retention(args: &Arguments<'_>) -> Result<SearchRetention, ConfigError> {
    let age = args.parse(
        "retention.minimumAge",
        "a number with d, h, m, s or ms, such as 30d",
        |text| {
            let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
            (number.parse::<u32>().is_ok() && ["d", "h", "m", "s", "ms"].contains(&unit))
                .then(|| text.to_owned())
        },
    )?;
    let policy = args.parse("retention.policyName", NAME, name)?;
    let description = args.text("retention.policyDescription");
    Ok(SearchRetention {
        is_enabled: args.boolean("retention.enabled")?.unwrap_or(false),
        is_managed: args.boolean("retention.managePolicy")?.unwrap_or(true),
        minimum_age: age.unwrap_or_else(|| "30d".to_owned()),
        policy: policy.unwrap_or_else(|| "zeebe-record-retention-policy".to_owned()),
        description: description
            .unwrap_or("Deletes old indices of exported records")
            .to_owned(),
    })
}
