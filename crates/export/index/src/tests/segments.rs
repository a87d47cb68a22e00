//! Sealed history.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use skep_exporter::Mark;
use skep_query::json::{Check, JsonTest, Selector};
use skep_query::{
    AuditLogColumn as Audit, Column, Condition, Entity, Pattern, ProcessInstanceColumn as Instance,
    Search, Test, VariableColumn as Variable,
};

use super::{ask, new, search};
use crate::limits::{AGE, ERASURE_ROUNDS};
use crate::merge::{Merge, execute};
use crate::retention::expire;
use crate::segments::{Extent, plan, seal};
use crate::upkeep::Agenda;
use crate::{Settings, Storage, link_segment, pin, pinned_mark, seal_pinned, segment_files};

pub const NOW: i64 = 1 << 50;

fn random(seed: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(seed)
}

fn value(key: i64) -> String {
    format!("{:016x}", random(key)).repeat(1 + random(key) as usize % 60)
}

/// Bursts, with equal times and long pauses.
pub fn time(step: i64) -> i64 {
    1_000_000 + step / 2 * 37 + step / 300 * 500_000
}

pub struct Replica {
    pub directory: tempfile::TempDir,
    pub storage: Storage,
    agenda: Agenda,
}

impl Replica {
    fn new() -> Replica {
        let (directory, storage) = new(Settings {
            seals: true,
            ..Settings::default()
        });
        Replica {
            directory,
            storage,
            agenda: Agenda::default(),
        }
    }

    /// Each step starts an instance. Most end soon, some late, and some never.
    pub fn run(&mut self, steps: Range<i64>) {
        self.storage.change(|rows| {
            for key in steps {
                rows.insert(Entity::ProcessInstance, key)
                    .set(Instance::RootProcessInstanceKey, key);
                rows.insert(Entity::AuditLog, key)
                    .set(Audit::Timestamp, time(key));
                rows.insert(Entity::Variable, key)
                    .set(Variable::ProcessInstanceKey, key)
                    .set_text(Variable::Value, &value(key));
                let ended = key - if key % 10 == 0 { 200 } else { 10 };
                if ended % 50 != 0
                    && let Some(mut row) = rows.get(Entity::ProcessInstance, ended).unwrap()
                {
                    row.set(Instance::EndDate, time(key));
                }
            }
        });
    }

    pub fn flush(&mut self) -> Mark {
        let mark = self.storage.flush().unwrap();
        self.storage.acknowledged(mark).unwrap();
        mark
    }

    fn round(&mut self, steps: u64) {
        let shared = &self.storage.shared;
        self.agenda.round(shared, NOW);
        (0..steps).all(|_| self.agenda.step(shared).unwrap());
    }

    pub fn settle(&mut self) {
        self.flush();
        (0..ERASURE_ROUNDS).for_each(|_| self.round(u64::MAX));
        self.flush();
    }

    pub fn segments(&self) -> BTreeSet<Vec<u8>> {
        segments(self.directory.path())
    }

    /// Whether a file has the variable of an instance, be it in a dead row.
    pub fn has_bytes(&self, key: i64) -> bool {
        let parts = self.storage.shared.snapshot().unwrap().parts;
        assert_eq!(
            self.directory.path().read_dir().unwrap().count(),
            parts.len() + 1
        );
        parts.iter().any(|live| {
            live.part
                .find_text(Entity::Variable, Column::from(Variable::Value), &value(key))
                .unwrap()
                .1
        })
    }
}

fn segments(directory: &Path) -> BTreeSet<Vec<u8>> {
    segment_files(directory)
        .values()
        .map(|path| std::fs::read(path).unwrap())
        .collect()
}

pub fn rows(storage: &Storage) -> Vec<String> {
    let all = |entity| {
        ask(
            storage,
            Search {
                limit: 10_000,
                ..search(entity, Condition::everything())
            },
        )
        .unwrap()
        .items
    };
    [Entity::ProcessInstance, Entity::Variable, Entity::AuditLog]
        .into_iter()
        .flat_map(all)
        .map(|it| it.json)
        .collect()
}

pub fn sealed(steps: i64) -> Replica {
    let mut replica = Replica::new();
    replica.run(0..steps);
    replica.settle();
    replica
}

#[test]
fn replicas_have_equal_segments_whenever_they_flush_seal_and_crash() {
    // Like an index of an earlier release, which is converted at once.
    let mut late = Replica::new();
    late.run(0..1_500);
    let expected = rows(&late.storage);
    late.settle();
    assert!(rows(&late.storage) == expected);
    assert!((5..30).contains(&late.segments().len()));
    for seed in 0..4 {
        let (mut replica, mut at) = (Replica::new(), 0);
        while at < 1_500 {
            let draw = |what: u8, below: u64| random((seed, at, what)) % below;
            let next = 1_500.min(at + 1 + draw(0, 200) as i64);
            replica.run(at..next);
            let mark = replica.flush();
            replica.round(draw(1, 8));
            if draw(2, 4) == 0 {
                replica.storage.open(Some(mark)).unwrap();
            }
            at = next;
        }
        replica.settle();
        assert!(rows(&replica.storage) == expected, "seed {seed}");
        assert!(replica.segments() == late.segments(), "seed {seed}");
    }
}

