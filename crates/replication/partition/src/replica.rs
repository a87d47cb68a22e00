//! The replica: its parts, and how it handles events.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use prost::Message as _;
use skep_engine::{Engine, EngineConfig, Input, Rules, Subject, TimeZone};
use skep_protocol::{BatchEncoder, CheckpointId, Command, Fence, Key, NodeId, PartitionId};
use skep_state::{Applied, Overlay, Store};
use skep_system::memory::Reservation;
use tracing::{info, warn};

use crate::admission::{Admission, FlowControl};
use crate::channels::Channels;
use crate::clock::Clock;
use crate::consensus::{ConsensusEvent, Unproposed};
use crate::crash_marker::{CrashMarker, NoCrashMarker};
use crate::cuts::Cuts;
use crate::due_fronts::DueFronts;
use crate::feature_level::read_supported;
use crate::fence::Fences;
use crate::growth::Grown;
use crate::job_types::JobTypeNames;
use crate::job_waiters::JobWaiters;
use crate::job_waiters::Offer;
use crate::leader::{Leadership, Lost};
use crate::limits::{
    ENVELOPES_WAITING_MAX, EPOCH_RETRY_MS, LAYER_AGE_MS_MAX, REPLAY_BYTES_MAX, ReplicaLimits,
};
use crate::metrics::ReplicaMetrics;
use crate::metrics::activity::Remembered;
use crate::metrics::ages::Ages;
use crate::open_incidents::OpenIncidents;
use crate::own_work::{OwnWork, Stopwatch};
use crate::precedence::WaitingRoots;
use crate::replace::HeldBack;
use crate::undelivered::Undelivered;
use crate::windows::{Outbox, Windows};
use crate::{
    Bookkeeping, Consensus, DryRun, Effects, Event, FrozenBackup, LocalPosition, Reading, Refusal,
    ReplicaError, Role,
};

/// Configuration of a replica, fixed for its lifetime.
#[derive(Debug, Clone)]
pub struct ReplicaConfig {
    /// The partition that it replicates.
    pub partition: PartitionId,
    /// How many partitions take instances when the replica starts. The state may count more. A
    /// partition that neither counts is being added, and awaits its global state.
    pub partition_count: u32,
    /// Number of partitions that messages are spread over.
    pub message_partitions: u32,
    /// The node that it runs on.
    pub node: NodeId,
    /// Seed of its random numbers.
    pub seed: u64,
    /// Time zone of timers and expressions.
    pub time_zone: TimeZone,
    /// Whether clients may set the partition's clock, for tests. Its time may then go back.
    pub controls_clock: bool,
    /// Rules of processes that a configuration can change.
    pub rules: Rules,
    /// Whether the active instances of a process must have different business ids.
    pub has_unique_business_ids: bool,
    /// How often to make a cut while there is work; `None` for never.
    pub cuts: Option<Duration>,
    /// As leader, it assigns only keys whose counter is above this value, so that a restored
    /// partition does not reuse the keys of lost work. Below 2^51; it may differ between replicas.
    pub key_floor: u64,
    /// Its limits.
    pub limits: ReplicaLimits,
}

/// What waits to be evaluated.
pub(crate) enum Queued {
    /// An input.
    Input {
        input: Input,
        /// When a client's command was received, unless it was evaluated before.
        submitted: Option<Instant>,
        /// The earliest time at which it may have arrived, by the replica's clock.
        arrived: i64,
    },
    /// A command that is only tried.
    DryRun(DryRun),
}

impl From<Input> for Queued {
    fn from(input: Input) -> Queued {
        Queued::Input {
            input,
            submitted: None,
            arrived: i64::MAX,
        }
    }
}

