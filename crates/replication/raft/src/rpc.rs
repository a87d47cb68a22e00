//! Encoding of requests between members: `docs/internals/formats/raft-rpc.md`. Pure functions.
//!
//! Invariant: whatever the bytes, the result is an error, or a request that openraft can process.
//! Its entries are consecutive by construction, and their terms neither decrease nor exceed the
//! leader's.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest, VoteRequest,
    VoteResponse,
};

use crate::codec::{self, CodecError, take_u8, take_u64};
use crate::types::{Entry, LogId, Membership, TypeConfig, Vote, log_id, vote};

const VERSION: u8 = 1;
/// All indexes are below this, so that none can overflow.
pub(crate) const INDEX_MAX: u64 = 1 << 62;

pub(crate) type Append = AppendEntriesRequest<TypeConfig>;
pub(crate) type AskVote = VoteRequest<TypeConfig>;
pub(crate) type Voted = VoteResponse<TypeConfig>;
pub(crate) type Transfer = TransferLeaderRequest<TypeConfig>;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RpcError {
    #[error(
        "a message between members has version {0}, this release reads version {VERSION}; run adjacent releases only"
    )]
    Version(u8),
    #[error("a message between members is of unknown kind {0}; run adjacent releases only")]
    Kind(u8),
    #[error("a message between members is not valid: {0}")]
    Invalid(&'static str),
    #[error("a message between members: {0}")]
    Entry(#[from] CodecError),
}

/// A request to another member.
#[derive(Debug)]
pub(crate) enum Request {
    Append {
        append: Append,
        /// All members keep the entries from this index on, since some member may need them.
        keep_from: u64,
        /// Whether the membership has changed up to the last of these entries.
        is_changed: bool,
    },
    Vote(AskVote),
    PreVote(AskVote),
    Transfer(Transfer),
    /// The leader offers a snapshot to a member that is too far behind for the log.
    Offer(Offered),
    /// Asks whether the group has had a leader, as far as the member knows.
    History,
    /// Asks for the member's [`Account`].
    Survey,
    /// Asks the leader to append the membership again.
    Restate,
}

/// A member's answer to entries. It never accepts only a part of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Appended {
    Success,
    /// Its log lacks the entry before them.
    Conflict,
    HigherVote(Vote),
}

impl From<AppendResult<TypeConfig>> for Appended {
    fn from(result: AppendResult<TypeConfig>) -> Appended {
        match result {
            Ok(_) => Appended::Success,
            Err(AppendError::Conflict { .. }) => Appended::Conflict,
            Err(AppendError::HigherVote(vote)) => Appended::HigherVote(vote),
        }
    }
}

/// What a member tells another one that starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Account {
    pub vote: Vote,
    pub last: Option<LogId>,
    pub committed: Option<LogId>,
    /// See `RaftOptions::first_term`.
    pub first_term: u64,
    pub votes: bool,
    pub is_newly_restored: bool,
    /// Whether it has led or followed since its own start.
    pub is_established: bool,
    pub has_leader: bool,
}

/// A snapshot that a leader offers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Offered {
    pub vote: Vote,
    /// Log id of the last entry in the snapshot.
    pub last: LogId,
    /// Identifies the snapshot when it is fetched.
    pub ticket: Bytes,
    /// The membership at the last entry, unless it has never changed.
    pub membership: Option<Membership>,
}

/// A member's answer to an offered snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Taken {
    /// It is fetching the snapshot.
    UnderWay,
    /// It already has everything in the snapshot.
    Done,
    /// It knows a higher vote.
    HigherVote(Vote),
    /// It cannot fetch the snapshot at present, for this reason.
    Failed(String),
}

const APPEND: u8 = 1;
const VOTE: u8 = 2;
const PRE_VOTE: u8 = 3;
const TRANSFER: u8 = 4;
const OFFER: u8 = 5;
const HISTORY: u8 = 6;
const SURVEY: u8 = 7;
const RESTATE: u8 = 8;

/// Ends a request with entries if the membership has changed.
const CHANGED: u8 = 1;

/// Maximum size of a ticket or a reason.
const TEXT_BYTES_MAX: usize = 4 << 10;

pub(crate) fn encode_append(append: &Append, keep_from: u64, is_changed: bool) -> Bytes {
    let entries = &append.entries;
    let size_of = |entry| 4 + codec::ENTRY_OVERHEAD + crate::types::payload_bytes(entry);
    let size: usize = entries.iter().map(size_of).sum();
    let mut out = begin(APPEND, 64 + size);
    put_vote(&mut out, &append.vote);
    put_log_id(&mut out, append.prev_log_id.as_ref());
    put_log_id(&mut out, append.leader_commit.as_ref());
    out.put_u64_le(keep_from);
    codec::put_count(&mut out, entries.len());
    for entry in entries {
        codec::put_counted_entry(&mut out, entry);
    }
    if is_changed {
        out.put_u8(CHANGED);
    }
    out.freeze()
}

