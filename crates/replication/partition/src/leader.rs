//! How a replica becomes leader, and how it stops being one.

use std::collections::VecDeque;
use std::time::Instant;

use skep_protocol::Position;
use skep_protocol::{
    CheckpointId, Epoch, EpochEntry, FeatureLevel, Fence, LogEntry, Name, PartitionId,
    ProcessInstanceIntent, RequestId, Response, Sequence, Tenant,
};
use skep_system::memory::Reservation;
use tracing::{error, info};

use crate::dry_run::Held;
use crate::limits::{ANNOUNCED_TYPES_MAX, DUE_POLL_MS, EPOCH_RETRY_MS};
use crate::own_work::{OwnWork, chain_lane};
use crate::replica::Replica;
use crate::{Activity, Consensus, Effects, EpochStart, Refusal, ReplicaError, Role};
use skep_engine::tables::clock::Setting;
use skep_engine::tables::{continuations, jobs, keys};
use skep_engine::{Input, Send};

/// A replica's way from follower to leader.
#[derive(Debug)]
pub(crate) enum Leadership {
    /// Another replica leads, or none does.
    Follower,
    /// Raft has elected this node. Its epoch entry is not applied yet, so it does not know
    /// everything that was committed before.
    Elected {
        /// Raft's term.
        term: u64,
        /// Identifies this replica's own epoch entry.
        nonce: u64,
        /// When to propose the epoch entry again after a refusal; `None` if it is in flight, or if
        /// the replica waits for a snapshot before it proposes.
        again_at: Option<i64>,
    },
    /// This replica processes commands.
    Leading(Leading),
}

impl Leadership {
    /// Raft's term, unless this is a follower.
    pub const fn term(&self) -> Option<u64> {
        match self {
            Leadership::Follower => None,
            Leadership::Elected { term, .. } => Some(*term),
            Leadership::Leading(leading) => Some(leading.term),
        }
    }
}

/// The state of a leader.
#[derive(Debug)]
pub(crate) struct Leading {
    pub term: u64,
    pub epoch: Epoch,
    /// Sequence of the last proposed batch.
    pub sequence: Sequence,
    /// Position of the last proposed record.
    pub position: Position,
    /// Time of the last proposed batch.
    pub time: i64,
    /// Feature level as of the last proposed batch.
    pub feature_level: FeatureLevel,
    /// The fence that the proposed batches account for.
    pub fence: Fence,
    /// The replica's own commands that wait until the fence is lifted: bans, and the ends of backups.
    pub deferred: Vec<Input>,
    /// False while the barrier at the start of the epoch is in flight.
    pub is_serving: bool,
    /// What a client has done to the clock, if it may.
    pub clock: Option<Setting>,
    /// Batches proposed and not applied, oldest first.
    pub in_flight: VecDeque<InFlight>,
    /// When to look for due commands again, in epoch milliseconds.
    pub due_at: Option<i64>,
    /// Whether something was processed since the last look.
    pub due_unknown: bool,
    /// When the last look was.
    pub due_polled_at: i64,
    /// Whether the next batch has to record that the time was set back.
    pub is_time_reset: bool,
}

impl Leading {
    /// The partition's time when the replica's clock shows `now`.
    pub fn time_at(&self, now: i64, is_controlled: bool) -> i64 {
        match self.clock {
            Some(Setting::At(time)) => time,
            Some(Setting::Ahead(ahead)) => now.saturating_add(ahead),
            None if is_controlled => now,
            None => now.max(self.time),
        }
    }

    /// The earliest time for the next look at due commands.
    pub fn next_poll(&self) -> i64 {
        self.due_polled_at.saturating_add(DUE_POLL_MS)
    }
}

/// Why this replica stopped leading, which decides how its open requests are refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Lost {
    /// Another replica may lead now. Entries in the log may still be applied.
    Leadership,
    /// Consensus refused a proposal. The batch proposed last cannot be applied, since it or one
    /// before it was refused. An earlier batch may be in the log and may still be applied.
    Proposal(Refusal),
    /// Another leader's epoch has begun: nothing more of this one will be applied.
    Fenced,
}

impl Lost {
    /// Refusal for the requests of the last proposed batch, or of those before it.
    const fn of_batch(&self, is_last: bool) -> &Refusal {
        match self {
            Lost::Proposal(refusal) if is_last => refusal,
            Lost::Leadership | Lost::Proposal(_) => &Refusal::LeaderLost,
            Lost::Fenced => &Refusal::NotLeader,
        }
    }

    /// Refusal for queued requests.
    const fn of_queue(&self) -> &Refusal {
        match self {
            Lost::Proposal(refusal) => refusal,
            Lost::Leadership | Lost::Fenced => &Refusal::NotLeader,
        }
    }
}

