//! Exporters: their ids and classes. The arguments of each class are in a file of their own.

mod arguments;
mod file;
mod kafka;
mod kafka_login;
mod kafka_oauth;
mod kafka_properties;
mod kafka_security;
pub mod postgres;
mod postgres_url;
mod search;
mod search_filter;
mod traces;
mod webhook;

use std::collections::BTreeMap;

pub(crate) use self::arguments::Arguments;
pub use self::file::FileExporterConfig;
pub use self::kafka::{KafkaConfig, KafkaRoute};
pub use self::kafka_oauth::{TokenProvider, TokenSource};
pub use self::kafka_security::{KafkaSasl, KafkaTls, SaslMechanism};
pub use self::search::{SearchAuthentication, SearchConfig, SearchProduct, SearchRetention};
pub use self::search_filter::{NameRules, SearchFilter, VariableRules};
pub use self::traces::{OtlpProtocol, TracesConfig};
pub use self::webhook::WebhookConfig;
use crate::names::{squashed, variable_of};
use crate::patterns::{EXPORTERS, is_of_secondary_storage};
use crate::source::ExporterValues;
use crate::{ConfigError, Source};

/// The classes, for messages.
const CLASSES: &str = "JsonLinesExporter, PostgresExporter, WebhookExporter, io.zeebe.exporters.kafka.KafkaExporter, io.camunda.zeebe.exporter.opensearch.OpensearchExporter or io.camunda.zeebe.exporter.ElasticsearchExporter";

/// Camunda's exporters that only feed its searches.
const REPLACED_BY_INDEX: [&str; 2] = [
    "io.camunda.exporter.rdbms.RdbmsExporter",
    "io.camunda.exporter.CamundaExporter",
];

const INDEX_NOTICE: &str = "nothing is written to its database, and searches use the embedded index, to which only its retention applies. For history in PostgreSQL or OpenSearch, see docs/guides/exporters.md";

/// Settings of an exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExporterConfig {
    /// The exporter's id, chosen by the user: lower-case letters and digits.
    pub id: String,
    /// Its class and arguments.
    pub kind: ExporterKind,
    /// Patterns for names of variables whose values its records lack.
    pub hidden_variables: Vec<String>,
}

/// The class of an exporter, with its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExporterKind {
    /// Records in JSON Lines files.
    File(FileExporterConfig),
    /// Spans at an OpenTelemetry collector.
    Traces(Box<TracesConfig>),
    /// Rows in PostgreSQL.
    Postgres(Box<postgres::PostgresConfig>),
    /// Records in OpenSearch or Elasticsearch.
    Search(Box<SearchConfig>),
    /// Records in Kafka.
    Kafka(Box<KafkaConfig>),
    /// Records posted to a URL.
    Webhook(Box<WebhookConfig>),
}

/// What happens when an exporter falls behind and there is no log archive to catch up from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum WhenBehind {
    /// Its records are kept, until the disk is so full that commands are refused.
    #[default]
    Backpressure,
    /// Its records are released, and the gap is reported.
    Gap,
}

/// Settings of all exporters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExportingConfig {
    /// What happens when one falls behind.
    pub when_behind: WhenBehind,
    /// The size of the log at which it has fallen behind; `None` for a share of the disk.
    pub log_bytes_max: Option<u64>,
}

impl ExportingConfig {
    pub(crate) fn from_source(source: &Source) -> Result<ExportingConfig, ConfigError> {
        let key = "zeebe.broker.exporting.maxLogSize";
        let size = source.given(key)?.map(|text| {
            let bytes = crate::units::bytes(&text).filter(|bytes| *bytes > 0);
            bytes.ok_or_else(|| source.wrong(key, &text, "a size above 0, such as 2GB"))
        });
        Ok(ExportingConfig {
            when_behind: WhenBehind::from_source(source)?,
            log_bytes_max: size.transpose()?,
        })
    }
}

impl WhenBehind {
    fn from_source(source: &Source) -> Result<WhenBehind, ConfigError> {
        let key = "zeebe.broker.exporting.whenBehind";
        let text = source.text(key)?;
        match squashed(&text).as_str() {
            "backpressure" => Ok(WhenBehind::Backpressure),
            "gap" => Ok(WhenBehind::Gap),
            _ => Err(source.wrong(key, &text, "backpressure or gap")),
        }
    }
}

