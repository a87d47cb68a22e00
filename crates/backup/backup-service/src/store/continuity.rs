//! Decides whether a broker's logs continue those in the backup store, and when its keys jump:
//! `docs/guides/backup/ownership.md`.
//!
//! **Invariants**
//! - A new leader never waits for the store. It compares with what the broker has read before.
//! - A leader that may lack committed entries raises the key floor before it assigns a key.
//! - Evidence that could not be compared, or shows a divergence, survives a restart.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use antidote::{Mutex, MutexGuard};
use skep_admin::{LogEvidence, LogMark, Ownership};
use skep_backup::history::{KEY_COUNTER_STEP, Tips, next_key_counter, next_key_floor};
use skep_backup::testkit::Bug;
use skep_data_dir::Activation;
use skep_ownership::Comparison;
use skep_partition::EpochStart;
use skep_protocol::PartitionId;
use skep_system::clock::process_nonce;
use tokio::sync::Notify;
use tracing::warn;

use crate::store::activation::save;

/// A broker's activation, and the evidence about its logs. It also exists without a store.
#[derive(Debug)]
pub struct Continuity {
    directory: PathBuf,
    key_floor: AtomicU64,
    /// The highest counter with which a leader has begun.
    key_counter: AtomicU64,
    state: Mutex<State>,
    /// Held during a write. The value is the version of the activation on the disk.
    saved: Mutex<u64>,
    /// Signals that there is new evidence, or a higher key floor.
    pub(super) changed: Notify,
}

#[derive(Debug)]
struct State {
    activation: Activation,
    /// Counts the changes of the activation.
    version: u64,
    evidence: LogEvidence,
    /// The broker's partitions, each with the end of its log at the start.
    partitions: Vec<(u32, u64)>,
    tips: Option<Tips>,
    /// Whether the tips were read before any replica started.
    tips_precede_start: bool,
    /// Whether the store may have later work of the logs that the broker started with.
    has_run_with_store: bool,
    led: BTreeSet<u32>,
    /// Those of them that have not been led since a loss was declared.
    led_before_loss: BTreeSet<u32>,
    key_ceiling: u64,
    has_jumped: bool,
    /// The keys that the log had earlier in this run.
    former_logs: Vec<String>,
}

impl State {
    fn keep_open_evidence(&mut self) {
        let is_open = self.evidence.has_diverged
            || self.has_run_with_store && self.tips.is_none()
            || self.activation.isolated_from.is_some();
        self.activation.evidence = is_open.then(|| self.evidence.clone());
    }

    /// Notes a divergence, and returns whether there was one before.
    fn diverge(&mut self, has_all_work: bool) -> bool {
        let evidence = &mut self.evidence;
        evidence.has_all_work = has_all_work && (evidence.has_all_work || !evidence.has_diverged);
        std::mem::replace(&mut evidence.has_diverged, true)
    }

    /// The lowest end counts: a repeated recovery may see work from after the first one, which the
    /// store cannot have.
    fn add_recovered_ends(&mut self, ends: &[(u32, u64)]) {
        let evidence = &mut self.evidence;
        let all = evidence.recovered_ends.get_or_insert_default();
        if !evidence.has_diverged {
            all.clear();
        }
        all.extend(ends);
        all.sort_unstable();
        all.dedup_by_key(|(partition, _)| *partition);
    }

    /// Notes whether the beginning of an epoch contradicts the store.
    fn compare(&mut self, epoch: &LogMark, follows_tips: bool) {
        let conflicts = |tips: &Tips| tips.contradict(epoch) || follows_tips && tips.reach(epoch);
        if !self.tips.as_ref().is_some_and(conflicts) {
            return;
        }
        if !self.diverge(false) {
            warn!(
                partition = epoch.partition,
                "the data directory is older than the backups. The later work stays restorable: see 'skep backup timeline'"
            );
        }
        if epoch.epoch == 1 && !self.evidence.ends.contains(&(epoch.partition, 0)) {
            self.evidence.ends.push((epoch.partition, 0));
        }
    }
}

