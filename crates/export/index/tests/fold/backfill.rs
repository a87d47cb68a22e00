//! Timers, messages and job phases that come from a state instead of the log.

use std::ops::Range;
use std::time::{Duration, Instant};

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Inventory;
use skep_exporter::{Exported, Exporter};
use skep_index::{Folder, IndexWriter, Settings};
use skep_protocol::{Command, Key, MessageIntent, Need, PartitionId, Position, values};
use skep_query::{Answer, Entity, Question, SearchRequest};

use crate::harness::Harness;
use crate::world::World;

const PARTITION: PartitionId = PartitionId(1);

fn follow(writer: &mut IndexWriter, harness: &Harness, records: Range<usize>) {
    for place in records {
        let (record, position) = (&harness.records[place], Position(place as i64 + 1));
        if Folder::needs(record.record_type, record.intent) != Need::Nothing {
            writer
                .export(&Exported {
                    partition: PARTITION,
                    position,
                    timestamp: harness.time,
                    record,
                    hidden: None,
                })
                .unwrap();
        }
    }
}

/// Returns the number of records after each step.
fn run(harness: &mut Harness) -> Vec<usize> {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .message_catch("wait", "paid", "=id")
        .timer_catch("pause", "PT2S");
    harness.deploy(&process.end().xml());
    let mut ends = Vec::new();
    for id in 0..5 {
        let message = values::Message {
            name: "paid".to_owned(),
            correlation_key: id.to_string(),
            time_to_live: 60_000,
            ..Default::default()
        };
        harness
            .ask(Command::new(Key::NONE, MessageIntent::Publish, message))
            .unwrap();
        harness.create("p", &format!(r#"{{"id": {id}}}"#));
        ends.push(harness.records.len());
        if id < 4 {
            harness.advance(1_000);
            harness.work("work", "{}");
        }
    }
    ends
}

#[test]
fn backfill_from_a_later_state_agrees_with_the_log() {
    let mut world = World::new(&[]);
    for end in world.step(run) {
        let (directory, harness) = (tempfile::tempdir().unwrap(), &world.harness);
        let (mut writer, index) = skep_index::open(directory.path(), Settings::default()).unwrap();
        writer.open(None).unwrap();
        follow(&mut writer, harness, 0..end);
        let mut inventory = Inventory::of_waits();
        writer
            .backfill(PARTITION, harness.time, || {
                Ok(inventory.next(harness.state()).unwrap())
            })
            .unwrap();
        follow(&mut writer, harness, end..harness.records.len());
        assert_eq!(writer.difference(&mut world.rows).unwrap(), None);
        for (state, expected) in [("BUFFERED", 1), ("CORRELATED", 4)] {
            let body = format!(r#"{{"filter": {{"state": "{state}"}}}}"#);
            let search = SearchRequest::read(Entity::Message, body.as_bytes())
                .unwrap()
                .search()
                .unwrap();
            let answer = index.answer(
                &Question::Search(search),
                Instant::now() + Duration::from_hours(1),
            );
            assert!(
                matches!(answer, Ok(Answer::Found(found)) if found.total == expected),
                "{state}"
            );
        }
    }
}
