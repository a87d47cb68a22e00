//! The handle of a follower: its view of the store, its status, and the changes of its state.
//!
//! **Invariant**: planning holds no lock, so a store that hangs does not block a promotion. A change
//! is applied only if the cursor is still the one that it was planned for.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_backup::history::{Planner, Rebase, Recorded, Search, key_ceiling, other_part};
use skep_backup::journal::{Cursor, RecentSegments, Step};
use skep_backup::{Cancel, RestoreError, RetryPolicy};
use skep_blob::{BlobRef, hidden_backups, refuse_if_sealed};
use skep_system::clock::Clock;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tracing::{info, warn};

use super::data::Data;
use super::status::{Phase, Status};

/// What a follower needs to know of its broker.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Number of partitions with which the standby has started.
    pub partition_count: u32,
    /// The latest version of the state that the broker reads.
    pub state_version_max: u32,
    /// How far it stays behind.
    pub delay: Duration,
    /// Its token among the members of a timeline.
    pub token: String,
}

/// What was last read of the store, apart from the archive.
#[derive(Clone)]
pub(super) struct View {
    pub(super) recorded: Arc<Recorded>,
    /// Which newer backups the encryption settings hide.
    pub(super) hidden: Option<String>,
    /// Whether the state's log ended before the primary changed its encryption settings.
    is_continued: bool,
    pub(super) key_ceiling: u64,
    /// When the reading began.
    pub(super) read_at: Instant,
}

#[derive(Default)]
pub(super) struct Control {
    pub(super) view: Option<View>,
    /// [`Follower::has_run`] for the logs of which this broker is a member.
    pub(super) has_run: BTreeMap<String, bool>,
    held_until: Option<Instant>,
    /// Stops the rebase that the follower has begun by itself.
    rebase: Cancel,
}

pub(super) struct Shared {
    pub(super) store: BlobRef,
    pub(super) data: Arc<dyn Data>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) settings: Settings,
    pub(super) recent: RecentSegments,
    pub(super) status: watch::Sender<Status>,
    pub(super) woken: Notify,
    /// See [`Follower::share_polls`].
    pub(super) pollers: OnceLock<(Arc<dyn crate::standby::sites::Peers>, Vec<u32>)>,
    /// Held while the state changes.
    pub(super) changing: tokio::sync::Mutex<()>,
    control: Mutex<Control>,
}

/// A change of the state.
#[derive(Clone, Copy)]
pub(super) enum Change<'a> {
    Step(&'a Step),
    /// With the cursor for which it was planned.
    Rebase(&'a Rebase, Option<&'a Cursor>),
}

/// Who wants a change. A hold stops only the follower itself.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    Follower,
    RoleChange,
}

/// Stops the threads of a rebase whose future is dropped.
struct CancelOnDrop(Cancel);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// Keeps a broker's state up to date with a backup store. Clones are the same follower.
#[derive(Clone)]
pub struct Follower(pub(super) Arc<Shared>);

impl Follower {
    /// A follower that does nothing until it is [run](Follower::run).
    pub fn new(
        store: BlobRef,
        data: Arc<dyn Data>,
        clock: Arc<dyn Clock>,
        settings: Settings,
    ) -> Follower {
        let follower = Follower(Arc::new(Shared {
            store,
            data,
            clock,
            settings,
            recent: RecentSegments::default(),
            status: watch::Sender::default(),
            woken: Notify::new(),
            pollers: OnceLock::new(),
            changing: tokio::sync::Mutex::default(),
            control: Mutex::default(),
        }));
        follower.publish();
        follower
    }

    /// The current status.
    pub fn status(&self) -> Status {
        self.0.status.borrow().clone()
    }

    /// Notifies of every poll and change.
    pub fn subscribe(&self) -> watch::Receiver<Status> {
        self.0.status.subscribe()
    }

    /// The history as it was last read.
    pub fn recorded(&self) -> Option<Arc<Recorded>> {
        Some(Arc::clone(&self.control().view.as_ref()?.recorded))
    }

