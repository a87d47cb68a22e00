//! Errors in a configuration, with advice.

use thiserror::Error;

/// An invalid configuration. Every message names the key and its environment variable.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("read the configuration file {path}: {reason}")]
    File {
        /// The file.
        path: String,
        /// The system's error.
        reason: String,
    },
    /// The file is not valid YAML.
    #[error("the configuration file {path} is not valid YAML: {reason}")]
    Syntax {
        /// The file.
        path: String,
        /// Line and column, with advice.
        reason: String,
    },
    /// A key has an invalid value.
    #[error("{key} (or {variable} in the environment) is '{value}', but must be {expected}")]
    Value {
        /// The key.
        key: String,
        /// Its environment variable.
        variable: String,
        /// The value.
        value: String,
        /// The expected kind of value.
        expected: String,
    },
    /// A placeholder in a value cannot be resolved.
    #[error("{key} (or {variable} in the environment) is '{value}', but {reason}")]
    Placeholder {
        /// The key.
        key: String,
        /// Its environment variable.
        variable: String,
        /// The value.
        value: String,
        /// What is missing, and what to do.
        reason: String,
    },
    /// Settings ask for protection, or for an exporter, and would have no effect.
    #[error("these settings cannot be ignored safely; correct or remove them: {}", .0.join(" "))]
    Unprotected(Vec<String>),
    /// A setting is missing, or settings contradict each other.
    #[error("{0}")]
    Incomplete(String),
}
