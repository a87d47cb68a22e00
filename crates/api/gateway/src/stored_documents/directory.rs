//! A document directory, as clusters use it until they replicate documents.
//!
//! **Invariants**
//! - A file is there as a whole or not at all: it is written beside its place, synced and renamed.
//! - No name that a client chooses becomes the name of a file.
//!
//! docs/internals/formats/document.md describes the files.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use skep_protocol::values::StoredDocument;

use super::error::StoreError;

/// The version of the files.
const VERSION: u32 = 1;
/// A file that was not finished by then never will be.
const ABANDONED_AFTER: Duration = Duration::from_secs(60 * 60);
/// The ending of their names.
const ENDING: &str = "document";
/// An empty file that exists once the import has begun.
const SUPERSEDED: &str = "superseded";

/// What is known about a document besides its content.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Metadata {
    /// Its media type.
    pub content_type: String,
    /// Its name at the user.
    pub file_name: String,
    /// When it may be deleted, in epoch milliseconds.
    pub expires_at: Option<i64>,
    /// The process that it belongs to.
    pub process_definition_id: Option<String>,
    /// The instance that it belongs to.
    pub process_instance_key: Option<i64>,
    /// Whatever the application adds.
    pub custom_properties: Map<String, Value>,
}

/// The first line of a file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Head {
    /// The version of the format.
    pub version: u32,
    /// The id that clients know.
    pub document_id: String,
    /// The BLAKE3 hash of the content, in hexadecimal digits.
    pub content_hash: String,
    /// Length of the content.
    pub size: u64,
    /// What else is known.
    pub metadata: Metadata,
}

impl Head {
    /// The head of a new document.
    pub fn new(id: &str, content_hash: String, size: u64, metadata: Metadata) -> Head {
        Head {
            version: VERSION,
            document_id: id.to_owned(),
            content_hash,
            size,
            metadata,
        }
    }

    /// The document as a partition stores it.
    pub fn to_document(&self) -> StoredDocument {
        StoredDocument {
            document_id: self.document_id.clone(),
            content_hash: self.content_hash.clone(),
            size: self.size,
            content_type: self.metadata.content_type.clone(),
            expires_at: self.metadata.expires_at,
            metadata: serde_json::to_string(&self.metadata).expect("its keys are strings"),
            ..StoredDocument::default()
        }
    }
}

/// A directory of documents.
#[derive(Debug, Clone)]
pub struct Directory(PathBuf);

impl Directory {
    /// The documents in a directory, which is created with the first one.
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

    /// Whether the partitions have taken over, so that the files may be outdated.
    pub async fn is_superseded(&self) -> Result<bool, StoreError> {
        self.run(SUPERSEDED, |it, name| {
            let path = it.0.join(name);
            path.try_exists()
                .map_err(|source| cannot_read(path, source))
        })
        .await
    }

