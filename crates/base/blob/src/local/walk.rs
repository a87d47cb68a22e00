//! Lists a directory tree in batches, with or without an order.

use std::{fs, io};

use skep_governor::give_way;

use super::names::path_of;
use super::{Inner, modified};
use crate::{BlobMeta, Result, path};

/// Small, because many callers read only the first names.
pub(super) const BATCH_OBJECTS: usize = 128;
/// The same for a scan, which is usually read to its end.
const PAGE_OBJECTS: usize = 1000;

/// In the order of the paths. Skipped files and subdirectories are not examined.
pub(super) struct Walk {
    after: String,
    /// In descending order. Directories end with a slash, so that they sort like their contents.
    pending: Vec<String>,
}

impl Walk {
    pub(super) fn new(prefix: &str, after: &str) -> Walk {
        Walk {
            after: after.to_owned(),
            pending: vec![path::directory(prefix)],
        }
    }

    pub(super) fn next_batch(&mut self, store: &Inner) -> Result<Vec<BlobMeta>> {
        let mut batch = Vec::new();
        while batch.len() < BATCH_OBJECTS
            && let Some(path) = self.pending.pop()
        {
            give_way();
            let visited = if path.is_empty() || path.ends_with('/') {
                let later = store.names.after(store, &path, &self.after);
                later.map(|paths| self.pending.extend(paths.into_iter().rev()))
            } else {
                describe(store, &path).map(|meta| batch.push(meta))
            };
            skip_deleted(store, &path, visited)?;
        }
        Ok(batch)
    }
}

/// In any order. A directory is read only as far as the caller consumes it.
pub(super) struct Scan {
    open: Option<(String, fs::ReadDir)>,
    pending: Vec<String>,
}

impl Scan {
    pub(super) fn new(prefix: &str) -> Scan {
        Scan {
            open: None,
            pending: vec![path::directory(prefix)],
        }
    }

    pub(super) fn next_batch(&mut self, store: &Inner) -> Result<Vec<BlobMeta>> {
        let mut batch = Vec::new();
        while batch.len() < PAGE_OBJECTS {
            give_way();
            if let Some((directory, entries)) = &mut self.open
                && let Some(entry) = entries.next()
            {
                match path_of(directory, entry).map_err(|e| store.error(directory, &e))? {
                    Some(path) if path.ends_with('/') => self.pending.push(path),
                    Some(path) => batch.extend(skip_deleted(store, &path, describe(store, &path))?),
                    None => {}
                }
            } else {
                self.open = None;
                let Some(directory) = self.pending.pop() else {
                    break;
                };
                let opened = store.revalidated(&directory, fs::read_dir);
                self.open =
                    skip_deleted(store, &directory, opened)?.map(|entries| (directory, entries));
            }
        }
        Ok(batch)
    }
}

fn describe(store: &Inner, path: &str) -> io::Result<BlobMeta> {
    let meta = store.revalidated(path, fs::symlink_metadata)?;
    Ok(BlobMeta {
        path: path.to_owned(),
        size: meta.len(),
        modified: modified(&meta),
    })
}

/// A missing file or directory is an error only if the whole store is missing.
fn skip_deleted<T>(store: &Inner, path: &str, result: io::Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if e.kind() == io::ErrorKind::NotFound && store.base.is_dir() => Ok(None),
        result => result.map(Some).map_err(|e| store.error(path, &e)),
    }
}
