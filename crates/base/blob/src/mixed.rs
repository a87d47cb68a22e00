//! Stores with both plain and encrypted backups, of which a process sees only one kind.
//!
//! Refuses accidental plain writes, and records which kind is being written, so that a reader can
//! tell whether the other kind may be newer. A store with only one kind has no such records.

mod record;
mod survey;

use std::collections::BTreeMap;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::sealed::{SEALED, SETTING, any_sealed_object};
use crate::{BlobError, BlobErrorKind, BlobRef, BlobStore, Guard, Result, key_ids};
use record::{HighestIds, Record};
use survey::{Kind, Survey, Write};

/// How long a check is valid for further writes, except for those of a backup's documents.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The store below any encryption, and the kind of backups that `view` shows.
fn underlying(view: &dyn BlobStore) -> (&dyn BlobStore, Kind) {
    match view.sealed() {
        Some(sealed) => (sealed.underlying(), Kind::Encrypted),
        None => (view, Kind::Plain),
    }
}

async fn missing_key(store: &dyn BlobStore) -> Result<String> {
    let key = match key_ids(store).await?.join(" or ") {
        ids if ids.is_empty() => "a key".to_owned(),
        ids => format!("the key {ids}"),
    };
    Ok(format!(
        "encrypted with {key}, and none is configured; set {SETTING}.keyFile"
    ))
}

/// Refuses a store with encrypted objects, which seems empty without a key.
pub async fn refuse_if_sealed(store: &dyn BlobStore) -> Result<()> {
    if store.sealed().is_some() || any_sealed_object(store).await?.is_none() {
        return Ok(());
    }
    let detail = format!("they are {}", missing_key(store).await?);
    let error = BlobError::new(BlobErrorKind::WrongKey, &store.location(), SEALED, detail);
    Err(error.of_configuration())
}

/// Like [`refuse_if_sealed`], with advice for a writer.
pub async fn refuse_plain_writes(store: &dyn BlobStore) -> Result<()> {
    refuse_if_sealed(store).await.map_err(|error| match error.kind() {
        BlobErrorKind::WrongKey => error.explained(&format!("only a broker with {SETTING}.allowUnencrypted=true writes unencrypted backups there")),
        _ => error,
    })
}

/// A message for the operator if this view of a store hides backups or archived log that may be
/// newer than what it shows. Writes nothing, and never lists the whole log archive.
pub async fn hidden_backups(store: &dyn BlobStore) -> Result<Option<String>> {
    let (store, kind) = underlying(store);
    let Some(other) = Survey::read(store, kind.other()).await? else {
        return Ok(None);
    };
    if is_newest(store, kind, Record::last(store).await?, &other).await? {
        return Ok(None);
    }
    let location = store.location();
    Ok(Some(match kind {
        Kind::Plain => format!(
            "{location} has backups that may be newer but are {}, or name an unencrypted backup by its id",
            missing_key(store).await?
        ),
        Kind::Encrypted => format!(
            "{location} has unencrypted backups or archived log that may be newer than any encrypted backup; to see them, unset {SETTING}.key, .keyFile and .keyCommand, or name an encrypted backup by its id"
        ),
    }))
}

/// Whether a backup of this kind was completed after everything of the other kind.
async fn is_newest(
    store: &dyn BlobStore,
    kind: Kind,
    last: Option<Record>,
    other: &Survey,
) -> Result<bool> {
    let own = Survey::read(store, kind).await?;
    let Some((own_id, own_time)) = own.and_then(|own| own.newest_backup) else {
        return Ok(false);
    };
    Ok(match last {
        // That backup may have been deleted since, and earlier releases write no records.
        Some(last) => {
            last.kind == kind
                && last
                    .completed
                    .is_some_and(|ids| own_id >= ids.own && other.highest_id() <= ids.other)
        }
        // Only earlier releases have written both kinds. The store's clock is all there is.
        None => {
            kind == Kind::Encrypted
                && other.highest_id() <= own_id
                && other.newest_backup.is_none_or(|(_, time)| time <= own_time)
                && !survey::has_plain_log_after(store, own_time).await?
        }
    })
}

/// The guard of every process that writes backups; see the module's documentation.
#[derive(Debug)]
pub struct EncryptionGuard {
    view: BlobRef,
    allow_unencrypted: bool,
    /// For each directory of the log archive, so that a new leader checks at once, and for the rest.
    checked: Mutex<BTreeMap<String, Instant>>,
}

impl EncryptionGuard {
    /// Guards the writes to `view`, which may or may not encrypt.
    pub fn new(view: BlobRef, allow_unencrypted: bool) -> EncryptionGuard {
        EncryptionGuard {
            view,
            allow_unencrypted,
            checked: Mutex::default(),
        }
    }

    fn checked(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        let mut checked = self.checked.lock();
        checked.retain(|_, at| at.elapsed() < CHECK_INTERVAL);
        checked
    }

    async fn check(&self, write: Write<'_>) -> Result<()> {
        let scope = match write {
            Write::Maintenance => return Ok(()),
            Write::BackupStart | Write::BackupEnd => None,
            Write::Log(directory) => Some(directory),
            Write::Other => Some(""),
        };
        if scope.is_some_and(|scope| self.checked().contains_key(scope)) {
            return Ok(());
        }
        if !self.allow_unencrypted {
            refuse_plain_writes(&*self.view)
                .await
                .inspect_err(|_| self.checked().clear())?;
        }
        if matches!(write, Write::BackupStart | Write::Log(_)) {
            self.record(false).await?;
        }
        self.checked()
            .insert(scope.unwrap_or_default().to_owned(), Instant::now());
        Ok(())
    }

    /// Records that this kind is about to be written, or that a backup of it is `complete`.
    async fn record(&self, complete: bool) -> Result<()> {
        let (store, kind) = underlying(&*self.view);
        if kind == Kind::Plain && !self.allow_unencrypted {
            return Ok(());
        }
        let Some(other) = Survey::read(store, kind.other()).await? else {
            return Ok(());
        };
        let last = Record::last(store).await?;
        let started = last.is_some_and(|last| last.kind == kind);
        let supersedes = match (started, complete) {
            (false, false) => is_newest(store, kind, last, &other).await?,
            (true, true) if !is_newest(store, kind, last, &other).await? => true,
            _ => return Ok(()),
        };
        let own = Survey::read(store, kind).await?.filter(|_| supersedes);
        let completed = own.map(|own| HighestIds {
            own: own.highest_id(),
            other: other.highest_id(),
        });
        Record::after(last, kind, completed).write(store).await
    }
}

impl Guard for EncryptionGuard {
    fn admit(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    fn before_write<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.check(Write::of(path)))
    }

    fn after_write<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match Write::of(path) {
                Write::BackupEnd => self.record(true).await,
                _ => Ok(()),
            }
        })
    }
}

#[cfg(test)]
mod tests;