    /// Records that the partitions take over, unless the directory is missing or read-only.
    pub async fn supersede(&self) -> Result<(), StoreError> {
        use io::ErrorKind::{AlreadyExists, NotFound, PermissionDenied, ReadOnlyFilesystem};
        self.run(SUPERSEDED, |it, name| {
            let path = it.0.join(name);
            let created = File::create_new(&path).and_then(|_| File::open(&it.0)?.sync_all());
            created.or_else(|source| match source.kind() {
                AlreadyExists | NotFound | PermissionDenied | ReadOnlyFilesystem => Ok(()),
                _ => Err(StoreError::Disk {
                    what: "create the marker",
                    path,
                    source,
                }),
            })
        })
        .await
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

    /// Stores a document.
    pub fn create(&self, id: &str, metadata: Metadata, content: &[u8]) -> Result<Head, StoreError> {
        static WRITTEN: AtomicU64 = AtomicU64::new(0);
        let path = self.path(id);
        if self.head(id).is_ok() {
            return Err(StoreError::Exists(id.to_owned()));
        }
        let hash = blake3::hash(content).to_hex().to_string();
        let head = Head::new(id, hash, content.len() as u64, metadata);
        let number = WRITTEN.fetch_add(1, Ordering::Relaxed);
        let beside = path.with_extension(format!("{}-{number}.new", std::process::id()));
        let written = fs::create_dir_all(&self.0)
            .and_then(|()| write(&beside, &head, content))
            // Unlike a rename, a link never replaces what another request has stored meanwhile.
            .and_then(|()| fs::hard_link(&beside, &path))
            .and_then(|()| File::open(&self.0)?.sync_all());
        // It may be missing; what remains after a crash is harmless.
        let _ = fs::remove_file(&beside);
        match written {
            Ok(()) => Ok(head),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                Err(StoreError::Exists(id.to_owned()))
            }
            Err(source) => Err(StoreError::Disk {
                what: "write the document",
                path,
                source,
            }),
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
        let head: Head =
            serde_json::from_slice(&line).map_err(|error| damaged(error.to_string()))?;
        if head.version != VERSION {
            return Err(damaged(format!(
                "its format has the version {}",
                head.version
            )));
        }
        if self.path(&head.document_id) != path {
            return Err(damaged("its id does not match its file name".to_owned()));
        }
        if head
            .metadata
            .expires_at
            .is_some_and(|expires| expires <= now())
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
            .is_some_and(|expires| expires <= now())
    })
}

fn is_abandoned(path: &Path) -> bool {
    let changed = fs::metadata(path).and_then(|file| file.modified());
    let age = changed.ok().and_then(|changed| changed.elapsed().ok());
    age.is_some_and(|age| age > ABANDONED_AFTER)
}

fn write(path: &Path, head: &Head, content: &[u8]) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    let mut line = serde_json::to_vec(head)?;
    line.push(b'\n');
    file.write_all(&line)?;
    file.write_all(content)?;
    file.sync_all()
}

fn cannot_read(path: PathBuf, source: io::Error) -> StoreError {
    StoreError::Disk {
        what: "read the document",
        path,
        source,
    }
}

/// Epoch milliseconds.
pub fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_millis() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store() -> (tempfile::TempDir, Directory) {
        let directory = tempfile::tempdir().expect("a directory");
        let store = Directory::new(directory.path().join("documents"));
        (directory, store)
    }

    #[test]
    fn document_is_read_back_and_never_replaced() {
        let (_directory, store) = store();
        let id = "../a/ü\n";
        let metadata = Metadata {
            file_name: "ü.pdf".to_owned(),
            ..Metadata::default()
        };
        let head = store.create(id, metadata, b"\n{}\n").expect("it is stored");
        assert_eq!(
            store.read(id).expect("it is there"),
            (head, b"\n{}\n".to_vec())
        );
        let again = store.create(id, Metadata::default(), b"other");
        assert!(matches!(again, Err(StoreError::Exists(_))));
        store.delete(id).expect("it is there");
        assert!(matches!(store.read(id), Err(StoreError::NotFound(_))));
        assert!(matches!(store.delete(id), Err(StoreError::NotFound(_))));
    }

    #[test]
    fn expired_document_is_gone_and_its_id_is_free() {
        let (_directory, store) = store();
        let metadata = Metadata {
            expires_at: Some(1),
            ..Metadata::default()
        };
        store
            .create("a", metadata.clone(), b"")
            .expect("it is stored");
        assert!(matches!(store.read("a"), Err(StoreError::NotFound(_))));
        store.create("b", metadata, b"").expect("it is stored");
        store
            .create("c", Metadata::default(), b"")
            .expect("it is stored");
        store.delete_expired();
        assert!(!store.path("b").exists() && store.path("c").exists());
        assert!(store.create("a", Metadata::default(), b"").is_ok());
    }

    #[test]
    fn damaged_content_is_never_answered() {
        let (_directory, store) = store();
        store
            .create("a", Metadata::default(), b"12345")
            .expect("it is stored");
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
        fs::create_dir_all(&store.0).expect("a directory");
        fs::write(store.path("a"), file).expect("it can be written");
        let (head, _) = store.read("a").expect("it is understood");
        assert_eq!(head.metadata.file_name, "a.txt");
    }
}
