//! `skep backup keys`: the keys that open encrypted backups.

use std::path::PathBuf;

use skep_backup_service::store::{Purpose, open_keys, read_key};
use skep_blob::{
    BlobError, BlobErrorKind, MasterKey, add_key, has_derived_data_key, key_ids, rotate_data_key,
};
use skep_config::BackupKeyConfig;

use crate::backup::arguments::KeysArguments;
use crate::backup::same_cluster::Proof;
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::failure::{Code, Failure};
use crate::output;

/// Adds or removes keys or rotates the data key, and lists the keys.
pub async fn run(source: &BackupSource<'_>, arguments: KeysArguments) -> Result<(), Failure> {
    let KeysArguments {
        add,
        remove,
        rotate,
        keep,
        guard,
    } = arguments;
    let (store, config) = Store::find(source, Proof::Required).await?;
    let rotate = rotate || !remove.is_empty();
    let is_allowed = match &add {
        Some(file) if guard.dry_run => {
            guard.allow(&format!("Add the key in {}", file.display()))?
        }
        _ if !remove.is_empty() => guard.allow(&format!("Remove key {}", remove.join(", ")))?,
        _ => !rotate || guard.allow("Rotate the data key")?,
    };
    let (add, rotate) = (add.filter(|_| is_allowed), rotate && is_allowed);
    let purpose = match rotate || add.is_some() {
        true => super::store::maintenance(&config),
        false => Purpose::Read,
    };
    let Some((blobs, configured)) = open_keys(&store, purpose)? else {
        let text = "backups are not encrypted: no key is configured. Set \
                    zeebe.broker.data.backup.encryption.keyFile, or one of the keys beside it";
        return Err(Failure::new(Code::Usage, text));
    };
    if let Some(file) = add {
        add_key(&*blobs, &configured, &key_in(file)?)
            .await
            .map_err(failure)?;
    }
    let ids = key_ids(&*blobs).await.map_err(failure)?;
    if let Some(id) = remove.iter().find(|id| !ids.contains(id)) {
        let text = format!("no key has the id {id}; there are {}", ids.join(", "));
        return Err(Failure::new(Code::NotFound, text));
    }
    let was_derived = has_derived_data_key(&*blobs).await.map_err(failure)?;
    if rotate {
        let kept = keep
            .into_iter()
            .map(key_in)
            .collect::<Result<Vec<_>, _>>()?;
        rotate_data_key(&*blobs, &configured, &kept, &remove)
            .await
            .map_err(failure)?;
    }
    match (was_derived, rotate) {
        (true, true) => eprintln!(
            "warning: earlier releases can no longer open this store. If a broker of one is still running, upgrade it now: it keeps writing with the old data key"
        ),
        (true, false) => eprintln!(
            "warning: the first key of this store still opens new backups, even if it was removed. Once all brokers are upgraded, run 'skep backup keys --rotate'"
        ),
        (false, _) => {}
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

fn key_in(file: PathBuf) -> Result<MasterKey, Failure> {
    read_key(&BackupKeyConfig::File(file)).map_err(|reason| Failure::new(Code::Usage, reason))
}

fn failure(error: BlobError) -> Failure {
    let code = match error.kind() {
        BlobErrorKind::NotFound | BlobErrorKind::WrongKey | BlobErrorKind::Refused => Code::Refused,
        _ => Code::Unreachable,
    };
    Failure::new(code, error.to_string())
}
