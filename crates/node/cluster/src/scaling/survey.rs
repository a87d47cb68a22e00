//! What brokers ask each other for a plan and its steps: `docs/internals/formats/cluster-record.md`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use skep_admin::record::ClusterRecord;
use skep_admin::scaling::{Operation, Progress};
use skep_protocol::{NodeId, PartitionId};
use skep_record::changes::{Facts, StepId};
use skep_system::clock::now_ms;
use tokio::time::timeout;

use super::{Scaling, Usage, zones};
use crate::peers::Surveyed;
use crate::request_kind::RequestKind;

/// An answer may need the sizes of many files.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Question {
    /// Only what is in memory.
    Status,
    Usage,
    MayJoin(u32),
    MayLeave(u32),
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Answer {
    pub zone: Option<String>,
    pub usage: Usage,
    pub logs: Vec<LogEnd>,
    /// Why the answer to `MayJoin` or `MayLeave` is no.
    pub obstacle: Option<String>,
    pub waiting: Option<(StepId, String)>,
}

/// The log of a running replica.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LogEnd {
    pub partition: u32,
    /// The term and index of its last entry.
    pub last: (u64, u64),
    /// Whether it names its broker as a voter.
    pub is_voter: bool,
}

impl Answer {
    pub fn log(&self, partition: u32) -> Option<LogEnd> {
        self.logs
            .iter()
            .copied()
            .find(|it| it.partition == partition)
    }
}

impl Surveyed for Scaling {
    fn answer_survey(
        self: Arc<Self>,
        request: &[u8],
    ) -> Option<BoxFuture<'static, Result<Bytes, String>>> {
        let question = serde_json::from_slice(request).ok()?;
        Some(Box::pin(async move {
            let answer = serde_json::to_vec(&self.answer(question).await);
            answer.map(Bytes::from).map_err(|error| error.to_string())
        }))
    }
}

impl Scaling {
    async fn answer(&self, question: Question) -> Answer {
        let running = self.router.local.partitions.iter();
        let logs = running
            .filter(|it| it.failure().is_none())
            .filter_map(|one| {
                let raft = one.raft.get()?;
                let last = raft.standing().last;
                Some(LogEnd {
                    partition: one.id.0,
                    last: (last.term, last.index),
                    is_voter: raft.members().voters.contains(&self.config.node_id.into()),
                })
            });
        let mut answer = Answer {
            zone: self.config.cluster.zone.clone(),
            logs: logs.collect(),
            waiting: self.waiting.lock().clone(),
            ..Answer::default()
        };
        match question {
            Question::Status => {}
            Question::Usage => answer.usage = self.host.usage().await,
            Question::MayJoin(id) => {
                answer.obstacle = self.host.join_obstacle(PartitionId(id)).await
            }
            Question::MayLeave(id) => answer.obstacle = self.leave_obstacle(PartitionId(id)).await,
        }
        answer
    }

    /// A replica that has joined after a checkpoint could not complete its backup.
    async fn leave_obstacle(&self, id: PartitionId) -> Option<String> {
        let replica = self.router.local.partitions.get(id)?;
        match replica.inspect(|it| it.frozen.len()).await {
            Some(1..) => Some("the replica takes part in a backup, which ends first".to_owned()),
            _ => self.host.leave_obstacle(id).await,
        }
    }

    /// Asks any broker; `None` if it does not answer.
    pub(super) async fn ask(&self, broker: u32, question: Question) -> Option<Answer> {
        if broker == self.config.node_id {
            return timeout(ASK_TIMEOUT, self.answer(question)).await.ok();
        }
        let request = RequestKind::Survey.encode(&serde_json::to_vec(&question).ok()?);
        let nodes = &self.router.nodes;
        let answer = nodes.ask_member(NodeId(broker), request, ASK_TIMEOUT);
        serde_json::from_slice(&answer.await.ok()?).ok()
    }

    /// This broker and the connected ones, members or not.
    pub(super) fn connected(&self) -> BTreeSet<u32> {
        let others = self.router.nodes.connected_brokers().into_iter();
        others.chain([self.router.own]).map(|node| node.0).collect()
    }

    /// Asks all brokers what a plan depends on. A forced plan must not wait for a stalled disk.
    pub(super) async fn facts(&self, record: &ClusterRecord, is_forced: bool) -> Facts {
        let question = if is_forced {
            Question::Status
        } else {
            Question::Usage
        };
        let mut facts = Facts {
            now_ms: now_ms(),
            connected: self.connected(),
            zones: zones(record),
            ..Facts::default()
        };
        let ask = |&broker: &u32| async move { Some((broker, self.ask(broker, question).await?)) };
        let answers = join_all(facts.connected.iter().map(ask)).await;
        let (layout, mut learner) = (record.layout(), None);
        for (broker, answer) in answers.into_iter().flatten() {
            facts.zones.remove(&broker);
            facts.zones.extend(answer.zone.map(|zone| (broker, zone)));
            facts
                .free_bytes
                .extend(answer.usage.free_bytes.map(|it| (broker, it)));
            let sizes = answer.usage.partition_bytes.into_iter();
            for (partition, bytes) in sizes.filter(|it| layout.keeps(broker, it.0)) {
                let known = facts.partition_bytes.entry(partition).or_default();
                *known = bytes.max(*known);
            }
            for log in answer.logs.iter().filter(|it| it.last > (0, 0)) {
                match log.is_voter || layout.keeps(broker, log.partition) {
                    true => drop(
                        facts
                            .holders
                            .entry(log.partition)
                            .or_default()
                            .insert(broker),
                    ),
                    false => learner = Some((log.partition, broker)),
                }
            }
        }
        // What a learner has is better than nothing.
        if let Some((partition, broker)) = learner {
            facts.holders.entry(partition).or_insert([broker].into());
        }
        facts
    }

    /// The state of the current step, according to the brokers that execute it.
    pub(super) async fn progress(&self, record: &ClusterRecord) -> Option<Progress> {
        let change = record.change.as_ref()?;
        let (step, operation) = (StepId::of(change), change.current()?);
        let Some(executor) = self.executor(record, operation) else {
            return Some(Progress {
                detail: self.absence(record, operation),
                received_bytes: None,
            });
        };
        let received = async {
            let Operation::PartitionJoin {
                partition, broker, ..
            } = operation
            else {
                return None;
            };
            let usage = self.ask(*broker, Question::Usage).await?.usage;
            usage.partition_bytes.get(partition).copied()
        };
        let (answer, received_bytes) = tokio::join!(self.ask(executor, Question::Status), received);
        let waiting = answer.and_then(|it| it.waiting).filter(|it| it.0 == step);
        Some(Progress {
            detail: waiting
                .map_or_else(|| format!("Broker {executor} executes the step"), |it| it.1),
            received_bytes,
        })
    }
}
