//! `skep backup keys`: the keys that open encrypted backups.

use std::path::PathBuf;

use skep_backup_service::store::{open_keys, read_key};
use skep_blob::{BlobError, BlobErrorKind, add_key, key_ids, remove_key};
use skep_config::BackupKeyConfig;

use crate::backup::arguments::BackupSource;
use crate::backup::store::Store;
use crate::failure::{Code, Failure};
use crate::output;

/// Adds or removes a key, and lists those there are.
pub async fn run(
    source: &BackupSource,
    add: Option<PathBuf>,
    remove: Option<String>,
) -> Result<(), Failure> {
    let (store, _) = Store::find(source)?;
    let Some((blobs, configured)) = open_keys(&store)? else {
        let text = "backups are not encrypted: no key is configured. Set \
                    zeebe.broker.data.backup.encryption.keyFile, or one of the keys beside it";
        return Err(Failure::new(Code::Usage, text));
    };
    if let Some(file) = add {
        let new = read_key(&BackupKeyConfig::File(file));
        let new = new.map_err(|reason| Failure::new(Code::Usage, reason))?;
        let added = add_key(&*blobs, &configured, &new).await;
        added.map_err(failure)?;
    }
    let ids = key_ids(&*blobs).await.map_err(failure)?;
    if let Some(id) = remove {
        if !ids.contains(&id) {
            let text = format!("no key has the id {id}; there are {}", ids.join(", "));
            return Err(Failure::new(Code::NotFound, text));
        }
        let removed = remove_key(&*blobs, &configured, &id).await;
        removed.map_err(failure)?;
    }
    let ids = key_ids(&*blobs).await.map_err(failure)?;
    if source.json {
        let keys = serde_json::json!({"keys": ids, "configured": configured.id()});
        return output::print_line(format_args!("{keys}"));
    }
    for id in ids {
        let note = match id == configured.id() {
            true => "  (the configured one)",
            false => "",
        };
        output::print_line(format_args!("{id}{note}"))?;
    }
    Ok(())
}

fn failure(error: BlobError) -> Failure {
    let code = match error.kind() {
        BlobErrorKind::NotFound | BlobErrorKind::WrongKey => Code::Refused,
        _ => Code::Unreachable,
    };
    Failure::new(code, error.to_string())
}
