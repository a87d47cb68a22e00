//! A sink converges to the index, however the export is interrupted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use proptest::prelude::*;
use skep_exporter::{
    Available, Decision, Descent, Relation, SinkKind, SinkState, Tenure, Timelines,
};
use skep_protocol::{BatchHeader, CheckpointId, Epoch, PartitionId, Position, Sequence};
use skep_query::{Entity, ProcessInstanceColumn as Instance, SearchRequest, TombstoneColumn};

use super::new;
use crate::export::*;
use crate::retention::expire;
use crate::{Retention, Settings, Storage};

const LATER: i64 = 1 << 50;

/// Process instances: their business id, their position, and whether they are abandoned.
#[derive(Default)]
struct Content {
    checkpoint: Option<Checkpoint>,
    rows: BTreeMap<i64, (String, Position, bool)>,
    loses_answer: bool,
}

#[derive(Default, Clone)]
struct Sink(Arc<Mutex<Content>>);

impl RowSink for Sink {
    fn open(&mut self) -> Result<Option<Checkpoint>, SinkError> {
        Ok(self.0.lock().unwrap().checkpoint.clone())
    }

    fn commit(
        &mut self,
        expected: Option<&Checkpoint>,
        next: &Checkpoint,
        batch: &RowBatch,
    ) -> Result<u64, SinkError> {
        let content = &mut *self.0.lock().unwrap();
        if content.checkpoint.as_ref() != expected {
            return Err(SinkError::Conflict);
        }
        content.checkpoint = Some(next.clone());
        let rows = &mut content.rows;
        if let Some(Resync::Branch(at)) = batch.resync {
            rows.values_mut().for_each(|row| row.2 |= row.1 > at);
        }
        rows.retain(|key, _| !batch.deletions.contains(&Deletion::ProcessInstance(*key)));
        for row in batch.tables.iter().flat_map(RowTable::rows) {
            if let Cell::Text(text) = row.get(Instance::BusinessId) {
                rows.insert(row.key(), (text.to_owned(), row.position(), false));
            }
        }
        rows.retain(|_, row| !(batch.sweeps && row.2));
        match std::mem::take(&mut content.loses_answer) {
            true => Err(SinkError::Failed("timeout".to_owned())),
            false => Ok(0),
        }
    }
}

impl Sink {
    fn replicator(&self) -> Replicator {
        Replicator::new(PartitionId(1), Box::new(self.clone()))
    }

    fn rows(&self) -> BTreeMap<i64, String> {
        let rows = &self.0.lock().unwrap().rows;
        rows.iter()
            .map(|(key, row)| (*key, row.0.clone()))
            .collect()
    }
}

/// An index with its log: the key of each record, and its new text unless it is a deletion.
struct World {
    _directory: tempfile::TempDir,
    storage: Storage,
    log: Vec<(i64, Option<String>)>,
    /// The logs of earlier timelines.
    earlier: Vec<Vec<(i64, Option<String>)>>,
}

impl History for World {
    fn present(&self) -> Result<(String, String), String> {
        Ok(("ours".to_owned(), format!("{:x}", self.earlier.len())))
    }

    fn decide(&self, sink: &SinkState, available: Available) -> Result<Decision, String> {
        let mut timelines = Timelines {
            descent: Descent::Switchover,
            ..Timelines::default()
        };
        if let Some(claim) = &sink.claim
            && let Some(log) = self.earlier.get(claim.timeline.unwrap() as usize)
        {
            let common = log.iter().zip(&self.log).take_while(|(a, b)| a == b);
            let at = Position(common.count() as i64);
            if at < claim.position {
                timelines.claim = Relation::Branched(at);
            }
        }
        let checkpoint = skep_exporter::Checkpoint {
            tenure: Tenure::Current,
            ..Default::default()
        };
        let history = skep_exporter::History {
            kind: SinkKind::Rows,
            partition: PartitionId(1),
            may_be_added: false,
            beginning: Position(0),
            timeline: self.earlier.len() as u64,
            epochs: None,
            available,
            timelines,
            observed: Default::default(),
        };
        Ok(skep_exporter::decide(&checkpoint, sink, &history))
    }
}

