//! Reads the document directory of release 0.1.1, and removes its expired files.
//!
//! **Invariant**: no name that a client chooses becomes the name of a file.
//!
//! docs/internals/formats/document.md describes the files.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use skep_system::clock::now_ms;

use crate::stored_documents::{Head, StoreError};

/// The version of the files.
const VERSION: u32 = 1;
/// A file that was not finished by then never will be.
const ABANDONED_AFTER: Duration = Duration::from_secs(60 * 60);
/// The ending of their names.
const ENDING: &str = "document";

/// The first line of a file.
#[derive(Deserialize)]
struct FirstLine {
    version: u32,
    #[serde(flatten)]
    head: Head,
}

/// A directory of documents.
#[derive(Debug, Clone)]
pub struct Directory(PathBuf);

impl Directory {
    /// The documents in a directory, which need not exist.
    pub fn new(directory: PathBuf) -> Directory {
        Directory(directory)
    }

    fn path(&self, id: &str) -> PathBuf {
        self.0
            .join(format!("{}.{ENDING}", blake3::hash(id.as_bytes()).to_hex()))
    }

    /// Calls `work` for a document id on a thread that may wait for the disk.
    pub async fn run<T: Send + 'static>(
        &self,
        id: &str,
        work: impl FnOnce(&Directory, &str) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (directory, id) = (self.clone(), id.to_owned());
        let done = tokio::task::spawn_blocking(move || work(&directory, &id)).await;
        done.map_err(|error| cannot_read(self.0.clone(), error.into()))?
    }

    /// Visits the head of each document until the visitor returns `false`.
    pub fn list(&self, visit: &mut dyn FnMut(Result<Head, StoreError>) -> bool) {
        let entries = match fs::read_dir(&self.0) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return,
            Err(source) => {
                visit(Err(cannot_read(self.0.clone(), source)));
                return;
            }
        };
        for path in entries.map(|entry| entry.map(|entry| entry.path())) {
            let head = match path {
                Ok(path) if path.extension().is_some_and(|ending| ending == ENDING) => {
                    self.head_of_file(&path)
                }
                Ok(_) => continue,
                Err(source) => Err(cannot_read(self.0.clone(), source)),
            };
            if !matches!(head, Err(StoreError::NotFound(_))) && !visit(head) {
                return;
            }
        }
    }

    fn head_of_file(&self, path: &Path) -> Result<Head, StoreError> {
        let (head, _) = self.open(path.to_owned(), &path.display().to_string())?;
        Ok(head)
    }

    /// The head of a document, if it exists.
    pub fn find(&self, id: &str) -> Result<Option<Head>, StoreError> {
        match self.head(id) {
            Ok((head, _)) => Ok(Some(head)),
            Err(StoreError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The head of a document. An expired one is deleted.
    fn head(&self, id: &str) -> Result<(Head, BufReader<File>), StoreError> {
        self.open(self.path(id), id)
    }

    /// Like [`Directory::head`] for a file, which errors call `id`.
    fn open(&self, path: PathBuf, id: &str) -> Result<(Head, BufReader<File>), StoreError> {
        let file = match File::open(&path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(StoreError::NotFound(id.to_owned()));
            }
            Err(source) => return Err(cannot_read(path, source)),
        };
        let mut file = BufReader::new(file);
        let mut line = Vec::new();
        let read = file.read_until(b'\n', &mut line);
        read.map_err(|source| cannot_read(path.clone(), source))?;
        let damaged = |what: String| StoreError::Damaged {
            id: id.to_owned(),
            what,
        };
        let FirstLine { version, head } =
            serde_json::from_slice(&line).map_err(|error| damaged(error.to_string()))?;
        if version != VERSION {
            return Err(damaged(format!("its format has the version {version}")));
        }
        if self.path(&head.document_id) != path {
            return Err(damaged("its id does not match its file name".to_owned()));
        }
        if head
            .metadata
            .expires_at
            .is_some_and(|expires| expires <= now_ms().cast_signed())
        {
            let _ = fs::remove_file(&path);
            return Err(StoreError::NotFound(id.to_owned()));
        }
        Ok((head, file))
    }

    /// Reads a document.
    pub fn read(&self, id: &str) -> Result<(Head, Vec<u8>), StoreError> {
        let (head, mut file) = self.head(id)?;
        let mut content = Vec::new();
        let read = file.read_to_end(&mut content);
        read.map_err(|source| cannot_read(self.path(id), source))?;
        if blake3::hash(&content).to_hex().as_str() != head.content_hash {
            return Err(StoreError::Damaged {
                id: id.to_owned(),
                what: "its content has another hash".to_owned(),
            });
        }
        Ok((head, content))
    }

    /// Deletes a document.
    pub fn delete(&self, id: &str) -> Result<(), StoreError> {
        let path = self.path(id);
        fs::remove_file(&path).map_err(|source| match source.kind() {
            io::ErrorKind::NotFound => StoreError::NotFound(id.to_owned()),
            _ => StoreError::Disk {
                what: "delete the document",
                path,
                source,
            },
        })
    }
}

impl Directory {
    /// Deletes what has expired, and what a crash has left half written. Files that cannot be read
    /// stay: an operator may want them.
    pub fn delete_expired(&self) {
        let files = fs::read_dir(&self.0).into_iter().flatten().flatten();
        for path in files.map(|file| file.path()) {
            let is_over = match path.extension().and_then(|ending| ending.to_str()) {
                Some(ENDING) => is_expired(&path),
                Some("new") => is_abandoned(&path),
                _ => false,
            };
            if is_over {
                // Another gateway may have deleted it.
                let _ = fs::remove_file(&path);
            }
        }
    }
}

fn is_expired(path: &Path) -> bool {
    let mut line = String::new();
    let read = File::open(path).and_then(|file| BufReader::new(file).read_line(&mut line));
    let head = read
        .ok()
        .and_then(|_| serde_json::from_str::<Head>(&line).ok());
    head.is_some_and(|head| {
        head.metadata
            .expires_at
            .is_some_and(|expires| expires <= now_ms().cast_signed())
    })
}

fn is_abandoned(path: &Path) -> bool {
    let changed = fs::metadata(path).and_then(|file| file.modified());
    let age = changed.ok().and_then(|changed| changed.elapsed().ok());
    age.is_some_and(|age| age > ABANDONED_AFTER)
}

fn cannot_read(path: PathBuf, source: io::Error) -> StoreError {
    StoreError::Disk {
        what: "read the document",
        path,
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store() -> (tempfile::TempDir, Directory) {
        let directory = tempfile::tempdir().expect("a directory");
        let store = Directory::new(directory.path().to_owned());
        (directory, store)
    }

    fn write(store: &Directory, id: &str, expires_at: Option<i64>, content: &str) {
        let line = serde_json::json!({
            "version": 1, "documentId": id, "size": content.len(),
            "contentHash": blake3::hash(content.as_bytes()).to_string(),
            "metadata": {"expiresAt": expires_at},
        });
        fs::write(store.path(id), format!("{line}\n{content}")).expect("it can be written");
    }

    #[test]
    fn expired_document_is_gone() {
        let (_directory, store) = store();
        for (id, expires_at) in [("a", Some(1)), ("b", Some(1)), ("c", None)] {
            write(&store, id, expires_at, "");
        }
        assert!(matches!(store.read("a"), Err(StoreError::NotFound(_))));
        store.delete_expired();
        assert!(!store.path("b").exists() && store.path("c").exists());
    }

    #[test]
    fn damaged_content_is_never_answered() {
        let (_directory, store) = store();
        write(&store, "a", None, "12345");
        let path = store.path("a");
        let mut bytes = fs::read(&path).expect("it is there");
        *bytes.last_mut().expect("it has content") ^= 1;
        fs::write(&path, bytes).expect("it can be written");
        assert!(matches!(store.read("a"), Err(StoreError::Damaged { .. })));
    }

    #[test]
    fn files_of_the_first_version_are_read() {
        let (_directory, store) = store();
        let file = concat!(
            r#"{"version":1,"documentId":"a","contentHash":""#,
            "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
            r#"","size":0,"metadata":{"contentType":"text/plain","fileName":"a.txt","expiresAt":null}}"#,
            "\n",
        );
        fs::write(store.path("a"), file).expect("it can be written");
        let (head, _) = store.read("a").expect("it is understood");
        assert_eq!(head.metadata.file_name, "a.txt");
    }
}
