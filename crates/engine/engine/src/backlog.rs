//! Counts the work that waits in a partition, for monitoring. The state may change between the steps
//! of a scan, so the result is exact only for a partition at rest.

use std::collections::BTreeMap;

use prost::Message as _;
use skep_protocol::{Key, values};
use skep_state::{KeyRange, KeyReader, Read, StateError, Visit};

use crate::tables::incidents::ENDLESS_LOOP;
use crate::tables::prefix;

const TABLES: [u8; 5] = [
    prefix::ACTIVATABLE_JOBS,
    prefix::RANKED_JOBS,
    prefix::PROCESS_JOBS,
    prefix::TIMER_DUE_DATES,
    prefix::INCIDENTS,
];
/// Rows of one step: about a millisecond of work.
const ROWS_PER_STEP: usize = 1_000;
/// Job types or processes that are counted separately. The others share the empty name.
const NAMES_MAX: usize = 200;
/// So does a longer name.
const NAME_BYTES_MAX: usize = 256;

/// The jobs of a type that wait for a worker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WaitingJobs {
    /// Their number.
    pub count: u64,
    /// The one that was created first.
    pub oldest: Option<Key>,
}

/// A scan, and what it has found so far.
#[derive(Clone, Debug, Default)]
pub struct Backlog {
    /// By job type.
    pub jobs: BTreeMap<String, WaitingJobs>,
    /// Open incidents by process id.
    pub incidents: BTreeMap<String, u64>,
    /// Those of them that stop a loop.
    pub endless_loops: u64,
    /// Timers whose due date has passed.
    pub overdue_timers: u64,
    /// By how much the oldest one is late.
    pub overdue_ms: i64,
    table: usize,
    resume_at: Option<Vec<u8>>,
}

impl Backlog {
    /// Whether the scan has ended.
    pub const fn is_complete(&self) -> bool {
        self.table == TABLES.len()
    }

    /// Reads some more rows.
    pub fn step(&mut self, state: &dyn Read, now: i64) -> Result<(), StateError> {
        let mut rows = 0..ROWS_PER_STEP;
        while let Some(&table) = TABLES.get(self.table) {
            let from = self.resume_at.take().unwrap_or_else(|| vec![table]);
            let range = KeyRange {
                from: &from,
                to: Some(&[table + 1]),
            };
            state.scan(range, &mut |key, value| match rows.next() {
                Some(_) => self.count(key, value, now),
                None => {
                    self.resume_at = Some(key.to_vec());
                    Visit::Stop
                }
            })?;
            if self.resume_at.is_some() {
                break;
            }
            self.table += 1;
        }
        Ok(())
    }

    fn count(&mut self, key: &[u8], value: &[u8], now: i64) -> Visit {
        match key[0] {
            prefix::TIMER_DUE_DATES => {
                let late_ms = now.saturating_sub(KeyReader::new(key).i64());
                if late_ms <= 0 {
                    return Visit::Stop;
                }
                self.overdue_timers += 1;
                self.overdue_ms = self.overdue_ms.max(late_ms);
            }
            prefix::INCIDENTS => {
                let incident = values::Incident::decode(value).unwrap_or_default();
                *entry(&mut self.incidents, &incident.bpmn_process_id) += 1;
                self.endless_loops += u64::from(incident.error_message.starts_with(ENDLESS_LOOP));
            }
            _ => {
                // Every queue's key ends with the job's, and a reader skips one byte.
                let job = Key(KeyReader::new(&key[key.len() - 9..]).i64());
                let waiting = entry(&mut self.jobs, &KeyReader::new(key).borrowed_text());
                waiting.count += 1;
                waiting.oldest = Some(waiting.oldest.map_or(job, |oldest| oldest.min(job)));
            }
        }
        Visit::Next
    }
}

fn entry<'a, T: Default>(map: &'a mut BTreeMap<String, T>, name: &str) -> &'a mut T {
    let fits = name.len() <= NAME_BYTES_MAX && (map.len() < NAMES_MAX || map.contains_key(name));
    map.entry(if fits { name } else { "" }.to_owned())
        .or_default()
}
