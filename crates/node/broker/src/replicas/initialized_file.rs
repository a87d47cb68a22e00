//! The initialized marker of a partition as an empty file: [`InitializedMarker`].

use std::fs;
use std::io;
use std::path::PathBuf;

use skep_raft::InitializedMarker;

/// The path of the marker file.
pub(crate) struct InitializedFile(pub PathBuf);

impl InitializedMarker for InitializedFile {
    fn is_there(&self) -> io::Result<bool> {
        fs::exists(&self.0)
    }

    fn write(&self) -> io::Result<()> {
        skep_system::durable::write(&self.0, &[])
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn initialized_marker_exists_once_written() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("1.begun");
        assert!(!InitializedFile(path.clone()).is_there().unwrap());
        InitializedFile(path.clone()).write().unwrap();
        InitializedFile(path.clone()).write().unwrap();
        assert!(InitializedFile(path).is_there().unwrap());
        assert!(
            InitializedFile(directory.path().join("away/1.begun"))
                .write()
                .is_err()
        );
    }
}
