//! The admin service of a standby broker. An operation that is not listed here is refused.

use futures::future::BoxFuture;
use skep_admin::layout::Layout;
use skep_admin::scaling::ClusterState;
use skep_admin::standby::{
    ChangeOutcome, ChangeReport, Following, PromoteTo, SiteRole, StandbyStatus, Verification,
};
use skep_admin::{
    Admin, BrokerReport, Overview, PartitionReport, Promote, ReplicaReport, Reply, Request,
    RequestError, Response,
};
use skep_backup::history::{Planner, Search};
use skep_backup::{BackupError, BackupStatus, RetryPolicy, read_status};
use skep_backup_service::operations::backup;
use skep_blob::BlobRef;
use skep_partition::Bookkeeping;
use skep_recovery::planning::{preview, refused};
use skep_system::clock::now_ms;
use skep_system::disk::space;

use super::node::Standby;
use crate::monitor::history::loss;

const REFUSAL: &str =
    "This cluster is a standby, and only its primary offers this operation. Ask the active site";

const UNCHANGED: &str = "This cluster is a standby, so its layout cannot be changed. Add partitions on the primary, and it follows. To change its brokers or replicas, promote it first";

const KEPT: &str = "The newest archived users and rights are kept; --restore-identity takes those of the restore point instead";
const RESTORED: &str =
    "Users, passwords and rights also return to their state at the restore point";
const UNARCHIVED: &str = "Revocations and password changes that have not reached this standby through the archive are missing: repeat the recent ones after the promotion";

const RELOAD: &str = "If the primary has that history, take a backup there, check it with 'skep backup verify --repair', and start this standby with empty volumes";

impl Admin for Standby {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        Box::pin(self.answer(request))
    }
}

impl Standby {
    async fn answer(&self, request: Request) -> Reply<Response> {
        let (site, config) = (&self.site, &self.config);
        Ok(match request {
            Request::GetStandby(_) => Response::GetStandby(self.status()),
            Request::Promote(request) => {
                self.require_protection()?;
                Response::Promote(self.promote(request).await?)
            }
            Request::Switchover(request) => {
                self.require_protection()?;
                let mut report = site.switchover(request).await?;
                report.notes.extend(self.lost_history());
                Response::Switchover(report)
            }
            Request::StandbyStep(request) => {
                self.require_protection()?;
                Response::StandbyStep(site.answer(request.step).await?)
            }
            Request::Rejoin(_) => Response::Rejoin(ChangeReport {
                outcome: ChangeOutcome::Unchanged,
                ..ChangeReport::default()
            }),
            Request::GetBroker(_) => Response::GetBroker(self.report().await),
            Request::GetPartitions(_) => {
                let partitions = self.data.partitions().into_iter();
                Response::GetPartitions(partitions.map(|id| (id, self.partition(id))).collect())
            }
            Request::GetCluster(_) => Response::GetCluster(config.cluster.layout().describe()),
            Request::GetClusterState(_) => Response::GetClusterState(ClusterState {
                layout: Layout::clone(&config.cluster.layout()),
                ..ClusterState::default()
            }),
            Request::ChangeCluster(_) => return Err(RequestError::Conflict(UNCHANGED.to_owned())),
            Request::GetClock(_) => Response::GetClock(now_ms() as i64),
            Request::GetPurgeStatus(_) => Response::GetPurgeStatus(None),
            Request::ListPrevious(_) => Response::ListPrevious(Vec::new()),
            request => self.answer_from_store(request).await?,
        })
    }

    /// Adds what becomes of users and rights to a promotion.
    async fn promote(&self, request: Promote) -> Reply<ChangeReport> {
        let is_protected = self.data.follows_identity();
        let keeps = is_protected && !request.restore_identity;
        let unknown = match (keeps, request.without_store) {
            (false, _) => None,
            (true, false) => self.data.refresh_identity().await.err(),
            (true, true) => (!self.data.knows_identity())
                .then(|| "the newest users and rights are not known".to_owned()),
        };
        if let Some(reason) = unknown {
            // A lost store or quorum is the more useful reason.
            self.site
                .promote(Promote {
                    dry_run: true,
                    ..request
                })
                .await?;
            return Err(RequestError::Conflict(format!(
                "This site stays a standby: {reason}. Try again, or accept those of the restore point with --restore-identity"
            )));
        }
        let goes_back = !keeps && (is_protected || matches!(request.to, Some(PromoteTo::At(_))));
        let fork = self
            .follower
            .recorded()
            .and_then(|it| skep_recovery::standby::follow::open_fork(&it.history));
        let mut report = self.site.promote(request).await?;
        let notes = [
            (keeps, KEPT),
            (goes_back, RESTORED),
            (is_protected, UNARCHIVED),
        ];
        let notes = notes.into_iter().filter(|(applies, _)| *applies);
        report.notes.extend(notes.map(|(_, note)| note.to_owned()));
        report.notes.extend(self.data.identity_problem());
        report.notes.extend(fork);
        report.notes.extend(self.lost_history());
        Ok(report)
    }

