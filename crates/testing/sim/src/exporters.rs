//! Runs the real exporter, with its checkpoint and its decision, against sinks that fail, are lost,
//! rolled back, torn and shared with a copy of the cluster: `docs/internals/simulator.md`.
//!
//! **Absent on purpose**: consensus, the engine, and the objects of the backup store.

mod cluster;
mod past;
mod sink;

use std::sync::Arc;
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_exporter::testkit::{Bug, plant};
use skep_exporter::{Descent, Gap, SinkKind};

use self::cluster::{Cluster, Setup};
use self::sink::Sink;
use crate::Violation;
use crate::random::Random;

const STEPS: usize = 60;
/// Rounds of ten seconds: several times as many as a take-over needs.
const ROUNDS: usize = 12;
const ROUND: Duration = Duration::from_secs(10);

struct World {
    random: Random,
    setup: Arc<Setup>,
    cluster: Cluster,
    /// What an undo, or a rollback of all volumes, returns to.
    undone: Option<Cluster>,
    volumes: Option<Cluster>,
    sink_snapshot: Sink,
    /// Gaps that were logged, and lost with their broker before it could tell anybody.
    logged: Vec<Gap>,
    trace: Vec<&'static str>,
}

/// Runs one seed, and returns the number of gaps that were reported.
pub fn export(seed: u64, bug: Option<Bug>) -> Result<usize, Violation> {
    plant(bug);
    let mut world = World::new(seed);
    let result = (0..STEPS)
        .try_for_each(|_| world.step())
        .and_then(|()| world.finish());
    plant(None);
    result.map_err(|mut found| {
        let Setup { kind, has_store, has_archive, has_index, replicas, .. } = *world.setup;
found.detail += &format!("\n{kind:?}, {replicas} replicas, store {has_store}, archive {has_archive}, index {has_index}: {}", world.trace.join(", "));
        found
    })
}

impl World {
    fn new(seed: u64) -> World {
        let mut random = Random::new(seed);
        let kind = *random.pick(&[SinkKind::Stream, SinkKind::Records, SinkKind::Rows]);
        let has_store = random.chance(800);
        let setup = Arc::new(Setup {
            kind,
            has_store,
            has_archive: has_store && random.chance(500),
            has_index: kind == SinkKind::Rows || !has_store || random.chance(700),
            replicas: 1 + random.below(3) as usize,
            sink: Mutex::new(Sink::new(random.chance(300))),
            now: Mutex::new(Instant::now()),
            ids: Default::default(),
        });
        World {
            cluster: Cluster::new(&setup),
            random,
            setup,
            undone: None,
            volumes: None,
            sink_snapshot: Sink::new(false),
            logged: Vec::new(),
            trace: Vec::new(),
        }
    }

    fn step(&mut self) -> Result<(), Violation> {
        let replica = self.random.below(self.setup.replicas as u64) as usize;
        let name = match self.random.below(40) {
            0..10 => {
                self.cluster.work(1 + self.random.below(3));
                "work"
            }
            10..20 => {
                let seconds = 1 + self.random.below(20);
                self.pass(Duration::from_secs(seconds));
                self.cluster.export(1 + self.random.below(4));
                "export"
            }
            20..23 => {
                self.cluster.share();
                "share"
            }
            23..25 => {
                self.lose_unshared_gaps();
                self.cluster.elect(replica);
                "failover"
            }
            25 => {
                self.cluster.restart(replica, self.random.chance(500));
                "restart"
            }
            26 if replica != self.cluster.leader => {
                self.cluster.replace_disk(replica);
                "disk"
            }
            27 => {
                self.cluster.release_all();
                "release"
            }
            28..34 => self.change_sink(),
            34..39 => self.recover(),
            39 if self.setup.kind.keeps_position() => {
                self.trace.push("copy");
                return self.run_copy();
            }
            _ => return Ok(()),
        };
        self.trace.push(name);
        Ok(())
    }

    fn pass(&self, time: Duration) {
        *self.setup.now.lock() += time;
    }

