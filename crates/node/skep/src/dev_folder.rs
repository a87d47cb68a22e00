//! The folder of `skep dev`, which the commands about backups also use.

use std::path::{Path, PathBuf};

use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_data_dir::Hold;

use crate::configuration::{self, Configuration, Preset};
use crate::failure::Failure;

/// Where everything is unless another folder is given, below the working directory.
pub const FOLDER: &str = "skep-data";

/// The backups within the folder.
pub const BACKUPS: &str = "backups";

/// The backups that `skep dev` has taken here, if there are any.
pub fn backups_here() -> Option<PathBuf> {
    let backups = Path::new(FOLDER).join(BACKUPS);
    backups.is_dir().then_some(backups)
}

/// The configuration for a command about backups. Beside the folder of `skep dev`, it reads the same
/// files as that does.
pub fn configuration_here(file: Option<&Path>) -> Result<Configuration<BrokerConfig>, Failure> {
    match backups_here() {
        Some(_) => configuration::of_developer(file, &[]),
        None => configuration::of_broker(file),
    }
}

/// Whether a store is the default folder by its relative path, which `./run` always sets.
pub fn is_own_store(store: &BackupStoreConfig) -> bool {
    match store {
        BackupStoreConfig::Filesystem(path) => *path == Path::new(FOLDER).join(BACKUPS),
        BackupStoreConfig::Sealed(store, _) => is_own_store(store),
        _ => false,
    }
}

/// The data directory in the default folder.
pub fn data_directory() -> PathBuf {
    Path::new(FOLDER).join("data")
}

/// Whether a broker runs in the default folder, or in the configured directory.
pub fn is_running(config: &BrokerConfig) -> bool {
    Hold::is_taken(&data_directory())
        || config.backup.store.is_some() && Hold::is_taken(&config.data.directory)
}

/// Puts the data directory and the backup store into a folder, unless they are configured.
pub fn storage_presets(folder: &Path) -> Vec<Preset> {
    let path = |path: &Path| path.display().to_string();
    vec![
        Preset::unless_chosen("zeebe.broker.data.directory", path(&folder.join("data"))),
        Preset::unless_chosen("zeebe.broker.data.backup.store", "FILESYSTEM"),
        Preset::unless_chosen(
            "zeebe.broker.data.backup.filesystem.basePath",
            path(&folder.join(BACKUPS)),
        ),
    ]
}
