//! What commands feel of background work: their latencies without any, and beside a first backup, a
//! next one, their deletion, the compaction of changed state, and verification, in turn.

use std::path::Path;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::BesideArguments;
use crate::backups::change;
use crate::broker::{Broker, Place, Way};
use crate::clients::Clients;
use crate::content::{TASK, WAITING, noise};
use crate::failure::Failure;
use crate::fill::{fill_with, settle};
use crate::report::Report;
use crate::rounds::{Rounds, WITHOUT};
use crate::s3;
use crate::stolen::Stolen;
use crate::traffic::Traffic;

/// How long latencies are measured without background work. Within this time, every partition writes
/// what it has in memory.
const WINDOW: Duration = Duration::from_secs(15);
/// Pause between two measurements.
const PAUSE: Duration = Duration::from_secs(3);
/// What is compared.
const KINDS: &[&str] = &[
    "without background work",
    "beside a first backup",
    "beside the next backup",
    "beside their deletion",
    "beside compaction",
];
const FIRST: usize = 1;
const NEXT: usize = 2;
const DELETION: usize = 3;
const COMPACTION: usize = 4;
/// What is compared with `--verification`.
const KINDS_OF_VERIFICATION: &[&str] = &["without background work", "beside verification"];
/// What is compared with `--first-backup`.
const KINDS_OF_FIRST: &[&str] = &["without background work", "beside a first backup"];
/// What is compared with `--next-backups`.
const KINDS_OF_NEXT: &[&str] = &["without background work", "beside the next backup"];
/// The kind of work, where there is only one.
const ONLY: usize = 1;
/// The time within which all is read back then: so short that there is always something to read, as
/// fast as the governor allows.
const VERIFY_WITHIN: &str = "PT10S";
/// Grows while a broker reads backups back, or deletes chunks.
const USED_FOR_BACKUPS: &str = r#"skep_background_processor_seconds_total{work="backup"}"#;
/// Grows while a broker compacts.
const USED_FOR_COMPACTION: &str = r#"skep_background_processor_seconds_total{work="compaction"}"#;
/// How often these are read, and for how long at most.
const LOOK_EVERY: Duration = Duration::from_millis(500);
const LOOK_WITHIN: Duration = Duration::from_secs(600);
/// One instance of so many is changed before a compaction.
const CHANGED: usize = 50;
/// Within this time after a change, every partition has written the four runs that make a compaction
/// due.
const COMPACTED_WITHIN: Duration = WINDOW.saturating_mul(4);
/// Where backups are taken in the management API.
const BACKUPS: &str = "/actuator/backupRuntime";
/// Holds the keys of the instances, beside the kept data.
const KEYS: &str = "instances.json";

/// A broker under load.
struct Loaded<'a> {
    place: &'a Place,
    running: &'a Traffic,
    rounds: &'a Rounds,
}

/// Runs the measurement.
pub async fn measure(arguments: &BesideArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    let mut place = Place::new(&arguments.broker)?;
    let (kinds, within) = match (arguments.verification, arguments.next_backups) {
        (true, _) => (KINDS_OF_VERIFICATION, VERIFY_WITHIN),
        (false, true) => (KINDS_OF_NEXT, "none"),
        (false, false) if arguments.first_backup => (KINDS_OF_FIRST, "none"),
        (false, false) => (KINDS, "none"),
    };
    place.set("ZEEBE_BROKER_DATA_BACKUP_VERIFYWITHIN", within);
    if arguments.s3 {
        s3::serve(&mut place)?;
    }
    let kept = arguments.state.as_deref().filter(|state| state.exists());
    let instances = match kept {
        Some(state) => take(&place, state)?,
        None => filled(arguments, &place, &mut report).await?,
    };
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    let keeps = arguments.verification || arguments.next_backups;
    let count = if arguments.first_backup {
        1
    } else {
        without_load(&place, &broker, keeps, &mut report).await?;
        arguments.rounds as usize
    };
    let rounds = Rounds { kinds, count };
    let stolen = Stolen::now()?;
    let running = Traffic::at_rate(&clients, arguments.rate, rounds.phases());
    let loaded = Loaded {
        place: &place,
        running: &running,
        rounds: &rounds,
    };
    running.enter(rounds.other());
    sleep(Duration::from_secs(arguments.warm_up)).await;
    for round in 0..count {
        loaded.window(round).await?;
        if arguments.verification {
            loaded.verification(round, &mut report).await?;
        } else if arguments.first_backup {
            loaded.backup(round, ONLY, &mut report)?;
            loaded.window(round).await?;
        } else if arguments.next_backups {
            loaded.backup(round, ONLY, &mut report)?;
        } else {
            loaded.backups(round, &mut report).await?;
            loaded.deletion(round, &mut report).await?;
            let changed: Vec<i64> = instances.iter().copied().step_by(CHANGED).collect();
            let bytes = arguments.document_bytes as usize;
            let other_noise = |instance| noise(instance as u64 + round as u64, bytes);
            change(&clients, &changed, other_noise).await?;
            loaded.compactions(round, &mut report).await?;
        }
        sleep(PAUSE).await;
    }
    let outcome = running.end().await?;
    broker.kill()?;
    rounds.compare(&outcome.latencies, &mut report);
    stolen.report_since(&mut report)?;
    report.add("refused", outcome.refused as f64, "instances");
    Ok(report)
}