    fn change_sink(&mut self) -> &'static str {
        let (mut sink, kind) = (self.setup.sink.lock(), self.setup.kind);
        match self.random.below(7) {
            0 => {
                sink.loses_answer = true;
                "lost answer"
            }
            1 if kind.keeps_position() => {
                self.sink_snapshot = sink.clone();
                "sink snapshot"
            }
            2 if kind.keeps_position() => {
                sink.replace(&self.sink_snapshot);
                "sink rollback"
            }
            3 if kind.keeps_position() => {
                sink.replace(&Sink::new(false));
                "sink lost"
            }
            4 if kind == SinkKind::Records => {
                sink.tear(self.random.next());
                "sink torn"
            }
            _ => {
                sink.is_down = !sink.is_down;
                if sink.is_down { "sink down" } else { "sink up" }
            }
        }
    }

    /// A sink, or a new leader that asks the former one, may pass a gap a moment before the other
    /// replicas and the store have it.
    fn lose_unshared_gaps(&mut self) {
        self.logged.append(&mut self.cluster.unshared_gaps);
    }

    fn recover(&mut self) -> &'static str {
        self.lose_unshared_gaps();
        let choice = self.random.below(7);
        let descents = [
            Descent::InPlace,
            Descent::Copy,
            Descent::Promotion,
            Descent::Switchover,
        ];
        if let Some(&descent) = descents
            .get(choice as usize)
            .filter(|_| self.setup.has_store)
        {
            let lost = if descent == Descent::Switchover {
                0
            } else {
                self.random.below(4)
            };
            let restored = self.cluster.restore(descent, lost as usize, false);
            let former = std::mem::replace(&mut self.cluster, restored);
            (self.undone, self.volumes) = ((descent == Descent::InPlace).then_some(former), None);
            return ["restore in place", "restore", "promotion", "switchover"][choice as usize];
        }
        if let Some(undone) = self.undone.take() {
            self.cluster = undone.resume(Descent::Undo);
            self.volumes = None;
            return "undo";
        }
        let Some(volumes) = self.volumes.take() else {
            self.volumes = Some(self.cluster.copy_volumes(false));
            return "volume snapshot";
        };
        if !self.setup.has_store {
            // Only the volumes had them.
            self.logged.extend(self.cluster.gaps());
        }
        self.cluster = volumes.resume(Descent::Copy);
        "volume rollback"
    }

    /// Lets the cluster work without faults until it has caught up, as an operator would.
    fn heal(&mut self) -> Result<(), Violation> {
        let mut sink = self.setup.sink.lock();
        (sink.is_down, sink.loses_answer) = (false, false);
        drop(sink);
        for round in 0..ROUNDS {
            // A sink that is replaced by a later snapshot looks like one with another writer.
            if round == 1 && self.trace.contains(&"sink rollback") {
                self.cluster.enable();
            }
            self.pass(ROUND);
            self.cluster.export(u64::MAX);
            self.cluster.share();
        }
        match self.cluster.failure.clone() {
            Some(reason) => Err(Violation::new("liveness", reason)),
            None => Ok(()),
        }
    }

    /// Runs a copy with a backup store of its own beside the original.
    fn run_copy(&mut self) -> Result<(), Violation> {
        self.heal()?;
        let descents = [Descent::InPlace, Descent::Copy, Descent::Promotion];
        let mut copy = self.cluster.copy_volumes(true).resume(Descent::Start);
        if self.setup.has_store && self.random.chance(700) {
            let descent = *self.random.pick(&descents);
            copy = copy.restore(descent, self.random.below(3) as usize, true);
        }
        for _ in 0..ROUNDS {
            let writes = self.setup.sink.lock().revision;
            copy.work(self.random.below(2));
            copy.export(u64::MAX);
            copy.share();
            if self.setup.sink.lock().revision != writes {
                return Err(Violation::new(
                    "exclusive",
                    "a copy has written to the sink",
                ));
            }
            self.pass(ROUND);
            self.cluster.work(self.random.below(2));
            self.cluster.export(u64::MAX);
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<usize, Violation> {
        self.heal()?;
        let mut gaps = self.cluster.gaps();
        let (sink, count) = (self.setup.sink.lock(), gaps.len());
        if self.setup.has_archive && count > 0 {
            return Err(Violation::new("no false gap", format!("{gaps:?}")));
        }
        gaps.extend(&self.logged);
        let records = self.cluster.records();
        for &(position, id) in &records {
            let is_reported = gaps
                .iter()
                .any(|gap| (gap.first..=gap.last).contains(&position));
            if !is_reported && !sink.has(id) {
                let detail = format!("the sink lacks position {position}; the gaps are {gaps:?}");
                return Err(Violation::new("complete", detail));
            }
        }
        let is_current = |id| records.iter().any(|record| record.1 == id);
        if self.setup.kind == SinkKind::Rows && gaps.is_empty() && !sink.ids().all(is_current) {
            return Err(Violation::new("exact", "the sink has rows of undone work"));
        }
        Ok(count)
    }
}
