//! A run: for a while there are faults; then they end and everything must complete. After that,
//! backups are restored into new worlds, in which everything must complete too.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_backup::journal::testkit::read_overlaps_again;
use skep_engine::tables::backups::{self, BackupStatus};
use skep_partition::LocalPosition;
use skep_protocol::{CheckpointId, marks};
use skep_state::{MemoryStore, Read};

use crate::begin::{restored_world, world_at, world_of_moment};
use crate::in_place::restore_in_place;
use crate::invariants::equal_states::Depth;
use crate::invariants::{liveness, same_everywhere};
use crate::lives::Lives;
use crate::panics;
use crate::settings::{Plant, Settings};
use crate::violation::{Check, Violation};
use crate::world::{BEGIN_MS, Counts, Place, World};

/// Time limit for everything to complete once all faults have ended.
const LIVENESS_MS_MAX: i64 = 2 * 3_600_000;

/// Time limit for elections once all faults have ended, with the real consensus.
const LEADERS_MS_MAX: i64 = 10_000;

/// Time without any work after which segments of the journal are deleted: more than a day.
const IDLE_MS: i64 = 30 * 3_600_000;

/// Milliseconds between two checks whether everything has completed.
const REST_CHECK_MS: i64 = 10_000;

/// Maximum number of steps, which ends a run without progress.
const STEPS_MAX: u64 = 4_000_000;

/// A violation and its circumstances.
#[derive(Debug, Clone)]
pub struct Found {
    /// The violated invariant.
    pub violation: Violation,
    /// The step at which it was found.
    pub step: u64,
    /// The events before it, oldest first.
    pub trace: Vec<String>,
}

/// Result of a run.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// Simulated time.
    pub simulated_ms: i64,
    /// Simulated time with faults.
    pub faulty_ms: i64,
    /// Numbers of various events.
    pub counts: Counts,
    /// Number of commands in committed batches.
    pub commands: u64,
    /// Number of committed batches.
    pub batches: u64,
    /// Number of acknowledged results that were checked in later leaders' states.
    pub answered: u64,
    /// Number of backups restored into new worlds.
    pub restored: u64,
    /// Hash of all events in order.
    pub digest: u64,
    /// The coverage marks that the run has reached.
    pub marks: BTreeSet<&'static str>,
    /// The violation, if there is one.
    pub found: Option<Found>,
}

/// Runs a seed.
pub fn run(settings: &Settings) -> Report {
    marks::take();
    let mut report = run_and_restore(settings);
    report.marks = marks::take();
    report
}

fn run_and_restore(settings: &Settings) -> Report {
    let _kept = panics::Kept::begin();
    read_overlaps_again(settings.plant == Some(Plant::JournalRepeats));
    let mut report = Report::default();
    let stores = (0..settings.partitions).map(|_| MemoryStore::default());
    let world = World::new(
        settings.clone(),
        settings.rates,
        BEGIN_MS,
        stores.collect(),
        LocalPosition::default(),
    );
    let mut world = match world {
        Ok(world) => world,
        Err(violation) => {
            report.found = Some(before_the_first_step(violation));
            return report;
        }
    };
    if settings.goes_back {
        match catch(|| restore_in_place(settings.seed, settings.plant)).flatten() {
            // The planted bugs of the protocol need no partitions.
            Ok(_) if settings.plant.is_some() => {}
            Ok(_) => report.live(world, settings.faulty_ms),
            Err(violation) => report.found = Some(before_the_first_step(violation)),
        }
        return report;
    }
    let mut lasted = drive(&mut world, settings.faulty_ms);
    let is_simulated = settings.cluster.is_none() && !world.ended;
    if is_simulated && world.journals.are_on() && world.journals.random.chance(300) {
        lasted = lasted.and_then(|()| a_day_later(&mut world));
    }
    report.add(&world, BEGIN_MS, lasted);
    report.faulty_ms = settings.faulty_ms;
    if report.found.is_some() || world.ended {
        return report;
    }
    let good = world.backups.good.clone();
    let mut chosen: Vec<CheckpointId> = good.last().copied().into_iter().collect();
    if good.len() > 1 {
        chosen.push(good[world.random.below(good.len() as u64 - 1) as usize]);
    }
    let mut remaining = settings.restored_max;
    if remaining > 0
        && let Some(moment) = world.moment.take()
        && world.random.chance(500)
    {
        remaining -= 1;
        let restored = catch(|| world_at(&world, &moment)).and_then(|world| world);
        report.restore(&format!("cut {}", moment.id), restored);
    }
    if report.found.is_none()
        && remaining > 0
        && world.journals.are_on()
        && world.journals.random.chance(700)
    {
        let wanted = world.any_time();
        if let Some(restored) = catch(|| world_of_moment(&world, wanted))
            .flatten()
            .transpose()
        {
            remaining -= 1;
            report.restore(&format!("{wanted:?}"), restored);
        }
    }
    for id in chosen.into_iter().take(remaining) {
        if report.found.is_some() {
            break;
        }
        let restored = catch(|| restored_world(&world, id)).and_then(|world| world);
        report.restore(&format!("backup {id}"), restored);
    }
    report
}

