//! A partition whose records are folded as they are written.

use serde_json::Value as Json;
use skep_engine::Inventory;
use skep_exporter::Exported;
use skep_index::{Folder, Rows, agreement};
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, Epoch, Key, LogEntry, PartitionId, Position, Sequence,
};
use skep_query::{Entity, Kind};

use crate::harness::Harness;

const PARTITION: PartitionId = PartitionId(1);

pub struct World {
    pub harness: Harness,
    pub rows: Rows,
    folder: Folder,
    /// Rows that were begun anew from the state, and followed the log since then.
    pub anew: Option<(Rows, Folder)>,
    folded: usize,
}

impl World {
    pub fn new(hidden_variables: &[&str]) -> World {
        let hidden: Vec<String> = hidden_variables.iter().map(|it| (*it).to_owned()).collect();
        World {
            harness: Harness::new(),
            rows: Rows::default(),
            folder: Folder::new(&hidden),
            anew: None,
            folded: 0,
        }
    }

    /// A partition with this process, whose id is `p`, and an instance of it.
    pub fn created(process: &str, variables: &str) -> (World, Key) {
        let mut world = World::new(&[]);
        world.harness.deploy(process);
        let instance = world.create(variables);
        (world, instance)
    }

    pub fn create(&mut self, variables: &str) -> Key {
        self.step(|harness| harness.create("p", variables))
    }

    /// Does something, and folds its records.
    pub fn step<T>(&mut self, action: impl FnOnce(&mut Harness) -> T) -> T {
        let done = action(&mut self.harness);
        self.fold();
        done
    }

    /// Lets time pass without anything happening.
    pub fn wait(&mut self, millis: i64) {
        self.harness.time += millis;
    }

    /// Folds what was written since the last time, decoded as far as the folder needs it.
    fn fold(&mut self) {
        let header = BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(1),
            time: self.harness.time,
            first_position: Position(self.folded as i64 + 1),
            checkpoint: CheckpointId::NONE,
        };
        let batch = Batch {
            header,
            records: self.harness.records[self.folded..].to_vec(),
            writes: Vec::new(),
        };
        let mut records = LogEntry::records(&LogEntry::Batch(batch).encode()).unwrap();
        while let Some((_, record)) = records.next(Folder::needs).unwrap() {
            self.folded += 1;
            let Some(record) = record else { continue };
            let exported = Exported {
                partition: PARTITION,
                position: Position(self.folded as i64),
                timestamp: self.harness.time,
                record,
                hidden: None,
            };
            self.folder.apply(&mut self.rows, &exported).unwrap();
            if let Some((rows, folder)) = &mut self.anew {
                folder.apply(rows, &exported).unwrap();
            }
        }
    }

    /// Rows that are made from the state alone.
    pub fn seeded(&self) -> (Rows, Folder) {
        let (mut rows, mut folder) = (Rows::default(), Folder::new(&[]));
        let mut inventory = Inventory::default();
        while let Some(records) = inventory.next(self.harness.state()).unwrap() {
            for record in &records {
                let exported = Exported {
                    partition: PARTITION,
                    position: Position(self.folded as i64),
                    timestamp: self.harness.time,
                    record,
                    hidden: None,
                };
                folder.seed(&mut rows, &exported).unwrap();
            }
        }
        (rows, folder)
    }

    /// The values of a row by name.
    pub fn row(&mut self, entity: Entity, key: Key) -> Json {
        row(&mut self.rows, entity, key.0)
    }

    /// All rows of an entity in the order of their keys.
    pub fn all(&mut self, entity: Entity) -> Vec<Json> {
        let keys = keys(&self.rows, entity).into_iter();
        let rows: Vec<Json> = keys.map(|key| row(&mut self.rows, entity, key)).collect();
        rows.iter().for_each(|row| assert_complete(entity, row));
        rows
    }
}

/// The values of a row by name, without those that it does not have.
pub fn row(rows: &mut Rows, entity: Entity, key: i64) -> Json {
    agreement::row(rows, entity, key).unwrap()
}

/// The keys of all rows of an entity, in order.
pub fn keys(rows: &Rows, entity: Entity) -> Vec<i64> {
    let mut keys = rows.keys(entity).unwrap();
    keys.sort_unstable();
    keys
}

/// Clients refuse rows without a value where there has to be one. Texts, lists and flags have an
/// answer for no value.
fn assert_complete(entity: Entity, row: &Json) {
    for field in entity.schema().fields {
        let has_answer = matches!(
            field.kind,
            Kind::Text | Kind::Texts | Kind::Json | Kind::Flag
        );
        // A decision that no process has asked for is answered with keys of -1.
        let has_answer =
            has_answer || (entity == Entity::DecisionInstance && field.kind == Kind::Key);
        let is_needed = field.answered && !field.nullable && !has_answer;
        let is_there = row.get(field.name).is_some();
        assert!(
            is_there || !is_needed,
            "{entity:?} has no {}: {row:#}",
            field.name
        );
    }
}

/// Whether an object has these values.
#[track_caller]
pub fn assert_has(found: &Json, expected: Json) {
    let Json::Object(expected) = expected else {
        panic!("expected is an object");
    };
    for (name, value) in expected {
        let value_found = found.get(&name).unwrap_or(&Json::Null);
        assert_eq!(*value_found, value, "{name} in {found:#}");
    }
}
