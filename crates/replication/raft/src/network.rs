//! Implements openraft's network with [`RaftPeers`]: encodes requests to the other members, and
//! decodes their answers.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt};
use openraft::base::{BoxFuture as RaftFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use tokio::time::Instant;

use crate::compaction::Kept;
use crate::content::Fetched;
use crate::heartbeats::Heartbeats;
use crate::limits::PATIENCE;
use crate::log_store::LogStore;
use crate::memberships::is_changed;
use crate::peers::{PeerError, RaftPeers};
use crate::piggyback::Piggybacking;
use crate::pipeline::{Pipeline, answer_of};
use crate::rpc::{self, Append, Appended, AskVote, Offered, RpcError, Taken, Voted};
use crate::stats::RaftStats;
use crate::types::{Snapshot, TypeConfig, Vote, log_id};

/// How long a member that fetches a snapshot may be silent: enough to reconnect, but not for a
/// restart.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// Pause before another request to a member that did not answer.
const ASK_AGAIN: Duration = Duration::from_millis(200);
/// Pause before offering a snapshot again after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

pub(crate) type CallError = RPCError<TypeConfig>;

/// Creates the connections to the other members of a group.
#[derive(Clone)]
pub(crate) struct Network {
    pub group: u32,
    pub peers: Arc<dyn RaftPeers>,
    pub kept: Arc<Kept>,
    pub stats: Arc<RaftStats>,
    /// Timeout for the answer to entries, including their sync.
    pub time_limit: Duration,
    pub store: LogStore,
}

impl Network {
    /// Whether an election has to wait, because this member may only have been slow to hear its leader.
    fn is_patient(&self) -> bool {
        let leader = self.store.vote().filter(|vote| vote.committed);
        leader.is_some_and(|vote| self.peers.is_patient_with(vote.leader_id.voted_for))
            && self.stats.has_heard_within(self.time_limit / 2 + PATIENCE)
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _node: &()) -> Peer {
        Peer {
            network: self.clone(),
            target,
            told: None,
            heartbeats: None,
        }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &()) -> Peer {
        Peer {
            heartbeats: Some(Arc::default()),
            ..self.new_client(target, node).await
        }
    }
}

/// The connection to one member.
#[derive(Clone)]
pub(crate) struct Peer {
    network: Network,
    target: u64,
    /// The last logged reason why it did not get a snapshot.
    told: Option<String>,
    /// Set if it sends only heartbeats.
    heartbeats: Option<Arc<tokio::sync::Mutex<Heartbeats>>>,
}

impl Peer {
    fn call(
        &self,
        request: Bytes,
        time_limit: Duration,
    ) -> impl Future<Output = Result<Bytes, CallError>> + use<> {
        let network = &self.network;
        let answer = network
            .peers
            .call(network.group, self.target, request, time_limit);
        answer.map(|answer| answer.map_err(|error| call_error(&error)))
    }

    /// Sends entries, which are queued during this call.
    pub fn append(
        &self,
        append: &Append,
    ) -> impl Future<Output = Result<Appended, CallError>> + use<> {
        let last = append.entries.last().map(|entry| entry.log_id);
        let is_changed = (self.network.store).has_changed_by(last.or(append.prev_log_id));
        let request = rpc::encode_append(append, self.network.kept.from(), is_changed);
        let (stats, target) = (Arc::clone(&self.network.stats), self.target);
        let entries = append.entries.len();
        if entries > 0 {
            stats.sends(target, entries, request.len());
        }
        let begun = Instant::now();
        let answer = self.call(request, self.network.time_limit);
        answer.map(move |answer| {
            let appended = rpc::decode_appended(answer?).map_err(|error| unreadable(&error))?;
            if entries > 0 && appended == Appended::Success {
                stats.answered(target, begun.elapsed());
            }
            Ok(appended)
        })
    }

    /// Asks whether the member has voted for a leader, or follows it.
    pub fn follows(
        &self,
        leader: Vote,
    ) -> impl Future<Output = Result<Appended, CallError>> + use<> {
        self.call(rpc::encode_survey(), self.network.time_limit)
            .map(move |answer| {
                let account = rpc::decode_account(answer?).map_err(|error| unreadable(&error))?;
                match account.vote.leader_id == leader.leader_id {
                    true => Ok(Appended::Success),
                    false => Err(call_error(&PeerError::NoAnswer)),
                }
            })
    }

    /// Lets the member fetch a snapshot from this one. Returns the latest vote that the member
    /// knows at the end.
    async fn bring_up(&self, vote: Vote, from: u64) -> Result<Vote, NotCaughtUp> {
        let network = &self.network;
        // Check that the member is reachable before freezing a state for it. A member that has lost
        // its log refuses to answer this question, and needs a snapshot most of all.
        match self.exchange(rpc::encode_history_question()).await {
            Ok(_) => {}
            Err(PeerError::Refused(_)) => skep_protocol::marks::hit("snapshot-for-lost-log"),
            Err(error) => return Err(error.into()),
        }
        let _hold = network.kept.hold(self.target, from);
        let offer = network.peers.offer(network.group).await;
        let offer = offer.map_err(NotCaughtUp::Offer)?;
        let last = log_id(offer.index.0, offer.term);
        let membership = network.store.membership_at(Some(&last));
        if membership.log_id().is_none() {
            let reason = "its state ends before its log begins";
            return Err(NotCaughtUp::Offer(reason.to_owned()));
        }
        let offered = rpc::encode_offer(&Offered {
            vote,
            last,
            ticket: offer.ticket.clone(),
            membership: is_changed(&membership).then(|| membership.membership().clone()),
        });
        let mut heard = Instant::now();
        loop {
            network.kept.still_needed(self.target);
            match self.exchange(offered.clone()).await {
                Ok(answer) => {
                    heard = Instant::now();
                    match rpc::decode_taken(answer)? {
                        Taken::UnderWay => {}
                        Taken::Done => return Ok(vote),
                        Taken::HigherVote(higher) => return Ok(higher),
                        Taken::Failed(reason) => return Err(NotCaughtUp::Fetch(reason)),
                    }
                }
                Err(error) if heard.elapsed() > SILENCE_MAX => return Err(error.into()),
                Err(_) => tokio::time::sleep(ASK_AGAIN).await,
            }
        }
    }

    async fn exchange(&self, request: Bytes) -> Result<Bytes, PeerError> {
        let network = &self.network;
        network
            .peers
            .call(network.group, self.target, request, network.time_limit)
            .await
    }

    async fn ask(&self, request: Bytes, option: RPCOption) -> Result<Voted, CallError> {
        let answer = self.call(request, option.hard_ttl()).await?;
        rpc::decode_voted(answer).map_err(|error| unreadable(&error))
    }
}

pub(crate) fn call_error(error: &PeerError) -> CallError {
    match error {
        // An immediate retry would not help in these cases.
        PeerError::NotConnected | PeerError::Busy | PeerError::Refused(_) => {
            RPCError::Unreachable(Unreachable::new(error))
        }
        PeerError::NoAnswer => RPCError::Network(NetworkError::new(error)),
    }
}

fn unreadable(error: &RpcError) -> CallError {
    RPCError::Unreachable(Unreachable::new(error))
}

/// Why a member that is too far behind did not get a snapshot.
#[derive(Debug, thiserror::Error)]
enum NotCaughtUp {
    #[error("the leader cannot offer a snapshot: {0}")]
    Offer(String),
    #[error("the member cannot fetch the snapshot: {0}")]
    Fetch(String),
    #[error("{0}")]
    Call(#[from] PeerError),
    #[error("{0}")]
    Answer(#[from] RpcError),
}

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = Fetched;

    async fn append_entries(
        &mut self,
        rpc: Append,
        _option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, CallError> {
        let last = rpc.entries.last().map(|entry| entry.log_id);
        answer_of(
            self.append(&rpc).await?,
            rpc.prev_log_id,
            last.or(rpc.prev_log_id),
        )
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> RaftFuture<'s, Result<BoxStream<'s, Result<AppendResult<TypeConfig>, CallError>>, CallError>>
    where
        S: Stream<Item = Append> + OptionalSend + Unpin + 'static,
    {
        let (peer, interval) = (&*self, option.hard_ttl());
        if let Some(heartbeats) = &peer.heartbeats {
            let answers: BoxStream<'s, _> = Box::pin(input.then(move |heartbeat| async move {
                let appended = heartbeats
                    .lock()
                    .await
                    .beat(peer, &heartbeat, interval)
                    .await?;
                answer_of(appended, heartbeat.prev_log_id, heartbeat.prev_log_id)
            }));
            return Box::pin(futures::future::ready(Ok(answers)));
        }
        let input = Piggybacking::new(input);
        let answers: BoxStream<'s, _> = Box::pin(Pipeline::new(peer, input));
        Box::pin(futures::future::ready(Ok(answers)))
    }

    async fn vote(&mut self, rpc: AskVote, option: RPCOption) -> Result<Voted, CallError> {
        self.ask(rpc::encode_vote(&rpc), option).await
    }

    async fn pre_vote(&mut self, rpc: AskVote, option: RPCOption) -> Result<Voted, CallError> {
        if self.network.store.is_election_running() || self.network.is_patient() {
            return Err(call_error(&PeerError::NoAnswer));
        }
        self.network.stats.asks(self.target);
        self.ask(rpc::encode_pre_vote(&rpc), option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        // Entries from this one on will follow the snapshot, wherever it ends.
        let from = snapshot.meta.last_log_id.map_or(0, |id| id.index + 1);
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            brought_up = self.bring_up(vote, from) => match brought_up {
                Ok(vote) => Ok(SnapshotResponse { vote }),
                Err(error) => {
                    let (group, member) = (self.network.group, self.target);
                    let reason = error.to_string();
                    if self.told.as_ref() != Some(&reason) {
                        tracing::warn!(group, member, reason, "the member has not caught up yet");
                        self.told = Some(reason);
                    }
                    // The problem will not disappear in a moment.
                    tokio::time::sleep(RETRY_PAUSE).await;
                    Err(StreamingError::Unreachable(Unreachable::new(&error)))
                }
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        transfer: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, CallError> {
        let request = rpc::encode_transfer(&transfer);
        let answer = self.call(request, option.soft_ttl()).await?;
        rpc::decode_transferred(answer).map_err(|error| unreadable(&error))?;
        Ok(Ok(()))
    }
}
