//! The position is lowered when a real server lacks records, and only then.

use std::ops::RangeInclusive;

use serde_json::{Value, json};
use skep_protocol::values::Incident;

use crate::server::{Indices, Server, class};
use crate::*;

const DAY: i64 = 86_400_000;
/// Its sequence numbers are too large for a floating-point number.
const PARTITION: PartitionId = PartitionId(9);

/// The scenarios that need few indices.
pub fn are_verified(server: &Server) {
    let log = || Log::new(server.indices());
    snapshot_with_newer_positions(&mut log());
    deleted_index_is_noticed_while_running(&mut log());
    missing_templates_are_installed(&mut log());
}

#[test]
#[ignore = "needs OpenSearch"]
fn real_server_shows_losses_and_nothing_else() {
    let server = Server::start();
    let log = || Log::new(server.indices());
    repeated_records_can_be_lost_again(&mut log());
    snapshot_with_older_positions(&mut log());
    old_indices_expire_but_holes_do_not(&mut log());
    rare_type_is_exported_again_at_most_once(&mut log());
    own_retention_may_delete_any_index(&mut log());
    retention_by_query_trims_the_oldest_index(&mut log());
    reported_gap_is_not_found_again(&mut log());
    unused_and_invisible_numbers_are_no_loss(&mut log());
    unsearchable_records_are_no_loss(&mut log());
    document_without_ledger_is_verified(&mut log());
}

/// A partition whose log has ten records a day: variables, and incidents where a test wants them.
struct Log {
    indices: Indices,
    exporter: SearchExporter,
    /// Noon of the day of the positions 0 to 9.
    start: i64,
    incidents: Vec<i64>,
}

impl Log {
    fn new(indices: Indices) -> Log {
        Log {
            exporter: Log::exporter(&indices, ""),
            indices,
            start: jiff::Timestamp::now().as_millisecond() / DAY * DAY - DAY / 2,
            incidents: Vec::new(),
        }
    }

    fn exporter(indices: &Indices, more: &str) -> SearchExporter {
        let config = config(class(), &indices.url, &indices.arguments(more));
        let sink = SearchSink::new(&config, "orders", "8.10.0").unwrap();
        let mut exporter = sink.exporter(PARTITION);
        exporter.open(None).unwrap();
        exporter.set_timeline(ORIGINAL);
        exporter
    }

    fn time(&self, position: i64) -> i64 {
        self.start + position / 10 * DAY + position
    }

    fn try_export(&mut self, positions: RangeInclusive<i64>) -> Result<(), String> {
        let last = *positions.end();
        for position in positions {
            let record = match self.incidents.contains(&position) {
                true => record(IncidentIntent::Created, Incident::default()),
                false => variable("a", "1"),
            };
            let exported = Exported {
                partition: PARTITION,
                position: Position(position),
                timestamp: self.time(position),
                record: &record,
                hidden: None,
            };
            self.exporter.export(&exported).unwrap();
        }
        self.flush_at(last)
    }

    fn flush_at(&mut self, position: i64) -> Result<(), String> {
        self.exporter.set_position(SinkPosition {
            timeline: ORIGINAL.id,
            position: Position(position),
            time: self.time(position),
        });
        let flushed = self.exporter.flush();
        flushed.map(drop).map_err(|error| error.to_string())
    }

    #[track_caller]
    fn export(&mut self, positions: RangeInclusive<i64>) {
        self.try_export(positions).unwrap();
    }

    fn verified(&mut self) -> i64 {
        reopen(&mut self.exporter).unwrap()
    }

    fn index(&self, name: &str, position: i64) -> String {
        let time = jiff::Timestamp::from_millisecond(self.time(position)).unwrap();
        format!("PREFIX_{name}_8.10.0_{}", time.strftime("%F"))
    }

    fn delete_index(&self, name: &str, position: i64) {
        self.indices.ask("DELETE", &self.index(name, position), "");
    }

    fn delete_variable(&self, position: i64) {
        let index = self.index("variable", position);
        let path = format!("{index}/_doc/9-{position}?routing=9&refresh=true");
        self.indices.ask("DELETE", &path, "");
    }

    /// The positions of the variables as a reader gets them that has seen this counter.
    fn read_after(&self, counter: i64) -> Vec<i64> {
        let hits = self.indices.hits("_variable_*");
        let field = |hit: &Value, name| hit["_source"][name].as_i64().unwrap();
        let unseen = hits
            .iter()
            .filter(|hit| field(hit, "sequence") > (9 << 51) + counter);
        unseen.map(|hit| field(hit, "position")).collect()
    }

