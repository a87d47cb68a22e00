//! Lists and changes the exporters of the whole cluster.
//!
//! **Invariants**
//! - A change needs no leader, quorum, log or sink: a stuck exporter may have filled the disk. Each
//!   broker stores the directives, and exchanges them with every broker that it connects to.
//! - Brokers that have exchanged their directives agree, in whatever order they did so.
//!
//! **Absent on purpose**: what an exporter does when it is disabled, enabled or replayed.

mod directives;
mod stored_gaps;

use std::io;
use std::mem::discriminant;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skep_admin::exporters::{
    BrokerExporters, DesiredState, Directive, Directives, ExporterChange, ExporterChanged,
    ExporterProgress, ExporterReport, ExporterStatus, Gap, Replay, ReplayProgress, ReplayState,
    combine,
};
use skep_admin::{Admin, ChangeExporter, Reply, RequestError, SyncExporters};
use skep_config::{BrokerConfig, ExporterConfig};
use skep_consumers::exporters::{Exporters, Seen};
use skep_exporter::ListedGap;
use skep_system::clock::now_ms;
use tokio::sync::{Mutex, watch};
use tracing::{info, warn};

use self::directives::DirectiveFile;

/// How often a broker looks for new connections and finished replays.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);

/// A sink's error is cut to this many characters, so that all fit into a node message.
const ERROR_CHARS_MAX: usize = 1000;

/// The other brokers that are connected, by id.
pub type Peers = Box<dyn Fn() -> Vec<(u32, Arc<dyn Admin>)> + Send + Sync>;

/// This broker's part in the management of exporters.
pub struct ExporterControl {
    config: BrokerConfig,
    exporters: Arc<Exporters>,
    peers: Peers,
    directives: watch::Sender<Directives>,
    file: Arc<Mutex<DirectiveFile>>,
    /// Held from the check of a change until it is stored.
    changing: Mutex<()>,
}

/// The result of an exchange with all connected brokers.
struct Exchange {
    exporters: Vec<ExporterReport>,
    /// The brokers that have stored the directives.
    confirmed: Vec<u32>,
}

impl ExporterControl {
    /// Reads and applies the stored directives. Call it before the partitions start.
    pub fn open(
        config: &BrokerConfig,
        data: &Path,
        exporters: &Arc<Exporters>,
        peers: Peers,
    ) -> io::Result<ExporterControl> {
        let (mut file, mut all) = DirectiveFile::open(data)?;
        directives::register(&mut all, config.exporters.iter().map(|one| &one.id));
        file.store(&all);
        let control = ExporterControl {
            config: config.clone(),
            exporters: Arc::clone(exporters),
            peers,
            directives: watch::Sender::default(),
            file: Arc::new(Mutex::new(file)),
            changing: Mutex::default(),
        };
        control.apply(all);
        Ok(control)
    }

    /// The directives that this broker knows.
    pub fn directives(&self) -> Directives {
        self.directives.borrow().clone()
    }

    /// This broker's exporters, with the partitions that it leads.
    pub fn local(&self) -> Vec<ExporterReport> {
        let running = self.exporters.all();
        let reports = self.directives().into_iter().filter_map(|(id, directive)| {
            let status = match (self.configured(&id), directive.state) {
                (None, DesiredState::Deleted) => return None,
                (None, _) => ExporterStatus::ConfigNotFound,
                (Some(_), DesiredState::Disabled) => ExporterStatus::Disabled,
                (Some(_), _) => ExporterStatus::Enabled,
            };
            let led = running
                .iter()
                .filter(|seen| seen.id == id && seen.feed.orders().leads);
            let partitions = led
                .map(|seen| progress(&self.exporters, seen, directive.running_replay()))
                .collect();
            Some(ExporterReport {
                exporter_id: id,
                status,
                partitions,
                unreported_partitions: Vec::new(),
                replay: directive.replay,
            })
        });
        reports.collect()
    }