/// The effects to release once a batch is applied.
#[derive(Debug)]
pub(crate) struct InFlight {
    pub sequence: Sequence,
    /// Position of the batch's last record.
    pub last_position: Position,
    pub responses: Vec<Response>,
    /// Requests of the batch's commands, to be refused if the batch is lost.
    pub requests: Vec<RequestId>,
    /// Requests that this batch answers although their commands are in earlier batches, and so have
    /// been executed.
    pub answered_later: Vec<RequestId>,
    pub sends: Vec<Send>,
    /// The senders of its envelopes.
    pub heard: Vec<PartitionId>,
    /// The memory of its commands.
    pub reservations: Vec<Reservation>,
    pub acknowledgements: Vec<(PartitionId, u64)>,
    pub jobs_available: Vec<(Name, Tenant)>,
    /// Dry runs that have seen the batch.
    pub dry_runs: Vec<Held>,
    pub checkpoint: CheckpointId,
    /// Metrics of its records.
    pub activity: Activity,
    /// Whether its evaluations took so long that the next batch waits until it is applied.
    pub is_long: bool,
    /// When it was proposed.
    pub proposed: Instant,
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Whether this replica processes commands.
    pub fn is_leading(&self) -> bool {
        matches!(self.leadership, Leadership::Leading(_))
    }

    /// Begins an epoch after Raft has elected this node. Processing begins when the epoch entry is
    /// applied, since by then every entry committed before it is applied too.
    pub(crate) fn became_leader(&mut self, term: u64) {
        let nonce = self.draw();
        self.leadership = Leadership::Elected {
            term,
            nonce,
            again_at: None,
        };
        if self.held_back.is_on() {
            // A snapshot may still replace the state. Once that is decided, this is called again.
            return;
        }
        if self.admission.limits.node.clock.is_pending() {
            let again_at = Some(self.now + EPOCH_RETRY_MS);
            self.leadership = Leadership::Elected {
                term,
                nonce,
                again_at,
            };
            return;
        }
        // What this replica's clock showed as a follower is in no log.
        self.reset_clock();
        let entry = EpochEntry {
            nonce,
            time: self.now,
        };
        self.consensus.propose(LogEntry::Epoch(entry).encode());
    }

    fn reset_clock(&mut self) {
        self.now = self
            .clock
            .reset(self.admission.limits.node.clock.is_confirmed());
        self.rotated_at = self.rotated_at.min(self.now);
    }

    /// Sets a leader's time back to the node's, with everything that is scheduled by it.
    pub(crate) fn synchronize_clock(&mut self) -> Result<(), ReplicaError> {
        if !self.is_leading() {
            return Ok(());
        }
        let before = self.now;
        self.reset_clock();
        let now = self.now;
        info!(
            partition = self.config.partition.0,
            back_ms = before - now,
            "reset the partition's time"
        );
        let leading = self.leading();
        (leading.time, leading.due_polled_at, leading.is_time_reset) = (now, i64::MIN, true);
        self.own_work.paused_until = 0;
        self.forget_measured();
        self.cuts.reschedule(now);
        self.resend_all()
    }

    /// Proposes the epoch entry again if it was refused, after a pause.
    pub(crate) fn retry_epoch(&mut self) {
        if let Leadership::Elected { term, again_at, .. } = self.leadership
            && again_at.is_some_and(|at| at <= self.now)
        {
            self.became_leader(term);
        }
    }

    /// Applies an epoch entry: raises the epoch, and starts leading if the entry is this replica's
    /// own.
    pub(crate) fn begin_epoch(&mut self, entry: EpochEntry) -> Result<(), ReplicaError> {
        if self.is_leading() {
            // Another leader's entry ends this replica's leadership, even before Raft reports it.
            self.lose_leadership(&Lost::Fenced);
        }
        self.undelivered.clear();
        let previous_time = self.applied.time;
        self.applied.epoch += 1;
        self.applied.sequence = 0;
        self.applied.time = self.applied.time.max(entry.time);
        self.applied.apply(&mut self.overlay);
        let Leadership::Elected { term, nonce, .. } = self.leadership else {
            return Ok(());
        };
        if nonce != entry.nonce {
            return Ok(());
        }
        assert_eq!(
            self.overlay.pending_batches(),
            0,
            "a new leader starts with an empty overlay"
        );
        let key_counter = self.effects.epoch_started(&EpochStart {
            index: self.local.raft_index(),
            epoch: self.applied.epoch(),
            position: self.applied.position(),
            time: (!self.config.controls_clock).then_some(self.applied.time),
            previous_time,
            key_counter: keys::given(&self.overlay)?.max(self.config.rules.keys_above),
        });
        self.leadership = Leadership::Leading(Leading {
            term,
            epoch: self.applied.epoch(),
            sequence: self.applied.sequence(),
            position: self.applied.position(),
            time: self.applied.time,
            feature_level: self.applied.feature_level(),
            fence: self.fences.applied,
            deferred: Vec::new(),
            is_serving: false,
            clock: None,
            in_flight: VecDeque::new(),
            due_at: None,
            due_unknown: true,
            due_polled_at: i64::MIN,
            is_time_reset: false,
        });
        info!(
            partition = self.config.partition.0,
            term,
            epoch = self.applied.epoch,
            position = self.applied.position,
            "this broker leads the partition"
        );
        if self.config.controls_clock {
            self.read_clock()?;
        } else {
            self.clock.not_before(self.applied.time);
        }
        self.forget_measured();
        let mut left = Vec::new();
        for position in continuations::positions(&self.overlay, usize::MAX)? {
            left.push((chain_lane(&self.overlay, position)?, position));
        }
        self.own_work = OwnWork::of(left);
        self.find_crash_loops()?;
        self.read_growth()?;
        self.begin_epoch_of_cuts()?;
        self.mark_if_added()?;
        self.prepare_state(key_counter)
    }

