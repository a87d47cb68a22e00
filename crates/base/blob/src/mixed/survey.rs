//! What the names in a store say about its backups, without a key. This file depends on the layout
//! in `docs/internals/formats/manifest.md`.

use std::time::SystemTime;

use futures::TryStreamExt;

use crate::ordered::{PAGE_OBJECTS, next_page};
use crate::sealed::SEALED;
use crate::{BlobErrorKind, BlobMeta, BlobStore, Result};

const BACKUPS: &str = "backups";
const JOURNAL: &str = "journal";
const MANIFEST: &str = "manifest.json";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Plain,
    Encrypted,
}

impl Kind {
    pub fn other(self) -> Kind {
        match self {
            Kind::Plain => Kind::Encrypted,
            Kind::Encrypted => Kind::Plain,
        }
    }

    fn directory(self, name: &str) -> String {
        match self {
            Kind::Plain => name.to_owned(),
            Kind::Encrypted => format!("{SEALED}/{name}"),
        }
    }
}

/// What a write is part of.
#[derive(Clone, Copy)]
pub enum Write<'a> {
    BackupStart,
    BackupEnd,
    /// The log archive, in this directory.
    Log(&'a str),
    /// Deleting or verifying backups, which writes no user data.
    Maintenance,
    Other,
}

impl Write<'_> {
    pub fn of(path: &str) -> Write<'_> {
        let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
        let markers = ["deleted.", "verified-", "damaged-"];
        match directory.split('/').next().unwrap_or_default() {
            "gc" | "catalogue" | "standby" => Write::Maintenance,
            BACKUPS if markers.iter().any(|marker| name.starts_with(marker)) => Write::Maintenance,
            BACKUPS if name.ends_with(".started.json") => Write::BackupStart,
            BACKUPS if name == MANIFEST => Write::BackupEnd,
            JOURNAL if name.ends_with(".damaged") => Write::Maintenance,
            JOURNAL => Write::Log(directory),
            _ => Write::Other,
        }
    }
}

/// The id of a backup; `base` is above 0 for a base backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id {
    pub number: u64,
    pub base: u32,
}

impl Id {
    pub fn parse(text: &str, separator: char) -> Option<Id> {
        let (number, base) = text.split_once(separator).unwrap_or((text, "0"));
        Some(Id {
            number: number.parse().ok()?,
            base: base.parse().ok()?,
        })
    }
}

/// The backups of one kind.
pub struct Survey {
    /// The highest id with a manifest, and when that was written by the store's clock.
    pub newest_backup: Option<(Id, SystemTime)>,
}

impl Survey {
    /// `None` if there are neither backups nor archived log of this kind.
    pub async fn read(store: &dyn BlobStore, kind: Kind) -> Result<Option<Survey>> {
        let mut listing = store.list(&kind.directory(BACKUPS));
        let (mut complete, mut partial) = (None, false);
        loop {
            let meta = match listing.try_next().await {
                Ok(Some(meta)) => meta,
                Ok(None) => break,
                // A policy may allow only the prefixes of encrypted objects.
                Err(error)
                    if kind == Kind::Plain && error.kind() == BlobErrorKind::Unauthorized =>
                {
                    return Ok(None);
                }
                Err(error) => return Err(error),
            };
            let mut parts = meta.path.rsplit('/');
            match (parts.next(), parts.next().and_then(|id| Id::parse(id, '.'))) {
                (Some(MANIFEST), Some(id)) => complete = complete.max(Some((id, meta.modified))),
                // A backup can be restored from the manifests of its partitions alone.
                (Some(name), Some(_)) => {
                    partial |= name.starts_with("partition-") && name.matches('.').count() == 1
                }
                _ => {}
            }
        }
        let exists = complete.is_some()
            || partial
            || first_after(store, &kind.directory(JOURNAL), "")
                .await?
                .is_some();
        Ok(exists.then_some(Survey {
            newest_backup: complete,
        }))
    }

    pub fn highest_id(&self) -> Id {
        self.newest_backup.map_or(Id::default(), |(id, _)| id)
    }
}

async fn first_after(
    store: &dyn BlobStore,
    directory: &str,
    after: &str,
) -> Result<Option<BlobMeta>> {
    store.list_after(directory, after).try_next().await
}

/// Whether a plain log archive ends with a segment that was written after `time`.
pub async fn has_plain_log_after(store: &dyn BlobStore, time: SystemTime) -> Result<bool> {
    let mut after = String::new();
    while let Some(first) = first_after(store, JOURNAL, &after).await? {
        after.clone_from(&first.path);
        let (Some(_), Some((directory, _))) = (first_index(&first), first.path.rsplit_once('/'))
        else {
            continue;
        };
        if last_written(store, directory).await? > Some(time) {
            return Ok(true);
        }
        after = format!("{directory}/~");
    }
    Ok(false)
}

/// The log index with which the name of a segment begins.
fn first_index(meta: &BlobMeta) -> Option<u64> {
    let name = meta.path.rsplit('/').next()?.strip_suffix(".log")?;
    name.get(..20)
        .filter(|_| name.starts_with('0'))?
        .parse()
        .ok()
}

/// Finds the last page of segments by bisecting the log index: at most 80 requests.
async fn last_written(store: &dyn BlobStore, directory: &str) -> Result<Option<SystemTime>> {
    let (mut low, mut high, mut probe, mut latest) = (0u64, u64::MAX, 0, None);
    while low < high {
        let page = next_page(&mut store.list_after(directory, &format!("{directory}/{probe:020}")))
            .await?;
        let segments = page
            .iter()
            .filter_map(|meta| Some((first_index(meta)?, meta.modified)));
        match segments.max() {
            None => high = probe,
            Some((_, modified)) if page.len() < PAGE_OBJECTS => return Ok(Some(modified)),
            Some((index, modified)) => (low, latest) = (index.max(probe) + 1, Some(modified)),
        }
        probe = low.midpoint(high).min(low.saturating_mul(16));
    }
    Ok(latest)
}
