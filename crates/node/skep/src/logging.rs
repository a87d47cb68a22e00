//! Logging: text for people, JSON for log collectors.
//!
//! `ZEEBE_LOG_APPENDER=stackdriver` or `SKEP_LOG_FORMAT=json` select JSON; `ZEEBE_LOG_LEVEL` sets
//! the level; `RUST_LOG` overrides it with directives for single modules.

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, fmt};

use tracing::field::Field;
use tracing::{Event, Level};
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent};
use tracing_subscriber::{EnvFilter, Registry};

use crate::log_levels::LogLevels;

/// The format of the logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFormat {
    /// Lines for people.
    Text,
    /// One JSON object per line.
    Json,
}

/// Starts logging to standard output. Also returns the handle that changes the levels at run time.
pub fn begin() -> (LogFormat, Arc<LogLevels>) {
    let (format, directives) = settings();
    let builder = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(&directives))
        // Internal errors would be printed to standard error, with a panic if that fails as well,
        // for example on a full disk.
        .log_internal_errors(false);
    let levels = match format {
        LogFormat::Json => {
            let builder = builder.json().flatten_event(true).with_filter_reloading();
            let handle = builder.reload_handle();
            builder.init();
            LogLevels::new(directives, move |filter| handle.reload(filter))
        }
        LogFormat::Text => {
            let builder = builder.with_ansi(std::io::stdout().is_terminal());
            let builder = builder.with_filter_reloading();
            let handle = builder.reload_handle();
            builder.init();
            LogLevels::new(directives, move |filter| handle.reload(filter))
        }
    };
    (format, Arc::new(levels))
}

/// Starts logging for a command that a person runs: plain sentences, unless JSON is selected. They
/// go to standard error if standard output is reserved for the result.
pub fn begin_plain(has_result: bool) {
    let output = move || -> Box<dyn std::io::Write> {
        match has_result {
            true => Box::new(std::io::stderr()),
            false => Box::new(std::io::stdout()),
        }
    };
    match settings() {
        (LogFormat::Json, _) if !has_result => _ = begin(),
        (_, directives) => tracing_subscriber::fmt()
            .with_env_filter(EnvFilter::new(&directives))
            .log_internal_errors(false)
            .event_format(Plain)
            .with_writer(output)
            .init(),
    }
}

/// Makes the default level that of `skep dev`: warnings, and the start, stop and restore.
pub fn be_quiet() {
    IS_QUIET.store(true, Ordering::Relaxed);
}

static IS_QUIET: AtomicBool = AtomicBool::new(false);

/// An event without its time, level and module.
struct Plain;

impl FormatEvent<Registry, DefaultFields> for Plain {
    fn format_event(
        &self,
        _: &FmtContext<'_, Registry, DefaultFields>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let (mut message, mut details) = (String::new(), Vec::new());
        event.record(
            &mut |field: &Field, value: &dyn fmt::Debug| match field.name() {
                "message" => message = format!("{value:?}"),
                name => details.push(format!("{}: {value:?}", name.replace('_', " "))),
            },
        );
        if !details.is_empty() {
            message = format!("{message} ({})", details.join(", "));
        }
        let prefix = match *event.metadata().level() {
            Level::ERROR => "error: ",
            Level::WARN => "warning: ",
            _ => "",
        };
        writeln!(writer, "{prefix}{}", crate::text::lines(&message))
    }
}

fn settings() -> (LogFormat, String) {
    let format = format_of(
        env::var("ZEEBE_LOG_APPENDER").ok().as_deref(),
        env::var("SKEP_LOG_FORMAT").ok().as_deref(),
    );
    let directives = match [env::var("RUST_LOG").ok(), env::var("ZEEBE_LOG_LEVEL").ok()] {
        [None, None] if IS_QUIET.load(Ordering::Relaxed) && format == LogFormat::Text => {
            "warn,openraft=error,skep::broker=info,skep::restore=info".to_owned()
        }
        [modules, level] => directives_of(modules.as_deref(), level.as_deref()),
    };
    (format, directives)
}

fn format_of(appender: Option<&str>, format: Option<&str>) -> LogFormat {
    let is = |value: Option<&str>, word| value.is_some_and(|v| v.eq_ignore_ascii_case(word));
    if is(appender, "stackdriver") || is(format, "json") {
        LogFormat::Json
    } else {
        LogFormat::Text
    }
}

fn directives_of(rust_log: Option<&str>, level: Option<&str>) -> String {
    if let Some(directives) = rust_log.filter(|text| !text.trim().is_empty()) {
        return directives.to_owned();
    }
    let level = match level.unwrap_or("").trim().to_ascii_lowercase().as_str() {
        "fatal" => "error",
        level @ ("off" | "error" | "warn" | "debug" | "trace") => return quiet(level),
        "all" => "trace",
        // A typing error must not disable a broker's logs.
        _ => "info",
    }
    .to_owned();
    quiet(&level)
}

/// Except at `trace`: libraries log details that only their developers need.
fn quiet(level: &str) -> String {
    match level {
        "info" => "info,openraft=error".to_owned(),
        "debug" => "debug,h2=info,hyper=info,hyper_util=info,rustls=info,openraft=warn".to_owned(),
        level => level.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_chosen_by_zeebes_variable_and_by_ours() {
        assert_eq!(format_of(Some("Stackdriver"), None), LogFormat::Json);
        assert_eq!(format_of(None, Some("json")), LogFormat::Json);
        assert_eq!(format_of(Some("Console"), Some("text")), LogFormat::Text);
        assert_eq!(format_of(None, None), LogFormat::Text);
    }

    #[test]
    fn a_level_is_a_word_of_zeebe_and_a_wrong_one_is_info() {
        assert!(directives_of(None, Some("DEBUG")).starts_with("debug,h2=info,"));
        assert_eq!(directives_of(None, Some("fatal")), "error");
        assert_eq!(directives_of(None, Some("chatty")), "info,openraft=error");
        assert_eq!(directives_of(None, None), "info,openraft=error");
        assert_eq!(
            directives_of(Some("skep_raft=trace"), Some("error")),
            "skep_raft=trace"
        );
    }
}