    /// The exporters of all connected brokers.
    pub async fn list(&self) -> Vec<ExporterReport> {
        self.exchange().await.exporters
    }

    /// Answers the exchange of another broker.
    pub async fn sync(&self, directives: Directives) -> BrokerExporters {
        self.apply(directives);
        BrokerExporters {
            is_stored: self.store().await,
            directives: self.directives(),
            exporters: self.local(),
        }
    }

    /// Checks a change, and makes it on all connected brokers.
    pub async fn change(&self, request: ChangeExporter) -> Reply<ExporterChanged> {
        let _changing = self.changing.lock().await;
        let mut known = self.exchange().await;
        let id = ExporterConfig::id_of(&request.id);
        let report = find(&known.exporters, &id)?;
        self.check(&id, &request.change)?;
        let all = self.directives();
        let (change_id, directive) = directives::decide(&all, report, &request.change, now_ms())?;
        if !request.dry_run {
            info!(exporter = id, change = ?request.change, change_id, "changing an exporter");
            self.apply([(id.clone(), directive)].into());
            known = self.exchange().await;
            if known.confirmed.is_empty() {
                return Err(RequestError::Failed("The change is in effect, but no broker could store it yet, so a restart may undo it; see the broker's log".to_owned()));
            }
        }
        let brokers = 0..self.config.cluster.size;
        Ok(ExporterChanged {
            exporter_id: id,
            change_id,
            pending_brokers: brokers.filter(|id| !known.confirmed.contains(id)).collect(),
        })
    }

    /// Exchanges directives whenever they or the connections have changed. Never returns.
    pub async fn run(self: Arc<Self>) {
        let mut agreed = None;
        loop {
            let brokers = Vec::from_iter((self.peers)().into_iter().map(|(id, _)| id));
            let (all, count) = (self.directives(), brokers.len() + 1);
            let is_replaying = all.values().any(|one| one.running_replay().is_some());
            let state = (!all.is_empty()).then_some((brokers, all));
            if (state != agreed || is_replaying) && self.exchange().await.confirmed.len() == count {
                agreed = state;
            }
            tokio::time::sleep(SYNC_INTERVAL).await;
        }
    }

    fn configured(&self, id: &str) -> Option<&ExporterConfig> {
        self.config.exporters.iter().find(|one| one.id == id)
    }

    /// Refuses what the configuration does not allow.
    fn check(&self, id: &str, change: &ExporterChange) -> Reply<()> {
        let reason = match change {
            ExporterChange::Replay { .. } if self.config.backup.continuous.is_none() => {
                "A replay reads the log archive, which needs zeebe.broker.data.backup.continuous"
                    .to_owned()
            }
            // The copy of a sink has the position, so there is nothing else to copy.
            ExporterChange::Enable {
                initialize_from: Some(other),
            } => {
                let class = |id: &str| {
                    let config = self.configured(id).filter(|one| one.file().is_none());
                    config.map(|one| discriminant(&one.kind))
                };
                if class(id).is_some() && class(id) == class(&ExporterConfig::id_of(other)) {
                    return Ok(());
                }
                format!(
                    "initializeFrom needs two configured database exporters of the same class, which '{id}' and '{other}' are not. Without it, '{id}' continues after its own position"
                )
            }
            _ => return Ok(()),
        };
        Err(RequestError::Invalid(reason))
    }

    /// Merges directives, and passes the changed ones to the exporters.
    fn apply(&self, incoming: Directives) {
        self.directives.send_modify(|all| {
            for (id, directive) in directives::merge(all, incoming) {
                let is_enabled = directive.state != DesiredState::Disabled;
                if !is_enabled && self.configured(&id).is_some() {
                    warn!(
                        exporter = id,
                        "the exporter is disabled: no records are kept for it"
                    );
                }
                let replay = directive
                    .running_replay()
                    .map(|replay| skep_exporter::Replay {
                        id: replay.id,
                        from: replay.from_ms.cast_signed(),
                    });
                self.exporters.set_change(&id, directive.change_id);
                self.exporters.control(&id, is_enabled, replay);
                self.exporters.acknowledge(&id, directive.acknowledged_gaps);
            }
        });
    }

