//! Assigns the steps of a backup to a partition's replicas, and decides when the backup is valid.
//! One replica uploads its state, while the others compute the root hash of theirs. When most
//! replicas have the same root hash, the one that uploaded writes the manifest.
//!
//! A replica without the frozen state cannot vote, for example because it has restarted since.
//! Neither can one with a different state; that is a fault, and is reported as such. An unreachable
//! replica is waited for while its vote is needed, up to a timeout. One that has left the partition
//! no longer counts.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use skep_protocol::NodeId;
use skep_protocol::node_message::{BackupStep, NodeAnswer, NodeRefusal};
use tokio::time::{Instant, interval, sleep};

/// Timeout for a replica's report on its progress.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for writing a manifest.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the uploading replica may be unreachable before another one takes over.
const STORER_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between two attempts to reach a replica.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How long the other replicas may take to confirm the root hash before the leader computes its
/// own.
const SPARED_FOR: Duration = Duration::from_secs(2);
/// How often to check whether this replica still leads.
const LEADERSHIP_INTERVAL: Duration = Duration::from_millis(500);

/// A partition's replicas, for one backup.
pub trait Replicas: Send + Sync {
    /// Whether the replica that coordinates the backup still leads.
    fn leads(&self) -> bool;

    /// Whether a replica has been removed from the partition since the backup began.
    fn has_left(&self, node: NodeId) -> bool;

    /// Asks a replica to execute a step, or to report its progress. An error means that it has not
    /// answered.
    fn ask(
        &self,
        node: NodeId,
        step: BackupStep,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<NodeAnswer, String>>;

    /// Reports a replica whose state differs from the others'.
    fn differs(&self, node: NodeId);
}

/// The final answer of a replica.
#[derive(Debug, PartialEq, Eq)]
enum Vote {
    /// The root hash of its state.
    Root([u8; 32]),
    /// It cannot compute a root hash, for this reason.
    None(String),
    /// It has been removed from the partition.
    Left,
}

/// The agreement on one backup.
pub struct Agreement {
    replicas: Arc<dyn Replicas>,
    own: NodeId,
    nodes: Vec<NodeId>,
    storers: Vec<NodeId>,
    patience: Duration,
}

type Votes = FuturesUnordered<BoxFuture<'static, (NodeId, Vote)>>;

impl Agreement {
    /// Prepares the agreement of the replicas on `nodes`; the one on `own` leads. Those that may
    /// upload are asked in the order of `storers`. A replica that only compares may be unreachable or
    /// behind for `patience`.
    pub fn new(
        replicas: Arc<dyn Replicas>,
        own: NodeId,
        nodes: Vec<NodeId>,
        storers: Vec<NodeId>,
        patience: Duration,
    ) -> Agreement {
        Agreement {
            replicas,
            own,
            nodes,
            storers,
            patience,
        }
    }

    /// Runs the backup until its manifest is written. An error says why that is impossible.
    pub async fn reach(&self) -> Result<(), String> {
        let mut failures = Vec::new();
        for storer in &self.storers {
            match self.reach_with(*storer).await {
                Ok(()) => return Ok(()),
                Err(failure) if self.storers.len() == 1 => return Err(failure),
                Err(failure) => failures.push(format!("Broker {storer}: {failure}")),
            }
            if !self.replicas.leads() {
                break;
            }
        }
        Err(failures.join("; "))
    }