fn before_the_first_step(violation: Violation) -> Found {
    Found {
        violation,
        step: 0,
        trace: Vec::new(),
    }
}

impl Report {
    fn add(&mut self, world: &World, begin: i64, lasted: Check) {
        self.simulated_ms += world.now - begin - world.slept_ms;
        self.counts += world.counts;
        self.digest = self.digest.rotate_left(1) ^ world.digest;
        for partition in &world.partitions {
            self.commands += partition.reference.commands;
            self.batches += partition.reference.batches;
            self.answered += partition.history.answered;
        }
        if let Err(violation) = lasted {
            self.found = Some(Found {
                violation,
                step: world.counts.steps,
                trace: world.trace(),
            });
        }
    }

    /// Lets a cluster go back in place and forth again. In the end everything must complete in the
    /// present life, and in the one before, if that is brought back.
    fn live(&mut self, world: World, faulty_ms: i64) {
        let mut lives = Lives::new(world);
        if let Err(violation) = catch(|| lives.live(faulty_ms)).flatten() {
            let (step, trace) = lives.trace();
            self.found = Some(Found {
                violation,
                step,
                trace,
            });
            return;
        }
        self.faulty_ms += faulty_ms;
        let (mut world, before) = lives.end();
        let lasted = drive(&mut world, 0);
        self.add(&world, BEGIN_MS, lasted);
        if let Some(mut before) = before.filter(|_| self.found.is_none()) {
            let begin = world.now;
            before.sleep_until(begin);
            before.slept_ms = 0;
            before.backups.go_on_after(world.backups.latest());
            before.backups.take_back(world.now);
            let lasted = drive(&mut before, 0);
            self.add(&before, begin, lasted);
        }
    }

    fn restore(&mut self, what: &str, restored: Check<World>) {
        let mut world = match restored {
            Ok(world) => world,
            Err(violation) => {
                self.found = Some(before_the_first_step(violation));
                return;
            }
        };
        let begin = world.now;
        let faulty_ms = if world.clients.arriving {
            world.settings.restored_faulty_ms
        } else {
            0
        };
        let lasted = drive(&mut world, faulty_ms);
        self.add(&world, begin, lasted);
        self.faulty_ms += faulty_ms;
        if let Some(found) = &mut self.found {
            let detail = &found.violation.detail;
            found.violation.detail = format!("after the restore of {what}: {detail}");
        }
        self.restored += 1;
    }
}

/// Nobody works for a day. With the next backup, most of the journal is of no use any more, and is
/// deleted.
fn a_day_later(world: &mut World) -> Check {
    for node in 0..world.nodes.len() {
        catch(|| world.crash(node))??;
    }
    world.sleep_until(world.now + IDLE_MS);
    drive(world, 0)?;
    world.request_backup();
    drive(world, 0)?;
    catch(|| world.trim_journals())?
}