    /// Whether the directives are durable afterwards.
    async fn store(&self) -> bool {
        let mut file = Arc::clone(&self.file).lock_owned().await;
        let all = self.directives();
        let stored = tokio::task::spawn_blocking(move || file.store(&all));
        stored.await.unwrap_or(false)
    }

    async fn exchange(&self) -> Exchange {
        let calls = (self.peers)().into_iter().map(|(broker, admin)| {
            let directives = self.directives();
            async move { Some((broker, admin.call(SyncExporters { directives }).await.ok()?)) }
        });
        let (mut reports, mut confirmed) = (Vec::new(), Vec::new());
        for (broker, answer) in join_all(calls).await.into_iter().flatten() {
            self.apply(answer.directives);
            reports.extend(answer.exporters);
            confirmed.extend(answer.is_stored.then_some(broker));
        }
        reports.extend(self.local());
        let mut exporters = combine(reports, self.config.partitions_count);
        for report in &mut exporters {
            self.complete_replay(report);
        }
        confirmed.extend(self.store().await.then_some(self.config.node_id));
        Exchange {
            exporters,
            confirmed,
        }
    }

    /// Records the end of a replay, so that no restore or new replica repeats it.
    fn complete_replay(&self, report: &mut ExporterReport) {
        let Some(replay) = report
            .replay
            .as_mut()
            .filter(|one| one.state == ReplayState::InProgress)
        else {
            return;
        };
        let parts = report
            .partitions
            .iter()
            .filter_map(|one| one.replay.as_ref());
        let done = parts.filter(|part| part.id == replay.id && part.done);
        if done.count() == self.config.partitions_count as usize {
            replay.state = ReplayState::Completed;
            let directive = Directive {
                replay: Some(*replay),
                ..Directive::default()
            };
            self.apply([(report.exporter_id.clone(), directive)].into());
        }
    }
}

fn find<'a>(all: &'a [ExporterReport], id: &str) -> Reply<&'a ExporterReport> {
    all.iter().find(|one| one.exporter_id == id).ok_or_else(|| {
        let ids = Vec::from_iter(all.iter().map(|one| one.exporter_id.as_str()));
        let known = if ids.is_empty() {
            "none".to_owned()
        } else {
            ids.join(", ")
        };
        RequestError::NotFound(format!(
            "There is no exporter '{id}'; the cluster has {known}"
        ))
    })
}

fn progress(exporters: &Exporters, seen: &Seen, replay: Option<Replay>) -> ExporterProgress {
    let status = &seen.status;
    let failure = status.failure();
    let (lag_records, lag_time) = status.reported_lag();
    let cut = |text: String| text.chars().take(ERROR_CHARS_MAX).collect();
    let gap = |one: ListedGap| Gap {
        id: one.id,
        replay_id: Some(one.replay).filter(|id| *id > 0),
        from: one.gap.first.0,
        to: one.gap.last.0,
    };
    let replayed = status
        .replay()
        .filter(|own| replay.is_some_and(|replay| replay.id == own.id));
    // Read after the replay, so that one that is done comes with all its gaps.
    let (gaps, acknowledged) = exporters.gaps(seen);
    ExporterProgress {
        partition_id: seen.partition.0,
        position: status.acknowledged().0,
        lag_records,
        lag_ms: lag_time.as_millis() as u64,
        failure: failure.map(cut),
        last_error: status.last_error().map(|(text, _)| cut(text)),
        gaps: gaps.into_iter().map(gap).collect(),
        acknowledged_gaps: acknowledged.into_iter().map(gap).collect(),
        rejected: status.skipped(),
        replay: replayed.map(|own| ReplayProgress {
            id: own.id,
            remaining_records: u64::try_from(own.until.0.saturating_sub(own.at.0)).unwrap_or(0),
            done: own.is_done(),
        }),
    }
}