impl World {
    fn new(settings: Settings) -> World {
        let (_directory, mut storage) = new(settings);
        storage.reached(Position(0));
        World {
            _directory,
            storage,
            log: Vec::new(),
            earlier: Vec::new(),
        }
    }

    fn write(&mut self, key: i64, text: Option<&str>) {
        if self.log.contains(&(key, None)) {
            return;
        }
        self.log.push((key, text.map(str::to_owned)));
        let position = Position(self.log.len() as i64);
        self.storage.change_at(position, |rows| {
            let Some(text) = text else {
                rows.insert(Entity::Tombstone, position.0)
                    .set(TombstoneColumn::ProcessInstanceKey, key);
                return rows.forget_instance(key);
            };
            if rows.get(Entity::ProcessInstance, key).unwrap().is_none() {
                rows.insert(Entity::ProcessInstance, key);
            }
            let mut row = rows.get(Entity::ProcessInstance, key).unwrap().unwrap();
            row.set_text(Instance::BusinessId, text)
                .set(Instance::EndDate, 1);
        });
        self.storage.reached(position);
    }

    fn restore(&mut self, log: Vec<(i64, Option<String>)>) {
        self.earlier.push(std::mem::take(&mut self.log));
        self.storage.open(None).unwrap();
        self.storage.reached(Position(0));
        for (key, text) in log {
            self.write(key, text.as_deref());
        }
    }

    fn changes(&self) -> Changes {
        self.storage
            .index()
            .changes(Duration::ZERO)
            .unwrap()
            .unwrap()
    }

    fn send(&self, replicator: &mut Replicator) -> Step {
        let mut steps = (0..1_000).map(|_| replicator.step(&self.changes(), self).unwrap());
        steps.find(|step| *step != Step::More).unwrap()
    }