/// How far the state of the random numbers moves with each.
const DRAW_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// One replica of a partition.
pub struct Replica<C, E> {
    pub(crate) config: ReplicaConfig,
    pub(crate) engine: Engine,
    pub(crate) overlay: Overlay,
    pub(crate) consensus: C,
    pub(crate) effects: E,
    /// Progress as of the last applied entry.
    pub(crate) applied: Bookkeeping,
    /// Log id of the last applied entry.
    pub(crate) local: LocalPosition,
    pub(crate) leadership: Leadership,
    /// Waiting commands and envelopes, oldest first.
    pub(crate) queue: VecDeque<Queued>,
    /// The partition's own work.
    pub(crate) own_work: OwnWork,
    pub(crate) waiting_roots: WaitingRoots,
    pub(crate) job_waiters: Option<Arc<JobWaiters>>,
    /// Job types whose waiters are still to be served.
    pub(crate) offers: Vec<Offer>,
    pub(crate) undelivered: Undelivered,
    pub(crate) stopwatch: Stopwatch,
    pub(crate) admission: Arc<Admission>,
    /// The memory of the commands that are in no batch yet.
    pub(crate) reservations: Vec<Reservation>,
    pub(crate) envelopes_in_a_row: u32,
    pub(crate) due_fronts: DueFronts,
    /// The last entry in the store.
    durable: LocalPosition,
    pub(crate) remembered: Remembered,
    /// Has the records of the batch being built.
    pub(crate) encoder: BatchEncoder,
    pub(crate) metrics: Arc<ReplicaMetrics>,
    pub(crate) frozen: Vec<FrozenBackup>,
    pub(crate) given_up: Vec<CheckpointId>,
    pub(crate) held_back: HeldBack,
    pub(crate) windows: Windows,
    pub(crate) channels: Channels,
    pub(crate) cuts: Cuts,
    pub(crate) fences: Fences,
    pub(crate) grown: Grown,
    /// Crash marker: says what is being evaluated.
    pub(crate) crash_marker: Box<dyn CrashMarker>,
    /// Instances to be banned before anything else is evaluated.
    pub(crate) to_ban: Vec<Key>,
    /// Commands without a process instance whose evaluation has crashed the process too often.
    pub(crate) to_refuse: Vec<Subject>,
    pub(crate) clock: Clock,
    /// The clock's latest reading.
    pub(crate) now: i64,
    /// Its reading when the last run began.
    ran_at: i64,
    /// Whether the leader evaluates nothing, because the clock has jumped ahead.
    pub(crate) is_clock_paused: bool,
    /// Whether an operator has paused processing.
    pub(crate) is_processing_paused: bool,
    pub(crate) log_bytes_since_rotation: usize,
    pub(crate) rotated_at: i64,
    /// Bytes of applied entries that are not reported to consensus yet.
    untold_bytes: usize,
    draws: u64,
    #[cfg(feature = "testkit")]
    pub(crate) testkit: testkit::Testkit,
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Opens a follower on the store's state. Consensus must deliver entries from the store's
    /// applied index on.
    pub fn open(
        config: ReplicaConfig,
        store: Arc<dyn Store>,
        consensus: C,
        mut effects: E,
    ) -> Result<Replica<C, E>, ReplicaError> {
        let local = match store.meta()? {
            Some(meta) => LocalPosition::read(&meta)?,
            None => LocalPosition::default(),
        };
        let overlay = Overlay::new(store);
        let applied = read_supported(&overlay)?;
        effects.feature_level_applied(applied.feature_level());
        let engine = new_engine(&config);
        let mut replica = Replica {
            fences: Fences::default(),
            grown: Grown::default(),
            draws: config.seed,
            cuts: Cuts::every(config.cuts),
            config,
            engine,
            overlay,
            consensus,
            effects,
            applied,
            local,
            leadership: Leadership::Follower,
            queue: VecDeque::new(),
            own_work: OwnWork::default(),
            job_waiters: None,
            undelivered: Undelivered::default(),
            offers: Vec::new(),
            stopwatch: Stopwatch::default(),
            admission: Arc::new(Admission::new(FlowControl::default())),
            waiting_roots: WaitingRoots::default(),
            reservations: Vec::new(),
            envelopes_in_a_row: 0,
            due_fronts: DueFronts::default(),
            durable: local,
            remembered: Remembered::default(),
            encoder: BatchEncoder::default(),
            metrics: Arc::default(),
            frozen: Vec::new(),
            given_up: Vec::new(),
            held_back: HeldBack::default(),
            windows: Windows::default(),
            channels: Channels::default(),
            crash_marker: Box::new(NoCrashMarker),
            to_ban: Vec::new(),
            to_refuse: Vec::new(),
            clock: Clock::default(),
            now: 0,
            ran_at: 0,
            is_clock_paused: false,
            is_processing_paused: false,
            log_bytes_since_rotation: 0,
            rotated_at: 0,
            untold_bytes: 0,
            #[cfg(feature = "testkit")]
            testkit: testkit::Testkit::default(),
        };
        replica.apply_fence()?;
        Ok(replica)
    }