    /// See [`Data::lacks_newest_identity`].
    pub fn lacks_newest_identity(&self) -> bool {
        self.0.data.lacks_newest_identity()
    }

    /// See [`Data::is_adopted`].
    pub fn is_adopted(&self) -> bool {
        self.0.data.is_adopted()
    }

    /// See [`Data::missing_history`].
    pub fn missing_history(&self) -> Vec<u32> {
        self.0.data.missing_history()
    }

    /// Makes it poll now.
    pub fn wake(&self) {
        self.0.woken.notify_one();
    }

    /// Keeps the state where it is for this long, and returns where that is. A rebase is cancelled,
    /// but the first load goes on.
    pub async fn hold(&self, time: Duration) -> Option<Cursor> {
        self.0.data.cursor()?;
        {
            let mut control = self.control();
            control.held_until = Some(Instant::now() + time);
            control.rebase.cancel();
        }
        let _unchanged = self.0.changing.lock().await;
        self.0.data.cursor()
    }

    /// Ends a hold.
    pub fn release(&self) {
        self.control().held_until = None;
        self.wake();
    }

    pub(super) fn is_held(&self) -> bool {
        self.control().held_until > Some(Instant::now())
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.0.status.borrow().phase == Phase::Sealed
    }

    pub(super) fn control(&self) -> MutexGuard<'_, Control> {
        self.0.control.lock()
    }

    /// Reads the history, unless the last reading is younger than `age` and has the last revision.
    pub(super) async fn view(&self, age: Duration) -> Result<View, RestoreError> {
        let (store, retry) = (&*self.0.store, &RetryPolicy::never());
        let known = self.control().view.clone();
        if let Some(view) = known.filter(|view| view.read_at.elapsed() < age)
            && !view.recorded.head().is_outdated(store).await?
        {
            return Ok(view);
        }
        let read_at = Instant::now();
        let recorded = Recorded::read(store, self.0.clock.now_ms(), retry).await?;
        if recorded.backups.is_empty() {
            // Without the key, a store with encrypted backups seems empty.
            refuse_if_sealed(store).await?;
        }
        if let Some(own) = self.membership(&recorded.history) {
            self.witness(own);
        }
        let mut is_continued = false;
        if let Some(cursor) = self
            .0
            .data
            .cursor()
            .filter(|at| recorded.history.first_of(&at.log).is_none())
            && let Some(current) = recorded.history.current()
            && let Some(root) = recorded.history.ancestry(current).last()
        {
            is_continued = other_part::replaces(store, &cursor.log, &root.log).await?;
        }
        let (hidden, key_ceiling) = tokio::join!(biased; hidden_backups(store), key_ceiling(store, &recorded.backups, retry));
        let view = View {
            is_continued,
            hidden: hidden?,
            key_ceiling: key_ceiling?,
            recorded: Arc::new(recorded),
            read_at,
        };
        let mut control = self.control();
        if control
            .view
            .as_ref()
            .is_none_or(|known| known.read_at <= read_at)
        {
            control.view = Some(view.clone());
        }
        Ok(view)
    }

    /// A planner for a state at this cursor. Fails if the store is not the one that it comes from.
    pub(super) fn planner(
        &self,
        view: &View,
        cursor: Option<&Cursor>,
    ) -> Result<Planner<'_>, RestoreError> {
        let history = &view.recorded.history;
        let foreign = cursor
            .filter(|cursor| !cursor.log.is_empty() && history.first_of(&cursor.log).is_none());
        match (&view.hidden, foreign) {
            (Some(hidden), _) if cursor.is_none() || foreign.is_some() => {
                return Err(RestoreError::Hidden(hidden.clone()));
            }
            (_, Some(cursor)) if !view.is_continued => {
                let (location, log) = (self.0.store.location(), cursor.log.clone());
                return Err(RestoreError::OtherStore { location, log });
            }
            _ => {}
        }
        let search = Search {
            partition_count: self.partition_count(),
            state_version_max: self.0.settings.state_version_max,
            now_ms: self.0.clock.now_ms(),
            retry: RetryPolicy::never(),
        };
        let planner = Planner::new(&*self.0.store, Recorded::clone(&view.recorded), search);
        Ok(planner.growing())
    }

    /// The present number of the standby's partitions.
    pub(super) fn partition_count(&self) -> u32 {
        self.grown_count()
            .unwrap_or(self.0.settings.partition_count)
    }

    /// See [`Data::grown_count`].
    pub fn grown_count(&self) -> Option<u32> {
        self.0.data.grown_count()
    }

    /// Returns false if the change no longer applies.
    pub(super) async fn apply(
        &self,
        change: Change<'_>,
        caller: Caller,
    ) -> Result<bool, RestoreError> {
        let cancel = CancelOnDrop(Cancel::new());
        if caller == Caller::Follower {
            self.control().rebase = cancel.0.clone();
        }
        let _changing = self.0.changing.lock().await;
        let data = &self.0.data;
        let planned_for = match change {
            Change::Step(step) => Some(&step.from),
            Change::Rebase(_, cursor) => cursor,
        };
        if data.cursor().as_ref() != planned_for
            || self.is_sealed()
            || caller == Caller::Follower && self.is_held()
        {
            return Ok(false);
        }
        let applied = match change {
            Change::Step(step) => data.advance(step).await,
            Change::Rebase(rebase, _) => self.rebase(rebase, cancel.0.clone()).await,
        };
        self.publish();
        match applied {
            Err(RestoreError::Cancelled) => Ok(false),
            applied => applied.map(|()| true),
        }
    }

    async fn rebase(&self, rebase: &Rebase, cancel: Cancel) -> Result<(), RestoreError> {
        let Rebase { moment, cursor } = rebase;
        let (backup, cut) = (cursor.base, cursor.cut);
        info!(%backup, cut, "the standby is loading a backup");
        self.set_phase(Phase::Loading);
        let show = |loading| self.0.status.send_modify(|status| status.loading = loading);
        show(Some(cursor.base));
        let loaded = self.0.data.rebase(moment, cursor, cancel).await;
        show(None);
        if self.0.data.cursor().is_some() {
            self.set_phase(Phase::CatchingUp);
        }
        loaded?;
        self.0.status.send_modify(|status| {
            status.rebases += 1;
            status.complete_ms = None;
        });
        info!(%backup, cut, "the standby has loaded the backup");
        Ok(())
    }

    /// Copies the facts of the state into the status.
    pub(super) fn publish(&self) {
        let (data, recorded) = (&self.0.data, self.recorded());
        self.0.status.send_modify(|status| {
            let cursor = data.cursor();
            let at = cursor.as_ref();
            let kept = at.and_then(|cursor| cursor.kept_identity.as_deref());
            status.awaits_identity = kept.is_some_and(|id| !data.has_identity_of(id));
            status.verifications.mismatch = data.mismatch();
            status.timeline =
                at.and_then(|at| Some(recorded?.history.of(&at.log, at.time_ms)?.number));
            status.complete_ms = at.and_then(|at| status.complete_ms.max(Some(at.time_ms)));
            if status.cursor != cursor {
                status.advanced_ms = Some(self.0.clock.now_ms());
            }
            status.cursor = cursor;
        });
    }

    pub(super) fn set_phase(&self, phase: Phase) {
        self.0.status.send_modify(|status| {
            if status.phase != Phase::Sealed {
                status.phase = phase;
            }
        });
    }

    pub(super) fn set_problem(&self, problem: Option<String>) {
        self.0.status.send_modify(|status| {
            match &problem {
                same if *same == status.problem => {}
                Some(problem) => warn!(problem, "the standby cannot follow the primary"),
                None => info!("the standby follows the primary"),
            }
            status.problem = problem;
        });
    }
}