    /// Lets everything expire that may, and returns the number of remaining rows.
    fn expire(&mut self) -> u64 {
        self.storage.flush().unwrap();
        expire(&self.storage.shared, LATER).unwrap();
        self.storage.index().statistics().rows
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn the_sink_converges(steps in prop::collection::vec((0..40_u8, 0..40_i64), 0..200)) {
        let (mut world, sink) = (World::new(Settings::default()), Sink::default());
        let mut replicator = sink.replicator();
        for (number, (step, key)) in steps.into_iter().enumerate() {
            match step {
                0 => world.restore(world.log[..world.log.len() * key as usize / 40].to_vec()),
                // An undo.
                1 => world.restore(world.earlier.last().unwrap_or(&world.log).clone()),
                2 => drop(world.storage.flush().unwrap()),
                3 => drop(world.storage.merge().unwrap()),
                4 => replicator = sink.replicator(),
                5 => sink.0.lock().unwrap().loses_answer = true,
                6 => drop(sink.replicator().step(&world.changes(), &world)),
                7..12 => drop(replicator.step(&world.changes(), &world)),
                12..14 => world.write(key, None),
                _ => world.write(key, Some(&format!("{number} ").repeat(1 + key as usize * 4))),
            }
        }
        sink.0.lock().unwrap().loses_answer = false;
        replicator.reopen();
        prop_assert_eq!(world.send(&mut replicator), Step::Done);
        let last: BTreeMap<_, _> = world.log.into_iter().collect();
        let expected: BTreeMap<_, _> = last.into_iter().filter_map(|(key, text)| Some((key, text?))).collect();
        prop_assert_eq!(sink.rows(), expected);
    }
}

#[test]
fn a_delta_has_only_changed_rows_and_reads_no_old_block() {
    let (mut world, mut replicator) = (
        World::new(Settings::default()),
        Sink::default().replicator(),
    );
    (0..300).for_each(|key| world.write(key, Some("old")));
    world.send(&mut replicator);
    assert_eq!(replicator.take_notes().rows, 300);
    world.storage.flush().unwrap();
    world.write(300, Some("new"));
    world.send(&mut replicator);
    assert_eq!(replicator.take_notes().rows, 1);
    assert_eq!(world.storage.index().statistics().blocks_read, 0);
}

#[test]
fn tombstone_of_a_document_is_not_exported() {
    let mut world = World::new(Settings::default());
    world.write(7, None);
    world.write(NO_INSTANCE, None);
    world.storage.flush().unwrap();
    assert_eq!(world.storage.index().last_deletion(), Some(Position(2)));
    let since = Since {
        rows: Position::NONE,
        deletions: Position::NONE,
    };
    let portion = world
        .changes()
        .portion(PartitionId(1), since, Cursor::START);
    assert_eq!(portion.unwrap().0.deletions, [Deletion::ProcessInstance(7)]);
}

#[test]
fn a_snapshot_is_at_the_end_of_a_batch() {
    let mut world = World::new(Settings::default());
    let index = world.storage.index();
    let mut write = |position: i64| {
        if position % 2 == 1 {
            world.storage.reached(Position(position - 1));
        }
        world.storage.change_at(Position(position), |rows| {
            rows.insert(Entity::Job, position);
        });
    };
    write(1);
    assert!(index.changes(Duration::ZERO).unwrap().is_none());
    let reader = std::thread::spawn(move || index.changes(Duration::from_secs(60)));
    (2..).take_while(|_| !reader.is_finished()).for_each(write);
    let changes = reader.join().unwrap().unwrap().unwrap();
    let rows = changes.snapshot.tables[Entity::Job as usize].rows().count() as i64;
    assert_eq!((rows, rows % 2), (changes.position().0, 0));
}

#[test]
fn expiry_waits_for_the_exporter_and_does_not_reach_the_sink() {
    let (settings, sink) = (Settings::default(), Sink::default());
    let (hold, mut replicator) = (Arc::clone(&settings.hold), sink.replicator());
    let mut world = World::new(settings);
    hold.set("a", Some(Position::NONE));
    world.write(1, Some("one"));
    assert_eq!(world.expire(), 1);
    world.send(&mut replicator);
    hold.set("a", replicator.exported());
    world.write(2, Some("two"));
    assert_eq!(world.expire(), 1);
    assert_eq!(world.send(&mut replicator), Step::Done);
    assert!(sink.rows().into_keys().eq([1, 2]));
}

#[test]
fn only_archived_rows_expire_at_the_size_limit() {
    let mut settings = Settings::default();
    settings.retention.bytes = 1;
    let hold = Arc::clone(&settings.hold);
    let mut world = World::new(settings);
    (1..=2).for_each(|key| world.write(key, Some("ended")));
    for (archived, is_empty) in [(0, false), (1, false), (2, true)] {
        hold.set_archived("a", Some(Position(0)), Position(archived));
        assert_eq!(world.expire() == 0, is_empty);
    }
}

#[test]
fn rows_that_yield_to_the_size_limit_are_a_gap() {
    for yields in [false, true] {
        let hold = Arc::new(Hold::new(yields));
        hold.set("a", Some(Position(0)));
        let retention = Retention {
            bytes: 1,
            ..Retention::default()
        };
        let mut world = World::new(Settings {
            retention,
            hold,
            ..Settings::default()
        });
        let mut replicator = Sink::default().replicator();
        world.send(&mut replicator);
        (1..=2).for_each(|key| world.write(key, Some("ended")));
        assert_eq!(world.expire() == 0, yields);
        let mark = world.storage.flush().unwrap();
        world.storage.open(Some(mark)).unwrap();
        let missing = Step::Missing {
            after: Position(0),
            at_least: Position(2),
        };
        assert_eq!(world.send(&mut replicator) == missing, yields);
        replicator.step_over_gap(&world.changes(), &world).unwrap();
        let notes = replicator.take_notes();
        assert_eq!(notes.gap, yields.then_some((Position(1), Position(2))));
        assert_eq!(notes.resync, yields.then_some(Resync::Gap));
        assert_eq!(world.send(&mut replicator), Step::Done);
    }
}

#[test]
fn an_index_that_began_anew_remembers_where_and_when() {
    let (_directory, mut storage) = new(Settings::default());
    storage.seeded(Position(9), 1_234);
    storage.change_at(Position(9), |rows| {
        rows.insert(Entity::ProcessDefinition, 1);
        rows.insert(Entity::ProcessInstance, 2)
            .set(Instance::StartDate, 1_234);
    });
    storage.reached(Position(20));
    let mark = storage.flush().unwrap();
    storage.open(Some(mark)).unwrap();
    let changes = storage.index().changes(Duration::ZERO).unwrap().unwrap();
    assert_eq!(changes.complete_after(), Position(9));
    let all = Since {
        rows: Position::NONE,
        deletions: Position::NONE,
    };
    let tables = |id| {
        changes
            .portion(PartitionId(id), all, Cursor::START)
            .unwrap()
            .0
            .tables
    };
    assert_eq!(tables(2)[0].estimate(), Some(1_234));
    // Only partition 1 sends definitions.
    assert_eq!((tables(1).len(), tables(2).len()), (2, 1));
}

#[test]
fn epochs_are_stored_even_if_no_row_has_changed() {
    let mut first = None;
    let (_directory, mut storage) = new(Settings::default());
    for position in 1..=2 {
        let header = BatchHeader {
            epoch: Epoch(7),
            sequence: Sequence(position as u64),
            time: position * 100,
            first_position: Position(position),
            checkpoint: CheckpointId::NONE,
        };
        storage.batch_ended(&header, Position(position));
        storage.reached(Position(position));
        let mark = storage.flush().unwrap();
        storage.open(Some(mark)).unwrap();
        storage.reached(Position(position));
        assert_eq!(*first.get_or_insert(mark), mark);
    }
    assert_eq!(
        storage.index().epochs().0.to_numbers(),
        [7, 1, 2, 100, i64::MAX]
    );
}

#[test]
fn a_checkpoint_is_checked_before_it_is_continued() {
    let mut world = World::new(Settings::default());
    (1..=2).for_each(|key| world.write(key, Some("x")));
    let from = |cluster: &str, position, pass: &str| {
        let sink = Sink::default();
        sink.0.lock().unwrap().checkpoint = Some(Checkpoint {
            cluster: cluster.to_owned(),
            timeline: "0".to_owned(),
            position: Position(position),
            pass: Some(pass.to_owned()),
            earlier: Vec::new(),
            epochs: Epochs::default(),
            partition_count: 1,
        });
        (
            sink.replicator().step(&world.changes(), &world),
            sink.rows().len(),
        )
    };
    let pass = r#"[1,[-1,2,2,2],false,"process-instances",1]"#;
    assert!(matches!(from("ours", 2, pass), (Ok(Step::Done), 1)));
    assert!(matches!(from("ours", 3, pass), (Ok(Step::Behind), 0)));
    assert!(matches!(
        from("theirs", 2, pass),
        (Err(ReplicationError::OtherCluster(_)), 0)
    ));
    assert!(matches!(
        from("ours", 2, "[2]"),
        (Err(ReplicationError::UnknownPass), 0)
    ));
}

#[test]
fn clients_cannot_see_or_ask_for_positions() {
    for entity in EXPORTED {
        let name = entity.schema().field(entity.stamp().unwrap()).name;
        let mut answer = String::new();
        entity.schema().put_json(&mut answer, |_| 1.into());
        assert!(!answer.contains(name));
        let requests = serde_json::json!([{"filter": {name: 1}}, {"sort": [{"field": name}]}]);
        for request in requests.as_array().unwrap() {
            assert!(SearchRequest::of(entity, request.as_object().unwrap()).is_err());
        }
    }
}
