//! Lists and changes the exporters of the whole cluster.
//!
//! **Invariant**: a directive needs no leader, quorum, log or sink: a stuck exporter may have filled
//! the disk. It is a switch of the cluster record, which stores and spreads it.
//!
//! **Absent on purpose**: what an exporter does when it is disabled, enabled or replayed.

mod directives;

use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use skep_admin::exporters::{
    DesiredState, Directive, Directives, ExporterChange, ExporterChanged, ExporterProgress,
    ExporterReport, ExporterStatus, Gap, Replay, ReplayProgress, ReplayState, combine,
};
use skep_admin::record::ExportOrigin;
use skep_admin::{
    Admin, ChangeExporter, ChangeExporting, ExportingChange, Reply, RequestError, SyncExporters,
};
use skep_config::{BrokerConfig, ExporterConfig, ExporterKind};
use skep_consumers::exporters::{Exporters, Seen};
use skep_exporter::ListedGap;
use skep_record::{ExportingPhase, Register, Switches};
use skep_system::clock::now_ms;
use skep_system::shutdown::unless;
use tokio::sync::Mutex;
use tracing::info;

use crate::record::set_switch;

/// How often a broker looks for finished replays.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);

/// A change waits twice for the other brokers within the request timeout.
pub const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// A sink's error is cut to this many characters, so that all fit into a node message.
const ERROR_CHARS_MAX: usize = 1000;

/// The other brokers that are connected.
pub type Peers = Box<dyn Fn() -> Vec<Arc<dyn Admin>> + Send + Sync>;

/// This broker's part in the management of exporters.
pub struct ExporterControl {
    config: BrokerConfig,
    exporters: Arc<Exporters>,
    peers: Peers,
    register: Arc<Register>,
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
    /// Adds the configured exporters to the switches. Call it before the partitions start.
    pub fn new(
        config: &BrokerConfig,
        register: &Arc<Register>,
        exporters: &Arc<Exporters>,
        peers: Peers,
    ) -> ExporterControl {
        let mut switches = register.switches();
        directives::register(
            &mut switches.exporters,
            config.exporters.iter().map(|one| &one.id),
        );
        let since_ms = now_ms();
        let own = exporters.origin().map(|id| ExportOrigin { since_ms, id });
        switches.origin = switches.origin.or(own);
        register.merge_switches(&switches);
        ExporterControl {
            config: config.clone(),
            exporters: Arc::clone(exporters),
            peers,
            register: Arc::clone(register),
            changing: Mutex::default(),
        }
    }

    /// The directives that this broker knows.
    pub fn directives(&self) -> Directives {
        self.register.switches().exporters
    }

    /// Pauses or resumes exporting on all brokers.
    pub async fn change_exporting(
        &self,
        request: ChangeExporting,
        time_limit: Duration,
    ) -> Reply<()> {
        let phase = match request.change {
            ExportingChange::Pause => ExportingPhase::Paused,
            ExportingChange::SoftPause => ExportingPhase::SoftPaused,
            ExportingChange::Resume => ExportingPhase::Exporting,
        };
        set_switch((&self.register, self.config.node_id), phase, time_limit).await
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
                .map(|seen| progress(seen, directive.running_replay()))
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
        let exporters = self.exchange().await.exporters;
        // A replay that is listed as completed must not run again after a crash.
        let _ = tokio::time::timeout(PEER_TIMEOUT, self.register.store()).await;
        exporters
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
        let layout = self.config.cluster.layout();
        let brokers = layout.brokers.iter().copied();
        Ok(ExporterChanged {
            exporter_id: id,
            change_id,
            pending_brokers: brokers.filter(|id| !known.confirmed.contains(id)).collect(),
        })
    }

    /// Records the end of replays until `stop`.
    pub async fn run(self: Arc<Self>, stop: impl Future<Output = ()>) {
        unless(stop, self.synchronize()).await;
    }

    async fn synchronize(&self) {
        loop {
            let (changed, all) = (self.register.changed(), self.directives());
            if all.values().all(|one| one.running_replay().is_none()) {
                changed.await;
                continue;
            }
            self.exchange().await;
            tokio::time::sleep(SYNC_INTERVAL).await;
        }
    }

    fn configured(&self, id: &str) -> Option<&ExporterConfig> {
        self.config.exporters.iter().find(|one| one.id == id)
    }

    /// Refuses what the configuration does not allow.
    fn check(&self, id: &str, change: &ExporterChange) -> Reply<()> {
        let reason = match change {
            ExporterChange::Replay { .. } if self.configured(id).is_some_and(|one| matches!(one.kind, ExporterKind::Traces(_))) => {
"Traces cannot be replayed: spans that the collector does not take at once are dropped. Replay another exporter".to_owned()
}
ExporterChange::Replay { .. } if self.config.backup.continuous.is_none() => {
                "A replay reads the log archive, which needs zeebe.broker.data.backup.continuous"
                    .to_owned()
            }
            // The copy of a sink has the position, so there is nothing else to copy.
            ExporterChange::Enable {
                initialize_from: Some(other),
            } => {
                let class = |id: &str| {
                    let config = self.configured(id).filter(|one| one.is_database());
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

    fn apply(&self, exporters: Directives) {
        self.register.merge_switches(&Switches {
            exporters,
            ..Switches::default()
        });
    }

    async fn exchange(&self) -> Exchange {
        let calls = (self.peers)().into_iter().map(|admin| async move {
            let directives = Directives::new();
            admin.call(SyncExporters { directives }).await.ok()
        });
        let (confirmed, answers) = join(self.register.flush(PEER_TIMEOUT), join_all(calls)).await;
        let answers = answers.into_iter().flatten();
        let mut reports = Vec::from_iter(answers.flat_map(|answer| answer.exporters));
        reports.extend(self.local());
        let mut exporters = combine(reports, self.config.partitions_count());
        for report in &mut exporters {
            self.complete_replay(report);
        }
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
        // An added partition may report before the layout here counts it.
        let count = self.config.partitions_count();
        let parts = report
            .partitions
            .iter()
            .filter(|one| one.partition_id <= count)
            .filter_map(|one| one.replay.as_ref());
        let done = parts.filter(|part| part.id == replay.id && part.done);
        if done.count() == count as usize {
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

fn progress(seen: &Seen, replay: Option<Replay>) -> ExporterProgress {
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
    let listed = status.listed_gaps().into_iter();
    let (acknowledged, gaps): (Vec<_>, Vec<_>) = listed.partition(|one| one.is_acknowledged);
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