/// Reads the arguments of a class; `None` if the class is unknown.
fn kind(class: &str, args: &Arguments<'_>) -> Result<Option<ExporterKind>, ConfigError> {
    Ok(Some(match class {
        "JsonLinesExporter" => ExporterKind::File(FileExporterConfig::read(args)?),
        "io.camunda.zeebe.exporter.ElasticsearchExporter" => {
            ExporterKind::Search(SearchConfig::read(args, SearchProduct::Elasticsearch)?.into())
        }
        "io.camunda.zeebe.exporter.opensearch.OpensearchExporter" => {
            ExporterKind::Search(SearchConfig::read(args, SearchProduct::OpenSearch)?.into())
        }
        "PostgresExporter" => ExporterKind::Postgres(Box::new(postgres::read(args)?)),
        "io.zeebe.exporters.kafka.KafkaExporter" => {
            ExporterKind::Kafka(KafkaConfig::read(args)?.into())
        }
        "WebhookExporter" => ExporterKind::Webhook(WebhookConfig::read(args)?.into()),
        _ => return Ok(None),
    }))
}

impl ExporterConfig {
    /// Reads and checks the settings of all exporters.
    pub fn from_source(source: &Source) -> Result<Vec<ExporterConfig>, ConfigError> {
        let mut all = read_all(source, &mut Vec::new())?;
        // `notices` reports the error.
        let _ = traces::add(source, &mut all);
        for (at, exporter) in all.iter().enumerate() {
            all[..at]
                .iter()
                .try_for_each(|other| exporter.check_against(other))?;
        }
        Ok(all)
    }

    /// The id that a name from the configuration or a request stands for.
    pub fn id_of(name: &str) -> String {
        crate::names::relaxed(name)
    }

    /// Its arguments, if it is a file exporter.
    pub fn file(&self) -> Option<&FileExporterConfig> {
        match &self.kind {
            ExporterKind::File(file) => Some(file),
            _ => None,
        }
    }

    /// Whether its sink stores the position itself.
    pub const fn is_database(&self) -> bool {
        matches!(
            self.kind,
            ExporterKind::Postgres(_) | ExporterKind::Search(_)
        )
    }

    fn check_against(&self, other: &ExporterConfig) -> Result<(), ConfigError> {
        let (id, [older, newer]) = (&self.id, EXPORTERS);
        if other.id == *id {
            return Err(ConfigError::Incomplete(format!(
                "{older}{id} and {newer}{id} have the same id. Remove or rename one."
            )));
        }
        let shared = match (&self.kind, &other.kind) {
            (ExporterKind::File(a), ExporterKind::File(b)) if a.directory == b.directory => {
                format!("directory '{}'", a.directory.display())
            }
            (ExporterKind::Search(a), ExporterKind::Search(b))
                if a.prefix == b.prefix && a.urls.iter().any(|url| b.urls.contains(url)) =>
            {
                format!("server and index.prefix '{}'", a.prefix)
            }
            (ExporterKind::Postgres(a), ExporterKind::Postgres(b)) if a.shares_tables(b) => {
                format!("database and schema '{}'", a.schema)
            }
            _ => return Ok(()),
        };
        Err(ConfigError::Incomplete(format!(
            "the exporters '{}' and '{id}' have the same {shared}. Give each its own.",
            other.id
        )))
    }
}

/// Warnings about exporters and arguments that have no effect.
pub(crate) fn notices(source: &Source) -> Vec<String> {
    let mut notices = Vec::new();
    // `from_source` reports the errors.
    let others = read_all(source, &mut notices).unwrap_or_default();
    notices.extend(traces::notices(source, others));
    if source
        .settings()
        .iter()
        .any(|one| is_of_secondary_storage(&one.name))
    {
        notices.push(format!(
            "camunda.data.secondary-storage is ignored: {INDEX_NOTICE}"
        ));
    }
    notices
}

fn read_all(
    source: &Source,
    notices: &mut Vec<String>,
) -> Result<Vec<ExporterConfig>, ConfigError> {
    let mut all = Vec::new();
    let [older, newer] = EXPORTERS.map(|prefix| source.exporters(prefix));
    let (mut older, mut newer) = (older?, newer?);
    move_arguments(&mut older, &mut newer)?;
    move_arguments(&mut newer, &mut older)?;
    for (prefix, exporters) in EXPORTERS.into_iter().zip([older, newer]) {
        for (id, values) in exporters {
            all.extend(read_one(
                source,
                &format!("{prefix}{id}"),
                &id,
                values,
                notices,
            )?);
        }
    }
    all.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(all)
}

