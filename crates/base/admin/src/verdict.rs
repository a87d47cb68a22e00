//! The verdict on a cluster: three answers, the main cause of trouble, and one command.
//!
//! Nodes compute it; `skep status` and the console only print it.
//!
//! **Invariant**: an answer whose facts are missing is unknown, never good.

use std::cmp::Reverse;

use jiff::SignedDuration;
use serde::{Deserialize, Serialize};

use crate::conditions::{Condition, Kind, Severity};
use crate::members::MemberStatus;
use crate::{RecoveryStatus, Reply, RequestError};

/// The conditions under which a leader takes no commands.
const OF_LEADERS: [Kind; 3] = [Kind::CommitsStalled, Kind::DiskFull, Kind::ProcessingPaused];
/// Among conditions of one severity, these are the causes of the others.
const ROOT_CAUSES: [Kind; 5] = [
    Kind::Isolated,
    Kind::NoLeader,
    Kind::Fork,
    Kind::ProcessingPaused,
    Kind::BrokerUnreachable,
];
/// The command for a cause that has none of its own.
const INSPECT: &str = "skep cluster status";
const UNKNOWN_COST: &str = "an unknown amount";
const NO_COST: &str = "nothing";
const HISTORY: &str = "the history of ended instances";

/// What a node knows about its cluster.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// Whether the site takes commands, unlike a standby or a fenced one.
    pub is_primary: bool,
    /// The leader of each partition.
    pub leaders: Vec<Option<u32>>,
    /// The number of brokers.
    pub cluster_size: u32,
    /// The number of replicas of a partition.
    pub replication_factor: u32,
    /// The conditions with the nodes that report them, the most detailed first.
    pub conditions: Vec<(u32, Condition)>,
    /// The brokers with their votes. Only a broker knows them.
    pub members: Option<Vec<MemberStatus>>,
    /// What can be restored. Only a broker knows it.
    pub recovery: Option<Reply<RecoveryStatus>>,
    /// Whether a restore would lack the history that the index has.
    pub lacks_history: bool,
    /// Whether the backup store is a directory on the disk of the data.
    pub store_shares_disk: bool,
    /// The time, in epoch milliseconds.
    pub now_ms: u64,
}

/// The state of a cluster in brief.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Verdict {
    /// Whether every partition takes commands.
    pub serves: bool,
    /// Whether it would still do so without any one broker; `None` if that is unknown.
    pub can_lose_broker: Option<bool>,
    /// Completes "a total loss now would cost".
    pub total_loss_cost: String,
    /// The cause of trouble that matters most.
    pub cause: Option<String>,
    /// The command for that cause.
    pub command: Option<String>,
}

/// A cause with its command.
type Advice = (String, String);

impl Facts {
    /// The verdict that follows from them.
    pub fn verdict(&self) -> Verdict {
        let is_led = !self.leaders.is_empty() && self.leaders.iter().all(Option::is_some);
        let is_replicated = self.replication_factor >= 3;
        let can_lose_broker = match &self.members {
            _ if !is_replicated || self.is_primary && !is_led => Some(false),
            Some(members) => Some(members.iter().all(|it| self.can_lose(it, members))),
            None => None,
        };
        let fixed = |cause: &str, command: &str| Some((cause.to_owned(), command.to_owned()));
        let advice = match self.advice() {
            _ if !self.is_primary => fixed("This site is not the primary", "skep standby status"),
            None if !is_led => fixed("A partition has no leader", INSPECT),
            None if is_replicated && can_lose_broker == Some(false) => {
                fixed("A replica is missing or catching up", INSPECT)
            }
            advice => advice,
        };
        let (cause, command) = advice.unzip();
        Verdict {
            serves: self.is_primary && is_led && !self.refuses_commands(),
            can_lose_broker,
            total_loss_cost: self.total_loss_cost(),
            cause,
            command,
        }
    }

    /// A full broker still votes, so its peers are safe to stop, but as a leader it refuses new work.
    fn can_lose(&self, member: &MemberStatus, members: &[MemberStatus]) -> bool {
        let is_full =
            |id| (self.conditions.iter()).any(|(node, it)| *node == id && it.is(Kind::DiskFull));
        let has_successor = |partition| {
            let mut others = members.iter().filter(|it| it.broker_id != member.broker_id);
            others.any(|it| it.votes.contains(partition) && !is_full(it.broker_id))
        };
        !member.connected || member.safe_to_stop && member.leads.iter().all(has_successor)
    }

