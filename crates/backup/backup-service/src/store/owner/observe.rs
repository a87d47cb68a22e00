//! Reads the facts that `skep_ownership` decides on.

use std::time::Duration;

use futures::future::OptionFuture;
use skep_admin::{Ownership, Writer, WriterStatus};
use skep_backup::history::{
    Cause, Head, History, Planner, Recorded, Search, Timeline, WriterSession, other_part,
    read_owner,
};
use skep_backup::testkit::Bug;
use skep_backup::{
    BackupError, BackupState, ChunkHash, RestoreError, RetryPolicy, StoreOwner, read_backup,
};
use skep_blob::hidden_backups;
use skep_ownership::{
    BranchMark, Cluster, Comparison, Facts, Log, Membership, PeerData, Place, Presence, Request,
    Restore, Session, Verdict,
};
use skep_protocol::quorum;
use skep_system::clock::now_ms;
use tokio::time::Instant;

use super::{OwnedStore, Predecessor, line};
use crate::store::activation::timeline_name;
use crate::store::peers::StoreKey;

/// How long a quorum without a log waits for the other brokers.
const ALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The history and the owner of the store.
#[derive(Clone)]
pub(super) struct Stored {
    pub head: Head,
    pub owner: Option<StoreOwner>,
    /// The same with the backups, unless the cluster is plainly the owner.
    pub recorded: Option<Recorded>,
    /// The key in `owner.json`.
    pub stated: Option<String>,
    /// The cluster whose backups a store without an owner has, if it is another one.
    pub stranger: Option<StoreOwner>,
    /// The cause to record, if the cluster was promoted and this history does not say so.
    pub promotion: Option<Cause>,
    /// It is examined only for a new data directory.
    pub predecessor: Predecessor,
    /// The number of the owner's brokers, if it matters and is known; otherwise 0.
    owners_size: u32,
    /// Whether a restore that has no timeline yet has not considered the present history.
    is_restore_outdated: bool,
}

/// The facts, with the details that actions need.
pub(super) struct Observation {
    pub facts: Facts<String>,
    pub session: WriterSession,
    pub stored: Stored,
    pub peers: Vec<Option<WriterStatus>>,
    /// The keys or tokens of the peers, if this broker has no key.
    pub tokens: Vec<StoreKey>,
    pub ownership: Option<Ownership>,
    /// The newest open branch besides the current timeline.
    pub fork: Option<u32>,
    /// The hosts and data directories of the cluster's brokers.
    pub places: Vec<String>,
}

impl Observation {
    /// Whether the cluster's own work is an open branch. A mere copy has none in its original's fork.
    pub fn has_branch(&self) -> bool {
        let (history, cluster) = (&self.stored.head.history, &self.facts.cluster);
        let mut open = history.open_branches();
        open.any(|it| {
            Some(&it.log) == cluster.log.as_ref()
                && (history.last_of(&it.log) == Some(it) || cluster.place == Place::Same)
        })
    }
}

/// The key of a log that branches from another during a session. All members derive the same one.
pub(super) fn branch_key(log: &str, session: &WriterSession) -> String {
    let hash = ChunkHash::of(format!("{log}/{}", session.id).as_bytes());
    data_encoding::HEXLOWER.encode(&hash.as_bytes()[..16])
}

/// The logs that have one of these keys, or were begun with one of these tokens.
pub(super) fn logs_of(history: &History, names: &[StoreKey]) -> Vec<String> {
    let is_named = |key: &String| names.iter().any(|it| it.name == *key);
    let all = history.all().iter().filter(|it| !it.log.is_empty());
    all.filter(|it| is_named(&it.log) || it.members.iter().any(is_named))
        .map(|it| it.log.clone())
        .collect()
}

fn peer_data(peers: &[Option<WriterStatus>], tokens: &[StoreKey]) -> PeerData {
    if peers.iter().flatten().any(|it| !it.evidence.log.is_empty()) {
        PeerData::Log
    } else if tokens.iter().any(|it| it.is_restored) {
        PeerData::Restored
    } else {
        PeerData::Unknown
    }
}

