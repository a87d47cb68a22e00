//! Moves the switches of feature level 3, the files `exporting` and `exporters.json`, into the
//! control file. Release 0.3.0 writes them too, until it has a cluster record.

use std::path::Path;
use std::{fs, io};

use serde_json::Value;
use skep_admin::exporters::Directives;
use skep_backup::document::{self, Format};
use skep_data_dir::{read_switches, write_switches};
use skep_record::{ExportingPhase, ExportingSwitch, Switches, switches};
use skep_system::durable;
use tracing::warn;

const PHASE: &str = "exporting";
const PAUSES: [(ExportingPhase, &str); 2] = [
    (ExportingPhase::Paused, "PAUSED"),
    (ExportingPhase::SoftPaused, "SOFT_PAUSED"),
];
const DIRECTIVES: &str = "exporters.json";
const FORMAT: Format = Format {
    name: "skep-exporters",
    version: 1,
};

/// Returns the switches of a data directory, and converts those in separate files.
pub fn open_switches(directory: &Path) -> io::Result<Switches> {
    let mut all = read_switches(directory).map_err(io::Error::other)?;
    let files = [PHASE, DIRECTIVES].map(|name| directory.join(name));
    if files.iter().any(|path| path.exists()) {
        // A merge can be repeated, so the files may outlast a crash or a full disk.
        switches::merge(&mut all, &read_files(directory)?);
        let converted = write_switches(directory, all.clone()).map_err(io::Error::other);
        let removed = converted.and_then(|()| {
            let mut present = files.iter().filter(|path| path.exists());
            present.try_for_each(fs::remove_file)?;
            durable::sync_directory(directory)
        });
        if let Err(error) = removed {
            warn!(%error, "the state of exporters keeps its older files; the next start tries again");
        }
    }
    Ok(all)
}

/// Reads the switches from their files. A pause there precedes every change with a quorum.
fn read_files(directory: &Path) -> io::Result<Switches> {
    let mut switches = Switches::default();
    let damaged = |name: &str, reason: String| {
        io::Error::other(format!(
            "{}: {reason}. If you delete the file, the broker takes the state of the other brokers, or runs all exporters",
            directory.join(name).display()
        ))
    };
    if let Some(bytes) = read(&directory.join(DIRECTIVES))? {
        switches.exporters = decode(&bytes).map_err(|it| damaged(DIRECTIVES, it.to_string()))?;
    }
    let text = read(&directory.join(PHASE))?.unwrap_or_default();
    let text = String::from_utf8_lossy(text.trim_ascii());
    if !text.is_empty() {
        let unknown = || {
            damaged(
                PHASE,
                format!("it says '{text}', not PAUSED or SOFT_PAUSED"),
            )
        };
        let pause = PAUSES.iter().find(|(_, name)| *name == text);
        switches.exporting = ExportingSwitch {
            phase: pause.ok_or_else(unknown)?.0,
            ..ExportingSwitch::default()
        };
    }
    Ok(switches)
}

fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        bytes => bytes.map(Some),
    }
}

fn decode(bytes: &[u8]) -> io::Result<Directives> {
    let content = document::decode::<Value>(FORMAT, bytes);
    let content = content.map_err(|error| io::Error::other(error.to_string()))?;
    Ok(serde_json::from_value(content["exporters"].clone())?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_admin::exporters::DesiredState;

    use super::*;

    #[test]
    fn older_files_are_converted_and_damage_is_named() {
        let place = tempfile::tempdir().unwrap();
        let write = |name, text: &str| fs::write(place.path().join(name), text).unwrap();
        let golden = include_str!("../../../../testdata/golden/exporters-v1.json");
        write(DIRECTIVES, golden);
        write(PHASE, "SOFT_PAUSED\n");
        let switches = open_switches(place.path()).unwrap();
        assert_eq!(switches.exporting.phase, ExportingPhase::SoftPaused);
        let directive = &switches.exporters["a"];
        assert_eq!(
            (directive.change_id, directive.state),
            (20, DesiredState::Disabled)
        );
        assert_eq!(directive.replay.unwrap().id, 10);
        for name in [DIRECTIVES, PHASE] {
            assert!(!place.path().join(name).exists());
            assert_eq!(open_switches(place.path()).unwrap(), switches);
            write(name, &golden.replace("DISABLED", "ENABLED"));
            let error = open_switches(place.path()).unwrap_err().to_string();
            fs::remove_file(place.path().join(name)).unwrap();
            assert!(error.contains(&format!("{name}: ")), "{error}");
        }
    }
}
