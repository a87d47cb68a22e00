//! The conclusion of `skep status`: three answers, the cause, and one command.
//!
//! The console has the same rules in web/src/views/cluster/verdict.ts: change both together.

use std::cmp::Reverse;

use serde::Serialize;
use skep_admin::conditions::{Condition, Kind, Severity};
use skep_gateway::proto::TopologyResponse;
use skep_gateway::proto::partition::PartitionBrokerRole;
use skep_system::clock::now_ms;

use crate::backup::rough_ms;
use crate::failure::Code;
use crate::restore_cluster::StatusDetails;
use crate::text::line;

/// The conditions under which commands fail although every partition has a leader.
const OUTAGES: [Kind; 3] = [Kind::Isolated, Kind::CommitsStalled, Kind::DiskFull];

const CHOOSE: &str = "skep backup choose";

/// The state of a cluster in brief.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Verdict {
    serves: bool,
    /// `None` if it is unknown.
    can_lose_broker: Option<bool>,
    total_loss_cost: String,
    cause: Option<String>,
    command: Option<String>,
}

impl Verdict {
    pub fn of(
        topology: &TopologyResponse,
        is_primary: bool,
        conditions: &[Condition],
        details: &StatusDetails,
    ) -> Verdict {
        let has = |kind: &Kind| conditions.iter().any(|it| it.code == kind.code());
        let is_led = (1..=topology.partitions_count).all(|id| {
            let mut replicas = topology.brokers.iter().flat_map(|it| &it.partitions);
            replicas.any(|it| it.partition_id == id && it.role() == PartitionBrokerRole::Leader)
        });
        let can_lose_broker = match &details.cluster {
            _ if topology.replication_factor < 3 || is_primary && !is_led => Some(false),
            Some(cluster) => Some(
                cluster
                    .members
                    .iter()
                    .all(|it| it.safe_to_stop || !it.connected),
            ),
            None => None,
        };
        let fixed = |cause: &str, command: &str| Some((cause.to_owned(), command.to_owned()));
        let advice = match advice(conditions, details) {
            _ if !is_primary => fixed("This site is not the primary", "skep standby status"),
            Some(advice) => Some(advice),
            None if !is_led => fixed("A partition has no leader", "skep cluster status"),
            None if can_lose_broker == Some(false) && topology.replication_factor >= 3 => {
                fixed("A replica is missing or catching up", "skep cluster status")
            }
            None => None,
        };
        let (cause, command) = advice.unzip();
        Verdict {
            serves: is_primary && is_led && !OUTAGES.iter().any(has),
            can_lose_broker,
            total_loss_cost: total_loss_cost(details),
            cause,
            command,
        }
    }

    pub fn lines(&self) -> Vec<String> {
        let serves = if self.serves {
            "serves"
        } else {
            "does not serve"
        };
        let tolerance = match self.can_lose_broker {
            Some(true) => "can lose a broker",
            Some(false) => "cannot lose a broker",
            None => "fault tolerance unknown",
        };
        let verdict = format!(
            "Verdict: {serves}; {tolerance}; a total loss now would cost {}",
            self.total_loss_cost
        );
        let cause = self.cause.iter().map(|it| format!("Cause: {}", line(it)));
        let command = self.command.iter().map(|it| format!("Run: {}", line(it)));
        [verdict].into_iter().chain(cause).chain(command).collect()
    }
}

fn total_loss_cost(details: &StatusDetails) -> String {
    let last = |ms| format!("the last {} of work", rough_ms(ms));
    match &details.recovery {
        None => {
            "an unknown amount (set SKEP_MANAGEMENT to the primary's management API)".to_owned()
        }
        Some(Err(failure)) if failure.code() == Code::NotFound => {
            "everything (no backup store)".to_owned()
        }
        Some(Err(_)) => "an unknown amount".to_owned(),
        Some(Ok(status)) => match (status.restore_point_ms, status.milliseconds_behind) {
            (None, _) if status.needs_backup => {
                "everything (this timeline has no backup)".to_owned()
            }
            (None, Some(ms)) => format!("at least {}", last(ms)),
            (None, None) => "an unknown amount".to_owned(),
            (Some(_), Some(0)) => "nothing".to_owned(),
            (Some(at), behind) => last(behind.unwrap_or(now_ms().saturating_sub(at))),
        },
    }
}

/// The first command that a text quotes.
fn quoted(text: &str) -> Option<&str> {
    text[text.find("'skep ")? + 1..].split('\'').next()
}

