//! The leader's processor: turns commands into batches and proposes them.

use std::time::{Duration, Instant};

use bytes::Bytes;
use skep_engine::due_timers::DueTimer;
use skep_engine::tables::clock::{self, Setting};
use skep_engine::tables::{checkpoint, due_time};
use skep_engine::{Context, Engine, Input, Outcome};
use skep_protocol::{BatchHeader, CheckpointId, Position, RequestId, WriteOp};
use skep_state::{Layer, Op};
use tracing::error;

use crate::admission::Class;
use crate::backups::required_before;
use crate::due_fronts::FromFronts;
use crate::leader::{InFlight, Leadership, Leading};
use crate::limits::{
    BATCH_BYTES_MAX, BATCH_COMMANDS_MAX, BATCH_TIME_MAX, BATCHES_IN_FLIGHT_MAX,
    CLOCK_PAUSE_POLL_MS, DRY_RUNS_HELD_MAX, DUE_RECHECK_MS, LONG_EVALUATION,
    PROCESSING_PAUSE_POLL_MS, REQUESTS_HELD_MAX,
};
use crate::own_work::{Own, OwnWork, Stopwatch, chain_lane};
use crate::replica::{Queued, Replica};
use crate::{Activity, Consensus, Effects, ReplicaError};

/// A batch being built.
struct Building {
    time: i64,
    first_position: Position,
    /// Number of its records, which the encoder has.
    records: usize,
    record_bytes: usize,
    commands: usize,
    /// Whether its last command has set the clock.
    sets_clock: bool,
    /// Total time of the evaluations.
    took: Duration,
    effects: InFlight,
    #[cfg(feature = "testkit")]
    inputs: Vec<(Input, Context)>,
}

