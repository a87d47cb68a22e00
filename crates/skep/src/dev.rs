//! `skep dev`: a broker with all features in one folder, for this machine only.
//!
//! The user's configuration also applies here; `skep broker` uses Zeebe's defaults.

use std::path::{Path, PathBuf};

use crate::broker::First;
use crate::cli::DevArguments;
use crate::configuration::{self, Preset};
use crate::failure::{Code, Failure};
use crate::{broker, text};

/// Where everything is unless another folder is given, below the working directory.
pub const FOLDER: &str = "skep-data";

/// The backups within the folder.
const BACKUPS: &str = "backups";

/// The backups that `skep dev` has taken here, if there are any.
pub fn backups_here() -> Option<PathBuf> {
    let backups = Path::new(FOLDER).join(BACKUPS);
    backups.is_dir().then_some(backups)
}

/// Runs the broker until it is stopped by a signal.
pub async fn run(arguments: DevArguments) -> Result<(), Failure> {
    let backups = arguments.directory.join(BACKUPS);
    // The broker requires an existing backup directory, because a missing one may be a volume that
    // is not mounted.
    std::fs::create_dir_all(&backups).map_err(|error| {
        let shown = text::line(&backups.display().to_string());
        let advice = "Choose another folder with --directory";
        Failure::new(Code::Start, format!("create {shown}: {error}. {advice}"))
    })?;
    let presets = presets(&arguments);
    let configuration = configuration::of_developer(arguments.config.config.as_deref(), &presets)?;
    let first = arguments.restore.map(|choice| First {
        choice,
        only_if_empty: false,
    });
    broker::run_configured(configuration, first).await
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

fn presets(arguments: &DevArguments) -> Vec<Preset> {
    let mut presets = storage_presets(&arguments.directory);
    for key in [
        "zeebe.broker.network.host",
        "server.address",
        "management.server.address",
    ] {
        presets.push(match arguments.host {
            Some(host) => Preset::always(key, host.to_string()),
            None => Preset::unless_chosen(key, "127.0.0.1"),
        });
    }
    presets
}