    /// From now on, keeps a crash marker, and bans instances or refuses commands that have crashed
    /// the process.
    pub fn set_crash_marker(&mut self, crash_marker: Box<dyn CrashMarker>) {
        self.crash_marker = crash_marker;
    }

    /// From now on, shares processing time by the clock instead of by the number of records. A
    /// repeated run may then give another order.
    pub fn go_by_clock(&mut self) {
        self.stopwatch = Stopwatch::Clock;
    }

    /// Handles one event. Commands wait until [`Replica::run`].
    pub fn handle(&mut self, event: Event, now: Reading) -> Result<(), ReplicaError> {
        self.now = self.clock.read(now);
        match event {
            Event::Command {
                command,
                request,
                submitted,
            } => self.queue.push_back(Queued::Input {
                input: Input::Client { command, request },
                submitted: Some(submitted),
                arrived: self.now,
            }),
            Event::DryRun(dry_run) => self.queue.push_back(Queued::DryRun(dry_run)),
            Event::Envelope(envelope) => self.take_envelope(envelope)?,
            Event::Fence(fence) => self.fences.known = self.fences.known.max(fence),
            Event::Consensus(event) => self.handle_consensus(event)?,
            Event::Flushed(ticket) => {
                self.overlay.flushed(&ticket);
                self.durable = LocalPosition::read(ticket.meta())?;
                self.consensus.state_durable(self.durable.raft_index());
                self.tell_taken();
                self.tell_held();
            }
            Event::BackupEnded {
                checkpoint_id,
                result,
            } => self.backup_ended(checkpoint_id, result),
            Event::Flush => self.rotated_at = 0,
            Event::Inspect(look) => look(&self.inspect()),
            Event::Freeze(frozen) => frozen(self.freeze_content()),
            Event::HoldBack { attempt, held } => self.hold_back(attempt, held),
            Event::WriteBackAgain { attempt } => self.write_back_again(attempt),
            Event::ReleaseLog => {
                self.rotated_at = 0;
                self.consensus.release_log(self.durable.raft_index());
            }
            Event::SynchronizeClock => self.synchronize_clock()?,
            Event::Admitted | Event::Stop => {}
        }
        Ok(())
    }

    /// Evaluates waiting and due commands, and proposes the result. Call it after a series of
    /// events, and when [`Replica::wake_in`] says so.
    pub fn run(&mut self, now: Reading) -> Result<(), ReplicaError> {
        self.now = self.clock.read(now);
        self.ran_at = self.now;
        let may_jump = self.admission.limits.node.clock.may_jump();
        self.is_clock_paused = may_jump || self.clock.is_in_doubt();
        if self.is_leading() {
            self.fail_given_up();
            self.resend_overdue()?;
            self.remembered.open_incidents.count_on(&self.overlay)?;
            self.process()?;
            self.tell_cut()?;
            let incidents = self.remembered.open_incidents.known();
            self.metrics.set_open_incidents(incidents);
        } else {
            self.retry_epoch();
            self.refuse_queue(&Refusal::NotLeader);
        }
        self.write_back_if_due();
        self.publish_loss()
    }

    /// Asks consensus for more entries, unless too much applied data is missing in the store: this
    /// is a follower's only way to slow its leader down.
    ///
    /// While flushing is paused for a snapshot, entries are taken in any case: the snapshot itself
    /// comes through consensus, and then replaces what they wrote.
    pub(crate) fn tell_taken(&mut self) {
        let room = self.held_back.is_on()
            || self.overlay.unflushed_bytes() < self.config.limits.unflushed_bytes();
        if self.untold_bytes > 0 && room {
            self.consensus.taken(std::mem::take(&mut self.untold_bytes));
        }
    }

    fn handle_consensus(&mut self, event: ConsensusEvent) -> Result<(), ReplicaError> {
        match event {
            ConsensusEvent::BecameLeader { term } => {
                self.effects.elected();
                self.became_leader(term);
            }
            ConsensusEvent::LostLeadership { term } => {
                info!(term, "lost the leadership");
                self.lose_leadership(&Lost::Leadership);
            }
            ConsensusEvent::Committed { index, term, entry } => {
                let index = index.0;
                self.apply(LocalPosition { index, term }, &entry)?;
                self.untold_bytes += entry.len();
                self.tell_taken();
            }
            ConsensusEvent::Replaced { index, term } => {
                let index = index.0;
                self.content_replaced(LocalPosition { index, term })?;
            }
            ConsensusEvent::ProposalRefused { why, reason } => self.proposal_refused(why, &reason),
            ConsensusEvent::Failed { message } => return Err(ReplicaError::Consensus(message)),
        }
        Ok(())
    }