/// Measures a first backup without load, which stays in the store if that is wanted.
async fn without_load(
    place: &Place,
    broker: &Broker,
    keeps: bool,
    report: &mut Report,
) -> Result<(), Failure> {
    // After its checkpoint, the indexes merge what the fill has left, which is no work of a backup.
    run(place, &["backup", "take", "1", "--wait"])?;
    settle(broker, report).await?;
    run(place, &["backup", "delete", "1"])?;
    let id = id(0, WITHOUT);
    let time = run(place, &["backup", "take", &id, "--wait"])?;
    report.add_time("backup without load", time);
    if !keeps {
        run(place, &["backup", "delete", &id])?;
    }
    Ok(())
}

impl Loaded<'_> {
    /// Measures without background work. Beside it, the broker is asked whether it has ended, which
    /// takes a processor for a millisecond each time. So it is asked as often here.
    async fn window(&self, round: usize) -> Result<(), Failure> {
        self.running.enter(self.rounds.phase(round, WITHOUT));
        let begun = Instant::now();
        while begun.elapsed() < WINDOW {
            sleep(LOOK_EVERY).await;
            self.used(USED_FOR_BACKUPS)?;
        }
        self.running.enter(self.rounds.other());
        Ok(())
    }

    fn backup(&self, round: usize, kind: usize, report: &mut Report) -> Result<(), Failure> {
        self.running.enter(self.rounds.phase(round, kind));
        let time = tokio::task::block_in_place(|| back_up(self.place, &id(round, kind)))?;
        self.running.enter(self.rounds.other());
        report.add_time(format!("{}, it took", self.rounds.kinds[kind]), time);
        Ok(())
    }

    async fn backups(&self, round: usize, report: &mut Report) -> Result<(), Failure> {
        for kind in [FIRST, NEXT] {
            self.backup(round, kind, report)?;
            sleep(PAUSE).await;
            // The machine changes within minutes, so it is measured on both sides of each backup.
            self.window(round).await?;
        }
        Ok(())
    }

    /// Measures until all chunks are deleted. The next backup is then a first one again.
    async fn deletion(&self, round: usize, report: &mut Report) -> Result<(), Failure> {
        let (begun, phase) = (Instant::now(), self.rounds.phase(round, DELETION));
        self.running.enter(phase);
        for kind in [FIRST, NEXT] {
            let path = format!("{BACKUPS}/{}", id(round, kind));
            tokio::task::block_in_place(|| self.place.manage("DELETE", &path, ""))?;
        }
        self.while_growing(USED_FOR_BACKUPS, phase).await?;
        report.add_time("deletion, it took", begun.elapsed());
        sleep(PAUSE).await;
        Ok(())
    }

    /// Measures whenever the broker compacts, until all partitions have merged what was changed.
    async fn compactions(&self, round: usize, report: &mut Report) -> Result<(), Failure> {
        let (begun, mut took) = (Instant::now(), Duration::ZERO);
        let used = self.used(USED_FOR_COMPACTION)?;
        loop {
            let left = COMPACTED_WITHIN.saturating_sub(begun.elapsed());
            if left.is_zero() || !self.until(USED_FOR_COMPACTION, true, left).await? {
                break;
            }
            let phase = self.rounds.phase(round, COMPACTION);
            took += self.while_growing(USED_FOR_COMPACTION, phase).await?;
        }
        if took.is_zero() {
            return Err(Failure::Program("the broker does not compact".to_owned()));
        }
        report.add_time("compaction, it took", took);
        let used = self.used(USED_FOR_COMPACTION)? - used;
        report.add("compaction, processor time", used, "s");
        Ok(())
    }

    /// Measures while the broker reads the next part of the backups back.
    async fn verification(&self, round: usize, report: &mut Report) -> Result<(), Failure> {
        if !self.until(USED_FOR_BACKUPS, true, LOOK_WITHIN).await? {
            let reason = "the broker does not read its backups back";
            return Err(Failure::Program(reason.to_owned()));
        }
        let phase = self.rounds.phase(round, ONLY);
        let time = self.while_growing(USED_FOR_BACKUPS, phase).await?;
        report.add_time("verification, it took", time);
        Ok(())
    }

    /// Measures as long as a metric grows, and returns that time.
    async fn while_growing(&self, metric: &str, phase: usize) -> Result<Duration, Failure> {
        let begun = Instant::now();
        self.running.enter(phase);
        if !self.until(metric, false, LOOK_WITHIN).await? {
            return Err(Failure::Program(format!("{metric} does not stop growing")));
        }
        self.running.enter(self.rounds.other());
        Ok(begun.elapsed())
    }

    /// Waits until a metric grows, or until it does not. Returns whether that happened in time.
    async fn until(&self, metric: &str, grows: bool, within: Duration) -> Result<bool, Failure> {
        let (begun, mut before) = (Instant::now(), self.used(metric)?);
        while begun.elapsed() < within {
            sleep(LOOK_EVERY).await;
            let now = self.used(metric)?;
            if (now > before) == grows {
                return Ok(true);
            }
            before = now;
        }
        Ok(false)
    }

    fn used(&self, metric: &str) -> Result<f64, Failure> {
        tokio::task::block_in_place(|| self.place.metric(metric))
    }
}

