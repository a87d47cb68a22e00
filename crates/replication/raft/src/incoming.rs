//! Receives snapshots from the leader: fetches them in the background, and installs them at once.

use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use openraft::Raft;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::log_store::LogStore;
use crate::peers::RaftPeers;
use crate::rpc::{Offered, Taken};
use crate::state_machine::StateMachine;
use crate::types::{Snapshot, SnapshotMeta, StoredMembership, TypeConfig, Vote};

/// How long an answer waits for the end of the transfer, so that the leader need not ask all the
/// time.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);

type Node = Raft<TypeConfig, StateMachine>;

/// The transfer in progress, if there is one.
#[derive(Default)]
pub(crate) struct Incoming(Mutex<Option<Fetching>>);

struct Fetching {
    offered: Offered,
    ended: watch::Receiver<Option<Taken>>,
    task: JoinHandle<()>,
}

impl Drop for Fetching {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The member that receives the snapshot.
pub(crate) struct Member<'a> {
    pub group: u32,
    pub raft: &'a Node,
    pub membership: StoredMembership,
    pub peers: &'a Arc<dyn RaftPeers>,
}

impl Incoming {
    /// Starts or continues to fetch the offered snapshot, and returns the result if there is one.
    pub async fn take(&self, member: Member<'_>, from: u64, offered: Offered) -> Taken {
        {
            let metrics = member.raft.metrics();
            let now = metrics.borrow_watched();
            if now.vote > offered.vote {
                return Taken::HigherVote(now.vote);
            }
            if now.local_committed >= Some(offered.last) {
                return Taken::Done;
            }
        }
        let mut ended = self.go_on(member, from, offered);
        let waited = tokio::time::timeout(ANSWER_WITHIN, ended.wait_for(Option::is_some)).await;
        let taken = match waited {
            Err(_) => return Taken::UnderWay,
            Ok(Ok(taken)) => taken.clone(),
            Ok(Err(_)) => None,
        };
        *self.lock() = None;
        taken.unwrap_or_else(|| Taken::Failed("it was given up".to_owned()))
    }

    /// Fetches this snapshot from now on, and cancels any other transfer.
    fn go_on(
        &self,
        member: Member<'_>,
        from: u64,
        offered: Offered,
    ) -> watch::Receiver<Option<Taken>> {
        let mut current = self.lock();
        match current
            .as_ref()
            .filter(|current| current.offered == offered)
        {
            Some(current) => current.ended.clone(),
            None => {
                let fetching = fetch(member, from, offered);
                let ended = fetching.ended.clone();
                *current = Some(fetching);
                ended
            }
        }
    }

    /// Cancels the transfer.
    pub fn give_up(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> antidote::MutexGuard<'_, Option<Fetching>> {
        self.0.lock()
    }
}

fn fetch(member: Member<'_>, from: u64, offered: Offered) -> Fetching {
    let group = member.group;
    tracing::info!(
        group,
        from,
        index = offered.last.index,
        "too far behind for the leader's log; fetching a snapshot"
    );
    let (told, ended) = watch::channel(None);
    let fetched = member.peers.fetch(group, from, offered.ticket.clone());
    let meta = SnapshotMeta {
        last_log_id: Some(offered.last),
        last_membership: member.membership,
    };
    let (raft, vote) = (member.raft.clone(), offered.vote);
    let task = tokio::spawn(async move {
        let begun = Instant::now();
        let fetched = tokio::select! {
            // The fixed order makes simulations repeatable.
            biased;
            later = later_vote(&raft, &vote) => {
                skep_protocol::marks::hit("election-during-snapshot");
                Err(Taken::HigherVote(later))
            }
            fetched = fetched => fetched.map_err(Taken::Failed),
        };
        let taken = match fetched {
            Ok(content) => {
                let snapshot = Some(content);
                install(&raft, vote, Snapshot { meta, snapshot }).await
            }
            Err(ended) => ended,
        };
        match &taken {
            Taken::HigherVote(later) => {
                tracing::info!(group, from, %later, "the snapshot is discarded: its sender no longer leads");
            }
            Taken::Failed(reason) => {
                tracing::warn!(
                    group,
                    from,
                    reason,
                    "the leader's snapshot could not be fetched"
                );
            }
            _ => {
                tracing::info!(group, from, took = ?begun.elapsed(), "caught up with the leader's snapshot")
            }
        }
        told.send_replace(Some(taken));
    });
    Fetching {
        offered,
        ended,
        task,
    }
}

/// Waits until the member knows a later vote than that of the offering leader. It would then refuse
/// the snapshot, and may become leader itself, which is impossible during a transfer.
async fn later_vote(raft: &Node, offered: &Vote) -> Vote {
    let mut known = raft.server_metrics();
    loop {
        let now = known.borrow_and_update().vote;
        if now > *offered {
            return now;
        }
        if known.changed().await.is_err() {
            // Consensus has ended, and its owner cancels this transfer.
            return std::future::pending().await;
        }
    }
}

async fn install(raft: &Node, vote: Vote, snapshot: Snapshot) -> Taken {
    match raft.install_full_snapshot(vote, snapshot).await {
        Ok(answer) if answer.vote > vote => Taken::HigherVote(answer.vote),
        Ok(_) => Taken::Done,
        Err(error) => Taken::Failed(error.to_string()),
    }
}

/// The membership at the end of an offered snapshot. If it has never changed, it is the first
/// that the log knows.
pub(crate) fn membership_of(offered: &Offered, store: &LogStore) -> StoredMembership {
    match &offered.membership {
        Some(membership) => StoredMembership::new(Some(offered.last), membership.clone()),
        None => store.first_membership(),
    }
}