    /// Accepts an envelope. Only a leader does, and only up to a limit; the sender repeats a lost
    /// one.
    fn take_envelope(&mut self, envelope: skep_protocol::Envelope) -> Result<(), ReplicaError> {
        let room = self.queue.len() < ENVELOPES_WAITING_MAX;
        self.correct_cut(&envelope)?;
        let has_work = self.hear_cut(&envelope) || self.compare_channel(&envelope)?;
        if has_work && room && !matches!(self.leadership, Leadership::Follower) {
            self.queue.push_back(Queued::Input {
                input: Input::Envelope(envelope),
                submitted: None,
                // It may have waited for the whole of the last run.
                arrived: self.ran_at,
            });
        }
        Ok(())
    }

    /// Queues a command of the replica's own behind the others.
    pub(crate) fn feed(&mut self, command: Command) {
        self.queue.push_back(Input::Internal(command).into());
    }

    pub(crate) fn refuse_queue(&mut self, refusal: &Refusal) {
        if !matches!(self.leadership, Leadership::Follower) {
            return;
        }
        self.take_all_admitted();
        for queued in std::mem::take(&mut self.queue) {
            self.refuse_queued(queued, refusal);
        }
    }

    pub(crate) fn refuse_queued(&mut self, queued: Queued, refusal: &Refusal) {
        match queued {
            Queued::Input {
                input: Input::Client { request, .. },
                ..
            } => {
                if let Some(request) = request {
                    self.effects.refuse(request, refusal.clone());
                }
            }
            Queued::Input { .. } => {}
            Queued::DryRun(dry_run) => {
                (dry_run.answer)(Err(refusal.clone()));
            }
        }
    }

    fn write_back_if_due(&mut self) {
        let full = self.overlay.active_bytes() > self.config.limits.layer_bytes()
            || self.log_bytes_since_rotation > REPLAY_BYTES_MAX;
        let old =
            self.log_bytes_since_rotation > 0 && self.now - self.rotated_at > LAYER_AGE_MS_MAX;
        if (full || old) && self.overlay.frozen_layers() == 0 && !self.held_back.is_on() {
            self.rotate();
        }
    }

    /// Freezes the active layer and writes it to the store.
    pub(crate) fn rotate(&mut self) {
        let ticket = self.overlay.rotate(self.local.encode_to_vec().into());
        self.log_bytes_since_rotation = 0;
        self.rotated_at = self.now;
        self.effects.flush(ticket);
    }

    /// Writes everything applied so far to the store, before a planned stop.
    pub fn write_back(&mut self) {
        if self.log_bytes_since_rotation > 0 && !self.held_back.is_on() {
            self.rotate();
        }
    }

    /// Draws a number, which does not occur again during this replica's life.
    pub(crate) fn draw(&mut self) -> u64 {
        let drawn = self.next_draw();
        self.draws = self.draws.wrapping_add(DRAW_STEP);
        drawn
    }

    /// The number that is drawn next.
    pub(crate) const fn next_draw(&self) -> u64 {
        // SplitMix64: each state gives another output.
        let mut z = self.draws.wrapping_add(DRAW_STEP);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Names of the job types that its tallies have numbers for.
    pub fn job_types(&self) -> JobTypeNames {
        self.remembered.job_types.names()
    }

    /// The replica's metrics.
    pub fn metrics(&self) -> Arc<ReplicaMetrics> {
        Arc::clone(&self.metrics)
    }

    /// Number of frozen layers that are being written to the store.
    pub fn layers_to_flush(&self) -> usize {
        self.overlay.frozen_layers()
    }

    /// A read-only look at the replica.
    pub fn inspect(&self) -> Inspection<'_> {
        let leading = match &self.leadership {
            Leadership::Leading(leading) => Some(leading),
            _ => None,
        };
        Inspection {
            role: if self.is_leading() {
                Role::Leader
            } else {
                Role::Follower
            },
            bookkeeping: &self.applied,
            fence: self.fences.applied,
            log_id: self.local,
            unflushed_bytes: self.overlay.unflushed_bytes(),
            waiting: self.queue.len() + self.admission.waiting(),
            uncommitted: leading
                .and_then(|it| it.in_flight.front())
                .map_or(Duration::ZERO, |batch| batch.proposed.elapsed()),
            time: leading.map_or(self.applied.time, |it| {
                it.time_at(self.now, self.config.controls_clock)
            }),
            now: self.now,
            windows: &self.windows,
            ages: &self.remembered.ages,
            frozen: &self.frozen,
            state: self.overlay.applied(),
        }
    }