    /// Runs the backup with this replica uploading.
    async fn reach_with(&self, storer: NodeId) -> Result<(), String> {
        // If a follower uploads, the leader computes no root hash unless its vote is needed.
        let mut reserve = (storer != self.own).then_some(self.own);
        let compared = |node: &&NodeId| **node != storer && reserve != Some(**node);
        let compared: Vec<NodeId> = self.nodes.iter().filter(compared).copied().collect();
        let mut votes: Votes = compared
            .into_iter()
            .map(|node| self.vote(node, BackupStep::Compare))
            .collect();
        let mut stored = self.vote(storer, BackupStep::Store);
        let mut root = None;
        let mut stored_at = Instant::now();
        let mut heard = Vec::new();
        let mut leadership = interval(LEADERSHIP_INTERVAL);
        let root = loop {
            if let Some(root) = root {
                let agree = heard.iter().filter(|(_, vote)| *vote == Vote::Root(root));
                let agreeing = 1 + agree.count();
                if agreeing > self.remaining(&heard) / 2 {
                    break root;
                }
                // An unreachable replica may never answer.
                let due = votes.is_empty() || stored_at.elapsed() > SPARED_FOR;
                if let Some(node) = reserve.take_if(|_| due) {
                    votes.push(self.vote(node, BackupStep::Compare));
                }
                if votes.is_empty() {
                    return Err(self.disagreement(root, agreeing, &heard));
                }
            }
            tokio::select! {
                (_, vote) = &mut stored, if root.is_none() => match vote {
                    Vote::Root(stored) => {
                        root = Some(stored);
                        stored_at = Instant::now();
                    }
                    Vote::None(reason) => return Err(reason),
                    Vote::Left => return Err("it has left the partition".to_owned()),
                },
                Some(vote) = votes.next(), if !votes.is_empty() => heard.push(vote),
                _ = leadership.tick() => if !self.replicas.leads() {
                    return Err("this broker does not lead the partition any more".to_owned());
                },
            }
        };
        self.publish(storer).await?;
        tokio::spawn(hear_the_rest(
            Arc::clone(&self.replicas),
            root,
            heard,
            votes,
        ));
        Ok(())
    }

    fn remaining(&self, heard: &[(NodeId, Vote)]) -> usize {
        let left = heard.iter().filter(|(_, vote)| *vote == Vote::Left);
        self.nodes.len() - left.count()
    }

    fn disagreement(&self, root: [u8; 32], agreeing: usize, heard: &[(NodeId, Vote)]) -> String {
        tell_differences(&*self.replicas, root, heard);
        let said = heard.iter().filter_map(|(node, vote)| match vote {
            Vote::Root(one) if *one == root => None,
            Vote::Left => None,
            Vote::Root(_) => Some(format!("the content of broker {node} differs")),
            Vote::None(reason) => Some(format!("broker {node}: {reason}")),
        });
        let said: Vec<String> = said.collect();
        format!(
            "Only {agreeing} of {} replicas of the partition confirm its content; a backup needs a majority ({}). Take a new backup",
            self.remaining(heard),
            said.join("; ")
        )
    }

    /// Asks a replica until its answer is final.
    fn vote(&self, node: NodeId, step: BackupStep) -> BoxFuture<'static, (NodeId, Vote)> {
        let replicas = Arc::clone(&self.replicas);
        let patience = self.patience;
        let limit = if step == BackupStep::Store {
            STORER_TIMEOUT
        } else {
            patience
        };
        Box::pin(async move {
            let mut reached = Instant::now();
            loop {
                // A call within this node has no timeout of its own.
                let answer =
                    tokio::time::timeout(patience, replicas.ask(node, step, ANSWER_TIMEOUT)).await;
                match answer.unwrap_or_else(|late| Err(late.to_string())) {
                    Ok(NodeAnswer::RootHash(root)) => return (node, Vote::Root(root)),
                    _ if replicas.has_left(node) => return (node, Vote::Left),
                    Ok(NodeAnswer::Refusal(NodeRefusal::Failed, reason)) => {
                        return (node, Vote::None(reason));
                    }
                    Ok(NodeAnswer::Working) => reached = Instant::now(),
                    // It has yet to apply the checkpoint.
                    Ok(NodeAnswer::Refusal(NodeRefusal::Exhausted, _))
                        if reached.elapsed() < patience =>
                    {
                        continue;
                    }
                    Ok(_) | Err(_) => sleep(RETRY_PAUSE).await,
                }
                if reached.elapsed() > limit {
                    return (node, Vote::None(out_of_reach(limit)));
                }
            }
        })
    }