    /// Proposes the barriers that precede all commands. Serves once the feature level is applied.
    fn prepare_state(&mut self, key_counter: u64) -> Result<(), ReplicaError> {
        let is_raising = self.raise_feature_level();
        self.skip_keys(key_counter)?;
        if is_raising {
            return Ok(());
        }
        self.start_serving()
    }

    /// Raises the key counter in the log, so that it also holds for the next leader.
    fn skip_keys(&mut self, counter: u64) -> Result<(), ReplicaError> {
        if counter > keys::given(&self.overlay)? && !self.fences.known.is_on() {
            self.propose_barrier(Some((keys::ROW, counter.to_le_bytes().to_vec().into())));
        }
        Ok(())
    }

    /// Reports the leadership, and resumes the work of the former leader.
    pub(crate) fn start_serving(&mut self) -> Result<(), ReplicaError> {
        self.leading().is_serving = true;
        self.effects
            .role_changed(Role::Leader, self.applied.epoch());
        self.resend_all()?;
        self.announce_jobs()?;
        self.offer_existing_jobs();
        self.take_over_backups()
    }

    /// Finds the inputs whose evaluation has killed the process before: their instances are banned
    /// first, and commands without an instance are refused.
    fn find_crash_loops(&mut self) -> Result<(), ReplicaError> {
        self.to_ban.clear();
        self.to_refuse.clear();
        for subject in self.crash_marker.crash_loops() {
            match subject.owner(&self.overlay.applied())? {
                Some(instance) => {
                    self.to_ban.push(instance);
                    // A cancellation would lift the ban.
                    if subject.intent == ProcessInstanceIntent::Cancel.into() {
                        self.to_refuse.push(subject);
                    }
                }
                None => {
                    error!(
                        intent = subject.intent.name(),
                        key = subject.key.0,
                        "an evaluation has crashed the broker more than once; from now on it is refused"
                    );
                    self.to_refuse.push(subject);
                }
            }
        }
        Ok(())
    }

    /// Announces available jobs: waiting workers have had no notification from this leader yet.
    pub(crate) fn announce_jobs(&mut self) -> Result<(), ReplicaError> {
        for (job_type, tenant) in
            jobs::activatable_types(&self.overlay.applied(), ANNOUNCED_TYPES_MAX)?
        {
            self.effects.jobs_available(&job_type, &tenant);
        }
        Ok(())
    }

    /// Drops everything that depended on being leader.
    pub(crate) fn lose_leadership(&mut self, why: &Lost) {
        let former = std::mem::replace(&mut self.leadership, Leadership::Follower);
        skep_protocol::marks::hit_if("deployment-dropped", || {
            self.overlay
                .has_pending_writes(skep_engine::tables::prefix::PROCESSES)
        });
        self.overlay.drop_pending();
        self.offers.clear();
        self.windows = Default::default();
        self.due_fronts = Default::default();
        self.own_work = OwnWork::default();
        self.forget_evaluations();
        if let Leadership::Leading(leading) = former {
            let batches = leading.in_flight.len();
            for (mut batch, number) in leading.in_flight.into_iter().zip(1..) {
                self.undelivered.keep(&mut batch);
                for request in batch.requests {
                    let refusal = why.of_batch(number == batches);
                    self.effects.refuse(request, refusal.clone());
                }
                for request in batch.answered_later {
                    skep_protocol::marks::hit("late-answer-lost");
                    self.effects.refuse(request, Refusal::LeaderLost);
                }
                batch.dry_runs.into_iter().for_each(Held::refuse);
            }
            self.effects
                .role_changed(Role::Follower, self.applied.epoch());
        }
        self.refuse_queue(why.of_queue());
    }
}