pub(crate) fn encode_vote(ask: &AskVote) -> Bytes {
    encode_ask(VOTE, ask)
}

pub(crate) fn encode_pre_vote(ask: &AskVote) -> Bytes {
    encode_ask(PRE_VOTE, ask)
}

fn encode_ask(kind: u8, ask: &AskVote) -> Bytes {
    let mut out = begin(kind, 64);
    put_vote(&mut out, &ask.vote);
    put_log_id(&mut out, ask.last_log_id.as_ref());
    out.put_u8(u8::from(ask.leadership_transfer_from.is_some()));
    out.freeze()
}

pub(crate) fn encode_transfer(transfer: &Transfer) -> Bytes {
    let mut out = begin(TRANSFER, 64);
    put_vote(&mut out, transfer.from_leader());
    out.put_u64_le(*transfer.to_node_id());
    put_log_id(&mut out, transfer.last_log_id());
    out.freeze()
}

pub(crate) fn encode_offer(offered: &Offered) -> Bytes {
    let mut out = begin(OFFER, 64 + offered.ticket.len());
    put_vote(&mut out, &offered.vote);
    codec::put_log_id(&mut out, &offered.last);
    put_text(&mut out, &offered.ticket);
    if let Some(membership) = &offered.membership {
        codec::put_membership(&mut out, membership);
    }
    out.freeze()
}

pub(crate) fn encode_history_question() -> Bytes {
    begin(HISTORY, 2).freeze()
}

/// The request and its answer.
pub(crate) fn encode_restate() -> Bytes {
    begin(RESTATE, 2).freeze()
}

pub(crate) fn decode_request(mut bytes: Bytes) -> Result<Request, RpcError> {
    let request = match take_kind(&mut bytes)? {
        APPEND => take_append(&mut bytes)?,
        VOTE => Request::Vote(take_ask(&mut bytes)?),
        PRE_VOTE => Request::PreVote(take_ask(&mut bytes)?),
        TRANSFER => {
            let from = take_vote(&mut bytes)?;
            let to = take_u64(&mut bytes)?;
            let last = take_log_id(&mut bytes)?;
            Request::Transfer(Transfer::new(from, to, last))
        }
        OFFER => Request::Offer(take_offer(&mut bytes)?),
        HISTORY => Request::History,
        SURVEY => Request::Survey,
        RESTATE => Request::Restate,
        other => return Err(RpcError::Kind(other)),
    };
    no_more(&bytes)?;
    Ok(request)
}

fn take_offer(bytes: &mut Bytes) -> Result<Offered, RpcError> {
    let vote = take_vote(bytes)?;
    let last = take_id(bytes)?;
    if !vote.committed || **last.committed_leader_id() > vote.leader_id.term {
        return Err(RpcError::Invalid(
            "a snapshot from a node that does not lead",
        ));
    }
    let ticket = take_text(bytes)?;
    let membership = bytes.has_remaining().then(|| codec::take_membership(bytes));
    let membership = membership.transpose()?;
    if (membership.as_ref()).is_some_and(|it| it.voter_ids().next().is_none()) {
        return Err(RpcError::Invalid("a snapshot without voters"));
    }
    Ok(Offered {
        vote,
        last,
        ticket,
        membership,
    })
}

fn take_append(bytes: &mut Bytes) -> Result<Request, RpcError> {
    let leader = take_vote(bytes)?;
    if !leader.committed {
        return Err(RpcError::Invalid("entries from a node that does not lead"));
    }
    let prev_log_id = take_log_id(bytes)?;
    let leader_commit = take_log_id(bytes)?;
    let keep_from = take_u64(bytes)?;
    let count = codec::take_count(bytes)?;
    let mut entries: Vec<Entry> = Vec::new();
    let mut index = prev_log_id.map_or(0, |id| id.index + 1);
    let mut term = prev_log_id.map_or(0, |id| **id.committed_leader_id());
    for _ in 0..count {
        let length = codec::take_count(bytes)?;
        if bytes.len() < length {
            return Err(RpcError::Entry(CodecError::Short));
        }
        let entry = codec::decode_entry(index, bytes.split_to(length))?;
        let next = **entry.log_id.committed_leader_id();
        if next < term || next > leader.leader_id.term {
            return Err(RpcError::Invalid("terms of entries are out of order"));
        }
        (index, term) = (index + 1, next);
        entries.push(entry);
    }
    let append = Append {
        vote: leader,
        prev_log_id,
        entries,
        leader_commit,
    };
    let is_changed = bytes.first() == Some(&CHANGED);
    bytes.advance(usize::from(is_changed));
    Ok(Request::Append {
        append,
        keep_from,
        is_changed,
    })
}