impl Stored {
    /// An owner that has stored no layout has at least the members of its session.
    fn owners_size(&self, session: &WriterSession) -> u32 {
        match self.owners_size {
            0 => session.members.len() as u32,
            size => size,
        }
    }

    fn restore(&self) -> Restore {
        match self.is_restore_outdated {
            true => Restore::Outdated,
            false => Restore::Informed,
        }
    }

    /// The search for a successor is slow in a long history, so only the `relevant` logs have one.
    fn summary(&self, relevant: [Option<&String>; 2]) -> skep_ownership::History<String> {
        let history = &self.head.history;
        let first = history
            .all()
            .iter()
            .filter(|it| history.first_of(&it.log) == Some(it));
        let logs = first.map(|it| Log {
            id: it.log.clone(),
            mark: history
                .open_branches()
                .find(|open| open.log == it.log)
                .map_or(history.mark_of(&it.log), |open| open.mark),
            is_superseded: relevant.contains(&Some(&it.log))
                && history.successor_of(&it.log).is_some(),
            has_moved: history.before_moves(&it.log).next().is_some(),
        });
        skep_ownership::History {
            revision: self.head.revision,
            logs: logs.collect(),
            current: self.owner.as_ref().map(|it| it.key.clone()),
        }
    }

    /// Release 0.2.0 noted a rollback only in the session.
    fn fork(&self, session: &WriterSession) -> Option<u32> {
        let history = &self.head.history;
        let noted = session
            .abandoned
            .and_then(|it| history.get(it))
            .filter(|it| {
                history.mark_of(&it.log) != Some(BranchMark::Rejected)
                    && it.log != session.log
                    && history
                        .current()
                        .is_some_and(|current| current.log == session.log)
            });
        history.open_branches().last().or(noted).map(|it| it.number)
    }
}

impl OwnedStore {
    /// The content of `owner.json`; `None` also if it is damaged, since the history has a copy.
    pub(super) async fn stated_owner(&self) -> Result<Option<StoreOwner>, BackupError> {
        match read_owner(&*self.store, &RetryPolicy::never()).await {
            Err(BackupError::Damaged { .. }) => Ok(None),
            read => read,
        }
    }

    pub(super) async fn recorded(&self) -> Result<Recorded, BackupError> {
        Recorded::read(&*self.store, now_ms(), &RetryPolicy::never()).await
    }

    pub(super) async fn read_stored(&self) -> Result<Stored, BackupError> {
        let (store, retry, key) = (&*self.store, RetryPolicy::never(), self.key());
        let (owner, head) = futures::try_join!(self.stated_owner(), Head::read(store, &retry))?;
        let mut stored = Stored {
            stated: owner.as_ref().map(|it| it.key.clone()),
            head,
            owner,
            recorded: None,
            stranger: None,
            promotion: None,
            predecessor: match self.view().is_unchecked {
                true => Predecessor::Absent,
                false => Predecessor::Pending,
            },
            owners_size: 0,
            is_restore_outdated: false,
        };
        let current = stored.head.history.current().map(|it| &it.log);
        if current.is_some() && stored.stated.as_ref() == current && key.as_ref() == current {
            return Ok(stored);
        }
        let recorded = self.recorded().await?;
        (stored.head, stored.owner) = (recorded.head(), recorded.owner.clone());
        match (&recorded.owner, &key) {
            (_, Some(log)) if recorded.history.successor_of(log).is_some() => {}
            (_, Some(log)) if other_part::supersedes(store, log).await? => {
                return Err(self.error(other_part::ADVICE).into());
            }
            _ if self.is_unrecorded_promotion(&recorded.history) => {
                stored.promotion = Some(Cause::Promotion)
            }
            (Some(owner), Some(log)) if other_part::replaces(store, &owner.key, log).await? => {
                stored.promotion = Some(Cause::TakeOver);
            }
            (Some(_), None) if self.restored.is_none() => {
                stored.owners_size = recorded.owners_size(store).await?
            }
            (Some(_), None) => {
                stored.is_restore_outdated = self.is_restore_outdated(&recorded).await?
            }
            (Some(_), _) => {}
            (None, _) => stored.stranger = self.stranger(&recorded).await?,
        }
        if key.is_none() && stored.predecessor == Predecessor::Absent {
            let mut states = recorded.backups.iter().map(|it| it.state);
            if states.any(|it| it == BackupState::Completed)
                || hidden_backups(store).await?.is_some()
            {
                stored.predecessor = Predecessor::Found(stored.owners_size);
            }
        }
        stored.recorded = Some(recorded);
        Ok(stored)
    }