    fn refuses_commands(&self) -> bool {
        self.conditions.iter().any(|(node, condition)| {
            let leads = self.leaders.contains(&Some(*node));
            condition.is(Kind::Isolated) || leads && OF_LEADERS.iter().any(|it| condition.is(*it))
        })
    }

    fn total_loss_cost(&self) -> String {
        let mut cost = self.lost_work();
        if self
            .recovery_status()
            .is_none_or(|it| it.restore_point_ms.is_none())
        {
            return cost;
        }
        if self.lacks_history {
            cost = match cost == NO_COST {
                true => HISTORY.to_owned(),
                false => format!("{cost}, and {HISTORY}"),
            };
        }
        match self.store_shares_disk {
            true => format!(
                "everything if the disk is lost, since the backups are on it too, and otherwise {cost}"
            ),
            false => cost,
        }
    }

    fn lost_work(&self) -> String {
        let last = |ms: u64| {
            let duration = SignedDuration::from_secs(ms.div_ceil(1000).cast_signed());
            format!("the last {} of work", rough(duration))
        };
        match &self.recovery {
            Some(Err(RequestError::NoStore)) => "everything (no backup store)".to_owned(),
            None | Some(Err(_)) => UNKNOWN_COST.to_owned(),
            Some(Ok(status)) => match (status.restore_point_ms, status.milliseconds_behind) {
                (None, _) if status.needs_backup => {
                    "everything (this timeline has no backup)".to_owned()
                }
                (None, Some(ms)) => format!("at least {}", last(ms)),
                (None, None) => UNKNOWN_COST.to_owned(),
                (Some(_), Some(0)) => NO_COST.to_owned(),
                (Some(at), behind) => last(behind.unwrap_or(self.now_ms.saturating_sub(at).max(1))),
            },
        }
    }

    fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Condition> {
        let all = self.conditions.iter().map(|(_, condition)| condition);
        all.filter(move |condition| condition.is(kind))
    }

    /// A condition of this kind whose cause has a command of its own.
    fn specific(&self, kind: Kind) -> Option<Advice> {
        let mut all = self.of_kind(kind);
        let found =
            all.find(|it| it.command.is_some() && it.command.as_deref() != kind.command())?;
        Some((found.cause.clone(), found.command.clone()?))
    }

    fn advice(&self) -> Option<Advice> {
        let rank = |(_, it): &&(u32, Condition)| {
            let place = ROOT_CAUSES.iter().position(|kind| it.is(*kind));
            (Reverse(it.severity), place.unwrap_or(ROOT_CAUSES.len()))
        };
        let problems = self.conditions.iter();
        let worst = problems.filter(|(_, it)| it.severity > Severity::Notice);
        let Some((node, worst)) = worst.min_by_key(rank) else {
            return self.backup_advice(None);
        };
        if worst.is(Kind::Isolated) {
            // The owner of the store is named only where the details are.
            let stored = self.recovery_status().and_then(|it| it.problem.as_ref());
            let (cause, command) = advice_for(worst);
            return Some((stored.cloned().unwrap_or(cause), command));
        }
        // A lost quorum also shows as missing leaders and backups, which are only its effects.
        if let Some(advice) = self.specific(Kind::Membership) {
            return Some(advice);
        }
        if worst.is(Kind::Backup) || worst.is(Kind::BackupsStopped) {
            return self.backup_advice(Some(worst));
        }
        // A replica that has failed is the cause of the missing leader.
        if worst.is(Kind::NoLeader)
            && self.of_kind(Kind::BrokerUnreachable).next().is_none()
            && let Some(failed) = self.of_kind(Kind::Membership).next()
        {
            return Some(advice_for(failed));
        }
        let (cause, command) = advice_for(worst);
        let is_local = !ROOT_CAUSES.iter().any(|kind| worst.is(*kind))
            && *node < crate::layout::BROKERS_MAX
            && self.cluster_size > 1;
        Some(match is_local {
            true => (format!("At broker {node}: {cause}"), command),
            false => (cause, command),
        })
    }