#[test]
fn pinned_index_is_sealed_like_a_replica_or_not_at_all() {
    let mut replica = Replica::new();
    replica.run(0..240);
    let (mark, pinned) = (replica.flush(), tempfile::tempdir().unwrap());
    pin(replica.directory.path(), mark, pinned.path()).unwrap();
    let seal_within = |time| {
        seal_pinned(
            pinned.path(),
            Settings::default(),
            NOW,
            Instant::now() + time,
        )
    };
    assert!(seal_within(Duration::ZERO).is_err());
    assert_eq!(pinned_mark(pinned.path()).unwrap(), mark);
    seal_within(Duration::from_hours(1)).unwrap();
    replica.settle();
    assert!(!replica.segments().is_empty() && segments(pinned.path()) == replica.segments());
    let mut restored = Storage::new(pinned.path(), Settings::default()).unwrap();
    restored.open(pinned_mark(pinned.path()).ok()).unwrap();
    assert!(rows(&restored) == rows(&replica.storage));
}

#[test]
fn expiry_drops_segments_and_rewrites_none() {
    let mut replica = sealed(1_500);
    let before = replica.segments();
    for step in (0..800).step_by(25) {
        expire(&replica.storage.shared, time(step) + AGE.as_millis() as i64).unwrap();
        replica.round(u64::MAX);
        replica.flush();
        assert!(replica.segments().is_subset(&before), "step {step}");
    }
    assert!(replica.segments().len() < before.len());
}

#[test]
fn deleted_instance_leaves_every_file_also_after_a_restart() {
    let (mut early, mut late) = (Replica::new(), Replica::new());
    early.run(0..600);
    early.storage.change(|rows| rows.forget_instance(7));
    early.settle();
    late.run(0..600);
    late.flush();
    // Its dead rows remain in the source.
    let shared = &late.storage.shared;
    seal(shared, plan(shared, NOW, Extent::All).unwrap()[0]).unwrap();
    late.storage.change(|rows| rows.forget_instance(7));
    let mark = late.flush();
    late.storage.open(Some(mark)).unwrap();
    assert!(late.has_bytes(7));
    late.round(2);
    late.flush();
    assert!(!late.has_bytes(7) && late.has_bytes(8));
    late.settle();
    assert!(late.segments() == early.segments());
}

#[test]
fn deletion_during_a_merge_is_erased_from_its_result() {
    let mut replica = Replica::new();
    replica.run(0..20);
    replica.flush();
    let shared = &replica.storage.shared;
    let choose = |replaced| {
        shared.lock().rows.forget_instance(7);
        shared.snapshot()?;
        Ok(Merge {
            replaced,
            moved: Vec::new(),
            span: None,
        })
    };
    assert!(execute(shared, choose).unwrap());
    replica.flush();
    assert!(replica.has_bytes(7));
    replica.settle();
    assert!(!replica.has_bytes(7));
}

#[test]
fn only_an_intact_segment_is_reused() {
    let (replica, other) = (sealed(300), tempfile::tempdir().unwrap());
    let files = segment_files(replica.directory.path());
    let (digest, path) = files.first_key_value().unwrap();
    let links = |number| {
        link_segment(
            &files,
            &other.path().join(format!("part-{number}-{digest:032x}")),
        )
    };
    assert!(links(1));
    let mut bytes = std::fs::read(path).unwrap();
    bytes[100] ^= 1;
    std::fs::write(path, bytes).unwrap();
    assert!(!links(2));
}

#[test]
fn pattern_finds_escapes_and_reads_only_the_values_of_its_variable() {
    let mut replica = Replica::new();
    replica.storage.change(|rows| {
        for key in 0..400 {
            rows.insert(Entity::ProcessInstance, key)
                .set(Instance::EndDate, time(key));
            let name =
                [r#""Novak""#, r#""N\u006fvak""#, r#""Meier""#, r#""Rossi""#][key as usize % 4];
            let list = format!("[{name},{}]", random(key));
            for (row, name, value) in [(0, "name", name), (1, "list", &list)] {
                rows.insert(Entity::Variable, key * 2 + row)
                    .set(Variable::ProcessInstanceKey, key)
                    .set_text(Variable::Name, name)
                    .set_text(Variable::Value, value);
            }
        }
    });
    replica.settle();
    let like = Test::Json(JsonTest {
        selector: Selector::Root,
        check: Check::Like(Pattern::new("*Novak*")),
    });
    let like = Condition::Field("value".to_owned(), like);
    let read = || replica.storage.index().statistics().blocks_read;
    let [name, list] = ["name", "list"].map(|name| {
        let (before, named) = (read(), Condition::is("name", name));
        for test in [like.clone(), !like.clone()] {
            let found = super::count(
                &replica.storage,
                Entity::Variable,
                named.clone().and(test),
                &[],
            );
            assert_eq!(found[0].count, 200, "{name}");
        }
        read() - before
    });
    // The cache would have all blocks if the first search had read the lists.
    assert!(name > 0 && list > 10, "{name} and {list} blocks");
}