/// Moves arguments to the spelling that has the exporter's class. A chart and its user often differ.
fn move_arguments(
    from: &mut BTreeMap<String, ExporterValues>,
    to: &mut BTreeMap<String, ExporterValues>,
) -> Result<(), ConfigError> {
    for (id, values) in to {
        if from
            .get(id)
            .is_some_and(|other| other.contains_key("classname"))
        {
            continue;
        }
        for (name, value) in from.remove(id).unwrap_or_default() {
            if *values.entry(name.clone()).or_insert_with(|| value.clone()) != value {
                let [older, newer] = EXPORTERS;
                return Err(ConfigError::Incomplete(format!(
                    "{older}{id}.{name} and {newer}{id}.{name} differ. Remove one."
                )));
            }
        }
    }
    Ok(())
}

fn is_replaced(id: &str, class: Option<&str>, values: &ExporterValues) -> bool {
    // Camunda configures these two ids itself, so users set only their arguments.
    let is_implied = ["camundaexporter", "rdbms"].contains(&id) && !values.contains_key("args.url");
    class.map_or(is_implied, |class| REPLACED_BY_INDEX.contains(&class))
}

/// Whether a squashed name is an argument of an exporter that the index replaces.
pub(crate) fn is_of_replaced_exporter(source: &Source, name: &str) -> bool {
    let all = EXPORTERS.iter().flat_map(|prefix| source.exporters(prefix));
    all.flatten().any(|(id, values)| {
        let is_own = |prefix: &&str| name.starts_with(&squashed(&format!("{prefix}{id}args")));
        let class = values.get("classname").map(|class| class.trim());
        EXPORTERS.iter().any(is_own) && is_replaced(&id, class, &values)
    })
}

fn read_one(
    source: &Source,
    section: &str,
    id: &str,
    mut values: ExporterValues,
    notices: &mut Vec<String>,
) -> Result<Option<ExporterConfig>, ConfigError> {
    let class = values.remove("classname");
    let class = class.as_deref().map(str::trim);
    if is_replaced(id, class, &values) {
        notices.push(format!("the exporter '{id}' is ignored: {INDEX_NOTICE}"));
        return Ok(None);
    }
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    if id.is_empty() || id.len() > 32 || !id.chars().all(is_plain) {
        return Err(ConfigError::Incomplete(format!(
            "'{id}' is not a valid exporter id: use 1 to 32 letters and digits."
        )));
    }
    let key = format!("{section}.className");
    let variable = variable_of(&key);
    let Some(class) = class else {
        return Err(ConfigError::Incomplete(format!(
            "the exporter '{id}' has no class: set {key} ({variable}) to {CLASSES}."
        )));
    };
    // Old configurations name the jar of Zeebe's own exporter.
    if class.starts_with("io.") && values.remove("jarpath").is_some() {
        notices.push(format!(
            "{section}.jarPath is ignored: the exporter is built in"
        ));
    }
    let below = values
        .iter()
        .filter_map(|(name, value)| Some((name.strip_prefix("args.")?.to_owned(), value.clone())));
    let args = Arguments::new(id, format!("{section}.args"), below.collect());
    let Some(kind) = kind(class, &args).transpose() else {
        return Err(ConfigError::Value {
            key,
            variable,
            value: class.to_owned(),
            expected: format!("{CLASSES}: other exporters are Java classes, which Skep cannot run"),
        });
    };
    if let Some(name) = values.keys().find(|name| !name.starts_with("args.")) {
        return Err(ConfigError::Incomplete(format!(
            "{section}.{name} must be left out or moved below args: an exporter has only className and args."
        )));
    }
    let kind = kind?;
    // The index, from which rows come, never has the values.
    let is_revealed = !matches!(kind, ExporterKind::Postgres(_))
        && args.boolean("revealHiddenVariables")? == Some(true);
    let hidden_variables = match is_revealed {
        true => Vec::new(),
        false => source.list("zeebe.broker.index.hiddenVariables")?,
    };
    notices.extend(args.finish()?);
    Ok(Some(ExporterConfig {
        id: id.to_owned(),
        kind,
        hidden_variables,
    }))
}
