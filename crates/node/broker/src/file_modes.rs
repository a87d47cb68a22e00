//! Closes a broker's existing directories to other users. The umask covers what it creates.
//!
//! The group keeps its access, which Kubernetes' `fsGroup` and shared stores need.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use skep_config::{BackupStoreConfig, BrokerConfig};
use tracing::{info, warn};

const OTHERS: u32 = 0o007;
const STICKY: u32 = 0o1000;

/// Closes the directories of the data, the index, documents, exports and backups.
pub fn close_directories(config: &BrokerConfig) {
    let mut all = vec![config.data.directory.clone()];
    all.extend(config.index.as_ref().map(|it| it.directory.clone()));
    all.extend(config.gateway.as_ref().and_then(|it| it.documents.clone()));
    // A drill changes nothing in the store.
    let store = config.backup.store.as_ref().filter(|_| !config.is_drill);
    all.extend(store.and_then(base_path));
    // An exporter's directory may have the files of other programs too.
    for file in config.exporters.iter().filter_map(|it| it.file()) {
        let is_own = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default();
            name.as_encoded_bytes().starts_with(b"partition-")
        };
        all.extend(entries(&file.directory).filter(is_own));
    }
    for directory in all {
        // The root of a mounted volume often belongs to another user.
        if close(&directory).is_err_and(|error| error.kind() != io::ErrorKind::NotFound)
            && let Some(error) = entries(&directory).filter_map(|it| close(&it).err()).last()
        {
            warn!(directory = %directory.display(), %error, "other users may be able to read this directory; run chmod o= on it as its owner");
        }
    }
}

/// The directory of a store in the file system.
pub fn base_path(store: &BackupStoreConfig) -> Option<PathBuf> {
    match store {
        BackupStoreConfig::Filesystem(path) => Some(path.clone()),
        BackupStoreConfig::Sealed(inner, _) => base_path(inner),
        _ => None,
    }
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let entries = entries.filter(|it| it.file_type().is_ok_and(|kind| !kind.is_symlink()));
    entries.map(|it| it.path())
}

/// Leaves a sticky directory such as /tmp alone, which is shared on purpose.
fn close(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & OTHERS != 0 && mode & STICKY == 0 {
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS))?;
        info!(path = %path.display(), "removed the permissions of other users");
    }
    Ok(())
}
