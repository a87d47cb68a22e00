//! A server for one test, and batches for it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

use skep_config::postgres::PostgresConfig;
use skep_config::{ExporterConfig, ExporterKind, Source};
use skep_index::export::{Cell, Checkpoint, RowBatch, RowSink, RowTable};
use skep_postgres::PostgresSink;
use skep_protocol::{Key, PartitionId, Position};
use skep_query::{Column, Entity};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");

pub struct Server {
    pub port: u16,
    pub directory: tempfile::TempDir,
    child: Child,
}

impl Server {
    pub fn start() -> Server {
        Server::with(&[], &[])
    }

    /// The files are beside the data directory.
    pub fn with(files: &[(&str, &str)], settings: &[&str]) -> Server {
        let (directory, port) = (
            tempfile::tempdir().unwrap(),
            skep_ports::free_port().unwrap(),
        );
        for (name, content) in files {
            let path = directory.path().join(name);
            fs::write(&path, content).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
        }
        let mut command = Command::new(format!("{REPOSITORY}/tests/serve-sink"));
        command
            .arg("postgresql")
            .arg(directory.path())
            .arg(port.to_string());
        command
            .args(["--log_min_messages=log", "--fsync=off"])
            .args(settings);
        let mut server = Server {
            port,
            directory,
            child: command.spawn().unwrap(),
        };
        until(|| {
            assert_eq!(server.child.try_wait().unwrap(), None);
            server.psql("SELECT").status.success()
        });
        server
    }

    fn psql(&self, sql: &str) -> Output {
        let mut command = Command::new(format!("{REPOSITORY}/.tools/postgresql/bin/psql"));
        command
            .args(["-XAtq", "-d", &url(self.port), "-c", sql])
            .output()
            .unwrap()
    }

    /// The result, with spaces between rows and `|` between columns.
    #[track_caller]
    pub fn sql(&self, sql: &str) -> String {
        let output = self.psql(sql);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout)
            .unwrap()
            .trim_end()
            .replace('\n', " ")
    }

    pub fn sink(&self, partition: u32) -> PostgresSink {
        sink(&url(self.port), partition)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if self.child.try_wait().unwrap().is_none() {
            let id = self.child.id().to_string();
            Command::new("kill")
                .args(["-s", "QUIT", &id])
                .status()
                .unwrap();
            self.child.wait().unwrap();
        }
    }
}

#[track_caller]
pub fn until(mut is_done: impl FnMut() -> bool) {
    let end = Instant::now() + Duration::from_secs(120);
    while !is_done() {
        assert!(Instant::now() < end);
        std::thread::sleep(Duration::from_millis(200));
    }
}

pub fn url(port: u16) -> String {
    format!("postgresql://skep:sink-secret@127.0.0.1:{port}/postgres")
}

/// Reads arguments in YAML's flow style.
pub fn config(args: &str) -> Result<PostgresConfig, String> {
    let yaml =
        format!("zeebe.broker.exporters.db: {{className: PostgresExporter, args: {{{args}}}}}");
    let exporters = ExporterConfig::from_source(&Source::new("test", &yaml, []).unwrap());
    match exporters.map_err(|error| error.to_string())?.remove(0).kind {
        ExporterKind::Postgres(config) => Ok(*config),
        other => panic!("{other:?}"),
    }
}

pub fn sink(url: &str, partition: u32) -> PostgresSink {
    let config = config(&format!("url: '{url}', retention: 1d, flushInterval: 60s")).unwrap();
    PostgresSink::new(&config, PartitionId(partition))
}

pub fn at(position: i64) -> Checkpoint {
    Checkpoint {
        cluster: "ours".into(),
        timeline: "first".into(),
        position: Position(position),
        pass: None,
        earlier: vec![("root".into(), Position(0))],
        epochs: skep_index::export::Epochs::from_numbers(&[1, 1, position, 1_000, 2_000]),
        partition_count: 2,
    }
}

/// A key of partition 1.
pub fn key(counter: u64) -> i64 {
    Key::new(PartitionId(1), counter).0
}

pub fn push(table: &mut RowTable, key: i64, position: i64, fields: &[(&str, Cell)]) {
    let schema = table.entity.schema();
    let mut cells = vec![(Column::KEY, Cell::Number(key))];
    cells.extend(
        fields
            .iter()
            .map(|(name, cell)| (schema.column(name).unwrap(), *cell)),
    );
    table.push(Position(position), &cells);
}

pub fn row(entity: Entity, key: i64, position: i64, fields: &[(&str, Cell)]) -> RowTable {
    let mut table = RowTable::new(entity, None);
    push(&mut table, key, position, fields);
    table
}

pub fn batch(tables: impl IntoIterator<Item = RowTable>) -> RowBatch {
    RowBatch {
        tables: tables.into_iter().collect(),
        ..RowBatch::default()
    }
}

/// Commits on top of whatever is stored; returns the number of reduced rows.
#[track_caller]
pub fn commit(sink: &mut PostgresSink, batch: RowBatch) -> u64 {
    let stored = sink.open().unwrap();
    sink.commit(stored.as_ref(), &at(100), &batch).unwrap()
}

#[track_caller]
pub fn assert_fails<T: std::fmt::Debug>(result: Result<T, impl ToString>, reason: &str) {
    let error = result.unwrap_err().to_string();
    assert!(
        error.contains(reason) && !error.contains("secret"),
        "{error}"
    );
}
