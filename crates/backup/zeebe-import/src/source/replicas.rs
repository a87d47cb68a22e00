//! Selects the state of a partition among its replicas, and proves that it does not lag.
//!
//! **Invariant**: no given log has results of a command after the selected state. Either these logs
//! are those of a majority, and so include every committed record, or the paused leader's status
//! has the state's position.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::rocksdb::Database;
use serde::Deserialize;
use skep_protocol::quorum;

use super::log::{self, LogEnd};
use super::metadata;
use crate::error::{ImportError, PAUSE_AGAIN, Result};
use crate::format::tables::{self, Table, Treatment};
use crate::format::{Row, RowKey, fields};
use crate::report::Proof;

pub(super) const POSITION_ROW: &str = "LAST_PROCESSED_EVENT_KEY";

const SNAPSHOT_AGAIN: &str = "POST /actuator/partitions/pauseProcessing and then \
    /actuator/partitions/takeSnapshot on every broker, wait until processedPositionInSnapshot \
    equals processedPosition, and copy the data directories again";

/// A replica's entry in the response of `GET /actuator/partitions`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Status {
    role: String,
    processed_position: Option<i64>,
    stream_processor_phase: Option<String>,
}

/// The statuses of the leaders among the responses.
pub(super) fn leaders(responses: &[(PathBuf, String)]) -> Result<Vec<(u32, Status)>> {
    let mut leaders = Vec::new();
    for (path, text) in responses {
        // A loop over the brokers may have appended their responses to one file.
        for response in serde_json::Deserializer::from_str(text).into_iter() {
            let response: BTreeMap<u32, Status> = response.map_err(|error| {
                ImportError::Arguments(format!(
                    "{} is no response of GET /actuator/partitions: {error}. Save the body of that request to a broker's port 9600",
                    path.display()
                ))
            })?;
            leaders.extend(response.into_iter().filter(|(_, it)| it.role == "LEADER"));
        }
    }
    Ok(leaders)
}

/// A partition's state that does not lag.
pub(super) struct Selected {
    pub database: Database,
    pub path: PathBuf,
    /// The last processed command.
    pub position: i64,
    /// The last known record.
    pub last_position: i64,
    /// Its time, if there is a log.
    pub last_time: Option<i64>,
    /// The version of the broker that wrote the last record.
    pub version: Option<String>,
    pub proof: Proof,
}

/// Selects among the directories of a partition's replicas.
pub(super) fn select(
    partition: u32,
    replicas: &[PathBuf],
    leaders: &[&Status],
) -> Result<Selected> {
    let brokers = broker_ids(partition, replicas)?;
    let logs: Vec<LogEnd> = replicas
        .iter()
        .map(|it| log::read(it, partition))
        .collect::<Result<_>>()?;
    let logged = logs.iter().map(|log| log.processed);
    let reported = leaders.iter().filter_map(|it| it.processed_position);
    let required = logged.chain(reported).max().unwrap_or(-1);
    let (database, path, position) = newest_state(partition, replicas, required)?;
    if let Some(log) = logs.iter().find(|log| log.follow_up > position) {
        return Err(ImportError::Refused(format!(
            "partition {partition} was paused in the middle of its work: the command at position {} is not processed. {PAUSE_AGAIN}",
            log.follow_up
        )));
    }
    let proof = match leaders {
        [] => proof_by_logs(partition, &brokers, &logs, position)?,
        _ => proof_by_status(partition, leaders, position)?,
    };
    let newest = logs.into_iter().max_by_key(|log| log.position);
    Ok(Selected {
        database,
        path,
        position,
        last_position: newest.as_ref().map_or(-1, |it| it.position).max(position),
        last_time: newest.as_ref().and_then(|log| log.time),
        version: newest.and_then(|log| log.version),
        proof,
    })
}

/// Each replica with the id of its broker. Two copies of one broker must not count as a majority.
fn broker_ids(partition: u32, replicas: &[PathBuf]) -> Result<Vec<(&Path, Option<String>)>> {
    let mut brokers: Vec<(&Path, Option<String>)> = Vec::new();
    for replica in replicas {
        let id = metadata::broker_id(replica, partition)?;
        if let Some((other, Some(id))) = brokers.iter().find(|(_, other)| *other == id) {
            return Err(ImportError::Arguments(format!(
                "{} and {} are both of broker {id}. Give one directory for each broker of one cluster",
                other.display(),
                replica.display()
            )));
        }
        brokers.push((replica, id));
    }
    Ok(brokers)
}

