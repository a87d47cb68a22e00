//! The brokers of a standby site that take part in a role change.

use std::collections::BTreeMap;

use futures::future::join_all;
use skep_admin::RequestError;
use skep_admin::layout::{Layout, PARTITIONS_MAX};
use skep_admin::standby_steps::{Point, Report, Step};
use skep_protocol::quorum;
use tokio::time::{Instant, sleep, timeout};

use crate::standby::sites::cluster::Peers;
use crate::standby::sites::limits::{FAST_POLL, STALL_TIMEOUT, STEP_TIMEOUT};

/// Whether a broker has exactly this state. A cut is the same whichever backup led to it.
pub(super) fn is_at(report: &Report, point: &Point) -> bool {
    report.point.as_ref().is_some_and(|own| {
        (&own.log, own.cut) == (&point.log, point.cut)
            && (own.cut != 0 || own.backup_id == point.backup_id)
    })
}

/// The brokers that have data and have answered every step so far.
pub(super) struct Quorum<'a> {
    peers: &'a dyn Peers,
    /// The site's layout, with the partitions of every point that was asked for or reported.
    layout: Layout,
    pub(super) reports: BTreeMap<u32, Report>,
    /// The others, with the reason.
    absent: BTreeMap<u32, String>,
}

impl<'a> Quorum<'a> {
    /// Has all brokers of the site execute a step.
    pub(super) async fn gather(peers: &'a dyn Peers, layout: &Layout, step: Step) -> Quorum<'a> {
        let mut quorum = Quorum {
            peers,
            layout: layout.clone(),
            reports: (layout.brokers.iter())
                .map(|id| (*id, Report::default()))
                .collect(),
            absent: BTreeMap::new(),
        };
        quorum.ask(step).await;
        quorum.exclude(|report| {
            let problem = report.problem.as_deref().unwrap_or("it is still loading");
            report
                .point
                .is_none()
                .then(|| format!("has no data yet: {problem}"))
        });
        quorum
    }

    /// Has the remaining brokers execute a step.
    pub(super) async fn ask(&mut self, step: Step) {
        let brokers = self.brokers();
        let calls = brokers
            .iter()
            .map(|id| timeout(STEP_TIMEOUT, self.peers.step(*id, step.clone())));
        let answers = join_all(calls.collect::<Vec<_>>()).await;
        for (id, answer) in brokers.into_iter().zip(answers) {
            self.reports.remove(&id);
            match answer {
                Ok(Ok(report)) => drop(self.reports.insert(id, report)),
                Ok(Err(RequestError::Lost(_))) | Err(_) => {
                    drop(self.absent.insert(id, "does not respond".to_owned()))
                }
                Ok(Err(error)) => {
                    drop(self.absent.insert(id, format!("is not available: {error}")))
                }
            }
        }
        let wanted = match &step {
            Step::Reach(point) => Some(point),
            _ => None,
        };
        let counts = self.points().chain(wanted).map(|at| at.partition_count);
        let count = counts.max().unwrap_or(0).min(PARTITIONS_MAX);
        self.layout = self.layout.clone().with_partitions(count);
    }

    /// A point with all partitions that the brokers have, so that they begin the same cluster.
    pub(super) fn with_partitions(&self, point: &Point) -> Point {
        Point {
            partition_count: self.layout.partition_count().max(point.partition_count),
            ..point.clone()
        }
    }

    /// Leaves out the brokers for which there is a reason.
    pub(super) fn exclude(&mut self, reason: impl Fn(&Report) -> Option<String>) {
        let excluded = self
            .reports
            .iter()
            .filter_map(|(id, report)| Some((*id, reason(report)?)));
        self.absent.extend(excluded);
        self.reports.retain(|id, _| !self.absent.contains_key(id));
    }

    /// The first partition of whose replicas no majority has this property.
    pub(super) fn short_of(&self, counts: impl Fn(&Report) -> bool) -> Option<u32> {
        let counts = |id: &&u32| self.reports.get(id).is_some_and(&counts);
        let is_short = |replicas: &Vec<u32>| {
            !quorum::is_majority(replicas.iter().filter(counts).count(), replicas.len())
        };
        let mut all = self.layout.placement.iter();
        all.find_map(|(partition, replicas)| is_short(replicas).then_some(*partition))
    }

    /// The first partition whose history no replica has. One suffices: the others copy it.
    fn without_history(&self) -> Option<u32> {
        let mut all = self.layout.placement.iter();
        all.find_map(|(partition, replicas)| {
            let mut reports = replicas.iter().filter_map(|id| self.reports.get(id));
            reports
                .all(|one| one.missing_history.contains(partition))
                .then_some(*partition)
        })
    }

    /// Fails unless every partition has a quorum and its history, and no broker doubts its state or
    /// `force` is set.
    pub(super) fn check(&self, force: bool) -> Result<(), String> {
        if let Some(partition) = self.short_of(|_| true) {
            let absent = self.absences().join(". ");
            return Err(format!(
                "partition {partition} has no quorum of standby brokers. {absent}"
            ));
        }
        if let Some(partition) = self.without_history() {
            return Err(format!(
                "the history of partition {partition} would be lost, because no broker can use its search index. 'skep standby status' says why. To do without that history, restart this site's brokers with zeebe.broker.index.discardMissingHistory=true"
            ));
        }
        match self.doubts().first() {
            Some(doubt) if !force => Err(format!(
                "the state is not verified. {doubt}. Wait until 'skep standby status' shows no problem, or promote with --force"
            )),
            _ => Ok(()),
        }
    }

    fn absences(&self) -> Vec<String> {
        self.absent
            .iter()
            .map(|(id, reason)| format!("Broker {id} {reason}"))
            .collect()
    }

    fn doubts(&self) -> Vec<String> {
        let reports = self.reports.iter();
        reports
            .filter_map(|(id, one)| Some(format!("On broker {id}, {}", one.mismatch.as_ref()?)))
            .collect()
    }

    /// What the operator should know about the brokers.
    pub(super) fn notes(&self) -> Vec<String> {
        let absent = self.absences().into_iter();
        absent
            .map(|one| format!("{one}. It will copy its data from the others"))
            .chain(self.doubts())
            .collect()
    }

    /// Moves the brokers to a point, until a quorum has proved that it can be read.
    pub(super) async fn reach(&mut self, point: &Point, force: bool) -> Result<(), String> {
        let failure = |report: &Report| {
            let problem = report.problem.as_ref().filter(|_| !is_at(report, point));
            problem.map(|problem| format!("cannot reach the restore point: {problem}"))
        };
        let mut hopeful = Instant::now();
        loop {
            self.ask(Step::Reach(point.clone())).await;
            if self.short_of(|report| failure(report).is_none()).is_none() {
                hopeful = Instant::now();
            }
            let has_arrived = self.short_of(|report| is_at(report, point)).is_none();
            if has_arrived || hopeful.elapsed() > STALL_TIMEOUT {
                self.exclude(failure);
                return self.check(force);
            }
            self.check(force)?;
            sleep(FAST_POLL).await;
        }
    }

    /// The same, but gives up at the first obstacle. Returns whether a quorum has arrived.
    pub(super) async fn try_reach(&mut self, point: &Point) -> bool {
        let is_before = |at: &Point| at.log == point.log && at.cut <= point.cut;
        self.ask(Step::Hold).await;
        while self.points().all(is_before) && self.check(false).is_ok() {
            self.ask(Step::Reach(point.clone())).await;
            if self.reports.values().any(|one| one.problem.is_some()) {
                break;
            }
            if self.short_of(|report| is_at(report, point)).is_none() {
                return self.check(false).is_ok();
            }
            sleep(FAST_POLL).await;
        }
        false
    }

    pub(super) fn brokers(&self) -> Vec<u32> {
        self.reports.keys().copied().collect()
    }

    pub(super) fn tokens(&self) -> Vec<String> {
        self.reports.values().map(|one| one.token.clone()).collect()
    }

    pub(super) fn points(&self) -> impl Iterator<Item = &Point> {
        self.reports.values().filter_map(|one| one.point.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use futures::future::BoxFuture;
    use skep_admin::Reply;

    use super::*;

    /// The partition count of each broker; `None` if it is down.
    struct Counts([Option<u32>; 3]);

    impl Peers for Counts {
        fn step(&self, broker: u32, _: Step) -> BoxFuture<'_, Reply<Report>> {
            let report = self.0[broker as usize].map(|partition_count| Report {
                point: Some(Point {
                    partition_count,
                    ..Point::default()
                }),
                ..Report::default()
            });
            Box::pin(async { report.ok_or_else(|| RequestError::Lost(String::new())) })
        }
    }

    #[tokio::test]
    async fn added_partitions_need_a_quorum_too() {
        let (layout, peers) = (
            Layout::round_robin(1, 3, 1),
            Counts([Some(1), Some(2), None]),
        );
        let mut quorum = Quorum::gather(&peers, &layout, Step::Report).await;
        assert_eq!(quorum.check(false), Ok(()));
        assert_eq!(quorum.with_partitions(&Point::default()).partition_count, 2);
        let later = Point {
            partition_count: 3,
            ..Point::default()
        };
        quorum.ask(Step::Reach(later)).await;
        assert_eq!(quorum.short_of(|_| true), Some(3));
    }

    #[tokio::test]
    async fn one_replica_must_have_the_history_even_with_force() {
        let (layout, peers) = (Layout::round_robin(1, 3, 3), Counts([Some(1); 3]));
        let mut quorum = Quorum::gather(&peers, &layout, Step::Report).await;
        for report in quorum.reports.values_mut().take(2) {
            report.missing_history = vec![1];
        }
        assert_eq!(quorum.check(false), Ok(()));
        quorum.exclude(|one| one.missing_history.is_empty().then(String::new));
        let refusal = quorum.check(true).expect_err("no replica has the history");
        assert!(refusal.contains("history of partition 1"), "{refusal}");
    }
}