    fn snapshot(&self, name: &str, indices: &str) {
        let repository = json!({"type": "fs", "settings": {"location": "PREFIX"}});
        self.indices.ask("PUT", "_snapshot/PREFIX", repository);
        let path = format!("_snapshot/PREFIX/{name}?wait_for_completion=true");
        let body = json!({"indices": indices, "include_global_state": false});
        self.indices.ask("PUT", &path, body);
    }

    fn restore(&self, name: &str, indices: &str) {
        self.indices.ask("DELETE", indices, "");
        let path = format!("_snapshot/PREFIX/{name}/_restore?wait_for_completion=true");
        self.indices.ask("POST", &path, "");
    }

    fn edit_state(&self, edit: impl FnOnce(&mut serde_json::Map<String, Value>)) {
        let path = "PREFIX-skep-positions/_doc/9";
        let mut document = self.indices.ask("GET", path, "")["_source"].take();
        let mut state = serde_json::from_str(document["state"].as_str().unwrap()).unwrap();
        edit(&mut state);
        let state = json!(state).to_string();
        document["checksum"] = json!(crc32c::crc32c(state.as_bytes()));
        document["state"] = json!(state);
        self.indices.ask("PUT", path, document);
    }
}

fn snapshot_with_newer_positions(log: &mut Log) {
    log.incidents = vec![2, 7];
    log.export(1..=4);
    log.snapshot("early", "PREFIX_variable_*");
    log.export(5..=7);
    log.restore("early", "PREFIX_variable_*");
    // The broker has not noticed anything yet.
    log.export(8..=9);
    assert_eq!(log.verified(), 4);
    assert_eq!(log.exporter.state().claim.unwrap().time, 0);
    // An interrupted catch-up continues.
    log.export(5..=5);
    assert_eq!(log.verified(), 5);
    log.export(6..=9);
    assert_eq!(log.read_after(7), [5, 6]);
    assert_eq!((log.verified(), log.indices.hits("_*").len()), (9, 9));
    // What was written on top, and what was exported again, is verified too.
    log.delete_variable(9);
    assert_eq!(log.verified(), 8);
    log.delete_variable(5);
    assert_eq!(log.verified(), 4);
}

fn snapshot_with_older_positions(log: &mut Log) {
    log.export(1..=2);
    log.snapshot("early", "PREFIX-skep-positions");
    log.export(3..=5);
    log.read_after(0);
    log.restore("early", "PREFIX-skep-positions");
    assert_eq!(log.verified(), 2);
    // A restored cluster has other records there, which must not get the same numbers.
    log.exporter
        .set_timeline(TimelineName { number: 2, id: 0xb });
    log.start += 100;
    log.export(3..=3);
    assert_eq!(log.read_after(5), [3]);
}

fn deleted_index_is_noticed_while_running(log: &mut Log) {
    log.export(8..=12);
    log.exporter.verify_at_next_flush();
    log.export(13..=13);
    log.indices.ask("DELETE", "PREFIX_*", "");
    log.export(14..=14);
    log.exporter.verify_at_next_flush();
    assert_fails(log.try_export(15..=15), "lacks records after position 7");
    assert_eq!(log.verified(), 7);
    log.export(8..=15);
    assert_eq!(log.read_after(7), [8, 9, 10, 11, 12, 13, 15]);
    assert_eq!(log.verified(), 15);
}

fn old_indices_expire_but_holes_do_not(log: &mut Log) {
    log.start -= 7 * DAY;
    log.incidents = vec![3];
    log.export(1..=85);
    assert_eq!(log.verified(), 85);
    log.flush_at(85).unwrap();
    log.delete_index("variable", 1);
    log.delete_index("incident", 3);
    assert_eq!(log.verified(), 85);
    log.delete_index("variable", 20);
    assert_eq!(log.verified(), 19);
    log.export(20..=85);
    assert_eq!(log.read_after(84), Vec::from_iter(20..30));
    // A policy that goes by the creation of an index deletes the new one last.
    for position in [10, 30, 20, 40, 50, 60] {
        log.delete_index("variable", position);
        assert_eq!(log.verified(), 85, "{position}");
        log.flush_at(85).unwrap();
    }
    log.delete_variable(77);
    assert_eq!(log.verified(), 76);
}

fn rare_type_is_exported_again_at_most_once(log: &mut Log) {
    log.start -= DAY;
    log.incidents = vec![15];
    log.export(9..=21);
    log.delete_index("incident", 15);
    assert_eq!(log.verified(), 14);
    log.export(15..=21);
    log.delete_index("incident", 15);
    assert_eq!(log.verified(), 21);
}