fn take_ask(bytes: &mut Bytes) -> Result<AskVote, RpcError> {
    let vote = take_vote(bytes)?;
    let last_log_id = take_log_id(bytes)?;
    let mut ask = AskVote::new(vote, last_log_id);
    // The request does not name the leader that hands over; `authorize_transfer` finds it.
    ask.leadership_transfer_from = take_flag(bytes)?.then_some(vote);
    Ok(ask)
}

/// Lets a leadership transfer override the lease of the leader that this member follows, if that
/// one has asked for it: it is then the leader of the term before the candidate's.
pub(crate) fn authorize_transfer(mut ask: AskVote, own: Option<Vote>) -> AskVote {
    let leader = own
        .map(|own| own.leader_id)
        .filter(|own| own.term + 1 == ask.vote.leader_id.term);
    let leader = leader.map(|leader| vote(leader.term, leader.voted_for, true));
    ask.leadership_transfer_from = ask.leadership_transfer_from.and(leader);
    ask
}

const SUCCESS: u8 = 0;
const CONFLICT: u8 = 1;
const HIGHER_VOTE: u8 = 2;

pub(crate) fn encode_appended(appended: &Appended) -> Bytes {
    let mut out = begin(APPEND, 32);
    match appended {
        Appended::Success => out.put_u8(SUCCESS),
        Appended::Conflict => out.put_u8(CONFLICT),
        Appended::HigherVote(vote) => {
            out.put_u8(HIGHER_VOTE);
            put_vote(&mut out, vote);
        }
    }
    out.freeze()
}

pub(crate) fn decode_appended(mut bytes: Bytes) -> Result<Appended, RpcError> {
    expect(&mut bytes, APPEND)?;
    let appended = match take_u8(&mut bytes)? {
        SUCCESS => Appended::Success,
        CONFLICT => Appended::Conflict,
        HIGHER_VOTE => Appended::HigherVote(take_vote(&mut bytes)?),
        other => return Err(RpcError::Kind(other)),
    };
    no_more(&bytes)?;
    Ok(appended)
}

pub(crate) fn encode_voted(voted: &Voted) -> Bytes {
    let mut out = begin(VOTE, 64);
    put_vote(&mut out, &voted.vote);
    put_log_id(&mut out, voted.last_log_id.as_ref());
    out.put_u8(u8::from(voted.vote_granted));
    out.freeze()
}

pub(crate) fn decode_voted(mut bytes: Bytes) -> Result<Voted, RpcError> {
    expect(&mut bytes, VOTE)?;
    let vote = take_vote(&mut bytes)?;
    let last_log_id = take_log_id(&mut bytes)?;
    let vote_granted = take_flag(&mut bytes)?;
    no_more(&bytes)?;
    Ok(Voted {
        vote,
        vote_granted,
        last_log_id,
    })
}

pub(crate) fn encode_transferred() -> Bytes {
    begin(TRANSFER, 2).freeze()
}

pub(crate) fn decode_transferred(mut bytes: Bytes) -> Result<(), RpcError> {
    expect(&mut bytes, TRANSFER)?;
    no_more(&bytes)
}

const UNDER_WAY: u8 = 0;
const DONE: u8 = 1;
const FAILED: u8 = 3;

pub(crate) fn encode_taken(taken: &Taken) -> Bytes {
    let mut out = begin(OFFER, 64);
    match taken {
        Taken::UnderWay => out.put_u8(UNDER_WAY),
        Taken::Done => out.put_u8(DONE),
        Taken::HigherVote(vote) => {
            out.put_u8(HIGHER_VOTE);
            put_vote(&mut out, vote);
        }
        Taken::Failed(reason) => {
            out.put_u8(FAILED);
            put_text(&mut out, reason.as_bytes());
        }
    }
    out.freeze()
}

pub(crate) fn decode_taken(mut bytes: Bytes) -> Result<Taken, RpcError> {
    expect(&mut bytes, OFFER)?;
    let taken = match take_u8(&mut bytes)? {
        UNDER_WAY => Taken::UnderWay,
        DONE => Taken::Done,
        HIGHER_VOTE => Taken::HigherVote(take_vote(&mut bytes)?),
        FAILED => {
            let reason = take_text(&mut bytes)?;
            Taken::Failed(String::from_utf8_lossy(&reason).into_owned())
        }
        other => return Err(RpcError::Kind(other)),
    };
    no_more(&bytes)?;
    Ok(taken)
}

