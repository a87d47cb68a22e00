//! How a broker finds its cluster's timeline in a backup store, or begins one.
//!
//! Brokers are restored one by one, so a restore cannot know whether it repeats an earlier one or
//! completes it. The running brokers decide: if one of them belongs to the current timeline, all
//! do. Otherwise a quorum begins a new one and records its members' tokens, so that every later
//! quorum finds one of them.
//!
//! A cluster may succeed the owner if it was restored from the owner's backups, or if it has no data
//! and runs in the owner's place. It must acquire the writer session first, which a running owner
//! prevents. Otherwise only an operator can give it the store.

use std::fmt::Debug;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::WriterStatus;
use skep_backup::history::{
    Cause, History, Origin, Planner, Recorded, Rollback, Search, Timeline, other_part,
};
use skep_backup::testkit::Bug;
use skep_backup::{BackupError, BackupState, RetryPolicy, StoreOwner, read_backup};
use skep_blob::{BlobError, BlobStore};
use skep_protocol::quorum;
use tokio::time::sleep;
use tracing::info;

/// Pause between two questions to the other brokers.
const QUESTION_PAUSE: Duration = Duration::from_millis(200);
/// How often the history is read again after another broker has changed it first.
const ATTEMPTS: u32 = 8;
/// Follows the token in the answer of a restored broker.
pub(super) const RESTORED: &str = "+restored";

/// The other brokers of the cluster.
pub trait Peers: Debug + Send + Sync {
    /// For each one that answers, the key of its log, or its token if it has no key yet.
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>>;

    /// For each one that answers, its status; `None` if its release has no writer sessions.
    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>> {
        Box::pin(async { Vec::new() })
    }

    /// The ids of those that are connected.
    fn connected(&self) -> Vec<u32> {
        Vec::new()
    }
}

/// Keeps a successor from displacing a running owner.
pub(super) trait Gate: Sync {
    /// Waits for the decision. Returns false if the store has got another owner meanwhile.
    fn admit<'a>(
        &'a self,
        claim: &'a Claim<'a>,
        owner: &'a StoreOwner,
    ) -> BoxFuture<'a, Result<bool, ClaimError>>;
}

/// The restore that a broker's data comes from.
#[derive(Clone, Debug)]
pub(super) struct Restored {
    /// The name of the cluster that took the backup.
    pub cluster: String,
    pub incarnation: String,
    pub origin: Origin,
}

/// Why a broker cannot use a store.
#[derive(Debug, thiserror::Error)]
pub(super) enum ClaimError {
    #[error("it belongs to another cluster")]
    Foreign(StoreOwner),
    /// Has the key of the cluster's log, and the timeline in which that began.
    #[error(
        "a standby has replaced this cluster, which can only return as a standby: see 'skep standby status'"
    )]
    Superseded(Settled),
    #[error("{}", other_part::ADVICE)]
    SupersededInOtherPart,
    #[error("the cluster has not begun its timeline yet: that needs a quorum of its brokers")]
    Undecided,
    #[error(
        "this cluster is a copy of another cluster, which was running and owns the backup store. It does not use the store or the exporters' databases, and is not the active site. For a test, start it with 'skep broker --drill'. To replace the other cluster, stop that and send POST /actuator/backupStore/takeOver to this one"
    )]
    Isolated,
    #[error(transparent)]
    Store(#[from] BackupError),
}

impl From<BlobError> for ClaimError {
    fn from(error: BlobError) -> ClaimError {
        ClaimError::Store(error.into())
    }
}

/// The owner that a broker belongs to, and the timeline in which its log began.
pub(super) type Settled = (StoreOwner, u32);

/// A broker that wants to use a store.
pub(super) struct Claim<'a> {
    pub store: &'a dyn BlobStore,
    pub peers: Option<&'a dyn Peers>,
    pub gate: Option<&'a dyn Gate>,
    /// Whether an operator has ordered it, so that a running owner is displaced.
    pub is_forced: bool,
    /// The key that the log has if a member of the broker's session has begun a timeline.
    pub branch_key: Option<String>,
    pub cluster: &'a str,
    pub cluster_size: u32,
    pub place: &'a str,
    /// Whether no other cluster can run in the same place at the same time.
    pub is_place_unique: bool,
    /// The key of its log, if it has one.
    pub key: Option<String>,
    /// Whether that log began with a promotion without the store.
    pub is_unrecorded: bool,
    pub token: String,
    pub is_first_run: bool,
    pub restored: Option<&'a Restored>,
    /// Where the log branches off, if the data is an older copy.
    pub rollback: Option<Rollback>,
    /// The in-place restore whose identity the data directory keeps.
    pub kept_identity: Option<String>,
    pub now_ms: u64,
}

