//! The key with which backups are encrypted before they leave the broker.

use std::path::PathBuf;

use crate::{ConfigError, Secret, Source};

/// Where the key comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupKeyConfig {
    /// It is given.
    Given(Secret),
    /// A file has it.
    File(PathBuf),
    /// A command prints it.
    Command(String),
}

impl BackupKeyConfig {
    /// Reads the settings; `None` if backups are not encrypted.
    pub fn from_source(source: &Source) -> Result<Option<BackupKeyConfig>, ConfigError> {
        let text = |name: &str| source.optional_text(&format!("{KEY}.{name}"));
        let given = text("key")?.map(|key| BackupKeyConfig::Given(Secret::new(&key)));
        let file = text("keyFile")?.map(|path| BackupKeyConfig::File(path.into()));
        let command = text("keyCommand")?.map(BackupKeyConfig::Command);
        let mut all = [given, file, command].into_iter().flatten();
        let first = all.next();
        if all.next().is_some() {
            return Err(ConfigError::Incomplete(format!(
                "Backups have one key: set only one of {KEY}.key, {KEY}.keyFile and {KEY}.keyCommand."
            )));
        }
        Ok(first)
    }
}

const KEY: &str = "zeebe.broker.data.backup.encryption";
