//! The changes of a cluster as one list: those of the layout and of exporters, and purges.
//!
//! Scripts poll until `lastChange` is completed and its id has reached theirs. Zeebe runs one change
//! at a time; here the three kinds overlap, and purges count from 1 while the other ids are times.
//!
//! **Invariant**: `lastChange` never lets a running change seem completed, nor a cancelled one until
//! another change has ended after it.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use serde_json::json;
use skep_admin::exporters::Directives;
use skep_admin::scaling::{ClusterState, FinishedChange};
use skep_admin::{Admin, GetPurgeStatus, PurgeStatus, RequestError, timestamp};

use crate::cluster::{directives, state};
use crate::responses::ok;
use crate::views::{ChangeStatus, ChangeView, StepView, StepsView};

/// `GET /actuator/cluster/changes`.
pub async fn list(State(admin): State<Arc<dyn Admin>>) -> Response {
    let listed = async {
        let changes = Changes {
            state: &state(&*admin).await?,
            directives: &directives(&*admin).await,
            purges: admin.call(GetPurgeStatus {}).await?.unwrap_or_default(),
        };
        Ok(json!({"changes": changes.recent()}))
    };
    ok(listed.await)
}

/// `GET /actuator/cluster/changes/{id}`.
pub async fn show(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    let found = async {
        let unknown = || RequestError::NotFound(format!("There is no change with the id {id}"));
        let id = id.parse().map_err(|_| unknown())?;
        let mut changes = Changes {
            state: &state(&*admin).await?,
            directives: &directives(&*admin).await,
            purges: PurgeStatus::default(),
        };
        // Only purges are unknown while a partition has no leader.
        if changes.find(id).is_none() {
            changes.purges = admin.call(GetPurgeStatus {}).await?.unwrap_or_default();
        }
        changes.find(id).ok_or_else(unknown)
    };
    ok(found.await)
}

/// What a broker knows about changes.
pub struct Changes<'a> {
    pub state: &'a ClusterState,
    pub directives: &'a Directives,
    pub purges: PurgeStatus,
}

/// A change that has ended, with the times by which it is ordered.
struct Ended {
    change: ChangeView,
    started_at_ms: u64,
    ended_at_ms: u64,
}

impl Changes<'_> {
    /// The running changes, that of the layout first.
    pub fn running(&self) -> impl Iterator<Item = ChangeView> {
        let of_layout = self.state.pending.as_ref().map(|change| {
            let steps = change.operations.iter().map(StepView::from);
            ChangeView {
                id: change.id,
                status: ChangeStatus::InProgress,
                started_at: timestamp(Some(change.started_at_ms)),
                completed_at: None,
                steps: Some(StepsView {
                    completed: steps.clone().take(change.completed).collect(),
                    pending: steps.skip(change.completed).collect(),
                    progress: self.state.progress.clone(),
                    cancelling: change.is_cancelled,
                }),
            }
        });
        let purge = self.purge(self.purges.latest);
        let purge = purge.filter(|it| it.status == ChangeStatus::InProgress);
        of_layout.into_iter().chain(purge)
    }

    /// The `lastChange`.
    pub fn last(&self) -> Option<ChangeView> {
        let lowest_running = self.running().map(|change| change.id).min();
        let mut ended = self.ended();
        ended.retain(|it| lowest_running.is_none_or(|running| it.change.id < running));
        let last = ended
            .iter()
            .max_by_key(|it| (it.ended_at_ms, it.change.id))?;
        // A change that began and ended during the last one has the higher id, which serves both.
        let during = ended.iter().filter(|it| {
            it.started_at_ms >= last.started_at_ms
                && [it, &last].map(|it| it.change.status) == [ChangeStatus::Completed; 2]
        });
        let highest = during.max_by_key(|it| it.change.id).unwrap_or(last);
        Some(highest.change.clone())
    }

    /// The layout's finished changes, the last change of any kind, and the running ones.
    fn recent(&self) -> Vec<ChangeView> {
        let mut all = Vec::from_iter(self.state.finished.iter().map(finished));
        let last = self.last().filter(|last| !all.contains(last));
        all.extend(last.into_iter().chain(self.running()));
        all
    }

    fn find(&self, id: u64) -> Option<ChangeView> {
        let ended = self.ended().into_iter().map(|it| it.change);
        let mut all = self.running().chain(ended);
        all.find(|change| change.id == id)
            .or_else(|| self.purge(id))
    }

    fn ended(&self) -> Vec<Ended> {
        let mut ended = Vec::new();
        let mut ended_at_ms = 0;
        for change in &self.state.finished {
            // The times come from the clocks of different brokers, but the order is certain.
            ended_at_ms = ended_at_ms.max(change.completed_at_ms).max(change.id);
            ended.push(Ended {
                change: finished(change),
                started_at_ms: change.id,
                ended_at_ms,
            });
        }
        let instant = |change, at_ms| Ended {
            change,
            started_at_ms: at_ms,
            ended_at_ms: at_ms,
        };
        // The id of an exporter's change is its time.
        let exporters = self.directives.values();
        let ids = exporters.flat_map(|one| [one.change_id, one.last_change_id()]);
        ended.extend(ids.filter(|id| *id > 0).map(|id| {
            let change = FinishedChange {
                id,
                is_cancelled: false,
                started_at_ms: id,
                completed_at_ms: id,
            };
            instant(finished(&change), id)
        }));
        let purge = self.purge(self.purges.completed);
        ended.extend(purge.map(|change| instant(change, self.purged_at_ms())));
        ended
    }

    fn purge(&self, id: u64) -> Option<ChangeView> {
        (1..=self.purges.latest).contains(&id).then(|| ChangeView {
            id,
            status: match id <= self.purges.completed {
                true => ChangeStatus::Completed,
                false => ChangeStatus::InProgress,
            },
            started_at: timestamp((id == self.purges.latest).then(|| self.purged_at_ms())),
            ..ChangeView::default()
        })
    }

    fn purged_at_ms(&self) -> u64 {
        u64::try_from(self.purges.started_at_ms).unwrap_or(0)
    }
}

fn finished(change: &FinishedChange) -> ChangeView {
    ChangeView {
        id: change.id,
        status: match change.is_cancelled {
            true => ChangeStatus::Cancelled,
            false => ChangeStatus::Completed,
        },
        started_at: timestamp(Some(change.started_at_ms)),
        completed_at: timestamp(Some(change.completed_at_ms)),
        steps: None,
    }
}
