//! The errors of the reader. Decoders return a [`Fault`], and their callers add the location.

use std::io;
use std::path::{Path, PathBuf};

/// Why a database cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The operating system failed to read a file.
    #[error("cannot read {}: {source}", file.display())]
    Io {
        /// The file or directory.
        file: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A file of the database does not exist.
    #[error("{} is missing; copy the whole RocksDB directory", file.display())]
    Missing {
        /// The file.
        file: PathBuf,
    },
    /// A file is corrupt or incomplete.
    #[error("{} is damaged at offset {offset}: {what}; use another copy", file.display())]
    Damaged {
        /// The file.
        file: PathBuf,
        /// Where the damaged block or record begins.
        offset: u64,
        /// What is wrong.
        what: String,
    },
    /// The database uses a feature that the reader lacks, or exceeds one of its limits.
    #[error("{} uses a feature of RocksDB that is not supported: {what}", file.display())]
    Unsupported {
        /// The file.
        file: PathBuf,
        /// The feature.
        what: String,
    },
}

impl Error {
    pub(crate) fn io(file: &Path, source: io::Error) -> Self {
        let file = file.to_owned();
        match source.kind() {
            io::ErrorKind::NotFound => Self::Missing { file },
            _ => Self::Io { file, source },
        }
    }
}

/// An error without its location.
#[derive(Debug, PartialEq)]
pub(crate) enum Fault {
    Damaged(&'static str),
    Unsupported(String),
}

impl Fault {
    pub fn unsupported(what: &str) -> Self {
        Self::Unsupported(what.to_owned())
    }

    pub fn too_large(what: &str, limit: usize) -> Self {
        Self::Unsupported(format!("{what} of more than {} MiB", limit >> 20))
    }

    /// Names a type of entry, in a table or a write batch, that is neither a value nor a deletion.
    pub fn entry_type(kind: u8) -> Self {
        Self::unsupported(match kind {
            0x02 | 0x06 => "merge operands",
            0x04 | 0x05 | 0x08 => "data in a column family other than the default",
            0x09..=0x0c | 0x12 | 0x13 | 0x15 => "prepared transactions",
            0x0e | 0x0f => "range deletions",
            0x10 | 0x11 => "blob files",
            0x16 | 0x17 => "wide columns",
            _ => return Self::Unsupported(format!("entries of type {kind}")),
        })
    }

    pub fn at(self, file: &Path, offset: u64) -> Error {
        let file = file.to_owned();
        match self {
            Self::Damaged(what) => Error::Damaged {
                file,
                offset,
                what: what.to_owned(),
            },
            Self::Unsupported(what) => Error::Unsupported { file, what },
        }
    }
}