fn catch<T>(what: impl FnOnce() -> T) -> Check<T> {
    catch_unwind(AssertUnwindSafe(what)).map_err(|_| Violation::new("panic", panics::last()))
}

/// Runs with faults for a while, ends them, and waits until everything has completed.
fn drive(world: &mut World, faulty_ms: i64) -> Check {
    let until = world.now + faulty_ms;
    until_time(world, until)?;
    if world.ended {
        return Ok(());
    }
    catch(|| world.lift_faults())??;
    let deadline = world.now + LIVENESS_MS_MAX;
    // A leader that was deposed without the simulated consensus knowing it is replaced after a
    // minute.
    let mut next = world.now + 70_000;
    if world.cluster.is_some() {
        until_time(world, world.now + LEADERS_MS_MAX)?;
        world.check_leaders()?;
        next = world.now;
    }
    loop {
        until_time(world, next)?;
        if world.ended {
            return Ok(());
        }
        if is_at_rest(world)?
            && world.cuts_have_everything()
            && catch(|| world.journals_have_everything())??
        {
            check_same_everywhere(world)?;
            let mut partitions = world.partitions.iter_mut();
            return partitions.try_for_each(|partition| partition.reference.check_index());
        }
        if world.now > deadline {
            return Err(not_at_rest(world)?);
        }
        next = world.now + REST_CHECK_MS;
    }
}

fn until_time(world: &mut World, until: i64) -> Check {
    while world.now < until && !world.ended {
        if world.counts.steps > STEPS_MAX {
            return Err(Violation::new("liveness", "the run goes in circles"));
        }
        if !catch(|| world.step())?? {
            world.now = until;
        }
    }
    Ok(())
}

/// Whether no work is left and all replicas agree.
fn is_at_rest(world: &World) -> Check<bool> {
    for (number, partition) in world.partitions.iter().enumerate() {
        let state = partition.reference.state();
        let uploading = backups::all(state)
            .map_err(|error| Violation::new("state", error.to_string()))?
            .iter()
            .any(|backup| backup.status == BackupStatus::InProgress);
        if uploading || !liveness::left(state)?.is_empty() {
            return Ok(false);
        }
        for node in 0..world.nodes.len() {
            let place = Place {
                partition: number,
                node,
            };
            if world.applied(place) < partition.reference.applied || !world.votes(place) {
                return Ok(false);
            }
            world.check_state(place, Depth::Content)?;
        }
    }
    Ok(true)
}

fn check_same_everywhere(world: &World) -> Check {
    let mut states = world
        .partitions
        .iter()
        .map(|partition| (partition.id, partition.reference.state() as &dyn Read));
    let Some(first) = states.next() else {
        return Ok(());
    };
    states.try_for_each(|other| same_everywhere::check(first, other))
}

fn not_at_rest(world: &World) -> Check<Violation> {
    let mut detail = Vec::new();
    if !world.cuts_have_everything() {
        detail.push("the latest cuts do not have everything".to_owned());
    }
    detail.extend(world.describe_journals());
    for (number, partition) in world.partitions.iter().enumerate() {
        let state = partition.reference.state();
        let uploading = backups::all(state)
            .map_err(|error| Violation::new("state", error.to_string()))?
            .iter()
            .filter(|backup| backup.status == BackupStatus::InProgress)
            .count();
        detail.push(format!(
            "partition {}: {:?} left, {uploading} backups in progress, leader {:?}, committed {}, applied {:?}",
            partition.id,
            liveness::left(state)?,
            world.leader(number),
            partition.reference.applied,
            (0..world.nodes.len())
                .map(|node| world.applied(Place { partition: number, node }))
                .collect::<Vec<_>>(),
        ));
        detail.extend(liveness::an_incident(state)?);
        detail.extend(world.describe_members(number));
    }
    Ok(Violation::new("liveness", detail.join("; ")))
}