    async fn is_restore_outdated(&self, recorded: &Recorded) -> Result<bool, BackupError> {
        let Some(restored) = &self.restored else {
            return Ok(false);
        };
        let search = Search::any(now_ms(), RetryPolicy::never());
        let mut planner = Planner::new(&*self.store, recorded.clone(), search);
        // An in-place restore announces that it leaves out the work during its preparation. An empty
        // cluster may begin its timeline only then.
        let is_in_place = *self.request.borrow() == Some(Request::InPlace);
        let is_news = |it: &Timeline| {
            (1..=it.number).contains(&restored.next_timeline)
                && !(is_in_place && it.cause == Cause::EmptyStart)
        };
        if recorded.history.all().iter().any(is_news) || planner.precedes_fork(&restored.origin) {
            return Ok(true);
        }
        if is_in_place {
            return Ok(false);
        }
        match planner.newest_ms().await {
            Ok(newest_ms) => Ok(restored.newest_ms.is_some_and(|known| newest_ms > known)),
            Err(RestoreError::Unreachable(error)) => {
                Err(self.unavailable(&error.to_string()).into())
            }
            // Work that cannot be read is no branch to choose.
            Err(_) => Ok(false),
        }
    }

    /// Compares the places of the brokers with the revision at which they last had the session.
    async fn place(&self, brokers: &[Writer], written: Option<u64>) -> Result<Place, BackupError> {
        if let Some(revision) = written.filter(|it| *it != self.last_session.lock().revision) {
            let read = WriterSession::at(&*self.store, revision).await?;
            *self.last_session.lock() = read.unwrap_or_default();
        }
        let last = self.last_session.lock();
        let has = |is_same: fn(&Writer, &Writer) -> bool| {
            let mut former = last.members.iter();
            former.any(|former| brokers.iter().any(|it| is_same(it, former)))
        };
        Ok(if has(|it, former| it.place == former.place) {
            Place::Same
        } else if has(|it, former| it.node == former.node) {
            Place::Moved
        } else {
            Place::Unknown
        })
    }

    /// This broker, the connected ones, and the other members of their session.
    fn brokers(&self, session: &WriterSession, peers: &[Option<WriterStatus>]) -> Vec<Writer> {
        let connected = peers.iter().flatten().map(|it| &it.writer);
        let mut all = Vec::from_iter(connected.chain([&self.sessions.own]).cloned());
        if session.has(&self.sessions.own) {
            all.extend_from_slice(&session.members);
        }
        all
    }

    /// Whether this cluster was promoted without the store, from a log of this store.
    pub(super) fn is_unrecorded_promotion(&self, history: &History) -> bool {
        let from = self
            .restored
            .as_ref()
            .and_then(|it| it.origin.from.as_deref());
        let own = self
            .cached_owner()
            .filter(|it| it.revision == StoreOwner::UNRECORDED);
        from.zip(own).is_some_and(|(from, own)| {
            history.first_of(from).is_some() && history.first_of(&own.key).is_none()
        })
    }

    fn is_named(&self, cluster: &str) -> bool {
        cluster == self.cluster || self.restored.iter().any(|from| from.cluster == cluster)
    }

    /// Release fd00b61 recorded no owner, so the name in its newest backup counts. An import has
    /// none either: a cluster with a log of its own must have been restored from it.
    async fn stranger(&self, recorded: &Recorded) -> Result<Option<StoreOwner>, BackupError> {
        let mut backups = recorded.backups.iter();
        let Some(id) = backups
            .rfind(|it| it.state == BackupState::Completed)
            .map(|it| it.backup_id)
        else {
            return Ok(None);
        };
        let manifest = match read_backup(&*self.store, id, &RetryPolicy::never()).await {
            Ok((manifest, _)) => manifest,
            Err(error) if error.is_transient() => return Err(error),
            Err(_) => return Ok(None),
        };
        let cluster = line(&manifest.cluster_id);
        let is_restored = self.restored.iter().any(|it| it.origin.backup_id == id);
        let place = match (self.key(), &self.restored) {
            (None, _) if !self.is_named(&cluster) => "an unknown place".to_owned(),
            (Some(_), _) | (_, Some(_)) if manifest.is_import() && !is_restored => {
                format!("the imported backup {id}")
            }
            _ => return Ok(None),
        };
        Ok(Some(StoreOwner {
            cluster,
            place,
            ..self.as_owner("")
        }))
    }

