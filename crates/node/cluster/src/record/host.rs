//! Gives the record a broker's disk, connections, exporters and partitions.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use skep_admin::exporters::{DesiredState, Directives};
use skep_admin::record::ProcessingPhase;
use skep_consumers::exporters::{Control, Exporters};
use skep_data_dir::ownership::Ownership;
use skep_data_dir::write_switches;
use skep_exporter::limits::GAPS_SHOWN;
use skep_exporter::{Phase, Replay};
use skep_partition::admission::NodeResources;
use skep_protocol::NodeId;
use skep_record::limits::ACKNOWLEDGED_GAPS_MAX;
use skep_record::{Durable, ExportingPhase, Host, Request, Response, Switches};
use tokio::sync::watch;
use tracing::{error, warn};

use super::wire;
use crate::migrations::open_switches;
use crate::peers::Peers;

const _: () = assert!(4 * GAPS_SHOWN <= ACKNOWLEDGED_GAPS_MAX);

/// The record's sections of the control file.
#[derive(Clone)]
pub struct Storage {
    pub directory: PathBuf,
    /// `None` if the directory is another broker's: then nothing is read or written.
    pub ownership: Option<Arc<Ownership>>,
}

impl Storage {
    /// Reads the state.
    pub fn load(&self) -> io::Result<Durable> {
        let Some(ownership) = &self.ownership else {
            return Ok(Durable::default());
        };
        Ok(Durable {
            acceptor: ownership.record(),
            switches: open_switches(&self.directory)?,
        })
    }

    fn write(&self, state: Durable) -> io::Result<()> {
        let (directory, Some(ownership)) = (&self.directory, &self.ownership) else {
            return Ok(());
        };
        write_switches(directory, state.switches).map_err(io::Error::other)?;
        ownership
            .store_record(state.acceptor)
            .map_err(io::Error::other)
    }
}

pub struct BrokerHost {
    storage: Storage,
    is_failing: AtomicBool,
    /// The connections own the register, hence the weak references.
    nodes: Weak<Peers>,
    exporters: Weak<Exporters>,
    resources: Arc<NodeResources>,
    applied: watch::Sender<Directives>,
}

impl BrokerHost {
    pub fn new(
        storage: Storage,
        nodes: &Arc<Peers>,
        exporters: &Arc<Exporters>,
        resources: &Arc<NodeResources>,
    ) -> BrokerHost {
        BrokerHost {
            storage,
            is_failing: AtomicBool::new(false),
            nodes: Arc::downgrade(nodes),
            exporters: Arc::downgrade(exporters),
            resources: Arc::clone(resources),
            applied: watch::Sender::default(),
        }
    }
}

impl Host for BrokerHost {
    fn send(&self, node: u32, request: Request) -> BoxFuture<'_, Option<Response>> {
        Box::pin(async move {
            let (nodes, request) = (self.nodes.upgrade()?, wire::encode(&request).ok()?);
            let response = nodes.ask_record(NodeId(node), request);
            serde_json::from_slice(&response.await?).ok()
        })
    }

    fn store(&self, state: Durable) -> BoxFuture<'_, bool> {
        let storage = self.storage.clone();
        Box::pin(async move {
            let written = tokio::task::spawn_blocking(move || storage.write(state)).await;
            let written = written.map_err(io::Error::other).flatten();
            let was_failing = self.is_failing.swap(written.is_err(), Ordering::Relaxed);
            if let (Err(error), false) = (&written, was_failing) {
                error!(%error, directory = %self.storage.directory.display(), "cannot store the cluster record and the state of exporters; retrying");
            }
            written.is_ok()
        })
    }

    fn apply(&self, switches: &Switches, is_current: bool) {
        let is_paused = switches.processing.phase == ProcessingPhase::Paused;
        self.resources.set_processing_paused(is_paused);
        let Some(exporters) = self.exporters.upgrade() else {
            return;
        };
        if let Some(origin) = switches.origin {
            exporters.set_origin(origin.id);
        }
        let before = self.applied.send_replace(switches.exporters.clone());
        let all = switches.exporters.iter();
        for (id, directive) in all.filter(|(id, new)| before.get(*id) != Some(new)) {
            let is_enabled = directive.state != DesiredState::Disabled;
            if !is_enabled {
                warn!(
                    exporter = id,
                    "the exporter is disabled: no records are kept for it"
                );
            }
            let replay = directive.running_replay().map(|replay| Replay {
                id: replay.id,
                from: replay.from_ms.cast_signed(),
            });
            let control = Control {
                change_id: directive.change_id,
                is_enabled,
                replay,
                acknowledged_gaps: directive.acknowledged_gaps.clone(),
            };
            exporters.control(id, control);
        }
        let phase = match switches.exporting.phase {
            ExportingPhase::Exporting => Phase::Exporting,
            ExportingPhase::SoftPaused => Phase::SoftPaused,
            ExportingPhase::Paused => Phase::Paused,
        };
        exporters.set_phase(phase, is_current);
    }
}