    /// The receiver of its effects.
    pub fn effects(&mut self) -> &mut E {
        &mut self.effects
    }

    /// The consensus below it.
    pub fn consensus(&mut self) -> &mut C {
        &mut self.consensus
    }

    /// Resets the engine, whose memory may reflect writes that were dropped: their keys are
    /// assigned again, to other things.
    pub(crate) fn forget_evaluations(&mut self) {
        self.engine = new_engine(&self.config);
        self.forget_measured();
    }

    /// Resets metrics that depend on keys: keys may be assigned again, or another leader has
    /// assigned some and may have resolved incidents.
    pub(crate) fn forget_measured(&mut self) {
        self.remembered.ages.forget();
        self.remembered.open_incidents = OpenIncidents::default();
        self.metrics.set_open_incidents(None);
    }

    /// Begins a new epoch, since everything evaluated after the refused proposal is void. If that
    /// is refused as well, it is tried again a little later.
    fn proposal_refused(&mut self, why: Unproposed, reason: &str) {
        let refusal = match why {
            Unproposed::NotLeader => Refusal::NotLeader,
            Unproposed::DiskFull => Refusal::DiskFull,
            Unproposed::TooMuch => Refusal::Busy,
        };
        let led = self.is_leading();
        let Some(term) = self.leadership.term() else {
            return;
        };
        self.lose_leadership(&Lost::Proposal(refusal));
        if led {
            warn!(
                reason,
                "a proposal was refused; the evaluations after it are dropped"
            );
            return self.became_leader(term);
        }
        self.leadership = Leadership::Elected {
            term,
            nonce: self.draw(),
            again_at: Some(self.now + EPOCH_RETRY_MS),
        };
    }
}

/// Creates an engine without any memory of evaluations.
fn new_engine(config: &ReplicaConfig) -> Engine {
    Engine::new(EngineConfig {
        partition: config.partition,
        partition_count: config.partition_count,
        message_partitions: config.message_partitions,
        time_zone: config.time_zone.clone(),
        controls_clock: config.controls_clock,
        rules: config.rules,
        has_unique_business_ids: config.has_unique_business_ids,
    })
    .with_model_cache(config.limits.model_bytes)
}

/// The visible state of a replica between two events.
pub struct Inspection<'a> {
    /// Its role.
    pub role: Role,
    /// Progress as of the last applied entry.
    pub bookkeeping: &'a Bookkeeping,
    /// The applied fence.
    pub fence: Fence,
    /// Log id of the last applied entry.
    pub log_id: LocalPosition,
    /// Approximate memory of applied writes that are not in the store yet.
    pub unflushed_bytes: usize,
    /// Number of waiting commands and envelopes.
    pub waiting: usize,
    /// Checkpoints with a frozen view.
    pub frozen: &'a [FrozenBackup],
    /// The applied state.
    pub state: Applied<'a>,
    /// The partition's time, in epoch milliseconds.
    pub time: i64,
    /// How long a leader has waited for the commit of its oldest batch.
    pub uncommitted: Duration,
    now: i64,
    windows: &'a Windows,
    ages: &'a Ages,
}

impl Inspection<'_> {
    /// The leader's commands for other partitions that are not acknowledged.
    pub fn outboxes(&self) -> Vec<Outbox> {
        self.windows.outboxes(self.now)
    }

    /// How long ago this leader assigned a key, if it did.
    pub fn age_of(&self, key: Key) -> Option<Duration> {
        self.ages.of(key, self.time)
    }
}

#[cfg(feature = "testkit")]
pub mod testkit;

#[cfg(feature = "testkit")]
impl<C, E> Replica<C, E> {
    /// The simulator's hooks.
    pub fn testkit(&mut self) -> &mut testkit::Testkit {
        &mut self.testkit
    }

    /// Whether it leads, and has applied all its batches.
    pub fn is_idle_leader(&self) -> bool {
        matches!(&self.leadership, Leadership::Leading(leading) if leading.in_flight.is_empty())
    }
}
