//! The exporter of traces, which OpenTelemetry's standard environment variables configure.
//!
//! **Invariants**
//! - No warning shows a header's value, or an endpoint.
//! - Platforms set these variables for every program, so an unusable one stops nothing. It turns
//!   traces off: without it, spans might go elsewhere, unprotected or unsampled.

use std::path::PathBuf;
use std::time::Duration;

use skep_protocol::trace::Sampler;

use super::postgres_url::decode;
use super::{ExporterConfig, ExporterKind};
use crate::limits::OTLP_TIMEOUT_MAX;
use crate::{ConfigError, Secret, Source};

/// The id under which it is listed among the exporters.
const ID: &str = "traces";

/// Begins the variables of all signals. `TRACES_` may follow, which takes precedence.
const OTLP: &str = "OTEL_EXPORTER_OTLP_";
const OTLP_SETTINGS: [&str; 9] = [
    "CERTIFICATE",
    "CLIENT_CERTIFICATE",
    "CLIENT_KEY",
    "COMPRESSION",
    "ENDPOINT",
    "HEADERS",
    "INSECURE",
    "PROTOCOL",
    "TIMEOUT",
];
const OTHER_VARIABLES: [&str; 6] = [
    "OTEL_RESOURCE_ATTRIBUTES",
    "OTEL_SDK_DISABLED",
    "OTEL_SERVICE_NAME",
    "OTEL_TRACES_EXPORTER",
    "OTEL_TRACES_SAMPLER",
    "OTEL_TRACES_SAMPLER_ARG",
];

/// How spans are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OtlpProtocol {
    /// Protocol Buffers in HTTP/1.1 requests.
    HttpProtobuf,
    /// gRPC.
    Grpc,
}

/// Settings of traces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TracesConfig {
    /// The protocol.
    pub protocol: OtlpProtocol,
    /// The URL of requests. Its path or query may have a token.
    pub url: Secret,
    /// The variable that sets the URL, for messages.
    pub url_variable: String,
    /// Headers of each request, with names in lower case.
    pub headers: Vec<(String, Secret)>,
    /// Time limit of a request.
    pub timeout: Duration,
    /// Whether requests are compressed with gzip.
    pub is_compressed: bool,
    /// PEM file with the trusted authorities; `None` for the system's.
    pub authorities: Option<PathBuf>,
    /// PEM files with the broker's certificate and key, if the collector asks for them.
    pub client_identity: Option<(PathBuf, PathBuf)>,
    /// The resource's attributes. Of two with one name, the later wins.
    pub resource: Vec<(String, String)>,
    /// Chooses the instances to trace.
    pub sampler: Sampler,
}

/// A variable that is set.
struct Variable<'a> {
    name: String,
    value: &'a str,
}