    async fn publish(&self, storer: NodeId) -> Result<(), String> {
        let began = Instant::now();
        loop {
            let asked = self
                .replicas
                .ask(storer, BackupStep::Publish, PUBLISH_TIMEOUT);
            match asked.await {
                Ok(NodeAnswer::Done) => return Ok(()),
                Ok(NodeAnswer::Refusal(_, reason)) => return Err(reason),
                Ok(_) | Err(_) if began.elapsed() < STORER_TIMEOUT => sleep(RETRY_PAUSE).await,
                Ok(_) | Err(_) => return Err(out_of_reach(STORER_TIMEOUT)),
            }
        }
    }
}

fn out_of_reach(time: Duration) -> String {
    format!("it could not be reached, or was behind, for {time:?}")
}

/// Collects the remaining votes after the backup is complete, since a replica with a different
/// state is a fault.
async fn hear_the_rest(
    replicas: Arc<dyn Replicas>,
    root: [u8; 32],
    mut heard: Vec<(NodeId, Vote)>,
    mut votes: Votes,
) {
    let rest = async {
        while let Some(vote) = votes.next().await {
            heard.push(vote);
        }
    };
    // A replica that takes longer has restarted, or has been unreachable for too long.
    let _ = tokio::time::timeout(PUBLISH_TIMEOUT, rest).await;
    tell_differences(&*replicas, root, &heard);
}

