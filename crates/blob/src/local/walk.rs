//! Walks a directory tree in the order of its paths. Skipped names are not examined with `stat`,
//! and skipped subdirectories are not opened.

use std::{fs, io};

use skep_governor::give_way;

use super::{Inner, STAGING, modified};
use crate::{BlobMeta, Result, path};

/// Small, because many callers read only the first names.
const BATCH_OBJECTS: usize = 128;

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

    pub(super) fn is_finished(&self) -> bool {
        self.pending.is_empty()
    }

    pub(super) fn next_batch(&mut self, store: &Inner) -> Result<Vec<BlobMeta>> {
        let mut batch = Vec::new();
        while batch.len() < BATCH_OBJECTS
            && let Some(path) = self.pending.pop()
        {
            give_way();
            let visited = if path.is_empty() || path.ends_with('/') {
                self.enter(store, &path)
            } else {
                fs::symlink_metadata(store.file(&path)).map(|meta| {
                    batch.push(BlobMeta {
                        path: path.clone(),
                        size: meta.len(),
                        modified: modified(&meta),
                    });
                })
            };
            match visited {
                Err(e) if e.kind() == io::ErrorKind::NotFound && store.base.is_dir() => {}
                visited => visited.map_err(|e| store.error(&path, &e))?,
            }
        }
        Ok(batch)
    }

    fn enter(&mut self, store: &Inner, directory: &str) -> io::Result<()> {
        let start = self.pending.len();
        for entry in fs::read_dir(store.file(directory))? {
            give_way();
            let entry = entry?;
            let Ok(name) = entry.file_name().into_string() else {
                continue;
            };
            if directory.is_empty() && name == STAGING {
                continue;
            }
            let is_directory = match entry.file_type() {
                Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                kind => kind?.is_dir(),
            };
            let path = [directory, &name, if is_directory { "/" } else { "" }].concat();
            if path > self.after || (is_directory && self.after.starts_with(&path)) {
                self.pending.push(path);
            }
        }
        self.pending[start..].sort_unstable_by(|a, b| b.cmp(a));
        Ok(())
    }
}