impl<'a> Variable<'a> {
    fn get(source: &'a Source, name: &str) -> Option<Variable<'a>> {
        let value = source.variable(name)?.trim();
        let name = name.to_owned();
        (!value.is_empty()).then_some(Variable { name, value })
    }

    fn of_otlp(source: &'a Source, setting: &str) -> Option<Variable<'a>> {
        Variable::get(source, &format!("{OTLP}TRACES_{setting}"))
            .or_else(|| Variable::get(source, &format!("{OTLP}{setting}")))
    }

    fn wrong(&self, expected: &str) -> ConfigError {
        let (name, value) = (&self.name, self.value.escape_debug());
        ConfigError::Incomplete(format!("{name} is '{value}', but must be {expected}"))
    }

    fn wrong_secret(&self, expected: &str) -> ConfigError {
        ConfigError::Incomplete(format!("{} must be {expected}", self.name))
    }

    /// The entries of a list such as `a=1,b=x%20y`.
    fn pairs(&self) -> Result<Vec<(String, String)>, ConfigError> {
        let entries = self.value.split(',').filter(|it| !it.trim().is_empty());
        let pair = |entry: &str| {
            let (name, value) = entry.split_once('=')?;
            let name = decode(name.trim()).ok().filter(|name| !name.is_empty())?;
            Some((name, decode(value.trim()).ok()?))
        };
        entries.map(pair).collect::<Option<_>>().ok_or_else(|| {
            self.wrong_secret("a list such as name=value,other=value, with %2C for a comma and %25 for a percent sign")
        })
    }
}

/// The meaning of a variable that is set to one of several words.
fn choice<T: Copy>(
    variable: Option<Variable>,
    choices: &[(&str, T)],
) -> Result<Option<T>, ConfigError> {
    let Some(variable) = variable else {
        return Ok(None);
    };
    let mut all = choices.iter();
    match all.find(|(word, _)| word.eq_ignore_ascii_case(variable.value)) {
        Some(&(_, meaning)) => Ok(Some(meaning)),
        None => {
            let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
            Err(variable.wrong(&format!("one of {}", words.join(", "))))
        }
    }
}

fn boolean(variable: Option<Variable>) -> Result<bool, ConfigError> {
    Ok(choice(variable, &[("true", true), ("false", false)])? == Some(true))
}

fn is_on(source: &Source) -> Result<bool, ConfigError> {
    if boolean(Variable::get(source, "OTEL_SDK_DISABLED"))? {
        return Ok(false);
    }
    let exporter = Variable::get(source, "OTEL_TRACES_EXPORTER");
    let chosen = choice(exporter, &[("otlp", true), ("none", false)])?;
    Ok(chosen.unwrap_or_else(|| Variable::of_otlp(source, "ENDPOINT").is_some()))
}

/// Adds the exporter of traces to the others, if it is on. An error is only to be reported.
pub(super) fn add(source: &Source, all: &mut Vec<ExporterConfig>) -> Result<(), ConfigError> {
    if !is_on(source)? {
        return Ok(());
    }
    let Err(place) = all.binary_search_by(|other| other.id.as_str().cmp(ID)) else {
        return Err(ConfigError::Incomplete(format!(
            "the exporter id '{ID}' is needed for OpenTelemetry. Rename that exporter, or set OTEL_TRACES_EXPORTER=none."
        )));
    };
    let exporter = ExporterConfig {
        id: ID.to_owned(),
        kind: ExporterKind::Traces(Box::new(read(source)?)),
        hidden_variables: Vec::new(),
    };
    all.insert(place, exporter);
    Ok(())
}

fn read(source: &Source) -> Result<TracesConfig, ConfigError> {
    let otlp = |setting| Variable::of_otlp(source, setting);
    let protocols = [
        ("http/protobuf", OtlpProtocol::HttpProtobuf),
        ("grpc", OtlpProtocol::Grpc),
    ];
    let protocol = choice(otlp("PROTOCOL"), &protocols)?.unwrap_or(OtlpProtocol::HttpProtobuf);
    let endpoint = otlp("ENDPOINT").unwrap_or_else(|| Variable {
        name: format!("{OTLP}ENDPOINT"),
        value: match protocol {
            OtlpProtocol::HttpProtobuf => "http://localhost:4318",
            OtlpProtocol::Grpc => "http://localhost:4317",
        },
    });
    let url = url(&endpoint, protocol, boolean(otlp("INSECURE"))?)?;
    let files = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"].map(otlp);
    if let Some(file) = files.iter().flatten().next()
        && !url.starts_with("https:")
    {
        return Err(ConfigError::Incomplete(format!(
            "{} needs TLS. Remove it, or begin {} with https://",
            file.name, endpoint.name
        )));
    }
    let [authorities, certificate, key] = files.map(|file| Some(PathBuf::from(file?.value)));
    if certificate.is_some() != key.is_some() {
        return Err(ConfigError::Incomplete(format!(
            "set both {OTLP}CLIENT_CERTIFICATE and {OTLP}CLIENT_KEY, or neither"
        )));
    }
    let compressions = [("gzip", true), ("none", false)];
    Ok(TracesConfig {
        protocol,
        url: Secret::new(&url),
        url_variable: endpoint.name,
        headers: otlp("HEADERS").map_or(Ok(Vec::new()), headers)?,
        timeout: otlp("TIMEOUT").map_or(Ok(Duration::from_secs(10)), timeout)?,
        is_compressed: choice(otlp("COMPRESSION"), &compressions)? == Some(true),
        authorities,
        client_identity: certificate.zip(key),
        resource: resource(source)?,
        sampler: sampler(source)?,
    })
}

fn url(
    endpoint: &Variable,
    protocol: OtlpProtocol,
    is_insecure: bool,
) -> Result<String, ConfigError> {
    let text = match protocol {
        OtlpProtocol::Grpc if !endpoint.value.contains("://") => {
            let scheme = if is_insecure { "http" } else { "https" };
            format!("{scheme}://{}", endpoint.value)
        }
        _ => endpoint.value.to_owned(),
    };
    if !text.starts_with("http://") && !text.starts_with("https://") {
        return Err(endpoint.wrong_secret("a URL that begins with http:// or https://"));
    }
    let url = url::Url::parse(&text).ok();
    let Some(mut url) = url.filter(|url| !url.authority().contains('@')) else {
        return Err(endpoint.wrong_secret(&format!(
            "a URL with a host and a valid port, and without credentials, which belong in {OTLP}HEADERS"
        )));
    };
    let path = url.path();
    let base = path.trim_end_matches('/');
    let path = match protocol {
        OtlpProtocol::Grpc if base.is_empty() && url.query().is_none() => {
            "/opentelemetry.proto.collector.trace.v1.TraceService/Export".to_owned()
        }
        OtlpProtocol::Grpc => return Err(endpoint.wrong_secret("a URL without a path for grpc")),
        OtlpProtocol::HttpProtobuf if endpoint.name.contains("_TRACES_") => path.to_owned(),
        OtlpProtocol::HttpProtobuf => format!("{base}/v1/traces"),
    };
    url.set_path(&path);
    Ok(url.into())
}

fn headers(variable: Variable) -> Result<Vec<(String, Secret)>, ConfigError> {
    const RESERVED: [&str; 6] = [
        "content-encoding",
        "content-length",
        "content-type",
        "grpc-encoding",
        "te",
        "transfer-encoding",
    ];
    let checked = variable.pairs()?.into_iter().map(|(name, value)| {
        let name = name.to_ascii_lowercase();
        let is_token = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if !name.bytes().all(is_token) || !value.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
            let expected = "headers with letters, digits and '-_.' in their names, and printable ASCII in their values";
            return Err(variable.wrong_secret(expected));
        }
        if RESERVED.contains(&name.as_str()) {
            return Err(variable.wrong_secret(&format!("without {name}, which the protocol sets")));
        }
        Ok((name, Secret::new(&value)))
    });
    checked.collect()
}

fn timeout(variable: Variable) -> Result<Duration, ConfigError> {
    let time = variable.value.parse().ok().map(Duration::from_millis);
    let valid = time.filter(|time| !time.is_zero() && *time <= OTLP_TIMEOUT_MAX);
    let most = OTLP_TIMEOUT_MAX.as_millis();
    valid.ok_or_else(|| variable.wrong(&format!("milliseconds from 1 to {most}")))
}

fn resource(source: &Source) -> Result<Vec<(String, String)>, ConfigError> {
    let listed = Variable::get(source, "OTEL_RESOURCE_ATTRIBUTES");
    let mut all = listed.map_or(Ok(Vec::new()), |listed| listed.pairs())?;
    let service = Variable::get(source, "OTEL_SERVICE_NAME");
    all.extend(service.map(|name| ("service.name".to_owned(), name.value.to_owned())));
    Ok(all)
}

fn sampler(source: &Source) -> Result<Sampler, ConfigError> {
    let samplers = [
        ("always_on", (false, Some(1.0))),
        ("always_off", (false, Some(0.0))),
        ("traceidratio", (false, None)),
        ("parentbased_always_on", (true, Some(1.0))),
        ("parentbased_always_off", (true, Some(0.0))),
        ("parentbased_traceidratio", (true, None)),
    ];
    let chosen = choice(Variable::get(source, "OTEL_TRACES_SAMPLER"), &samplers)?;
    let (follows_parent, fixed) = chosen.unwrap_or((true, Some(1.0)));
    let ratio = match Variable::get(source, "OTEL_TRACES_SAMPLER_ARG") {
        None => fixed.unwrap_or(1.0),
        Some(argument) => {
            let ratio = argument.value.parse().ok();
            let ratio = ratio.filter(|ratio| (0.0..=1.0).contains(ratio));
            let ratio = ratio.ok_or_else(|| argument.wrong("a number from 0 to 1"))?;
            // Whoever asks for a share must not get all spans without notice.
            if fixed.is_some_and(|fixed| fixed > ratio) {
                return Err(argument.wrong(
                    "left out, unless OTEL_TRACES_SAMPLER is parentbased_traceidratio or traceidratio",
                ));
            }
            fixed.unwrap_or(ratio)
        }
    };
    Ok(Sampler::new(ratio, follows_parent))
}

/// Warnings about variables that could concern traces, but have no effect.
pub(super) fn notices(source: &Source, mut others: Vec<ExporterConfig>) -> Vec<String> {
    if let Err(error) = add(source, &mut others) {
        return vec![format!("no traces are sent: {error}")];
    }
    if is_on(source) != Ok(true) {
        return Vec::new();
    }
    let is_read = |name: &str| match name.strip_prefix(OTLP) {
        Some(rest) => OTLP_SETTINGS.contains(&rest.strip_prefix("TRACES_").unwrap_or(rest)),
        None => OTHER_VARIABLES.contains(&name),
    };
    let names = source.variables_below("OTEL_");
    let names = names.map(|(rest, _)| format!("OTEL_{rest}"));
    let unread = names.filter(|name| {
        !is_read(name) && !["_METRIC", "_LOG"].iter().any(|other| name.contains(other))
    });
    let notice = |name| format!("{name} is ignored: see docs/guides/tracing.md for the settings");
    unread.map(notice).collect()
}