    fn recovery_status(&self) -> Option<&RecoveryStatus> {
        self.recovery.as_ref()?.as_ref().ok()
    }

    fn backup_advice(&self, condition: Option<&Condition>) -> Option<Advice> {
        if let Some(fork) = self.of_kind(Kind::Fork).next() {
            return Some(advice_for(fork));
        }
        let status = self.recovery_status();
        let needs_backup = status.is_some_and(|it| it.needs_backup && !it.restorable);
        let (cause, command) = match (status.filter(|it| it.problem.is_some()), condition) {
            (Some(status), _) => (status.problem.clone()?, status.command.as_deref()),
            (None, Some(condition)) => (condition.cause.clone(), condition.command.as_deref()),
            (None, None) if needs_backup => ("This timeline has no backup".to_owned(), None),
            (None, None) => return None,
        };
        let command = match needs_backup {
            true => "skep backup take --wait",
            false => command.unwrap_or("skep backup check-store"),
        };
        Some((cause, command.to_owned()))
    }
}

fn advice_for(condition: &Condition) -> Advice {
    let command = condition.command.as_deref().unwrap_or(INSPECT);
    let cause = format!("{}. {}", condition.cause, condition.remedy);
    (cause, command.to_owned())
}

/// A duration in its two largest units.
pub fn rough(duration: SignedDuration) -> String {
    let seconds = duration.as_secs();
    match seconds {
        i64::MIN..60 => format!("{seconds}s"),
        60..3600 => format!("{}m {}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h {}m", seconds / 3600, seconds / 60 % 60),
        _ => format!("{}d {}h", seconds / 86_400, seconds / 3600 % 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three brokers, of which broker 0 leads the only partition.
    fn three(conditions: &[(u32, Kind)]) -> Facts {
        let member = |broker_id| MemberStatus {
            broker_id,
            connected: true,
            safe_to_stop: true,
            ..MemberStatus::default()
        };
        let condition = |(node, kind): &(u32, Kind)| (*node, kind.because("Cause"));
        Facts {
            is_primary: true,
            leaders: vec![Some(0)],
            cluster_size: 3,
            replication_factor: 3,
            conditions: conditions.iter().map(condition).collect(),
            members: Some((0..3).map(member).collect()),
            now_ms: 61_000,
            ..Facts::default()
        }
    }

    fn changed(change: impl FnOnce(&mut Facts)) -> Facts {
        let mut facts = three(&[]);
        change(&mut facts);
        facts
    }

    #[test]
    fn it_says_whether_the_cluster_serves_and_can_lose_a_broker() {
        let catching_up = |it: &mut Facts| {
            it.members = Some(vec![MemberStatus {
                connected: true,
                ..MemberStatus::default()
            }])
        };
        for (facts, serves, can_lose, cause) in [
            (three(&[]), true, Some(true), ""),
            (three(&[(0, Kind::JobsWaiting)]), true, Some(true), ""),
            (
                changed(|it| it.replication_factor = 1),
                true,
                Some(false),
                "",
            ),
            (changed(|it| it.members = None), true, None, ""),
            (changed(catching_up), true, Some(false), "A replica is"),
            (
                changed(|it| it.leaders.push(None)),
                false,
                Some(false),
                "A partition",
            ),
            (
                changed(|it| it.leaders.clear()),
                false,
                Some(false),
                "A partition",
            ),
            (
                changed(|it| it.is_primary = false),
                false,
                Some(true),
                "This site",
            ),
            (three(&[(2, Kind::Isolated)]), false, Some(true), "Cause"),
            (
                three(&[(0, Kind::DiskFull)]),
                false,
                Some(true),
                "At broker 0: Cause",
            ),
            (
                three(&[(2, Kind::DiskFull)]),
                true,
                Some(true),
                "At broker 2: Cause",
            ),
            (
                three(&[(2, Kind::CommitsStalled)]),
                true,
                Some(true),
                "At broker 2",
            ),
        ] {
            let verdict = facts.verdict();
            let said = verdict.cause.unwrap_or_default();
            assert_eq!(
                (verdict.serves, verdict.can_lose_broker),
                (serves, can_lose),
                "{facts:?}"
            );
            assert!(
                said.starts_with(cause) && said.is_empty() == cause.is_empty(),
                "{said}"
            );
        }
    }

    #[test]
    fn the_command_is_that_of_the_root_cause() {
        let quorum = Kind::Membership
            .because("No quorum")
            .run("skep cluster recover");
        let set_aside = Kind::Membership.because("See 'skep cluster recover'");
        for (kinds, other, command) in [
            ([Kind::Backup, Kind::Fork], None, "skep backup choose"),
            (
                [Kind::BackupsStopped, Kind::Fork],
                None,
                "skep backup choose",
            ),
            (
                [Kind::BackupsStopped, Kind::Backup],
                None,
                "skep backup check-store",
            ),
            (
                [Kind::BackupsStopped, Kind::Isolated],
                None,
                "skep backup choose --dry-run",
            ),
            (
                [Kind::BackupsStopped, Kind::NoLeader],
                Some(quorum),
                "skep cluster recover",
            ),
            (
                [Kind::PartitionTimeAhead, Kind::Backup],
                Some(set_aside),
                "skep cluster sync-clock",
            ),
        ] {
            let mut facts = three(&kinds.map(|kind| (0, kind)));
            facts.conditions.extend(other.map(|it| (1, it)));
            assert_eq!(
                facts.verdict().command.as_deref(),
                Some(command),
                "{kinds:?}"
            );
        }
    }

    #[test]
    fn a_failed_replica_explains_the_missing_leader() {
        let mut facts = three(&[(0, Kind::NoLeader)]);
        let failed = Kind::Membership.because("Its directory is gone");
        facts.conditions.push((0, failed));
        let cause = facts.verdict().cause.unwrap_or_default();
        assert!(cause.starts_with("Its directory is gone"), "{cause}");
    }

    #[test]
    fn only_a_complete_archive_costs_nothing() {
        let status = |restore_point_ms, milliseconds_behind, needs_backup| {
            Some(Ok(RecoveryStatus {
                restore_point_ms,
                milliseconds_behind,
                needs_backup,
                ..RecoveryStatus::default()
            }))
        };
        for (recovery, cost) in [
            (status(Some(1000), Some(0), false), "nothing"),
            (status(Some(1000), None, false), "the last 1m 0s of work"),
            (
                status(None, Some(4200), false),
                "at least the last 5s of work",
            ),
            (
                status(None, None, true),
                "everything (this timeline has no backup)",
            ),
            (status(None, None, false), UNKNOWN_COST),
            (
                Some(Err(RequestError::NoStore)),
                "everything (no backup store)",
            ),
            (Some(Err(RequestError::Disabled)), UNKNOWN_COST),
            (None, UNKNOWN_COST),
        ] {
            let facts = changed(|it| it.recovery = recovery);
            assert_eq!(facts.verdict().total_loss_cost, cost);
        }
    }

    #[test]
    fn history_and_a_shared_disk_count() {
        for (behind, lacks_history, store_shares_disk, start, end) in [
            (0, true, false, HISTORY, HISTORY),
            (900, true, false, "the last 1s of work, and", HISTORY),
            (
                0,
                false,
                true,
                "everything if the disk",
                "otherwise nothing",
            ),
            (0, true, true, "everything if the disk", HISTORY),
        ] {
            let status = RecoveryStatus {
                restore_point_ms: Some(1000),
                milliseconds_behind: Some(behind),
                ..RecoveryStatus::default()
            };
            let facts = Facts {
                recovery: Some(Ok(status)),
                lacks_history,
                store_shares_disk,
                ..three(&[])
            };
            let cost = facts.verdict().total_loss_cost;
            assert!(cost.starts_with(start) && cost.ends_with(end), "{cost}");
        }
    }

    #[test]
    fn a_leader_needs_a_follower_with_disk_space() {
        let full = [(2, Kind::DiskFull), (1, Kind::DiskFull)];
        for (count, can_lose) in [(1, true), (2, false)] {
            let mut facts = three(&full[..count]);
            for member in facts.members.iter_mut().flatten() {
                member.votes = vec![1];
                member.leads = Vec::from_iter((member.broker_id == 0).then_some(1));
            }
            assert_eq!(facts.verdict().can_lose_broker, Some(can_lose));
        }
    }
}
