//! Whom a command about backups asks.

use std::path::PathBuf;

use crate::addressing::Target;

/// The cluster, and the store that the options name.
pub struct BackupSource<'a> {
    /// The cluster.
    pub target: &'a Target,
    /// `--store`, with its file if it has one.
    pub store: Option<Option<PathBuf>>,
    /// The broker's configuration.
    pub config: Option<PathBuf>,
    /// Whether the output is for programs.
    pub json: bool,
}
