//! The workers that ask this node for jobs.
//!
//! Only gateways see every poll: one that finds no job may reach no partition. Each broker answers
//! for its own gateway. A standalone gateway accepts no requests from nodes, so it reports to a broker.
//!
//! **Absent on purpose**: persistence. Workers poll again within seconds of a restart.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_admin::pollers::{Poller, PollerReport};
use skep_admin::{Admin, ReportPollers};
use skep_dispatch::Brokers;
use skep_protocol::access::{IdSet, JobScope};
use skep_protocol::{NodeId, Tenant};
use tokio::time::{Instant, sleep, timeout};

use crate::limits::{
    POLLER_ABSENCE, POLLER_NAME_CHARS_MAX, POLLER_REPORT_INTERVAL, POLLER_RETENTION, POLLERS_MAX,
};

/// The pollers that a node knows.
#[derive(Debug, Default)]
pub struct Pollers {
    hasher: RandomState,
    own: Mutex<Table>,
    /// The latest report of each standalone gateway, with its arrival.
    received: Mutex<BTreeMap<u32, (Instant, PollerReport)>>,
}

#[derive(Debug, Default)]
struct Table {
    /// By hash, so that a known poller costs no allocation.
    entries: BTreeMap<u64, Arc<Entry>>,
    /// When the table was last found full of active pollers.
    overflow: Option<Instant>,
}

#[derive(Debug)]
struct Entry {
    names: Poller,
    scope: JobScope,
    last_seen: Mutex<Instant>,
}

/// What distinguishes pollers with the same scope.
#[derive(Clone, Copy, Hash)]
pub(crate) struct PollerId<'a> {
    pub job_type: &'a str,
    pub worker: &'a str,
    pub caller_id: Option<&'a str>,
    pub is_stream: bool,
}

/// Counts as an open request until it is dropped.
pub(crate) struct OpenRequest(Arc<Entry>);

impl Drop for OpenRequest {
    fn drop(&mut self) {
        *self.0.last_seen.lock() = Instant::now();
    }
}

/// A name as pollers have it.
pub fn shortened(name: &str) -> String {
    name.chars().take(POLLER_NAME_CHARS_MAX).collect()
}

impl Entry {
    fn idle(self: &Arc<Entry>) -> Duration {
        match Arc::strong_count(self) {
            1 => self.last_seen.lock().elapsed(),
            _ => Duration::ZERO,
        }
    }

    fn poller(self: &Arc<Entry>) -> Poller {
        Poller {
            tenant_ids: match self.scope.0.as_ref().map(|rights| &rights.tenants) {
                None => Some(vec![Tenant::DEFAULT_ID.to_owned()]),
                Some(IdSet::Only(ids)) => Some(ids.iter().cloned().collect()),
                Some(IdSet::All) => None,
            },
            open_requests: Arc::strong_count(self) as u64 - 1,
            idle_ms: self.idle().as_millis() as u64,
            ..self.names.clone()
        }
    }
}

impl Table {
    fn overflowed_within(&self, time: Duration) -> bool {
        self.overflow.is_some_and(|at| at.elapsed() < time)
    }

    /// Whether an entry can be added, if necessary after evicting absent pollers.
    fn reserve(&mut self) -> bool {
        // A client with a new name in each request must not cause a scan each time.
        if self.entries.len() >= POLLERS_MAX && !self.overflowed_within(POLLER_REPORT_INTERVAL) {
            self.entries
                .retain(|_, entry| entry.idle() < POLLER_ABSENCE);
            if self.entries.len() >= POLLERS_MAX {
                self.overflow = Some(Instant::now());
            }
        }
        self.entries.len() < POLLERS_MAX
    }
}

impl Pollers {
    /// Records a poll or stream; `None` if the table is full.
    pub(crate) fn open(&self, id: PollerId<'_>, scope: &JobScope) -> Option<OpenRequest> {
        let hash = self.hasher.hash_one((id, scope.id()));
        let mut table = self.own.lock();
        if !table.entries.contains_key(&hash) && !table.reserve() {
            return None;
        }
        let entry = table.entries.entry(hash).or_insert_with(|| {
            Arc::new(Entry {
                names: Poller {
                    job_type: shortened(id.job_type),
                    worker: shortened(id.worker),
                    caller_id: id.caller_id.map(shortened),
                    is_stream: id.is_stream,
                    ..Poller::default()
                },
                scope: scope.clone(),
                last_seen: Mutex::new(Instant::now()),
            })
        });
        Some(OpenRequest(Arc::clone(entry)))
    }