impl Continuity {
    /// For a data directory with this activation.
    pub fn new(directory: &Path, activation: Activation) -> Continuity {
        Continuity {
            directory: directory.to_owned(),
            key_floor: AtomicU64::new(activation.key_floor),
            key_counter: AtomicU64::new(0),
            changed: Notify::new(),
            saved: Mutex::default(),
            state: Mutex::new(State {
                activation,
                version: 0,
                evidence: LogEvidence::default(),
                partitions: Vec::new(),
                tips: None,
                tips_precede_start: false,
                has_run_with_store: false,
                led: BTreeSet::new(),
                led_before_loss: BTreeSet::new(),
                key_ceiling: 0,
                has_jumped: false,
                former_logs: Vec::new(),
            }),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Applies a change, and saves the activation if that differs afterwards.
    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state();
        let (before, had_diverged) = (state.activation.clone(), state.evidence.has_diverged);
        let result = change(&mut state);
        if state.evidence.has_diverged && !had_diverged {
            self.jump(&mut state);
        }
        state.keep_open_evidence();
        if state.activation != before {
            state.version += 1;
            self.save(&state.activation, state.version);
        }
        result
    }

    fn save(&self, activation: &Activation, version: u64) {
        let mut saved = self.saved.lock();
        if *saved < version {
            save(activation, &self.directory);
            *saved = version;
        }
    }

    fn jump(&self, state: &mut State) {
        if !Bug::KeysReused.is_planted() {
            let floor = next_key_floor(
                state.key_ceiling.max(self.published_floor()),
                process_nonce(),
            );
            (state.activation.key_floor, state.has_jumped) = (floor, true);
            self.key_floor.store(floor, Ordering::Release);
        }
    }

    /// Leaders assign only keys whose counter is above this value.
    pub fn key_floor(&self) -> u64 {
        self.key_floor.load(Ordering::Acquire)
    }

    /// Raises the key floor, because the volume may lack work that reached no store.
    pub fn jump_keys(&self) {
        self.change(|state| self.jump(state));
        self.changed.notify_one();
    }

    /// Declares that the cluster may have lost committed work. Keys jump at once. With a store, a
    /// timeline begins before the next write.
    pub fn branch(&self, has_all_work: bool) {
        self.change(|state| {
            state.led_before_loss = state.led.clone();
            if state.diverge(has_all_work) {
                self.jump(state);
            }
        });
        self.changed.notify_one();
    }

    /// The same, unless the cluster has left this log already.
    pub fn branch_from(&self, log: &str) {
        self.change(|state| state.evidence.log == log && state.diverge(false));
        self.changed.notify_one();
    }

    pub(super) fn set_recovered_ends(&self, ends: &[(u32, u64)]) {
        self.change(|state| state.add_recovered_ends(ends));
    }

    /// The floor that the store must know, which covers the keys that leaders have skipped.
    pub(super) fn published_floor(&self) -> u64 {
        let counter = self.key_counter.load(Ordering::Relaxed);
        self.key_floor().max(counter - counter % KEY_COUNTER_STEP)
    }

    /// Compares the log of a new leader, which has not evaluated a command yet. Returns the key
    /// counter from which it continues.
    pub fn begin_epoch(&self, partition: PartitionId, start: &EpochStart) -> u64 {
        const HOUR_MS: u64 = 3_600_000;
        if start.position.0 == 0 {
            // After a former cluster, even an empty partition counts from above the floor.
            self.key_counter
                .fetch_max(start.key_counter, Ordering::Relaxed);
        }
        self.compare_epoch(partition, start);
        if start.position.0 == 0 || Bug::KeysReused.is_planted() {
            return start.key_counter;
        }
        let time = start.time.filter(|_| start.previous_time > 0);
        let age_ms = time.map_or(0, |time| match time.abs_diff(start.previous_time) {
            // The clock is behind the log, so the age is unknown.
            0 => HOUR_MS + skep_system::clock::process_nonce() % HOUR_MS,
            age_ms => age_ms,
        });
        let counter = next_key_counter(start.key_counter, self.key_floor(), age_ms);
        self.key_counter.fetch_max(counter, Ordering::Relaxed);
        self.changed.notify_one();
        counter
    }

    fn compare_epoch(&self, partition: PartitionId, start: &EpochStart) {
        let epoch = LogMark {
            partition: partition.0,
            index: start.index.0,
            epoch: start.epoch.0,
            position: start.position.0,
            time: start.time,
        };
        self.change(|state| {
            state.key_ceiling = state.key_ceiling.max(start.key_counter);
            if !state.led.insert(partition.0) && !state.led_before_loss.remove(&partition.0) {
                return;
            }
            state.compare(&epoch, state.tips_precede_start);
            let evidence = &mut state.evidence;
            if evidence.time_ms == 0 {
                evidence.time_ms = start.previous_time.max(0).unsigned_abs();
            }
            let is_first = evidence
                .epochs
                .iter()
                .all(|one| one.partition != partition.0);
            if is_first && (state.tips.is_none() || evidence.has_diverged) {
                evidence.epochs.push(epoch);
            }
            let tips = state.tips.as_ref();
            let needs_jump = match state.has_jumped {
                // Another broker may have had a higher floor.
                true => start.key_counter >= self.key_floor(),
                false => tips.map_or(state.has_run_with_store, |tips| tips.reach(&epoch)),
            };
            if needs_jump {
                self.jump(state);
            }
        });
        self.changed.notify_one();
    }

    /// Adopts the recorded activation of a broker with a store, and the key of its log.
    pub(super) fn activate(&self, activation: Activation, log: Option<String>, has_run: bool) {
        let mut state = self.state();
        state.has_run_with_store = has_run && log.is_some();
        let log = log.unwrap_or_default();
        let earlier = activation.evidence.clone();
        let earlier = earlier.filter(|earlier| earlier.log == log || earlier.log.is_empty());
        state.evidence = LogEvidence {
            log,
            ..earlier.unwrap_or_default()
        };
        // Release 0.2.0 could isolate a cluster wrongly, and let it serve. It probes again, but may
        // have other work than its archive.
        if activation.isolated_from.is_some()
            && activation.ownership.is_none()
            && state.has_run_with_store
        {
            state.diverge(false);
        }
        self.key_floor
            .store(activation.key_floor, Ordering::Release);
        state.activation = activation;
    }

    /// Notes the ends of the logs at the start. Returns whether the store may have more of them.
    pub(super) fn set_partitions(&self, ends: &[(u32, u64)]) -> bool {
        let mut state = self.state();
        state.partitions = ends.to_vec();
        if state.evidence.ends.is_empty() {
            state.evidence.ends = ends.iter().copied().filter(|(_, end)| *end > 0).collect();
        }
        state.has_run_with_store
    }

    /// The partitions whose tips are needed; `None` if they have been read.
    pub(super) fn uncompared(&self) -> Option<Vec<(u32, u64)>> {
        let state = self.state();
        state.tips.is_none().then(|| state.partitions.clone())
    }

    /// Compares the evidence so far with the tips of a log.
    pub(super) fn set_tips(&self, log: &str, tips: Tips, precede_start: bool) {
        self.change(|state| {
            if state.evidence.log == log {
                state.key_ceiling = state.key_ceiling.max(tips.key_ceiling);
                (state.tips, state.tips_precede_start) = (Some(tips), precede_start);
                for epoch in state.evidence.epochs.clone() {
                    state.compare(&epoch, false);
                }
                if !state.evidence.has_diverged {
                    state.evidence.epochs.clear();
                }
            }
        });
    }

    /// Takes another broker's evidence into account.
    pub(super) fn hear(&self, other: &LogEvidence) {
        self.change(|state| {
            if other.log == state.evidence.log {
                if other.has_diverged {
                    if let Some(ends) = &other.recovered_ends {
                        state.add_recovered_ends(ends);
                    }
                    state.diverge(other.has_all_work);
                }
                for epoch in &other.epochs {
                    state.compare(epoch, false);
                }
            }
        });
    }

    /// Notes the key of the log, and the timeline in which that began.
    pub(super) fn set_log(&self, log: &str, timeline: u32) {
        self.change(|state| {
            let former = std::mem::replace(&mut state.evidence.log, log.to_owned());
            if former != log && !former.is_empty() {
                if !std::mem::take(&mut state.evidence.has_diverged) {
                    self.jump(state);
                }
                state.evidence.ends.retain(|(_, end)| *end > 0);
                state.former_logs.retain(|one| one != log);
                state.former_logs.push(former);
                (state.tips, state.evidence.recovered_ends) = (None, None);
            }
            let timelines = &mut state.activation.timelines;
            timelines.entry(log.to_owned()).or_insert(timeline);
        });
        self.changed.notify_one();
    }

    /// Caches the ownership state. An isolated copy must not assign the keys of its original.
    ///
    /// It changes whenever a broker joins, so a stalled disk must block neither the runtime nor the
    /// readers of the state.
    pub(super) async fn set_ownership(self: &Arc<Self>, ownership: Ownership) {
        let (activation, version) = {
            let mut state = self.state();
            if state.activation.ownership.as_ref() == Some(&ownership) {
                return;
            }
            let is_isolated = ownership.verdict.is_isolated();
            if is_isolated && !state.has_jumped {
                self.jump(&mut state);
            }
            state.activation.isolated_from = is_isolated.then(|| ownership.store.clone());
            state.activation.ownership = Some(ownership);
            state.keep_open_evidence();
            state.version += 1;
            (state.activation.clone(), state.version)
        };
        let this = Arc::clone(self);
        // It fails only if the broker stops.
        let _ = tokio::task::spawn_blocking(move || this.save(&activation, version)).await;
    }

    pub(super) fn ownership(&self) -> Option<Ownership> {
        self.state().activation.ownership.clone()
    }

    /// The keys that the log had earlier in this run.
    pub(crate) fn former_logs(&self) -> Vec<String> {
        self.state().former_logs.clone()
    }

    pub(super) fn activation(&self) -> Activation {
        self.state().activation.clone()
    }

    pub(super) fn evidence(&self) -> LogEvidence {
        self.state().evidence.clone()
    }

    pub(super) fn has_diverged(&self) -> bool {
        self.state().evidence.has_diverged
    }

    pub(super) fn comparison(&self) -> Comparison {
        let state = self.state();
        match (state.evidence.has_diverged, state.evidence.has_all_work) {
            (true, true) => Comparison::Recovered,
            (true, false) => Comparison::Diverged,
            (false, _) if state.tips.is_none() => Comparison::Pending,
            (false, _) => Comparison::Continuous,
        }
    }
}
