//! Arguments of the file exporter.

use std::path::PathBuf;
use std::time::Duration;

use super::Arguments;
use crate::{ConfigError, units};

/// Smaller files would consist mostly of overhead.
const FILE_BYTES_MIN: u64 = 64 << 10;

/// Settings of a file exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileExporterConfig {
    /// Directory of the files.
    pub directory: PathBuf,
    /// Size at which a new file is started.
    pub file_bytes_max: u64,
    /// Files to keep for each partition; `None` for all.
    pub files_max: Option<usize>,
    /// Interval at which exported records are made durable.
    pub flush_interval: Duration,
    /// Names of the record types to export; empty for all.
    pub record_types: Vec<String>,
    /// Names of the value types to export; empty for all.
    pub value_types: Vec<String>,
}

impl FileExporterConfig {
    pub(super) fn read(args: &Arguments<'_>) -> Result<FileExporterConfig, ConfigError> {
        let directory = args.required("directory")?.into();
        let size = args.parse(
            "maxFileSize",
            "a size of at least 64KB, such as 16MB",
            |text| units::bytes(text).filter(|bytes| *bytes >= FILE_BYTES_MIN),
        )?;
        let files = args.parse("maxFiles", "2 or more files, or 0 for all", |text| {
            units::integer::<usize>(text).filter(|count| *count != 1)
        })?;
        Ok(FileExporterConfig {
            directory,
            file_bytes_max: size.unwrap_or(16 << 20),
            files_max: files.filter(|count| *count > 0),
            flush_interval: args.flush_interval()?.unwrap_or(Duration::from_secs(1)),
            record_types: args.list("recordTypes"),
            value_types: args.list("valueTypes"),
        })
    }
}