    /// Whether so many brokers, with this one, are a majority.
    pub(super) fn is_quorum(&self, brokers: usize) -> bool {
        self.view().is_member && quorum::is_majority(brokers, self.cluster_size() as usize)
    }

    fn presence(&self, responses: usize) -> Presence {
        match self.is_quorum(responses) {
            true => {
                self.sessions.note_quorum();
                Presence::Quorum
            }
            false if self.view().leads => Presence::Leading,
            false => Presence::Minority,
        }
    }

    pub(super) async fn hear_peers(&self) -> Vec<Option<WriterStatus>> {
        let Some(peers) = self.peers.get() else {
            return Vec::new();
        };
        let all = peers.writers().await;
        for peer in all.iter().flatten() {
            self.continuity.hear(&peer.evidence);
        }
        all
    }

    /// The keys or tokens of this broker and the connected ones.
    pub(super) async fn tokens(&self) -> Vec<StoreKey> {
        let mut all = match self.peers.get() {
            Some(peers) => peers.store_keys().await,
            None => Vec::new(),
        };
        all.push(StoreKey {
            name: self.continuity.activation().token,
            is_restored: false,
        });
        all
    }

    /// Adds the cluster's facts to those of the store. The session was read after `read_at`.
    pub(super) async fn observe(
        &self,
        session: WriterSession,
        stored: Stored,
        read_at: Instant,
        request: Option<Request>,
    ) -> Result<Observation, BackupError> {
        let (log, view) = (self.key(), self.view());
        let tokens = OptionFuture::from(log.is_none().then(|| self.tokens())).await;
        let tokens = tokens.unwrap_or_default();
        let peers = self.hear_peers().await;
        let ownership = self.latest_ownership(&session, &peers);
        let history = stored.summary([log.as_ref(), Some(&session.log)]);
        let key_responses = log.as_ref().map_or(tokens.len(), |_| usize::MAX);
        let responses = key_responses.min(peers.len() + 1);
        let presence = self.presence(responses);
        let written = ownership
            .iter()
            .find(|it| it.verdict == Verdict::Writer)
            .map(|it| it.revision);
        let brokers = self.brokers(&session, &peers);
        let place = self.place(&brokers, written).await?;
        let places = Vec::from_iter(brokers.into_iter().map(|it| it.place));
        let of_session = self.session_facts(&session, &stored, &peers, &places, read_at);
        let comparison = self.comparison(&session, &stored).await?;
        // Only the broker that has led an undo knows of it. The others would record a fork.
        let has_undone = log.is_some() && peers.iter().flatten().any(|it| it.has_undone);
        let request = request.or(has_undone.then_some(Request::InPlace));

        let facts = Facts {
            session: of_session,
            history,
            cluster: Cluster {
                known_logs: self.known_logs(&stored.head.history, &session, &peers, &tokens),
                verdict: ownership.as_ref().map(|it| it.verdict),
                is_empty_start: view.is_unchecked && stored.predecessor != Predecessor::Absent,
                is_held: self.is_read_only(),
                restore: self.restored.as_ref().map(|_| stored.restore()),
                peers: peer_data(&peers, &tokens),
                has_owners_name: (stored.owner.as_ref())
                    .map_or(stored.stranger.is_none(), |it| self.is_named(&it.cluster)),
                is_new: self.ownership().is_some()
                    && peers.iter().flatten().all(|it| it.ownership.is_some()),
                is_smaller: self.cluster_size() < stored.owners_size(&session),
                is_pod: std::env::var_os("KUBERNETES_SERVICE_HOST").is_some(),
                place,
                is_in_owners_place: stored.owner.iter().any(|it| places.contains(&it.place)),
                presence,
                has_all_responses: responses > view.connected.len(),
                awaits_brokers: responses < self.cluster_size() as usize
                    && self.awaits_brokers(&stored),
                has_leaders: view.has_leaders,
                comparison,
                tenure: self.sessions.tenure(written.unwrap_or(0)),
                request: stored.promotion.map(|_| Request::Promotion).or(request),
                log,
            },
        };
        Ok(Observation {
            facts,
            fork: stored.fork(&session),
            session,
            stored,
            peers,
            tokens,
            ownership,
            places,
        })
    }