impl Building {
    /// Position of its next record.
    fn next_position(&self) -> Position {
        Position(self.first_position.0 + self.records as i64)
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Builds and proposes batches while there is work and room for it.
    pub(crate) fn process(&mut self) -> Result<(), ReplicaError> {
        if self.fences.known.is_on() {
            return self.process_fenced();
        }
        self.raise_fence()?;
        if self.has_room() {
            self.raise_feature_level();
        }
        if self.has_room() && std::mem::take(&mut self.leading().is_time_reset) {
            self.propose_barrier(None);
        }
        if self.is_clock_paused {
            return self.process_paused();
        }
        self.follow_processing_pause()?;
        self.shed_late();
        if !self.is_processing_paused {
            self.feed_due()?;
        }
        self.feed_bans();
        self.sort_admitted()?;
        // What is not proposed takes no room, which would end its turn.
        let mut unproposed = Duration::ZERO;
        while self.has_room() && unproposed < BATCH_TIME_MAX && self.has_work() {
            unproposed += match self.take_dry_run() {
                Some(dry_run) => self.run_dry_between_batches(dry_run)?,
                None => self.build_batch()?,
            };
        }
        Ok(())
    }

    fn has_work(&mut self) -> bool {
        self.take_admitted();
        !self.queue.is_empty()
            || !self.offers.is_empty()
            || self.own_work.is_ready(self.now)
            || self.cuts.is_due(self.now)
    }

    pub(crate) fn leading(&mut self) -> &mut Leading {
        match &mut self.leadership {
            Leadership::Leading(leading) => leading,
            _ => panic!("only a leader processes"),
        }
    }

    pub(crate) fn has_room(&self) -> bool {
        let Leadership::Leading(leading) = &self.leadership else {
            return false;
        };
        let holds_enough = |last: &InFlight| {
            last.is_long
                || last.dry_runs.len() >= DRY_RUNS_HELD_MAX
                || last.requests.len() >= REQUESTS_HELD_MAX
        };
        leading.is_serving
            && leading.in_flight.len() < BATCHES_IN_FLIGHT_MAX
            && !leading.in_flight.back().is_some_and(holds_enough)
            && self.overlay.unflushed_bytes() < self.config.limits.unflushed_bytes()
    }

    /// Looks for due commands, at most every [`DUE_POLL_MS`], and only after those found before are
    /// evaluated, except for timers.
    fn feed_due(&mut self) -> Result<(), ReplicaError> {
        let now = self.now;
        let time = self.batch_time();
        let is_unchecked = self.due_recheck_at().is_some_and(|at| at <= now);
        let leading = self.leading();
        let wanted = is_unchecked || leading.due_at.is_some_and(|at| at <= time);
        let is_early = now < leading.next_poll() || self.own_work.is_due();
        if !wanted || is_early || !self.has_room() {
            return Ok(());
        }
        let state = FromFronts(&self.overlay, &self.due_fronts);
        let mut due = Engine::due_besides_timers(&state, time)?;
        if !due.is_purging {
            due.look_again(self.own_work.timers.look(&self.overlay, time)?);
        }
        let leading = self.leading();
        leading.due_polled_at = now;
        // A command may leave its entry in place for a further step.
        leading.due_at = if due.commands.is_empty() {
            due.next
        } else {
            Some(time)
        };
        leading.due_unknown = false;
        self.own_work.add_due(due.commands);
        Ok(())
    }

    /// When to look for due commands although no write has asked for it.
    fn due_recheck_at(&self) -> Option<i64> {
        let pause = DUE_RECHECK_MS;
        #[cfg(feature = "testkit")]
        let pause = self.testkit.due_recheck_ms.unwrap_or(pause);
        match &self.leadership {
            Leadership::Leading(leading) if leading.due_unknown => {
                Some(leading.due_polled_at.saturating_add(pause))
            }
            _ => None,
        }
    }

    /// Advances the next look for due commands to the earliest time that the current batch stores.
    fn note_due_times(&mut self) {
        let writes = self.overlay.batch_writes().iter();
        let stored = writes.filter(|(_, op)| !matches!(op, Op::Delete));
        let earliest = stored
            .filter_map(|(key, _)| {
                due_time(key).inspect(|_| match DueTimer::of_stored(key) {
                    Some(timer) => self.own_work.timers.written(timer),
                    None => self.due_fronts.lower(key),
                })
            })
            .min();
        let leading = self.leading();
        leading.due_at = leading.due_at.into_iter().chain(earliest).min();
        leading.due_unknown = true;
    }

    /// Queues bans of process instances that crashed the process, before any command that could
    /// crash it again.
    fn feed_bans(&mut self) {
        for process_instance in std::mem::take(&mut self.to_ban) {
            let reason =
                "Evaluating the process instance has crashed the broker more than once".to_owned();
            let ban = Input::Ban {
                process_instance,
                reason,
            };
            self.queue.push_front(ban.into());
        }
    }

    /// Milliseconds after which [`Replica::run`] has to be called even without an event; `None` for
    /// never.
    pub fn wake_in(&self) -> Option<i64> {
        let at = self.wake_at().map(|at| at.saturating_sub(self.now).max(0));
        [at, self.clock.read_again_in()].into_iter().flatten().min()
    }

    fn wake_at(&self) -> Option<i64> {
        let leading = match &self.leadership {
            Leadership::Follower => return None,
            Leadership::Elected { again_at, .. } => return *again_at,
            Leadership::Leading(leading) => leading,
        };
        let due = leading.due_at.and_then(|at| match leading.clock {
            Some(Setting::At(time)) => (at <= time).then(|| leading.next_poll()),
            Some(Setting::Ahead(ahead)) => Some(at.saturating_sub(ahead).max(leading.next_poll())),
            None => Some(at.max(leading.next_poll())),
        });
        let works = !self.fences.known.is_on() && !self.is_clock_paused;
        // Without room, nothing can be done before the next event, which makes room.
        let due = due
            .into_iter()
            .chain(self.due_recheck_at())
            .min()
            .filter(|_| works && self.has_room() && !self.own_work.is_due());
        let due = match self.is_processing_paused {
            true => Some(self.now + PROCESSING_PAUSE_POLL_MS),
            false => due,
        };
        let own = self.own_work.ready_at();
        let admitted = self
            .admission
            .ready_in()
            .map(|time| self.now + time.as_micros().div_ceil(1_000) as i64);
        let held_back = own
            .into_iter()
            .chain(admitted)
            .min()
            .filter(|_| works && self.has_room());
        // What is left after a turn in which nothing was proposed.
        let is_left = !self.queue.is_empty() || works && !self.offers.is_empty();
        let waiting = match self.is_clock_paused {
            true => Some(self.now + CLOCK_PAUSE_POLL_MS),
            false => (self.has_room() && is_left).then_some(self.now),
        };
        let counts_on = self.remembered.open_incidents.known().is_none();
        let counting = counts_on.then_some(self.now);
        let cut = self.cuts.wake_at(self.has_room(), self.now);
        [
            due,
            waiting,
            counting,
            cut,
            held_back,
            self.windows.overdue_at(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Time of the next batch: the leader's clock, which never goes back within the partition
    /// unless clients may set it.
    pub(crate) fn batch_time(&mut self) -> i64 {
        let (now, is_controlled) = (self.now, self.config.controls_clock);
        self.leading().time_at(now, is_controlled)
    }

    /// Reads what a client has done to the clock.
    pub(crate) fn read_clock(&mut self) -> Result<(), ReplicaError> {
        let setting = match self.config.controls_clock {
            true => clock::setting(&self.overlay)?,
            false => None,
        };
        self.leading().clock = setting;
        Ok(())
    }

    /// Begins the next batch, with a cut if one is due.
    fn begin_batch(&mut self) -> Building {
        assert!(self.encoder.is_empty(), "the last batch was finished");
        let time = self.batch_time();
        let leading = self.leading();
        let sequence = leading.sequence.next();
        let first_position = leading.position.next();
        let building = Building {
            time,
            first_position,
            records: 0,
            record_bytes: 0,
            commands: 0,
            sets_clock: false,
            took: Duration::ZERO,
            effects: InFlight {
                sequence,
                last_position: leading.position,
                responses: Vec::new(),
                requests: Vec::new(),
                answered_later: Vec::new(),
                sends: Vec::new(),
                heard: Vec::new(),
                reservations: Vec::new(),
                acknowledgements: Vec::new(),
                jobs_available: Vec::new(),
                dry_runs: Vec::new(),
                checkpoint: CheckpointId::NONE,
                activity: Activity::default(),
                is_long: false,
                proposed: Instant::now(),
            },
            #[cfg(feature = "testkit")]
            inputs: Vec::new(),
        };
        self.overlay.begin_batch();
        self.begin_with_cut();
        building
    }

    /// Proposes a batch without records, which has at most a cut and this key and value.
    pub(crate) fn propose_barrier(&mut self, pair: Option<(&'static [u8], Bytes)>) {
        let building = self.begin_batch();
        if let Some((key, value)) = pair {
            let mut write = Layer::default();
            write.write(Bytes::from_static(key), Op::Put(value));
            self.overlay.absorb(write);
        }
        self.propose(building);
    }

    /// Builds a batch and proposes it. If it is empty, returns the time that it took.
    fn build_batch(&mut self) -> Result<Duration, ReplicaError> {
        let mut building = self.begin_batch();
        self.serve_waiters(&mut building)?;
        while self.is_open(&building) {
            if let Some(dry_run) = self.take_dry_run() {
                let position = building.next_position();
                let (held, took) = self.run_dry(dry_run, building.time, position)?;
                building.took += took;
                building.effects.dry_runs.push(held);
            } else if let Some(input) = self.next_input(&mut building)? {
                self.evaluate(input, &mut building)?;
            } else {
                break;
            }
        }
        self.serve_waiters(&mut building)?;
        self.crash_marker.clear();
        building.effects.reservations = std::mem::take(&mut self.reservations);
        let is_empty = building.commands > 0 && building.records == 0;
        if is_empty && self.only_answers(&building.effects) {
            return Ok(self.drop_empty(building));
        }
        self.propose(building);
        Ok(Duration::ZERO)
    }

    /// Whether the batch takes another input.
    fn is_open(&self, building: &Building) -> bool {
        building.effects.checkpoint == CheckpointId::NONE
            && !building.sets_clock
            && building.commands < BATCH_COMMANDS_MAX
            && building.took < BATCH_TIME_MAX
            && building.effects.dry_runs.len() < DRY_RUNS_HELD_MAX
            && self.overlay.batch_writes().bytes() + building.record_bytes < BATCH_BYTES_MAX
    }

    /// Evaluates the activations that wait for the offered jobs.
    fn serve_waiters(&mut self, building: &mut Building) -> Result<(), ReplicaError> {
        while let Some(input) =
            self.next_waiter(self.is_open(building), &mut building.effects.jobs_available)
        {
            self.evaluate(input, building)?;
        }
        Ok(())
    }

    fn drop_empty(&mut self, building: Building) -> Duration {
        #[cfg(feature = "testkit")]
        self.note_empty(building.inputs, &building.effects.responses);
        self.answer_without_proposal(building.effects);
        building.took
    }

    /// Whether the next input comes from the partition's own work, and not from the queue.
    pub(crate) fn is_own_next(&self) -> bool {
        let has_bans = matches!(
            self.queue.front(),
            Some(Queued::Input {
                input: Input::Ban { .. },
                ..
            })
        );
        self.queue.is_empty()
            || (self.own_work.is_first() && self.own_work.is_ready(self.now) && !has_bans)
    }

    /// Takes the next input, which is no dry run.
    fn next_input(&mut self, building: &mut Building) -> Result<Option<Input>, ReplicaError> {
        match self.is_own_next() {
            true => self.next_own(building),
            false => self.next_asked(),
        }
    }

    fn next_own(&mut self, building: &mut Building) -> Result<Option<Input>, ReplicaError> {
        while self.own_work.is_ready(self.now) && self.is_open(building) {
            let command = match self.own_work.next() {
                Some(Own::Due(command)) => self.unless_preceded(command, building.time)?,
                Some(Own::Timer(timer)) => self.trigger_unless_preceded(timer, building.time)?,
                Some(Own::Continuation(position)) => {
                    let input = Engine::continuation(&self.overlay, position)?;
                    let input = input.expect("a follow-up command that waits is in the state");
                    if !self.awaits_resumption(&input) {
                        return Ok(Some(input));
                    }
                    self.own_work.hold(position);
                    None
                }
                None => break,
            };
            if let Some(command) = command {
                return Ok(Some(Input::Internal(command)));
            }
            // It has to wait or was cancelled, which counts as an evaluation without effect.
            let took = Stopwatch::Records.read(Duration::ZERO, 0);
            self.own_work.took(true, took);
            building.took += took;
            building.commands += 1;
        }
        Ok(None)
    }

    /// Takes the next input from the queue. If an envelope's sender has a higher checkpoint, that
    /// checkpoint is created first.
    fn next_asked(&mut self) -> Result<Option<Input>, ReplicaError> {
        if let Some(Queued::Input {
            input: Input::Envelope(envelope),
            ..
        }) = self.queue.front()
            && !self.grown.is_unannounced()
            && let Some(command) = required_before(envelope, checkpoint::latest(&self.overlay)?)
        {
            return Ok(Some(Input::Internal(command)));
        }
        if self.needs_cut_next() {
            return Ok(None);
        }
        let (input, submitted) = match self.queue.pop_front() {
            Some(Queued::Input {
                input, submitted, ..
            }) => (input, submitted),
            Some(Queued::DryRun(_)) => unreachable!("a dry run is never taken as an input"),
            None => return Ok(None),
        };
        if let Some(submitted) = submitted {
            self.metrics.waited(submitted.elapsed());
        }
        Ok(Some(input))
    }

    fn context(&mut self, input: &Input, building: &Building) -> Result<Context, ReplicaError> {
        let context = Context {
            runaway: self.own_work.runaway(self.config.limits.steps_without_wait),
            is_long_chain: self.own_work.steps() > self.config.limits.steps_without_wait,
            time: building.time,
            seed: self.draw(),
            first_position: building.next_position(),
            key_floor: self.config.key_floor.max(self.effects.key_floor()),
            feature_level: self.leading().feature_level,
        };
        self.with_unused_keys(input, context)
    }

    fn evaluate(&mut self, input: Input, building: &mut Building) -> Result<(), ReplicaError> {
        let context = self.context(&input, building)?;
        let begun = Instant::now();
        let (mut outcome, writes) = self.evaluate_safely(&input, &context)?;
        let elapsed = begun.elapsed();
        let request = request_of(&input);
        if let Some((instance, reason)) = outcome.banned.as_deref() {
            error!(
                process_instance_key = instance.0,
                reason,
                "a process instance is banned and will not continue. To remove it, cancel it, or \
                 its root process instance if it was called. Please report this"
            );
        }
        if let Some(reason) = &outcome.stopped_timer {
            error!(reason, "a timer start event has stopped");
        }
        if let Some(command) = input.command() {
            self.metrics.evaluated(command.intent, elapsed);
        }
        let took = self.stopwatch.read(elapsed, outcome.records.len());

        building.took += took;
        self.note_jobs(&input, &mut outcome);
        self.overlay.absorb(writes);
        self.offer_resumed_jobs(&outcome, &mut building.effects.jobs_available)?;
        self.account(&input, &mut outcome, took)?;
        self.charge(&input, &outcome, begun, elapsed);
        if self.grown.depends_on(&input) {
            self.read_growth()?;
        }
        if outcome.purges {
            self.own_work = OwnWork::default();
        }
        if outcome.sets_clock {
            building.sets_clock = true;
            self.read_clock()?;
        }
        building.commands += 1;
        building.record_bytes += outcome.record_bytes;
        building.records += outcome.records.len();
        let effects = &mut building.effects;
        effects
            .activity
            .add(&outcome.records, building.time, &mut self.remembered);
        self.encoder.add(&outcome.records);
        self.engine.recycle(outcome.records);
        effects.requests.extend(request);
        for response in &outcome.responses {
            let of_another = Some(response.request) != request;
            if of_another && !effects.requests.contains(&response.request) {
                effects.answered_later.push(response.request);
            }
        }
        match effects.responses.is_empty() {
            // Under light load, most batches have one command.
            true => effects.responses = outcome.responses,
            false => effects.responses.extend(outcome.responses),
        }
        effects.sends.extend(outcome.sends);
        if let Input::Envelope(envelope) = &input {
            effects.heard.push(envelope.source);
        }
        effects.acknowledgements.extend(outcome.acknowledgements);
        let groups = outcome.jobs_available.into_iter();
        effects
            .jobs_available
            .extend(groups.map(|group| (group.job_type, group.tenant)));
        effects.checkpoint = outcome.checkpoint.unwrap_or(CheckpointId::NONE);
        #[cfg(feature = "testkit")]
        if self.testkit.evaluated.is_some() {
            building.inputs.push((input, context));
        }
        Ok(())
    }

    /// Counts an evaluation's time and steps, and queues its follow-up commands.
    fn account(
        &mut self,
        input: &Input,
        outcome: &mut Outcome,
        took: Duration,
    ) -> Result<(), ReplicaError> {
        let is_own = matches!(input, Input::Internal(_) | Input::Continuation { .. });
        // Timers and follow-up commands finish work, so they get three times as much as new work.
        let is_new = matches!(input, Input::Client { command, .. } if Class::of(command.intent) == Class::Start);
        self.own_work
            .took(is_own, if is_new { took * 3 } else { took });
        if !outcome.continuations.is_empty() {
            self.own_work.count_steps(&outcome.records);
        }
        let continuations = std::mem::take(&mut outcome.continuations);
        let lane_of = |position| chain_lane(&self.overlay, position);
        Ok(self.own_work.evaluated(continuations, lane_of)?)
    }

    fn propose(&mut self, mut building: Building) {
        building.effects.last_position =
            Position(building.first_position.0 + building.records as i64 - 1);
        self.admission.wrote(building.records as u64);
        building.effects.activity.last_position = building.effects.last_position;
        let checkpoint = building.effects.checkpoint;
        self.cuts.proposed(building.records, checkpoint, self.now);
        building.effects.is_long = building.took >= LONG_EVALUATION;
        building.effects.proposed = Instant::now();
        let leading = self.leading();
        let header = BatchHeader {
            epoch: leading.epoch,
            sequence: building.effects.sequence,
            time: building.time,
            first_position: building.first_position,
            checkpoint: building.effects.checkpoint,
        };
        leading.sequence = header.sequence;
        leading.position = building.effects.last_position;
        leading.time = building.time;
        self.note_due_times();
        #[allow(unused_mut)]
        let mut effects = building.effects;
        let writes = self.overlay.batch_writes().iter();
        let writes = writes.map(|(key, op)| (key, into_wire(op)));
        let entry = self.encoder.finish(&header, writes);
        #[cfg(feature = "testkit")]
        {
            if self.testkit.faults.answer_early {
                for response in std::mem::take(&mut effects.responses) {
                    self.effects.respond(response);
                }
            }
            if let Some(evaluated) = &mut self.testkit.evaluated {
                use skep_protocol::LogEntry;
                let Ok(LogEntry::Batch(batch)) = LogEntry::decode(&entry) else {
                    panic!("a proposed batch can be decoded")
                };
                evaluated.push(crate::replica::testkit::Evaluated {
                    inputs: building.inputs,
                    batch,
                });
            }
        }
        self.leading().in_flight.push_back(effects);
        self.consensus.propose(entry);
    }
}

fn request_of(input: &Input) -> Option<RequestId> {
    match input {
        Input::Client { request, .. } => *request,
        _ => None,
    }
}

fn into_wire(op: &Op) -> WriteOp<&Bytes> {
    match op {
        Op::Insert(value) => WriteOp::Insert(value),
        Op::Put(value) => WriteOp::Put(value),
        Op::Delete => WriteOp::Delete,
    }
}