    /// The primary may still have what these indexes lack, and a role change gives that up.
    fn lost_history(&self) -> Vec<String> {
        let usage = self.usage();
        let causes = usage.iter().filter_map(loss);
        causes.map(|cause| format!("{cause}. {RELOAD}")).collect()
    }

    async fn answer_from_store(&self, request: Request) -> Reply<Response> {
        let (store, count, now) = (&**self.store()?, self.config.partitions_count(), now_ms());
        let search = Search {
            partition_count: count,
            state_version_max: Bookkeeping::VERSION,
            now_ms: now,
            retry: RetryPolicy::never(),
        };
        let failed = |error: BackupError| RequestError::Failed(error.to_string());
        Ok(match request {
            Request::GetBackup(request) => {
                let status = read_status(store, request.id, count, now, &search.retry);
                Response::GetBackup(backup(status.await.map_err(failed)?))
            }
            Request::ListBackups(request) => {
                let listed = BackupStatus::list(&request.prefix, store, count, now, &search.retry);
                let (mut all, _) = listed.await.map_err(failed)?;
                all.retain(|status| !status.backup_id.is_base());
                Response::ListBackups(all.into_iter().map(backup).collect())
            }
            Request::ListAllBackups(_) => {
                let listed = BackupStatus::list("", store, count, now, &search.retry);
                let (all, _) = listed.await.map_err(failed)?;
                Response::ListAllBackups(all.into_iter().map(backup).collect())
            }
            Request::GetBackupHistory(request) => {
                let since = request
                    .since_ms
                    .unwrap_or(now.saturating_sub(Overview::DEFAULT_PERIOD_MS));
                let mut planner = Planner::open(store, search).await.map_err(refused)?;
                Response::GetBackupHistory(planner.overview(since).await.map_err(refused)?)
            }
            Request::PreviewRestore(request) => {
                let previewed = preview(store, search, request.selection).await;
                Response::PreviewRestore(previewed.map_err(refused)?)
            }
            _ => return Err(RequestError::Conflict(REFUSAL.to_owned())),
        })
    }

    /// The read-only backup store, if clients may read from it here.
    pub fn store(&self) -> Reply<&BlobRef> {
        self.require_protection().map(|()| &self.store)
    }

    fn require_protection(&self) -> Reply<()> {
        self.reads
            .exposure()
            .map_or(Ok(()), |reason| Err(RequestError::Conflict(reason)))
    }

    fn status(&self) -> StandbyStatus {
        let status = self.follower.status();
        let verified = &status.verifications;
        let following = Following {
            data_until_ms: status.data_until_ms(),
            lag_ms: status.lag_ms(now_ms()),
            delay_ms: self.config.standby.delay.as_millis() as u64,
            loading_backup_id: status.loading,
            verification: Verification {
                matched: verified.matched,
                mismatched: verified.mismatched,
                skipped: verified.skipped,
                last_backup_id: verified.last_match.map(|(id, _)| id),
                last_matched_ms: verified.last_match.map(|(_, time)| time),
                mismatch: verified.mismatch.clone().map(|(_, how)| how),
            },
        };
        let recorded = self.follower.recorded();
        let lease_ms = recorded.and_then(|it| Some(it.history.current()?.lease_ms));
        StandbyStatus {
            broker_id: self.config.node_id,
            role: SiteRole::Standby,
            active: false,
            timeline: status.timeline,
            lease_ms: lease_ms.filter(|lease| *lease > 0),
            following: Some(following),
            change: self.site.change(),
            problems: [self.problems(), self.lost_history()].concat(),
        }
    }

    async fn report(&self) -> BrokerReport {
        let directory = self.config.data.directory.clone();
        let space = tokio::task::spawn_blocking(move || space(&directory).ok());
        let space = space.await.unwrap_or_default();
        let partitions = self.data.partitions();
        let indexes = partitions.iter().map(|id| self.data.index(*id));
        let replicas = partitions.iter().map(|id| ReplicaReport {
            partition_id: *id,
            refusal: Some("This cluster is a standby".to_owned()),
            applied_position: self.data.position(*id),
            indexed_position: self.data.index(*id).map(|index| index.indexed().0),
            ..ReplicaReport::default()
        });
        BrokerReport {
            release: skep_system::VERSION.to_owned(),
            started_at_ms: self.started_at_ms,
            disk_free_bytes: space.map(|space| space.free),
            disk_bytes: space.map(|space| space.total),
            index_bytes: indexes
                .map(|index| Some(index?.statistics().disk_bytes))
                .sum(),
            history_since_ms: self.usage().iter().filter_map(|it| it.oldest_end).min(),
            replicas: replicas.collect(),
            ..BrokerReport::default()
        }
    }

    fn partition(&self, id: u32) -> PartitionReport {
        PartitionReport {
            role: "FOLLOWER".to_owned(),
            processed_position: self.data.position(id),
            stream_processor_phase: "REPLAY".to_owned(),
            epoch: None,
            waiting: 0,
            unflushed_bytes: 0,
            exporter_phase: "CLOSED".to_owned(),
            exported_position: None,
            exporter_failure: None,
            failure: None,
        }
    }
}