pub(crate) fn encode_history(has: bool) -> Bytes {
    let mut out = begin(HISTORY, 3);
    out.put_u8(u8::from(has));
    out.freeze()
}

pub(crate) fn decode_history(mut bytes: Bytes) -> Result<bool, RpcError> {
    expect(&mut bytes, HISTORY)?;
    let has = take_flag(&mut bytes)?;
    no_more(&bytes)?;
    Ok(has)
}

pub(crate) fn encode_survey() -> Bytes {
    begin(SURVEY, 2).freeze()
}

pub(crate) fn encode_account(account: &Account) -> Bytes {
    let mut out = begin(SURVEY, 72);
    put_vote(&mut out, &account.vote);
    put_log_id(&mut out, account.last.as_ref());
    put_log_id(&mut out, account.committed.as_ref());
    out.put_u64_le(account.first_term);
    out.put_u8(account.votes.into());
    out.put_u8(account.is_newly_restored.into());
    out.put_u8(account.is_established.into());
    out.put_u8(account.has_leader.into());
    out.freeze()
}

pub(crate) fn decode_account(mut bytes: Bytes) -> Result<Account, RpcError> {
    expect(&mut bytes, SURVEY)?;
    let account = Account {
        vote: take_vote(&mut bytes)?,
        last: take_log_id(&mut bytes)?,
        committed: take_log_id(&mut bytes)?,
        first_term: take_u64(&mut bytes)?,
        votes: take_flag(&mut bytes)?,
        is_newly_restored: take_flag(&mut bytes)?,
        is_established: take_flag(&mut bytes)?,
        has_leader: take_flag(&mut bytes)?,
    };
    no_more(&bytes)?;
    Ok(account)
}

/// Appends a text, and cuts it if it is too long, as a reason may be.
fn put_text(out: &mut BytesMut, text: &[u8]) {
    let text = &text[..text.len().min(TEXT_BYTES_MAX)];
    codec::put_count(out, text.len());
    out.put_slice(text);
}

fn take_text(bytes: &mut Bytes) -> Result<Bytes, RpcError> {
    let length = codec::take_count(bytes)?;
    if length > TEXT_BYTES_MAX || bytes.len() < length {
        return Err(RpcError::Invalid("a text is too long"));
    }
    Ok(bytes.split_to(length))
}

fn begin(kind: u8, capacity: usize) -> BytesMut {
    let mut out = BytesMut::with_capacity(capacity);
    out.put_u8(VERSION);
    out.put_u8(kind);
    out
}

fn take_kind(bytes: &mut Bytes) -> Result<u8, RpcError> {
    match take_u8(bytes)? {
        VERSION => Ok(take_u8(bytes)?),
        other => Err(RpcError::Version(other)),
    }
}

fn expect(bytes: &mut Bytes, kind: u8) -> Result<(), RpcError> {
    match take_kind(bytes)? {
        found if found == kind => Ok(()),
        other => Err(RpcError::Kind(other)),
    }
}

fn no_more(bytes: &Bytes) -> Result<(), RpcError> {
    match bytes.has_remaining() {
        false => Ok(()),
        true => Err(RpcError::Invalid("it is longer than it should be")),
    }
}

fn put_vote(out: &mut BytesMut, vote: &Vote) {
    out.put_u8(u8::from(vote.committed));
    out.put_u64_le(vote.leader_id.term);
    out.put_u64_le(vote.leader_id.voted_for);
}

fn take_vote(bytes: &mut Bytes) -> Result<Vote, RpcError> {
    let committed = take_flag(bytes)?;
    let term = take_u64(bytes)?;
    let node = take_u64(bytes)?;
    if term >= INDEX_MAX {
        return Err(RpcError::Invalid("a term is out of range"));
    }
    Ok(vote(term, node, committed))
}

fn put_log_id(out: &mut BytesMut, id: Option<&LogId>) {
    out.put_u8(u8::from(id.is_some()));
    if let Some(id) = id {
        codec::put_log_id(out, id);
    }
}

fn take_log_id(bytes: &mut Bytes) -> Result<Option<LogId>, RpcError> {
    match take_flag(bytes)? {
        true => take_id(bytes).map(Some),
        false => Ok(None),
    }
}

fn take_id(bytes: &mut Bytes) -> Result<LogId, RpcError> {
    let (index, term) = (take_u64(bytes)?, take_u64(bytes)?);
    if index >= INDEX_MAX || term >= INDEX_MAX {
        return Err(RpcError::Invalid("a log id is out of range"));
    }
    Ok(log_id(index, term))
}

fn take_flag(bytes: &mut Bytes) -> Result<bool, RpcError> {
    match take_u8(bytes)? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(RpcError::Invalid("a flag is neither 0 nor 1")),
    }
}

#[cfg(test)]
mod tests;