/// Opens the newest state, which must have reached `required`.
fn newest_state(
    partition: u32,
    replicas: &[PathBuf],
    required: i64,
) -> Result<(Database, PathBuf, i64)> {
    let mut candidates = Vec::new();
    for replica in replicas {
        candidates.extend(metadata::entries(&replica.join("snapshots"))?);
    }
    // The running database is current only if its write-ahead log is on, or after a clean stop.
    candidates.extend(replicas.iter().map(|replica| replica.join("runtime")));
    let (mut newest, mut failure) = (None::<(Database, PathBuf, i64)>, None);
    for path in candidates.into_iter().filter(|path| path.is_dir()) {
        match open(partition, &path) {
            Ok((database, position)) if newest.as_ref().is_none_or(|it| it.2 < position) => {
                newest = Some((database, path, position));
            }
            Ok(_) => {}
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    match (newest, failure) {
        (Some(newest), _) if newest.2 >= required => Ok(newest),
        (Some((_, path, position)), failure) => Err(ImportError::Refused(format!(
            "the state of partition {partition} lags: {} is at position {position}, but Zeebe has processed up to {required}. {SNAPSHOT_AGAIN}{}",
            path.display(),
            failure.map_or_else(String::new, |it| format!(
                ". Another state cannot be read: {it}"
            ))
        ))),
        (None, Some(failure)) => Err(failure),
        (None, None) => Err(ImportError::Refused(format!(
            "partition {partition} has no snapshot in {}. {SNAPSHOT_AGAIN}",
            replicas[0].display()
        ))),
    }
}

/// Opens a database, and reads the position of its last processed command.
fn open(partition: u32, path: &Path) -> Result<(Database, i64)> {
    let database = Database::open(path)?;
    let key = RowKey::new(tables::DEFAULT).text(POSITION_ROW).bytes;
    let Some(value) = database.get(&key)? else {
        return Ok((database, -1));
    };
    let table = Table {
        name: "DEFAULT",
        treatment: Treatment::Converted,
    };
    let row = Row {
        partition,
        table,
        key,
        value,
    };
    let position = row
        .record(fields::POSITION)?
        .number("lastProcessPosition")?;
    Ok((database, position))
}

fn proof_by_logs(
    partition: u32,
    replicas: &[(&Path, Option<String>)],
    logs: &[LogEnd],
    position: i64,
) -> Result<Proof> {
    let (mut brokers, mut configurations) = (Vec::new(), Vec::new());
    for ((replica, broker), log) in replicas.iter().zip(logs) {
        let configuration = metadata::configuration(replica, partition)?;
        let flushed = metadata::flushed_index(replica, partition)?;
        if let (Some(_), Some(flushed), Some(index)) = (&configuration, flushed, log.index) {
            brokers.extend((flushed <= index.cast_signed()).then_some(broker));
        }
        configurations.extend(configuration);
    }
    // Scaling can leave a replica behind. Its log says nothing about what was committed since.
    let newest = configurations
        .into_iter()
        .max_by_key(|it| (it.index, it.members.len()));
    let members = newest.map_or_else(Vec::new, |it| it.members);
    let count = members.len();
    if count == 1 && brokers.len() > 1 {
        return Err(ImportError::Arguments(format!(
            "partition {partition} has one replica, but {} directories have it. Give the directories of one cluster, without the replicas that scaling has left on other brokers than {}",
            brokers.len(),
            members[0]
        )));
    }
    let is_member =
        |id: &&&Option<String>| id.as_ref().map_or(count == 1, |id| members.contains(id));
    let complete = brokers.iter().filter(is_member).count();
    let problem = if complete == 0 {
        "its log is missing or incomplete, or lacks its .conf, .meta or .lock file".to_owned()
    } else if !quorum::is_majority(complete, count) {
        format!("the logs of only {complete} of its {count} replicas are given")
    } else if logs.iter().all(|log| log.position < position) {
        format!("its log ends before position {position}")
    } else {
        return Ok(Proof::Logs);
    };
    Err(ImportError::Refused(format!(
        "the state of partition {partition} may lag: {problem}. Give the complete data directories of all brokers, with their hidden files, or save GET /actuator/partitions of each paused broker and give it as --status"
    )))
}

fn proof_by_status(partition: u32, leaders: &[&Status], position: i64) -> Result<Proof> {
    for leader in leaders {
        let phase = leader.stream_processor_phase.as_deref();
        if phase != Some("PAUSED") {
            return Err(ImportError::Refused(format!(
                "the state of partition {partition} may lag: its leader's streamProcessorPhase is {}, not PAUSED. {SNAPSHOT_AGAIN}",
                phase.unwrap_or("missing")
            )));
        }
        if leader.processed_position != Some(position) {
            return Err(ImportError::Refused(format!(
                "the status of partition {partition} is outdated: its processedPosition is {}, but the state is at {position}. Save GET /actuator/partitions again while Zeebe is paused",
                leader.processed_position.unwrap_or(-1)
            )));
        }
    }
    Ok(Proof::Status)
}