/// The cause that matters most, and the command for it.
fn advice(conditions: &[Condition], details: &StatusDetails) -> Option<(String, String)> {
    let recovery = details.recovery.as_ref().and_then(|it| it.as_ref().ok());
    // A lost quorum also shows as missing leaders and backups, which are only its effects.
    let mut problems = details.cluster.iter().flat_map(|it| &it.problems);
    let membership = problems.find(|it| quoted(it).is_some() && !it.contains("set aside"));
    let order = [
        Kind::Isolated,
        Kind::NoLeader,
        Kind::Fork,
        Kind::BrokerUnreachable,
    ];
    let rank = |it: &&Condition| {
        let place = order.iter().position(|kind| kind.code() == it.code);
        (Reverse(it.severity), place.unwrap_or(order.len()))
    };
    let first = conditions
        .iter()
        .filter(|it| it.severity > Severity::Notice)
        .min_by_key(rank);
    let own = |code: &str| details.conditions.iter().find(|it| it.code == code);
    // A replica that has failed is the cause of the missing leader.
    let failed = first
        .filter(|it| it.code == Kind::NoLeader.code())
        .filter(|_| {
            !conditions
                .iter()
                .any(|it| it.code == Kind::BrokerUnreachable.code())
        })
        .and_then(|_| own(Kind::Membership.code()));
    let first = failed.or(first.map(|it| own(&it.code).unwrap_or(it)));
    let is = |kind: Kind| first.is_some_and(|it| it.code == kind.code());
    let stored = recovery.and_then(|it| it.problem.as_ref());
    let (cause, command) = match (membership, first) {
        (_, Some(first)) if is(Kind::Isolated) => {
            let cause = stored.unwrap_or(&first.cause);
            // Without a branch of its own, it is probably a copy, which must not replace production.
            let command = match conditions.iter().any(|it| it.code == Kind::Fork.code()) {
                true => CHOOSE,
                false => quoted(cause)
                    .filter(|it| *it != CHOOSE)
                    .unwrap_or("skep backup choose --dry-run"),
            };
            (cause.clone(), command)
        }
        (Some(problem), _) => (problem.clone(), quoted(problem)?),
        (None, Some(first)) if !is(Kind::Backup) && !is(Kind::BackupsStopped) => {
            let cause = format!("{}. {}", first.cause, first.remedy);
            (
                cause,
                quoted(&first.remedy).unwrap_or("skep cluster status"),
            )
        }
        (None, first) => {
            let needs_backup = recovery.is_some_and(|it| it.needs_backup && !it.restorable);
            let cause = stored.or(first.map(|it| &it.cause)).map(String::as_str);
            let cause = cause.or(needs_backup.then_some("This timeline has no backup"))?;
            let command = match needs_backup {
                true => "skep backup take --wait",
                false if stored.is_none() && is(Kind::Backup) => "skep backup timeline",
                false => quoted(cause).unwrap_or("skep backup check-store"),
            };
            (cause.to_owned(), command)
        }
    };
    Some((cause, command.to_owned()))
}

#[cfg(test)]
mod tests {
    use skep_admin::RecoveryStatus;
    use skep_admin::members::ClusterStatus;

    use super::*;

    #[test]
    fn the_command_is_that_of_the_root_cause() {
        let quorum = "It has lost its quorum: run 'skep cluster recover'";
        let cases: [(&[Kind], _, _); 5] = [
            (&[Kind::JobsWaiting], None, None),
            (
                &[Kind::Backup, Kind::Fork],
                None,
                Some("skep backup choose"),
            ),
            (
                &[Kind::BackupsStopped, Kind::Fork],
                None,
                Some("skep backup check-store"),
            ),
            (
                &[Kind::BackupsStopped, Kind::Isolated],
                None,
                Some("skep backup choose --dry-run"),
            ),
            (
                &[Kind::BackupsStopped, Kind::NoLeader],
                Some(quorum),
                Some("skep cluster recover"),
            ),
        ];
        for (kinds, problem, command) in cases {
            let conditions = Vec::from_iter(kinds.iter().map(|it| it.because("cause")));
            let details = StatusDetails {
                cluster: Some(ClusterStatus {
                    members: Vec::new(),
                    problems: Vec::from_iter(problem.map(str::to_owned)),
                }),
                ..StatusDetails::default()
            };
            assert_eq!(
                advice(&conditions, &details).unzip().1.as_deref(),
                command,
                "{kinds:?}"
            );
        }
    }

    #[test]
    fn the_cause_has_the_details_of_the_health_report() {
        let details = StatusDetails {
            conditions: vec![Kind::Membership.because("its directory is gone")],
            ..StatusDetails::default()
        };
        for kind in [Kind::Membership, Kind::NoLeader] {
            let (cause, _) = advice(&[kind.because("a summary")], &details).unwrap();
            assert!(cause.starts_with("its directory is gone"), "{cause}");
        }
    }

    #[test]
    fn only_a_complete_archive_costs_nothing() {
        for (restore_point_ms, milliseconds_behind, cost) in [
            (Some(1), Some(0), "nothing"),
            (Some(1), None, "the last"),
            (None, Some(5_000), "at least"),
            (None, None, "an unknown"),
        ] {
            let status = RecoveryStatus {
                restore_point_ms,
                milliseconds_behind,
                ..RecoveryStatus::default()
            };
            let details = StatusDetails {
                recovery: Some(Ok(status)),
                ..StatusDetails::default()
            };
            assert!(total_loss_cost(&details).starts_with(cost));
        }
    }
}
