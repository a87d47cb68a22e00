//! Stores whether exporting is paused: the file `exporting` in the data directory contains the name
//! of the phase, and exists only during a pause.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use skep_exporter::Phase;

/// The file and its content.
pub struct PhaseFile {
    path: PathBuf,
    phase: Phase,
}

const PAUSES: [Phase; 2] = [Phase::Paused, Phase::SoftPaused];

impl PhaseFile {
    /// Reads the file, if it exists.
    pub fn open(path: &Path) -> io::Result<PhaseFile> {
        let text = match fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            Err(error) => return Err(error),
        };
        let phase = match text.trim() {
            "" => Phase::Exporting,
            name => PAUSES
                .into_iter()
                .find(|phase| phase.name() == name)
                .ok_or_else(|| {
                    io::Error::other(format!(
                        "it says '{name}', not PAUSED or SOFT_PAUSED. Delete the file to continue exporting"
                    ))
                })?,
        };
        Ok(PhaseFile {
            path: path.to_owned(),
            phase,
        })
    }

    /// The current phase.
    pub const fn get(&self) -> Phase {
        self.phase
    }

    /// Changes the phase durably.
    pub fn set(&mut self, phase: Phase) -> io::Result<()> {
        let directory = self.path.parent().unwrap_or(Path::new("."));
        if phase == Phase::Exporting {
            match fs::remove_file(&self.path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            skep_system::durable::sync_directory(directory)?;
        } else {
            skep_system::durable::write(&self.path, phase.name().as_bytes())?;
        }
        self.phase = phase;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn a_pause_outlives_the_process_until_exporting_goes_on() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("exporting");
        for phase in [
            Phase::Exporting,
            Phase::Paused,
            Phase::SoftPaused,
            Phase::Exporting,
        ] {
            PhaseFile::open(&path).unwrap().set(phase).unwrap();
            assert_eq!(PhaseFile::open(&path).unwrap().get(), phase);
        }
        fs::write(&path, "SOMETHING").unwrap();
        let error = PhaseFile::open(&path).err().unwrap().to_string();
        assert!(error.contains("SOMETHING"), "{error}");
    }
}
