//! Answers what can be restored from a store, and from which objects: fetches the facts that the
//! rules ask for.

pub(super) mod follow;
pub(super) mod fork;

use std::collections::BTreeMap;

use skep_admin::Overview;
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::history::note::{Note, Omission};
use crate::history::plan::{Checkpoint, Choice, Facts, Need, Refusal, Route, Target, Wanted};
use crate::history::protection::{Expiry, Rules};
use crate::history::record::Recorded;
use crate::history::timeline::Origin;
use crate::ids::BackupId;
use crate::journal::growth::empty_manifest;
use crate::journal::misdated::misdated_cut;
use crate::journal::moment::{JournalGap, Moment, shown, timeline_of};
use crate::journal::survey::{Surveyor, Until};
use crate::limits::PARTITIONS_MAX;
use crate::restore::check::verify_state;
use crate::restore::partition::{RestorableBackup, find_restorable};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// What a restore point has to suit, and how to look for it.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// Number of partitions of the cluster.
    pub partition_count: u32,
    /// The latest version of tables and values that this broker reads.
    pub state_version_max: u32,
    /// The time, in epoch milliseconds. It only tells failed uploads from running ones.
    pub now_ms: u64,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
}

impl Search {
    /// For callers that restore nothing, so that every backup suits.
    pub const fn any(now_ms: u64, retry: RetryPolicy) -> Search {
        Search {
            partition_count: PARTITIONS_MAX,
            state_version_max: u32::MAX,
            now_ms,
            retry,
        }
    }
}

/// What a restore would do.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The restore point and its objects.
    pub moment: Moment,
    /// The timeline that names the restore point together with its time.
    pub timeline: u32,
    /// The work in the store that it leaves out.
    pub notes: Vec<Note>,
}

/// How far a log can be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// The base backup of the newest restore point.
    pub base: BackupId,
    /// When that backup began, in epoch milliseconds.
    pub base_ms: u64,
    /// The time of the restore point.
    pub time_ms: u64,
    /// Whether the restore point is the base backup itself.
    pub is_base: bool,
    /// The time of the oldest work or cut that some partitions have archived after the restore point.
    pub partial_since_ms: Option<u64>,
    /// Why nothing later can be restored.
    pub gap: Option<JournalGap>,
    /// For each partition that the archive counts, the first log index that cannot be reached from
    /// the base. Empty if the archive of this log cannot continue the base.
    pub reached: Vec<u64>,
}

/// A view of a store at one time.
#[derive(Debug)]
pub struct Planner<'a> {
    store: &'a dyn BlobStore,
    search: Search,
    facts: Facts,
    backups: BTreeMap<BackupId, RestorableBackup>,
    rechecks: bool,
    grows: bool,
}

