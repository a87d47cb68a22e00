//! The remains of the mechanisms that the record has replaced, for an upgrade from feature level 3
//! and its rollback: the files `exporting` and `exporters.json`, and requests to brokers without a
//! record.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use serde_json::{Value, json};
use skep_admin::exporters::Directives;
use skep_admin::{Admin, ChangeExporting, Reply, RequestError};
use skep_backup::document::{self, Format};
use skep_data_dir::ownership::Ownership;
use skep_protocol::NodeId;
use skep_record::{ExportingPhase, ExportingSwitch, Switches};
use skep_system::durable;
use tokio::sync::watch;
use tracing::warn;

use crate::roll_call::Answer;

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

/// Reads the switches from their files. A pause there precedes every change with a quorum.
pub fn read_files(directory: &Path) -> io::Result<Switches> {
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

/// Writes the files that differ. Default switches need none.
pub fn write_files(directory: &Path, switches: &Switches) -> io::Result<()> {
    let replace = |name: &str, content: Option<&[u8]>| {
        let path = directory.join(name);
        match content {
            _ if read(&path)?.as_deref() == content => Ok(()),
            Some(bytes) => durable::write(&path, bytes),
            None => fs::remove_file(path).and_then(|()| durable::sync_directory(directory)),
        }
    };
    let pause = PAUSES.iter().find(|it| it.0 == switches.exporting.phase);
    replace(PHASE, pause.map(|(_, name)| name.as_bytes()))?;
    let directives = Some(&switches.exporters).filter(|all| !all.is_empty());
    let directives = directives.map(|all| document::encode(FORMAT, &json!({"exporters": all})));
    replace(DIRECTIVES, directives.as_deref())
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

/// Pauses or resumes a broker of an earlier release, which does so only for itself.
pub async fn change_exporting(
    broker: u32,
    admin: Arc<dyn Admin>,
    request: ChangeExporting,
) -> Reply<()> {
    admin.call(request).await.map_err(|error| RequestError::Failed(format!(
        "Broker {broker} runs an earlier release and has not confirmed the change; send the request to it directly. {error}"
    )))
}

/// Brokers that have connected and whose directory has not been requested yet.
#[derive(Default)]
pub struct UnaskedBrokers(watch::Sender<BTreeSet<NodeId>>);

impl UnaskedBrokers {
    pub fn insert(&self, node: NodeId) {
        self.0.send_modify(|all| all.extend([node]));
    }

    /// Asks for their directories and stores them, unless the record has the members.
    pub fn ask<F>(&self, ownership: Option<&Arc<Ownership>>, call_roll: impl Fn(NodeId) -> F)
    where
        F: Future<Output = Option<Option<Answer>>> + Send + 'static,
    {
        let unasked = self.0.send_replace(BTreeSet::new());
        let Some(ownership) = ownership.filter(|it| it.cluster_id().is_none()) else {
            return;
        };
        for node in unasked {
            let (answer, ownership) = (call_roll(node), Arc::clone(ownership));
            let unasked = UnaskedBrokers(self.0.clone());
            tokio::spawn(async move {
                let Some(answer) = answer.await else {
                    // The broker may be connected but slow.
                    return unasked.insert(node);
                };
                let Some(directory) = answer.and_then(|answer| answer.directory()) else {
                    return;
                };
                let noting = move || ownership.note_other(node.0, directory);
                if let Err(error) = tokio::task::spawn_blocking(noting).await {
                    warn!(%error, "another broker's data directory could not be recorded");
                }
            });
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_admin::exporters::DesiredState;

    use super::*;

    #[test]
    fn released_files_are_read_and_damage_is_named() {
        let place = tempfile::tempdir().unwrap();
        let write = |name, text: &str| fs::write(place.path().join(name), text).unwrap();
        let golden = include_str!("../../../../../testdata/golden/exporters-v1.json");
        write(DIRECTIVES, golden);
        write(PHASE, "SOFT_PAUSED\n");
        let switches = read_files(place.path()).unwrap();
        assert_eq!(switches.exporting.phase, ExportingPhase::SoftPaused);
        let directive = &switches.exporters["a"];
        assert_eq!(
            (directive.change_id, directive.state),
            (20, DesiredState::Disabled)
        );
        assert_eq!(directive.replay.unwrap().id, 10);
        for name in [DIRECTIVES, PHASE] {
            write_files(place.path(), &Switches::default()).unwrap();
            assert_eq!(fs::read_dir(place.path()).unwrap().count(), 0);
            write_files(place.path(), &switches).unwrap();
            assert_eq!(read_files(place.path()).unwrap(), switches);
            write(name, &golden.replace("DISABLED", "ENABLED"));
            let error = read_files(place.path()).unwrap_err().to_string();
            assert!(error.contains(&format!("{name}: ")), "{error}");
        }
    }
}