/// The id of a backup.
fn id(round: usize, kind: usize) -> String {
    (round * 2 + kind + 2).to_string()
}

/// Takes a backup through the management API, and returns its duration. The start of the command
/// line program would take a processor from the clients for a moment.
fn back_up(place: &Place, id: &str) -> Result<Duration, Failure> {
    let begun = Instant::now();
    place.manage("POST", BACKUPS, &format!(r#"{{"backupId":{id}}}"#))?;
    loop {
        std::thread::sleep(LOOK_EVERY);
        let body = place.manage("GET", &format!("{BACKUPS}/{id}"), "")?;
        let status: serde_json::Value = serde_json::from_str(&body).unwrap_or_default();
        match status["state"].as_str() {
            Some("IN_PROGRESS") => {}
            Some("COMPLETED") => return Ok(begun.elapsed()),
            _ => return Err(Failure::Program(format!("backup {id}: {body}"))),
        }
    }
}

/// Runs a command while the clients continue on the runtime's other thread.
fn run(place: &Place, arguments: &[&str]) -> Result<Duration, Failure> {
    tokio::task::block_in_place(|| place.run(arguments))
}

/// Fills a broker, which then stops, and keeps its state if that is wanted.
async fn filled(
    arguments: &BesideArguments,
    place: &Place,
    report: &mut Report,
) -> Result<Vec<i64>, Failure> {
    let (broker, _) = place.start()?;
    let clients = Clients::connect(&place.gateway()).await?;
    for process in [TASK, WAITING] {
        clients.deploy(process, arguments.broker.partitions).await?;
    }
    let bytes = arguments.document_bytes as usize;
    let count = (arguments.gigabytes * 1e9 / bytes as f64) as u64;
    let instances = fill_with(&clients, count, (noise, bytes), report).await?;
    settle(&broker, report).await?;
    broker.kill()?;
    if let Some(state) = &arguments.state {
        place.copy_data(&state.join("data"), Way::Keep)?;
        let keys = serde_json::json!(instances).to_string();
        let written = std::fs::write(state.join(KEYS), keys);
        written.map_err(|error| Failure::io(format!("write {}", state.display()), error))?;
    }
    Ok(instances)
}

/// Gives the broker a state that was kept.
fn take(place: &Place, state: &Path) -> Result<Vec<i64>, Failure> {
    let keys = std::fs::read(state.join(KEYS));
    let keys = keys.map_err(|error| {
        let hint = "Delete the directory, and it is filled again";
        Failure::io(format!("read {}. {hint}", state.display()), error)
    })?;
    place.copy_data(&state.join("data"), Way::Take)?;
    serde_json::from_slice(&keys)
        .map_err(|error| Failure::Program(format!("{}: {error}", state.display())))
}