impl<'a> Planner<'a> {
    /// Reads the history and the list of backups.
    pub async fn open(
        store: &'a dyn BlobStore,
        search: Search,
    ) -> Result<Planner<'a>, RestoreError> {
        let recorded = Recorded::read(store, search.now_ms, &search.retry).await?;
        Ok(Planner::new(store, recorded, search))
    }

    /// For a history that has been read.
    pub fn new(store: &'a dyn BlobStore, recorded: Recorded, search: Search) -> Planner<'a> {
        Planner {
            store,
            search,
            facts: Facts {
                recorded,
                checkpoints: BTreeMap::new(),
                surveys: BTreeMap::new(),
            },
            backups: BTreeMap::new(),
            rechecks: false,
            grows: false,
        }
    }

    /// Reads a backup that is recorded as damaged before it is rejected: its objects may have been
    /// put back since.
    #[must_use]
    pub fn rechecking(self) -> Planner<'a> {
        Planner {
            rechecks: true,
            ..self
        }
    }

    /// The store.
    pub fn store(&self) -> &'a dyn BlobStore {
        self.store
    }

    /// The history and the backups.
    pub fn recorded(&self) -> &Recorded {
        &self.facts.recorded
    }

    /// The newest completed backup that the current state descends from.
    pub fn latest_backup(&self) -> Option<BackupId> {
        self.facts.latest().map(|base| base.id)
    }

    /// Whether an earlier question has found that this backup cannot be restored.
    pub fn is_unusable(&self, id: BackupId) -> bool {
        matches!(self.facts.checkpoints.get(&id), Some(Err(_)))
    }

    /// Plans a restore. Fails if the target is ambiguous, or lies behind known damage.
    pub async fn plan(&mut self, target: Target) -> Result<Plan, RestoreError> {
        Box::pin(self.check_fork(target)).await?;
        let Choice {
            timeline,
            route,
            mut notes,
            objection,
        } = self.choose(target).await?;
        if let Some(objection) = objection {
            return Err(objection);
        }
        if let Some(cut) = self.misdated(&route).await? {
            let reason = format!(
                "from before that time is dated up to {}, because a broker's clock was ahead",
                shown(cut)
            );
            let [earlier, later] =
                [route.time_ms, cut].map(|to| format!("--timeline={timeline} --to={}", shown(to)));
            if target.timeline.is_none() {
                let (reason, candidates) = (format!("work {reason}"), vec![earlier, later]);
                return Err(RestoreError::Ambiguous { reason, candidates });
            }
            notes.push(
                Omission::ArchiveTail.note(format!("Work {reason}. To include it, use {later}")),
            );
        }
        if let Some(leg) = route
            .examined
            .as_ref()
            .filter(|leg| leg.until == Until::END && route.gap.is_none())
        {
            let records = self
                .surveyor()
                .records_left(&self.facts.surveys[leg])
                .await?;
            notes.extend((records > 0).then(|| {
                Omission::ArchiveTail.note(format!("{records} archived records follow this restore point. They are not restored, because not all partitions have archived a cut after them. When the cluster runs, 'skep standby diverged --timeline {timeline}' lists their work and the command that brings it back"))
            }));
        }
        Ok(Plan {
            moment: self.moment(route)?,
            timeline,
            notes,
        })
    }

    /// The time of a later restore point that is nevertheless from before the wanted time.
    async fn misdated(&self, route: &Route) -> Result<Option<u64>, RestoreError> {
        let Some(leg) = &route.examined else {
            return Ok(None);
        };
        let (Until::Time(time), Some(part)) = (leg.until, self.facts.surveys[leg].first_part())
        else {
            return Ok(None);
        };
        let retry = &self.search.retry;
        let found = retry.run(|| misdated_cut(self.store, part, time)).await;
        Ok(found
            .map_err(BackupError::from)?
            .map(|cut| cut.0.unsigned_abs()))
    }

    /// Plans the restore of a backup alone.
    pub async fn plan_backup(&mut self, id: BackupId) -> Result<Plan, RestoreError> {
        let base = self.read_backup(id).await?;
        base.check(self.search.partition_count, self.search.state_version_max)?;
        let overview = self.overview(u64::MAX).await?;
        let listed = overview.backups.iter().find(|one| one.backup_id == id);
        let moment = Moment::of(base);
        // Trouble with other objects must not prevent the restore of an intact backup.
        let purge = self.solve(&|facts| facts.purge_before(id)).await;
        let mut notes = Vec::from_iter(purge.unwrap_or_else(|error| {
            Some(Omission::Purge.note(format!("All data was purged before backup {id}. Earlier restore points cannot be read: {error}")))
        }));
        if let Ok(Choice {
            timeline, route, ..
        }) = self.choose(Wanted::Newest.into()).await
            && (route.base != id || route.cut.is_some())
        {
            notes.push(Omission::Timeline(timeline).note(format!(
                "Backup {id} is not the newest restore point. That is --timeline={timeline} --to={}",
                shown(route.time_ms)
            )));
        }
        Ok(Plan {
            moment,
            timeline: listed.map_or(0, |one| one.timeline),
            notes,
        })
    }

    /// The newest restore point, even if a restore would ask the operator first.
    pub async fn newest(&mut self) -> Result<Plan, RestoreError> {
        let Choice {
            timeline,
            route,
            notes,
            ..
        } = self.choose(Wanted::Newest.into()).await?;
        Ok(Plan {
            moment: self.moment(route)?,
            timeline,
            notes,
        })
    }

    /// The restore point of a target, by the rules of [`find_moment`].
    pub async fn find(&mut self, target: Target) -> Result<Moment, RestoreError> {
        let choice = self.choose(target).await?;
        self.moment(choice.route)
    }

    /// The restore point at which a timeline began; `None` if the store does not have it.
    pub async fn branch_moment(&mut self, origin: &Origin) -> Result<Option<Moment>, RestoreError> {
        let route = self.solve(&|facts| facts.at_origin(origin, 0)).await?;
        route.map(|route| self.moment(route)).transpose()
    }

    /// The newest restore point of a log, by way of the restore with which that log began.
    pub async fn through_origin(&mut self, log: &str) -> Result<Option<Moment>, RestoreError> {
        let route = self
            .solve(&|facts| facts.after_origin(log, Until::END, 0))
            .await?;
        route.map(|route| self.moment(route)).transpose()
    }

    /// How far a log can be restored; `None` if it has no restore point.
    pub async fn coverage(&mut self, log: &str) -> Result<Option<Coverage>, RestoreError> {
        let Some(tip) = self.solve(&|facts| facts.tip(log)).await? else {
            return Ok(None);
        };
        let leg = tip.examined.filter(|leg| leg.log == log);
        let survey = leg.map(|leg| &self.facts.surveys[&leg]);
        let mut partial_since_ms = Some(tip.newest_ms).filter(|newest| *newest > tip.time_ms);
        if let (Some(survey), Some(since)) = (survey, &mut partial_since_ms) {
            let first = self
                .surveyor()
                .first_change_after(survey, tip.time_ms)
                .await?;
            *since = first.unwrap_or(*since);
        }
        Ok(Some(Coverage {
            base: tip.base,
            base_ms: self.backups[&tip.base].cluster.created_at_ms,
            time_ms: tip.time_ms,
            is_base: tip.cut.is_none(),
            partial_since_ms,
            gap: tip.gap,
            reached: survey.map_or_else(Vec::new, |survey| survey.reached()),
        }))
    }

    /// Which backups can be deleted. `rules` returns those of the given ones that no rule keeps.
    pub async fn expiry(&mut self, rules: &Rules<'_>) -> Result<Expiry, RestoreError> {
        self.solve(&|facts| facts.expiry(rules)).await
    }

    /// Describes the history. The archive is examined from `since_ms` on; not at all for `u64::MAX`.
    pub async fn overview(&mut self, since_ms: u64) -> Result<Overview, RestoreError> {
        let mut overview = self.solve(&|facts| facts.overview(since_ms)).await?;
        if since_ms < u64::MAX {
            overview.fork = Box::pin(self.branches()).await?;
        }
        Ok(overview)
    }

    async fn choose(&mut self, target: Target) -> Result<Choice, RestoreError> {
        match self.solve(&|facts| facts.choose(target)).await? {
            Ok(choice) => Ok(choice),
            Err(Refusal::Other(error)) => Err(error),
            Err(Refusal::Base(backup)) => {
                self.read_backup(backup).await?;
                Err(RestoreError::InProgress { backup })
            }
        }
    }

    async fn solve<T>(
        &mut self,
        rule: &(dyn Fn(&Facts) -> Result<T, Need> + Sync),
    ) -> Result<T, RestoreError> {
        loop {
            let need = match rule(&self.facts) {
                Ok(answer) => return Ok(answer),
                Err(need) => need,
            };
            Box::pin(self.fetch(need)).await?;
        }
    }

    async fn fetch(&mut self, need: Need) -> Result<(), RestoreError> {
        let is_new = match need {
            Need::Manifests(id) => {
                let checkpoint = match self.read_backup(id).await {
                    Ok(backup) => {
                        let checkpoint = Checkpoint {
                            time_ms: backup.time_ms(),
                            partitions: backup.cluster.partition_count,
                            indexes: (backup.partitions.iter())
                                .filter_map(|one| Some(one.log.as_ref()?.index))
                                .collect(),
                            log: timeline_of(&backup).map(str::to_owned),
                        };
                        self.backups.insert(id, backup);
                        Ok(checkpoint)
                    }
                    Err(error) if is_of_one_backup(&error) => Err(error.to_string()),
                    Err(error) => return Err(error),
                };
                self.facts.checkpoints.insert(id, checkpoint).is_none()
            }
            Need::Archive(leg) => {
                let (surveyor, base) = (self.surveyor(), &self.backups[&leg.base]);
                let survey = surveyor
                    .survey((base, leg.partitions), &leg.log, leg.start, leg.until)
                    .await?;
                self.facts.surveys.insert(leg, survey).is_none()
            }
        };
        assert!(is_new, "a rule asks for each fact once");
        Ok(())
    }

    async fn read_backup(&self, id: BackupId) -> Result<RestorableBackup, RestoreError> {
        let Search { now_ms, retry, .. } = &self.search;
        let backup =
            find_restorable(self.store, id, PARTITIONS_MAX, u32::MAX, *now_ms, retry).await?;
        if self
            .recorded()
            .bases
            .get(id)
            .is_some_and(|base| base.damaged)
        {
            if !self.rechecks {
                return Err(RestoreError::KnownDamaged { backup: id });
            }
            verify_state(self.store, &backup.partitions, retry).await?;
        }
        Ok(backup)
    }

    fn surveyor(&self) -> Surveyor<'_> {
        Surveyor {
            store: self.store,
            retry: &self.search.retry,
        }
    }

    fn moment(&self, route: Route) -> Result<Moment, RestoreError> {
        self.moment_within(route, self.search.partition_count)
    }

    fn moment_within(&self, route: Route, expected: u32) -> Result<Moment, RestoreError> {
        let (base, found) = (&self.backups[&route.base], route.partitions);
        if found > expected {
            return Err(RestoreError::PartitionCount { expected, found });
        }
        base.check(expected, self.search.state_version_max)?;
        let grown = base.cluster.partition_count + 1..=found;
        let grown = grown.map(|partition| empty_manifest(&base.partitions[0], partition));
        let stretches = route
            .legs
            .iter()
            .filter_map(|leg| self.facts.surveys[leg].stretch.clone());
        let log = route.legs.last().map(|leg| leg.log.as_str());
        Ok(Moment {
            base: base.clone(),
            cut: route.cut,
            timeline: log.or(timeline_of(base)).map(str::to_owned),
            time_ms: route.time_ms,
            newest_ms: route.newest_ms,
            stretches: stretches.collect(),
            grown: grown.collect(),
            gap: route.gap,
        })
    }
}

/// The last state at or before a time, for callers that only read it. Unlike a restore, this takes
/// the later of two candidates, and stops before a gap or damage, which the result names.
pub async fn find_moment(
    store: &dyn BlobStore,
    wanted: Wanted,
    search: &Search,
) -> Result<Moment, RestoreError> {
    let mut planner = Planner::open(store, *search).await?;
    planner.find(wanted.into()).await
}

/// Whether another backup may be of use nevertheless.
const fn is_of_one_backup(error: &RestoreError) -> bool {
    matches!(
        error,
        RestoreError::ManifestDamaged { .. }
            | RestoreError::ChunkDamaged { .. }
            | RestoreError::KnownDamaged { .. }
            | RestoreError::NotFound { .. }
            | RestoreError::Incomplete { .. }
            | RestoreError::InProgress { .. }
            | RestoreError::Failed { .. }
    )
}