    /// The pollers of this node, and of the gateways that report to it.
    pub fn report(&self) -> PollerReport {
        let mut table = self.own.lock();
        table
            .entries
            .retain(|_, entry| entry.idle() < POLLER_RETENTION);
        let mut all = PollerReport {
            pollers: table.entries.values().map(Entry::poller).collect(),
            is_truncated: table.overflowed_within(POLLER_ABSENCE),
        };
        drop(table);
        for (arrival, report) in self.received.lock().values() {
            let age = arrival.elapsed();
            // Otherwise the gateway has stopped, or reports to another broker.
            let is_current = age < POLLER_REPORT_INTERVAL * 3;
            all.is_truncated |= report.is_truncated && is_current;
            all.pollers
                .extend(report.pollers.iter().map(|poller| Poller {
                    open_requests: poller.open_requests * u64::from(is_current),
                    idle_ms: poller.idle_ms.saturating_add(age.as_millis() as u64),
                    ..poller.clone()
                }));
        }
        all.pollers
            .retain(|poller| Duration::from_millis(poller.idle_ms) < POLLER_RETENTION);
        all
    }

    /// Stores the report of a standalone gateway.
    pub fn receive(&self, gateway: u32, report: PollerReport) {
        let mut received = self.received.lock();
        // A gateway has a new id after each restart.
        let total: usize = received
            .values()
            .map(|(_, report)| report.pollers.len())
            .sum();
        let retention = if total > POLLERS_MAX {
            POLLER_ABSENCE
        } else {
            POLLER_RETENTION
        };
        received.retain(|_, (arrival, _)| arrival.elapsed() < retention);
        received.insert(gateway, (Instant::now(), report));
    }

    /// Keeps reporting the pollers of a standalone gateway. Changes the broker if one fails.
    pub async fn publish(
        &self,
        gateway: NodeId,
        brokers: &dyn Brokers,
        admin_of: impl Fn(NodeId) -> Arc<dyn Admin>,
    ) {
        let mut turn = gateway.0 as usize;
        loop {
            sleep(POLLER_REPORT_INTERVAL).await;
            let (report, topology) = (self.report(), brokers.topology());
            let nodes = topology.brokers();
            if report.pollers.is_empty() || nodes.is_empty() {
                continue;
            }
            let admin = admin_of(nodes[turn % nodes.len()].node);
            let sent = admin.call(ReportPollers {
                gateway: gateway.0,
                report,
            });
            if !matches!(timeout(POLLER_REPORT_INTERVAL, sent).await, Ok(Ok(()))) {
                turn += 1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn open(pollers: &Pollers, worker: &str) -> Option<OpenRequest> {
        let id = PollerId {
            job_type: "pay",
            worker,
            caller_id: None,
            is_stream: false,
        };
        pollers.open(id, &JobScope::default())
    }

    fn activity(pollers: &Pollers) -> Vec<(u64, u64)> {
        let all = pollers.report().pollers.into_iter();
        all.map(|one| (one.open_requests, one.idle_ms)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn poller_is_idle_from_the_end_of_its_last_request() {
        let pollers = Pollers::default();
        let requests = [open(&pollers, "a"), open(&pollers, "a")];
        advance(POLLER_RETENTION * 2).await;
        assert_eq!(activity(&pollers), [(2, 0)]);
        drop(requests);
        advance(Duration::from_secs(7)).await;
        assert_eq!(activity(&pollers), [(0, 7_000)]);
        advance(POLLER_RETENTION).await;
        assert_eq!(activity(&pollers), []);
    }

    #[tokio::test(start_paused = true)]
    async fn requests_at_a_silent_gateway_do_not_stay_open() {
        let (gateway, broker) = (Pollers::default(), Pollers::default());
        let _request = open(&gateway, "a");
        broker.receive(9, gateway.report());
        broker.receive(9, gateway.report());
        assert_eq!(activity(&broker), [(1, 0)]);
        advance(POLLER_ABSENCE).await;
        assert_eq!(activity(&broker), [(0, 30_000)]);
    }

    #[tokio::test(start_paused = true)]
    async fn full_table_is_reported_until_pollers_are_gone() {
        let pollers = Pollers::default();
        for worker in 0..=POLLERS_MAX {
            assert_eq!(
                open(&pollers, &worker.to_string()).is_some(),
                worker < POLLERS_MAX
            );
        }
        assert!(pollers.report().is_truncated);
        advance(POLLER_ABSENCE).await;
        assert!(open(&pollers, "late").is_some());
        assert!(!pollers.report().is_truncated);
    }
}