impl Claim<'_> {
    /// Joins or begins a timeline, and asks the other brokers up to `questions` times. `None` if the
    /// store has no owner and accepts no writes: a full one can still be read and emptied.
    pub async fn settle(&self, questions: u32) -> Result<Option<Settled>, ClaimError> {
        for _ in 0..ATTEMPTS {
            let recorded = Recorded::read(self.store, self.now_ms, &RetryPolicy::never()).await?;
            self.check_unfenced(&recorded).await?;
            if let Some(cause) = self.right_to_begin(&recorded).await? {
                match self.begin(&recorded, cause, Vec::new()).await? {
                    None => continue,
                    begun => return Ok(begun),
                }
            }
            let Some((owner, current)) = recorded.owner.as_ref().zip(recorded.history.current())
            else {
                self.check_unowned(&recorded).await?;
                match self.begin(&recorded, Cause::TakeOver, Vec::new()).await {
                    Ok(None) => continue,
                    Err(error) if !error.is_transient() => return Ok(None),
                    begun => return Ok(begun?),
                }
            };
            let may_succeed = self.may_succeed(owner);
            let Some(answers) = self.ask(current, may_succeed, questions).await else {
                let completed = recorded
                    .complete_origin(self.store, &RetryPolicy::never())
                    .await;
                return match completed {
                    Err(error) if error.is_transient() => Err(error.into()),
                    // A full store can still be read and emptied.
                    _ => Ok(Some(settled(&recorded, owner.clone()))),
                };
            };
            self.check_successor(&recorded, &answers)?;
            // A broker with a key knows which log the cluster continues.
            if !may_succeed || known_log(&recorded, &answers).is_some() {
                return Err(ClaimError::Foreign(owner.clone()));
            }
            // Only a restored broker knows the branch point.
            let defers =
                self.restored.is_none() && answers.iter().any(|one| one.ends_with(RESTORED));
            if defers || !self.is_quorum(&answers) {
                break;
            }
            if let Some(gate) = self.gate
                && !gate.admit(self, owner).await?
            {
                continue;
            }
            if let Some(begun) = self.begin(&recorded, Cause::EmptyStart, answers).await? {
                return Ok(Some(begun));
            }
        }
        Err(ClaimError::Undecided)
    }

    /// Makes this cluster the owner, whichever cluster owns the store now.
    pub async fn take_over(mut self, cause: Cause) -> Result<Settled, ClaimError> {
        for _ in 0..ATTEMPTS {
            let recorded = Recorded::read(self.store, self.now_ms, &RetryPolicy::never()).await?;
            // The request is about the cluster, whose new timeline this broker may not have joined yet.
            if self.key.is_none() || cause == Cause::TakeOver && self.rollback.is_none() {
                self.key = self.cluster_log(&recorded).await;
            }
            self.check_unfenced(&recorded).await?;
            if let Some(owner) = recorded
                .owner
                .as_ref()
                .filter(|owner| owner.key == self.log())
            {
                return Ok(settled(&recorded, owner.clone()));
            }
            if let Some(begun) = self.begin(&recorded, cause, Vec::new()).await? {
                return Ok(begun);
            }
        }
        Err(ClaimError::Undecided)
    }

    /// The log that this broker's cluster has already, if any. A broker that has just begun the
    /// current timeline may still answer with its token.
    async fn cluster_log(&self, recorded: &Recorded) -> Option<String> {
        let answers = match self.peers {
            Some(peers) => peers.store_keys().await,
            None => Vec::new(),
        };
        let current = recorded.history.current().map(|one| &one.log);
        [
            joined_log(&recorded.history, &self.token, &answers),
            self.branch_key.clone(),
        ]
        .into_iter()
        .flatten()
        .find(|log| Some(log) == current)
        .or_else(|| self.key.clone())
        .or_else(|| known_log(recorded, &answers).cloned())
    }

    /// Older data may begin a timeline if it is the owner's, or has replaced the owner's in the
    /// same place. A cluster that has lost the store to another must not get it back this way.
    pub async fn check_branch(
        &self,
        recorded: &Recorded,
        peers: &[WriterStatus],
    ) -> Result<(), ClaimError> {
        self.check_unfenced(recorded).await?;
        let is_own = |owner: &StoreOwner| {
            owner.key == self.log()
                || owner.place == self.place
                || peers.iter().any(|peer| peer.writer.place == owner.place)
        };
        let has_key = |key: &str| peers.iter().any(|peer| peer.evidence.log == key);
        match &recorded.owner {
            // This broker has yet to join the cluster's timeline.
            Some(owner) if owner.key != self.log() && has_key(&owner.key) => {
                Err(ClaimError::Undecided)
            }
            Some(owner) if !self.is_forced && !is_own(owner) => {
                Err(ClaimError::Foreign(owner.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Fails if a standby has replaced the cluster.
    pub async fn check_unfenced(&self, recorded: &Recorded) -> Result<(), ClaimError> {
        self.check_successor(recorded, &[])?;
        self.check_other_part().await
    }

    /// See [`Peers::writers`].
    pub async fn writers(&self) -> Vec<Option<WriterStatus>> {
        match self.peers {
            Some(peers) => peers.writers().await,
            None => Vec::new(),
        }
    }

    /// Fails if a promotion or a switchover has ended the log of this broker's cluster.
    fn check_successor(&self, recorded: &Recorded, answers: &[String]) -> Result<(), ClaimError> {
        let history = &recorded.history;
        let joined = || joined_log(history, &self.token, answers);
        match self.key.clone().or_else(joined) {
            Some(log) if history.successor_of(&log).is_some() => {
                Err(ClaimError::Superseded(settled(recorded, self.owner(&log))))
            }
            _ => Ok(()),
        }
    }

    /// The same for one that was recorded with other encryption settings.
    async fn check_other_part(&self) -> Result<(), ClaimError> {
        match &self.key {
            Some(log) if other_part::supersedes(self.store, log).await? => {
                Err(ClaimError::SupersededInOtherPart)
            }
            _ => Ok(()),
        }
    }

    /// How this cluster replaces the owner, if it was promoted and this history does not say so.
    async fn right_to_begin(&self, recorded: &Recorded) -> Result<Option<Cause>, BackupError> {
        if self.records_promotion(recorded) {
            return Ok(Some(Cause::Promotion));
        }
        let Some((owner, log)) = recorded.owner.as_ref().zip(self.key.as_ref()) else {
            return Ok(None);
        };
        let replaces = other_part::replaces(self.store, &owner.key, log).await?;
        Ok(replaces.then_some(Cause::TakeOver))
    }

    /// Whether this cluster was promoted without the store, from a log of this store. Like every
    /// promotion, the one that is recorded last wins.
    fn records_promotion(&self, recorded: &Recorded) -> bool {
        let from = self.restored.and_then(|own| own.origin.from.as_deref());
        let is_known = |log| recorded.history.first_of(log).is_some();
        self.is_unrecorded && from.is_some_and(is_known) && !is_known(self.log())
    }

    pub fn owner(&self, log: &str) -> StoreOwner {
        StoreOwner {
            cluster: self.cluster.to_owned(),
            key: log.to_owned(),
            place: self.place.to_owned(),
            revision: None,
        }
    }

    pub fn log(&self) -> &str {
        self.key.as_ref().unwrap_or(&self.token)
    }

    fn is_quorum(&self, answers: &[String]) -> bool {
        quorum::is_majority(answers.len() + 1, self.cluster_size as usize)
    }

    fn is_related(&self, cluster: &str) -> bool {
        cluster == self.cluster || self.restored.is_some_and(|from| from.cluster == cluster)
    }

    fn may_succeed(&self, owner: &StoreOwner) -> bool {
        self.key.is_none()
            && match self.restored {
                Some(_) => self.is_related(&owner.cluster),
                None => self.is_place_unique && owner.place == self.place,
            }
    }

    /// `None` if this broker or another one belongs to the timeline; otherwise the others' answers.
    async fn ask(
        &self,
        current: &Timeline,
        may_succeed: bool,
        questions: u32,
    ) -> Option<Vec<String>> {
        let belongs =
            |key: &str| key == current.log || current.members.iter().any(|one| one == key);
        // Release 6db3a4c5 used the incarnation as the key.
        let theirs = current.incarnation.as_ref().unwrap_or(&current.log);
        let is_new_restore = self.restored.is_some_and(|own| own.incarnation != *theirs);
        let has_branched = self.branch_key.as_ref() == Some(&current.log);
        if belongs(self.log()) || has_branched || Bug::TimelineReused.is_planted() {
            return None;
        }
        let mut answers = Vec::new();
        for question in 0..questions {
            if question > 0 {
                sleep(QUESTION_PAUSE).await;
            }
            if let Some(peers) = self.peers {
                answers = peers.store_keys().await;
            }
            if answers
                .iter()
                .any(|answer| belongs(answer.trim_end_matches(RESTORED)))
            {
                return None;
            }
            // Otherwise a broker that is still connecting may be the only one with data.
            let is_enough = may_succeed && is_new_restore && self.is_quorum(&answers);
            if is_enough || self.key.is_some() || answers.len() + 1 >= self.cluster_size as usize {
                break;
            }
        }
        Some(answers)
    }

    /// Release fd00b61 recorded no owner, so the name in its newest backup counts. An import has
    /// none either: a cluster with a log of its own must have been restored from it.
    async fn check_unowned(&self, recorded: &Recorded) -> Result<(), ClaimError> {
        let newest = recorded
            .backups
            .iter()
            .rfind(|one| one.state == BackupState::Completed);
        let Some(newest) = newest else {
            return Ok(());
        };
        let manifest = match read_backup(self.store, newest.backup_id, &RetryPolicy::never()).await
        {
            Ok((manifest, _)) => manifest,
            Err(error) if error.is_transient() => return Err(error.into()),
            Err(_) => return Ok(()),
        };
        let is_restored = self
            .restored
            .is_some_and(|from| from.origin.backup_id == newest.backup_id);
        let place = match (&self.key, self.restored) {
            (None, _) if !self.is_related(&line(&manifest.cluster_id)) => {
                "an unknown place".to_owned()
            }
            (Some(_), _) | (_, Some(_)) if manifest.is_import() && !is_restored => {
                format!("the imported backup {}", newest.backup_id)
            }
            _ => return Ok(()),
        };
        Err(ClaimError::Foreign(StoreOwner {
            cluster: line(&manifest.cluster_id),
            key: String::new(),
            place,
            revision: None,
        }))
    }

    /// Begins a timeline; `None` if another broker has changed the history first.
    async fn begin(
        &self,
        recorded: &Recorded,
        cause: Cause,
        mut members: Vec<String>,
    ) -> Result<Option<Settled>, BackupError> {
        let (log, retry, history) = (self.log(), RetryPolicy::never(), &recorded.history);
        let is_resumed = history.first_of(log).is_some();
        let is_first = history.all().iter().all(|one| one.log.is_empty());
        let cause = match (&self.key, self.restored) {
            _ if history.all().is_empty() => Cause::Start,
            (None, Some(_)) => Cause::Restore,
            (None, None) if self.is_first_run || !is_first => Cause::EmptyStart,
            _ if is_first => Cause::Start,
            _ => cause,
        };
        for member in &mut members {
            member.truncate(member.trim_end_matches(RESTORED).len());
        }
        members.push(self.token.clone());
        let mut timeline = Timeline {
            incarnation: self.restored.map(|from| from.incarnation.clone()),
            members,
            rollback: self.rollback.clone(),
            kept_identity: self
                .kept_identity
                .clone()
                .filter(|_| matches!(cause, Cause::Restore | Cause::Undo | Cause::Promotion)),
            legacy: is_first && !self.is_first_run,
            ..Timeline::new(cause, log, self.now_ms)
        };
        if is_resumed {
            let mut planner = Planner::new(
                self.store,
                recorded.clone(),
                Search::any(self.now_ms, retry),
            );
            // Without it, the start time separates the two timelines.
            let end = planner.coverage(log).await.ok().flatten();
            timeline.resumed_ms = end.map(|end| end.time_ms);
        } else {
            timeline.origin = self.restored.map(|from| from.origin.clone());
        }
        let owner = self.owner(log);
        let Some(begun) = recorded.begin(self.store, timeline, owner, &retry).await? else {
            return Ok(None);
        };
        info!(
            timeline = begun.history.all().len(),
            ?cause,
            "began a timeline in the backup store"
        );
        Ok(begun.owner.clone().map(|owner| settled(&begun, owner)))
    }
}

/// The most recent log whose key is among the answers of other brokers.
fn known_log<'a>(recorded: &'a Recorded, answers: &[String]) -> Option<&'a String> {
    let mut logs = recorded.history.all().iter().map(|one| &one.log);
    logs.rfind(|log| !log.is_empty() && answers.contains(log))
}

/// The log of a broker without a key: the most recent one that it or another broker has begun, or
/// whose key another broker has.
pub(super) fn joined_log(history: &History, token: &str, answers: &[String]) -> Option<String> {
    let is_ours = |key: &String| {
        key == token
            || answers
                .iter()
                .any(|one| one.trim_end_matches(RESTORED) == key)
    };
    let mut timelines = history.all().iter();
    let joined = timelines.rfind(|one| is_ours(&one.log) || one.members.iter().any(is_ours));
    joined.map(|timeline| timeline.log.clone())
}

fn settled(recorded: &Recorded, owner: StoreOwner) -> Settled {
    let first = recorded.history.first_of(&owner.key);
    (owner, first.map_or(1, |first| first.number))
}

/// A single line, whatever characters the name of a cluster or directory contains.
pub fn line(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
