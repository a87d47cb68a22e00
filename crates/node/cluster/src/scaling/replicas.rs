//! The steps that change the members of one partition's consensus.

use std::sync::Arc;

use skep_admin::scaling::{Change, Operation};
use skep_config::Layout;
use skep_protocol::{NodeId, PartitionId};
use skep_raft::{RaftHandle, Reconfiguration, is_early_vote_planted};

use super::Scaling;
use super::execute::{Outcome, absent};
use super::survey::Question;
use crate::monitor::{Reason, transfer};
use crate::partition::Partition;

fn widened(brokers: &[u32]) -> Vec<u64> {
    brokers.iter().map(|it| u64::from(*it)).collect()
}

impl Scaling {
    fn replica(&self, partition: u32) -> Option<(Arc<Partition>, RaftHandle)> {
        let replica = self.router.local.partitions.get(PartitionId(partition))?;
        let raft = replica.raft.get()?.clone();
        Some((replica, raft))
    }

    /// Whether the log of this leader names a broker as a voter, committed or not.
    fn is_voter(&self, partition: u32, broker: u32) -> Option<bool> {
        Some(
            self.replica(partition)?
                .1
                .members()
                .voters
                .contains(&broker.into()),
        )
    }

    /// The new broker begins, when nothing is left of a former replica. The leader does the rest.
    pub(super) async fn join(
        &self,
        layout: &Layout,
        change: &Change,
        partition: u32,
        broker: u32,
    ) -> Outcome {
        if !change.has_begun {
            return match self.host.has_replica(PartitionId(partition)) {
                true => Outcome::Waiting(format!("Broker {broker} deletes its former replica")),
                false => Outcome::Begun,
            };
        }
        let voters = layout.replicas(partition);
        if self.is_voter(partition, broker) != Some(true) && !is_early_vote_planted() {
            if change.is_cancelled {
                return self.undo(layout, partition).await;
            }
            if let waiting @ Outcome::Waiting(_) =
                self.reconfigure(partition, voters, &[broker]).await
            {
                return waiting;
            }
            match self.ask(broker, Question::MayJoin(partition)).await {
                None => return Outcome::Waiting(absent(broker)),
                Some(answer) if answer.obstacle.is_some() => {
                    return obstructed(broker, answer.obstacle);
                }
                Some(_) => {}
            }
            if let Some(reason) = self.handover_obstacle(change, Some(broker)).await {
                return Outcome::Waiting(reason);
            }
        }
        self.reconfigure(partition, &[voters, &[broker]].concat(), &[])
            .await
    }

    /// A broker that does not answer has no say in its replica's removal.
    pub(super) async fn leave(
        &self,
        layout: &Layout,
        change: &Change,
        partition: u32,
        broker: u32,
    ) -> Outcome {
        if self.is_voter(partition, broker) != Some(false) {
            if change.is_cancelled {
                return self.undo(layout, partition).await;
            }
            let answer = self.ask(broker, Question::MayLeave(partition)).await;
            match answer.map(|it| it.obstacle) {
                Some(obstacle @ Some(_)) => return obstructed(broker, obstacle),
                None if self.connected().contains(&broker) => {
                    return Outcome::Waiting(format!(
                        "Broker {broker} does not answer. Stop it if it hangs"
                    ));
                }
                _ => {}
            }
            if let Some(reason) = self.handover_obstacle(change, None).await {
                return Outcome::Waiting(reason);
            }
        }
        if !change.has_begun {
            return Outcome::Begun;
        }
        let mut voters = layout.replicas(partition).to_vec();
        voters.retain(|it| *it != broker);
        if broker == self.config.node_id && self.hand_over(partition, &voters).await {
            return Outcome::Waiting(format!("Broker {broker} transfers the leadership"));
        }
        self.reconfigure(partition, &voters, &[]).await
    }

    /// A promotion waits too, since a departure does not wait for a broker that has died.
    async fn handover_obstacle(&self, change: &Change, learner: Option<u32>) -> Option<String> {
        let removed = change.operations.iter().filter_map(|it| match it {
            Operation::BrokerRemove { broker } => Some(*broker),
            _ => None,
        });
        self.membership
            .handover_obstacle(&removed.collect(), learner)
            .await
    }

    async fn undo(&self, layout: &Layout, partition: u32) -> Outcome {
        match self
            .reconfigure(partition, layout.replicas(partition), &[])
            .await
        {
            Outcome::Completed => Outcome::Undone,
            waiting => waiting,
        }
    }

    /// A new preferred leader takes over at once if it can, so that the load moves with the change.
    pub(super) async fn prefer(
        &self,
        layout: &Layout,
        partition: u32,
        broker: u32,
        priority: u32,
    ) -> Outcome {
        if priority as usize >= layout.replicas(partition).len() && broker != self.config.node_id {
            self.hand_over(partition, &[broker]).await;
        }
        Outcome::Completed
    }

    /// Lets the commands in flight end, and transfers the leadership to the first candidate that is
    /// level. Returns whether there was one.
    async fn hand_over(&self, partition: u32, candidates: &[u32]) -> bool {
        let Some((replica, raft)) = self.replica(partition) else {
            return false;
        };
        let level = raft.successors();
        let successor = candidates
            .iter()
            .find(|it| level.contains(&u64::from(**it)));
        if let Some(to) = successor {
            transfer(&self.router, &replica, NodeId(*to), Reason::Layout).await;
        }
        successor.is_some()
    }

    pub(super) async fn reconfigure(
        &self,
        partition: u32,
        voters: &[u32],
        learners: &[u32],
    ) -> Outcome {
        let Some((_, raft)) = self.replica(partition) else {
            return Outcome::Waiting(format!("Partition {partition} has not started"));
        };
        let reason = match raft.reconfigure(&widened(voters), &widened(learners)).await {
            Ok(Reconfiguration::Done) => return Outcome::Completed,
            Ok(Reconfiguration::CatchingUp { node, .. })
                if !self.connected().contains(&(node as u32)) =>
            {
                absent(node as u32)
            }
            Ok(Reconfiguration::CatchingUp {
                node,
                entries_behind,
            }) => match entries_behind {
                Some(entries) => {
                    format!("The replica on broker {node} is {entries} log entries behind")
                }
                None => format!("The replica on broker {node} receives a snapshot"),
            },
            Ok(Reconfiguration::Pending | Reconfiguration::HandedOver) => {
                format!("Partition {partition} commits its new members")
            }
            Ok(Reconfiguration::Blocked(reason)) => format!("Partition {partition}: {reason}"),
            Err(error) => format!("Partition {partition}: {error}"),
        };
        Outcome::Waiting(reason)
    }
}

fn obstructed(broker: u32, reason: Option<String>) -> Outcome {
    Outcome::Waiting(format!(
        "On broker {broker}, {}",
        reason.unwrap_or_default()
    ))
}
