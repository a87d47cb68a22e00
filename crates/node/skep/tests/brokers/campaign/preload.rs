//! Faults inside a process: its clock and its disk. See `faults.c`.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{repository, text_of};

/// Compiles the preloaded library into a directory.
pub fn compile(directory: &Path) -> PathBuf {
    let library = directory.join("faults.so");
    let source = repository().join("crates/node/skep/tests/brokers/campaign/faults.c");
    let output = Command::new("cc")
        .args(["-std=gnu23", "-O1", "-shared", "-fPIC", "-o"])
        .args([&library, &source])
        .arg("-ldl")
        .output()
        .expect("a C compiler");
    assert!(output.status.success(), "{}", text_of(&output));
    library
}

/// The file from which a process reads its faults.
pub struct FaultFile {
    pub path: PathBuf,
    file: File,
}

/// A fault setting; the number is its position in the file.
#[derive(Debug, Clone, Copy)]
pub enum Setting {
    /// Milliseconds by which the wall clock is ahead; negative if it is behind.
    ClockAhead = 0,
    /// Additional milliseconds that syncing a file takes.
    SyncTakes = 1,
    /// 1 if writing to files fails.
    DiskFull = 2,
    /// 1 if syncing files fails.
    SyncFails = 3,
}

impl FaultFile {
    /// Creates the file without any faults.
    pub fn create(path: PathBuf) -> FaultFile {
        let file = File::create(&path).unwrap();
        let faults = FaultFile { path, file };
        for setting in [
            Setting::ClockAhead,
            Setting::SyncTakes,
            Setting::DiskFull,
            Setting::SyncFails,
        ] {
            faults.set(setting, 0);
        }
        faults
    }

    /// Changes a setting; the process uses it immediately.
    pub fn set(&self, setting: Setting, value: i64) {
        let offset = setting as u64 * 8;
        self.file
            .write_all_at(&value.to_ne_bytes(), offset)
            .unwrap();
    }
}