fn tell_differences(replicas: &dyn Replicas, root: [u8; 32], heard: &[(NodeId, Vote)]) {
    let differs = |(_, vote): &&(NodeId, Vote)| matches!(vote, Vote::Root(one) if *one != root);
    for (node, _) in heard.iter().filter(differs) {
        replicas.differs(*node);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::sync::Mutex;

    use futures::FutureExt;

    use super::*;

    /// Answers of three replicas, 0 to 2; replica 0 leads.
    struct Fake {
        answers: [fn(BackupStep) -> Result<NodeAnswer, String>; 3],
        asked: Mutex<Vec<(u32, BackupStep)>>,
        differing: Mutex<Vec<u32>>,
    }

    impl Replicas for Fake {
        fn leads(&self) -> bool {
            true
        }

        fn has_left(&self, node: NodeId) -> bool {
            let answer = self.answers[node.0 as usize](BackupStep::Compare);
            answer.is_err_and(|error| error == REMOVED)
        }

        fn ask(
            &self,
            node: NodeId,
            step: BackupStep,
            _time_limit: Duration,
        ) -> BoxFuture<'static, Result<NodeAnswer, String>> {
            self.asked.lock().unwrap().push((node.0, step));
            let answer = self.answers[node.0 as usize](step);
            async move { answer }.boxed()
        }

        fn differs(&self, node: NodeId) {
            self.differing.lock().unwrap().push(node.0);
        }
    }

    fn right(step: BackupStep) -> Result<NodeAnswer, String> {
        Ok(match step {
            BackupStep::Compare | BackupStep::Store => NodeAnswer::RootHash([1; 32]),
            BackupStep::Publish => NodeAnswer::Done,
        })
    }

    fn wrong(_: BackupStep) -> Result<NodeAnswer, String> {
        Ok(NodeAnswer::RootHash([2; 32]))
    }

    fn restarted(_: BackupStep) -> Result<NodeAnswer, String> {
        let reason = "it has restarted".to_owned();
        Ok(NodeAnswer::Refusal(NodeRefusal::Failed, reason))
    }

    fn silent(_: BackupStep) -> Result<NodeAnswer, String> {
        Err("no answer".to_owned())
    }

    const REMOVED: &str = "no such replica";

    fn removed(_: BackupStep) -> Result<NodeAnswer, String> {
        Err(REMOVED.to_owned())
    }

    const LEADER: &[u32] = &[0];
    const FOLLOWERS: &[u32] = &[1, 2, 0];

    type Answer = fn(BackupStep) -> Result<NodeAnswer, String>;

    /// Returns the result, the replicas that published, those that computed a root hash for
    /// comparison, and those with a different state.
    async fn reach(
        storers: &[u32],
        answers: [Answer; 3],
    ) -> (Result<(), String>, Vec<u32>, Vec<u32>, Vec<u32>) {
        let fake = Arc::new(Fake {
            answers,
            asked: Mutex::default(),
            differing: Mutex::default(),
        });
        let nodes = vec![NodeId(0), NodeId(1), NodeId(2)];
        let storers = storers.iter().copied().map(NodeId).collect();
        let replicas = Arc::clone(&fake) as Arc<dyn Replicas>;
        let result = Agreement::new(
            replicas,
            NodeId(0),
            nodes,
            storers,
            Duration::from_secs(600),
        )
        .reach()
        .await;
        // All remaining votes have been collected after this time.
        sleep(2 * PUBLISH_TIMEOUT).await;
        let asked = fake.asked.lock().unwrap().clone();
        let who = |wanted| {
            let mut who: Vec<u32> = asked
                .iter()
                .filter(|(_, step)| *step == wanted)
                .map(|(node, _)| *node)
                .collect();
            who.dedup();
            who
        };
        let differing = fake.differing.lock().unwrap().clone();
        (
            result,
            who(BackupStep::Publish),
            who(BackupStep::Compare),
            differing,
        )
    }

    #[tokio::test(start_paused = true)]
    async fn backup_completes_with_a_majority_of_agreeing_replicas() {
        for third in [right as Answer, restarted, silent] {
            let (result, published, _, differing) = reach(LEADER, [right, right, third]).await;
            assert_eq!((result, published), (Ok(()), vec![0]));
            assert!(differing.is_empty());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn backup_fails_if_a_majority_stays_unreachable() {
        let (result, published, _, _) = reach(LEADER, [right, silent, silent]).await;
        assert!(result.unwrap_err().contains("for 600s") && published.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn removed_replicas_are_not_waited_for() {
        let (result, published, _, _) = reach(LEADER, [right, removed, removed]).await;
        assert_eq!((result, published), (Ok(()), vec![0]));
        let (result, published, _, _) = reach(FOLLOWERS, [right, removed, right]).await;
        assert_eq!((result, published), (Ok(()), vec![2]));
        let (result, published, _, _) = reach(LEADER, [right, removed, restarted]).await;
        let reason = result.unwrap_err();
        assert!(reason.contains("Only 1 of 2"), "{reason}");
        assert!(published.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn differing_replica_is_reported_though_the_backup_completes() {
        let (result, published, _, differing) = reach(LEADER, [right, right, wrong]).await;
        assert_eq!((result, published, differing), (Ok(()), vec![0], vec![2]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_backup_that_no_other_replica_confirms_is_not_published() {
        let (result, published, _, differing) = reach(LEADER, [right, wrong, restarted]).await;
        let reason = result.unwrap_err();
        assert!(reason.contains("Only 1 of 3"), "{reason}");
        assert!(reason.contains("broker 2: it has restarted"), "{reason}");
        assert_eq!((published, differing), (vec![], vec![1]));
    }

    #[tokio::test(start_paused = true)]
    async fn followers_spare_the_leader_as_long_as_they_can() {
        let (result, published, compared, _) = reach(FOLLOWERS, [right, right, right]).await;
        assert_eq!((result, published, compared), (Ok(()), vec![1], vec![2]));
        // The other follower cannot answer, so the leader computes its root hash as well.
        let (result, published, compared, _) = reach(FOLLOWERS, [right, right, restarted]).await;
        assert_eq!((result, published, compared), (Ok(()), vec![1], vec![2, 0]));
        // The first follower is unreachable.
        let (result, published, _, _) = reach(FOLLOWERS, [right, silent, right]).await;
        assert_eq!((result, published), (Ok(()), vec![2]));
        // None of them can continue.
        let (result, _, _, _) = reach(FOLLOWERS, [right, restarted, restarted]).await;
        let reason = result.unwrap_err();
        assert!(reason.contains("Broker 1: it has restarted"), "{reason}");
    }
}