    /// The store may have got work since a recovery, so it is compared again before the timeline begins.
    async fn comparison(
        &self,
        session: &WriterSession,
        stored: &Stored,
    ) -> Result<Comparison, BackupError> {
        let comparison = self.continuity.comparison();
        if comparison == Comparison::Recovered
            && session.has(&self.sessions.own)
            && session.intent == Some(stored.head.revision)
            && !self.has_recovered_all().await?
        {
            self.continuity.branch_from(&self.key().unwrap_or_default());
            return Ok(Comparison::Diverged);
        }
        Ok(comparison)
    }

    fn session_facts(
        &self,
        session: &WriterSession,
        stored: &Stored,
        peers: &[Option<WriterStatus>],
        places: &[String],
        read_at: Instant,
    ) -> Session<String> {
        let (log, fork) = (self.key(), stored.fork(session));
        let membership = match peers.iter().flatten().any(|it| session.has(&it.writer)) {
            _ if session.has(&self.sessions.own) => Membership::Own,
            true => Membership::Peer,
            false => Membership::Outside,
        };
        Session {
            log: Some(session.log.clone()).filter(|it| !it.is_empty()),
            membership,
            exists: session.revision > 0,
            is_elsewhere: !session.members.iter().any(|it| places.contains(&it.place)),
            may_run: self.sessions.may_run(session),
            liveness: self.sessions.liveness(session, read_at),
            is_probed: session.asked_by.is_some(),
            intent: session.intent,
            former_intent: session.former_intent,
            is_published: Some(&session.log) == log.as_ref()
                && stored.stated == log
                && session.abandoned == fork,
        }
    }

    fn latest_ownership(
        &self,
        session: &WriterSession,
        peers: &[Option<WriterStatus>],
    ) -> Option<Ownership> {
        (peers.iter().flatten().map(|it| it.ownership.clone()))
            .chain([
                self.ownership(),
                self.view()
                    .ownership
                    .filter(|it| it.store == self.store.location()),
            ])
            .flatten()
            // A later revision is one of a register that has been replaced.
            .filter(|it| it.revision <= session.revision)
            .max_by_key(|it| (it.revision, it.verdict))
    }

    fn known_logs(
        &self,
        history: &History,
        session: &WriterSession,
        peers: &[Option<WriterStatus>],
        tokens: &[StoreKey],
    ) -> Vec<String> {
        let (mut logs, recorded) = (logs_of(history, tokens), self.view().timeline);
        let id = |log: &String| format!("{:016x}", timeline_name(0, log.as_bytes()).id);
        let all = history.all().iter().map(|it| &it.log);
        logs.extend(
            all.filter(|log| Some(id(log)) == recorded || Bug::TimelineReused.is_planted())
                .cloned(),
        );
        logs.extend(peers.iter().flatten().map(|it| it.evidence.log.clone()));
        let own = self.key().filter(|_| session.has(&self.sessions.own));
        logs.extend(own.map(|log| branch_key(&log, session)));
        logs.retain(|log| !log.is_empty());
        logs
    }

    /// No broker can have run on the data of a new restore.
    fn awaits_brokers(&self, stored: &Stored) -> bool {
        let current = stored.head.history.current();
        // Release 6db3a4c5 used the incarnation as the key.
        let theirs = current.map(|it| it.incarnation.as_ref().unwrap_or(&it.log));
        self.restored
            .iter()
            .all(|own| Some(&own.incarnation) == theirs)
            && self.started.get_or_init(Instant::now).elapsed() < ALL_TIMEOUT
    }
}
