//! Arguments of the Kafka exporter, with the names and defaults of the community's for Zeebe.

use std::time::Duration;

use skep_protocol::{RecordType, ValueType};

use super::Arguments;
use super::kafka_properties::Properties;
use super::kafka_security::{KafkaSasl, KafkaTls, security};
use crate::ConfigError;

/// The largest number that the Java arguments hold.
const INT_MAX: u64 = i32::MAX as u64;

/// Every reduced record fits into a request of this size.
const REQUEST_BYTES_MIN: u64 = 4 << 10;

/// Arguments for the queues and threads of the Java exporter, also of its earlier versions.
const WITHOUT_EFFECT: [&str; 5] = [
    "inFlightRecordCheckIntervalMs",
    "maxBlockingTimeoutMs",
    "maxInFlightRecords",
    "producer.closeTimeoutMs",
    "producer.maxConcurrentRequests",
];

/// Settings of a Kafka exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaConfig {
    /// Brokers to ask first, as `host:port`. Not empty.
    pub servers: Vec<String>,
    /// The client's name in Kafka's logs and quotas.
    pub client_id: String,
    /// Time limit of a request.
    pub request_timeout: Duration,
    /// Size of a record batch.
    pub request_bytes_max: usize,
    /// Records in a request.
    pub batch_records: usize,
    /// Time after which waiting records are sent.
    pub flush_interval: Duration,
    /// The certificates; `None` without TLS.
    pub tls: Option<KafkaTls>,
    /// The credentials; `None` without SASL.
    pub sasl: Option<KafkaSasl>,
    /// The exported value types.
    pub routes: Vec<KafkaRoute>,
}

/// Where the records of a value type go.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaRoute {
    /// The value type.
    pub value_type: ValueType,
    /// Its exported record types. Not empty.
    pub record_types: Vec<RecordType>,
    /// The topic. Not empty.
    pub topic: String,
}

impl KafkaConfig {
    pub(super) fn read(args: &Arguments<'_>) -> Result<KafkaConfig, ConfigError> {
        const SERVERS: &str =
            "host:port, or several with commas; TLS is set by security.protocol in producer.config";
        const CLIENT_ID: &str = "at most 255 bytes";
        let client_id = |text: &str| (text.len() <= 255).then(|| text.to_owned());
        let mut properties = Properties::read(args)?;
        let (tls, sasl) = security(&mut properties)?;
        let servers = |text: &str| {
            let each = text.split(',').map(|one| server(one, tls.is_some()));
            each.collect::<Option<Vec<_>>>()
        };
        // As in the Java exporter, a property overrides its argument.
        let servers = properties
            .parse("bootstrap.servers", SERVERS, servers)?
            .or(args.parse("producer.servers", SERVERS, servers)?);
        let client_id = properties
            .parse("client.id", CLIENT_ID, client_id)?
            .or(args.parse("producer.clientId", CLIENT_ID, client_id)?);
        let timeout = properties
            .number("request.timeout.ms", 1, INT_MAX)?
            .or(args.number("producer.requestTimeoutMs", 1, INT_MAX)?);
        let size = properties.number("max.request.size", REQUEST_BYTES_MIN, INT_MAX)?;
        properties.finish()?;
        let interval = args.number("flushIntervalMs", 1, 3_600_000)?;
        let config = KafkaConfig {
            servers: servers.unwrap_or_else(|| vec!["localhost:9092".to_owned()]),
            client_id: client_id.unwrap_or_else(|| "zeebe".to_owned()),
            request_timeout: Duration::from_millis(timeout.unwrap_or(5000)),
            request_bytes_max: size.unwrap_or(1 << 20) as usize,
            batch_records: args.number("maxBatchSize", 1, INT_MAX)?.unwrap_or(INT_MAX) as usize,
            flush_interval: Duration::from_millis(interval.unwrap_or(1000)),
            tls,
            sasl,
            routes: routes(args)?,
        };
        for name in WITHOUT_EFFECT {
            args.ignore(name, "it tunes the Java exporter");
        }
        args.ignore("records.deploymentDistribution", "Skep has no such records");
        Ok(config)
    }
}

/// Java's clients ignore a scheme. One that promises TLS is refused without it.
fn server(text: &str, has_tls: bool) -> Option<String> {
    let (scheme, address) = text.trim().split_once("://").unwrap_or(("", text.trim()));
    let promises_tls = ["ssl", "sasl_ssl", "https"].contains(&&*scheme.to_lowercase());
    let (host, port) = address.rsplit_once(':')?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._:[]".contains(c);
    let is_valid = !host.is_empty() && host.chars().all(is_plain) && port.parse::<u16>().is_ok();
    (is_valid && (has_tls || !promises_tls)).then(|| address.to_owned())
}

fn routes(args: &Arguments<'_>) -> Result<Vec<KafkaRoute>, ConfigError> {
    let read = |name: &str| {
        let expected = "up to 249 letters, digits, '.', '_' and '-', or empty for no records";
        let topic = args.parse(&format!("records.{name}.topic"), expected, topic)?;
        let expected = "some of command, event and rejection, or empty for no records";
        let types = args.parse(&format!("records.{name}.type"), expected, record_types)?;
        Ok::<_, ConfigError>((topic, types))
    };
    let (topic, types) = read("defaults")?;
    let default_topic = topic.unwrap_or_else(|| "zeebe".to_owned());
    let default_types = types.or_else(|| record_types("command,event,rejection"));
    let mut routes = Vec::new();
    for &value_type in ValueType::ALL {
        let (topic, types) = read(&camel_case(value_type.name()))?;
        // Readers of Zeebe's records do not know these.
        let is_own = matches!(value_type, ValueType::Document | ValueType::Identity);
        if is_own && topic.is_none() && types.is_none() {
            continue;
        }
        routes.push(KafkaRoute {
            value_type,
            record_types: types.or_else(|| default_types.clone()).unwrap_or_default(),
            topic: topic.unwrap_or_else(|| default_topic.clone()),
        });
    }
    routes.retain(|route| !route.topic.is_empty() && !route.record_types.is_empty());
    if routes.is_empty() {
        args.notice(format!("{} selects no records", args.key("records")));
    }
    Ok(routes)
}

fn topic(text: &str) -> Option<String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let is_valid = text.len() <= 249 && text.chars().all(is_plain) && text != "." && text != "..";
    is_valid.then(|| text.to_owned())
}

fn record_types(text: &str) -> Option<Vec<RecordType>> {
    let names = text.split(',').map(str::trim).filter(|one| !one.is_empty());
    let types = names.map(|name| match &*name.to_lowercase() {
        "command" => Some(RecordType::Command),
        "event" => Some(RecordType::Event),
        "rejection" => Some(RecordType::CommandRejection),
        _ => None,
    });
    types.collect()
}

fn camel_case(name: &str) -> String {
    let words = name.split('_').enumerate().map(|(at, word)| {
        let (initial, rest) = word.split_at(usize::from(at > 0));
        initial.to_owned() + &rest.to_lowercase()
    });
    words.collect()
}