fn own_retention_may_delete_any_index(log: &mut Log) {
    log.export(1..=3);
    log.delete_index("variable", 1);
    log.export(4..=5);
    assert_eq!(log.verified(), 0);
    // These servers have no lifecycle plugin, so the exporter installs its policy elsewhere.
    let relay = crate::stand_in::StandIn::restricted(None);
    relay.state().fallback = Some(log.indices.url.clone());
    relay.answer("POST /_plugins/_ism/add/", 200, json!({}));
    for (age, verified) in [("30d", 0), ("1h", 5)] {
        let retention =
            format!("retention: {{enabled: true, managePolicy: false, minimumAge: {age}}}");
        let config = config(OPENSEARCH, &relay.url, &log.indices.arguments(&retention));
        let sink = SearchSink::new(&config, "orders", "8.10.0").unwrap();
        assert_eq!(reopen(&mut sink.exporter(PARTITION)), Some(verified));
    }
}

fn retention_by_query_trims_the_oldest_index(log: &mut Log) {
    log.start -= 2 * DAY;
    log.export(7..=31);
    assert_eq!(log.verified(), 31);
    log.flush_at(31).unwrap();
    log.delete_variable(7);
    assert_eq!(log.verified(), 31);
    log.delete_variable(10);
    assert_eq!(log.verified(), 9);
}

fn repeated_records_can_be_lost_again(log: &mut Log) {
    log.export(1..=4);
    for lost in [1..=2, 1..=2, 1..=1] {
        lost.for_each(|position| log.delete_variable(position));
        assert_eq!(log.verified(), 0);
        log.export(1..=4);
    }
}

fn reported_gap_is_not_found_again(log: &mut Log) {
    log.export(1..=8);
    for position in [3, 5, 8] {
        log.delete_variable(position);
    }
    assert_eq!(log.verified(), 2);
    log.flush_at(8).unwrap();
    log.export(9..=9);
    assert_eq!(log.verified(), 9);
    log.delete_variable(6);
    assert_eq!(log.verified(), 3);
}

fn unused_and_invisible_numbers_are_no_loss(log: &mut Log) {
    let old =
        json!({"partitionId": 9, "position": 900, "timestamp": 1, "sequence": (9_i64 << 51) + 40});
    let path = "PREFIX_variable_8.6.0_1970-01-01/_doc/9-900?routing=9&refresh=true";
    log.indices.ask("PUT", path, old);
    log.indices.ask("DELETE", "PREFIX-skep-positions", "");
    assert_eq!(reopen(&mut log.exporter), None);
    log.export(1..=2);
    let set = |log: &Log, settings| log.indices.ask("PUT", "PREFIX_*/_settings", settings);
    set(log, json!({"refresh_interval": -1, "blocks.write": true}));
    assert_fails(log.try_export(3..=5), "write to the index");
    set(log, json!({"blocks.write": null}));
    assert_eq!(log.verified(), 2);
    // A restore leaves the reserved numbers unused, and goes back in position.
    log.exporter
        .set_timeline(TimelineName { number: 2, id: 0xb });
    log.export(2..=4);
    assert_eq!(log.verified(), 4);
    log.indices.ask("DELETE", "PREFIX_variable_8.6.0_*", "");
    assert_eq!(log.verified(), 4);
    let index = log.index("variable", 1);
    log.indices.ask("POST", &format!("{index}/_close"), "");
    assert_eq!(log.verified(), 4);
}

fn unsearchable_records_are_no_loss(log: &mut Log) {
    log.indices.ask("DELETE", "_index_template/PREFIX*", "");
    let mappings = json!({"mappings": {"dynamic": false}});
    log.indices.ask("PUT", &log.index("variable", 1), mappings);
    log.exporter = Log::exporter(&log.indices, "index.createTemplate: false");
    log.export(1..=3);
    assert_eq!(log.verified(), 3);
}

fn document_without_ledger_is_verified(log: &mut Log) {
    let downgrade = |log: &Log| log.edit_state(|state| drop(state.remove("ledger")));
    log.start -= 5 * DAY;
    log.export(1..=65);
    log.delete_index("variable", 1);
    downgrade(log);
    assert_eq!(log.verified(), 65);
    log.delete_variable(65);
    assert_eq!(log.verified(), 64);
    log.delete_variable(17);
    assert_eq!(log.verified(), 16);
    // After a restore, numbers may be unused, so what is there counts as complete.
    log.edit_state(|state| drop(state.insert("earlier".into(), json!([3]))));
    assert_eq!(log.verified(), 65);
    log.flush_at(65).unwrap();
    log.delete_variable(63);
    assert_eq!(log.verified(), 59);
}

fn missing_templates_are_installed(log: &mut Log) {
    let uninstall = |log: &Log| log.indices.ask("DELETE", "_index_template/PREFIX_v*", "");
    log.export(1..=1);
    uninstall(log);
    log.verified();
    log.indices
        .ask("GET", "_index_template/PREFIX_variable_8.10.0", "");
    uninstall(log);
    log.export(10..=10);
    assert_eq!(log.indices.hits("-variable").len(), 2);
}
