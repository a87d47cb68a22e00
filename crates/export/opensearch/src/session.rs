//! A partition's use of the sink, from reading its position until the next failure.
//!
//! A flush reserves sequence numbers in the position document, stores the records, and then moves
//! the position. So a repeated record gets its number again, no other record ever gets it, and a
//! former leader fails before it has written a record. Only a record that the sink has lost, or
//! that later ones have overtaken, gets a new number.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Instant;

use skep_exporter::{Owner, SinkPosition};
use skep_protocol::{PartitionId, ValueType};
use tracing::warn;

use crate::bulk::BulkWriter;
use crate::document::{COUNTER_MAX, Document};
use crate::error::{Result, SearchError};
use crate::ledger::{self, Entry, Ledger, Run};
use crate::limits::{VERIFICATION_PAUSE, VERIFICATION_PAUSE_FACTOR};
use crate::position::{Origin, PlainIds, PositionDocument, State, UNKNOWN_POSITION};
use crate::server::Server;
use crate::verification::{Verification, Verified};
use crate::{SearchSink, lookup, templates};

pub(crate) struct Session {
    server: Server,
    sink: SearchSink,
    partition: PartitionId,
    stored: PositionDocument,
    pub state: State,
    /// The owner of partition 1.
    pub owner: Option<Owner>,
    /// What is stored with the next position.
    pub next_origin: Option<Origin>,
    pub is_replaying: bool,
    pub verification_due: Instant,
    /// The indices that were written since the last verification.
    written: HashSet<Arc<str>>,
}

impl Session {
    pub fn open(sink: &SearchSink, partition: PartitionId) -> Result<Session> {
        let prefix = sink.config.prefix.clone();
        let mut server = Server::new(&sink.config, partition.0 as usize)?;
        let mut stored = PositionDocument::new(&prefix, partition);
        let found = stored.read(&mut server)?;
        // A larger cluster must not take the partitions that the owner lacks.
        let mut of_first = PositionDocument::new(&prefix, PartitionId(1));
        let first = of_first.read(&mut server)?;
        if let Some(other) = found
            .iter()
            .chain(&first)
            .find(|state| state.cluster != sink.cluster)
        {
            return Err(SearchError::OtherCluster {
                owner: other.cluster.clone(),
                index: stored.index,
            });
        }
        sink.prepare(&mut server, found.is_none())?;
        let state = if let Some(state) = found {
            state
        } else {
            stored.create_index(&mut server)?;
            let mut state = State {
                cluster: sink.cluster.clone(),
                ledger: Some(Ledger::new()),
                ..State::default()
            };
            if let Some(newest) = lookup::greatest(
                &mut server,
                &format!("{prefix}_*"),
                partition,
                "timestamp",
                "date",
            )? {
                state.plain_ids = PlainIds::Foreign;
                state.newest = (newest.timestamp, UNKNOWN_POSITION);
            }
            stored.write(&mut server, &state)?;
            state
        };
        let mut session = Session {
            server,
            sink: sink.clone(),
            partition,
            stored,
            state,
            owner: first.and_then(|first| first.owner()),
            next_origin: None,
            is_replaying: false,
            verification_due: Instant::now(),
            written: HashSet::new(),
        };
        session.lower_to_contents();
        Ok(session)
    }

    /// Only a flush stores the result, because the sink may turn out to be another cluster's.
    fn lower_to_contents(&mut self) {
        let mut verified = self.verify();
        // Retention may have deleted an index between two requests.
        if verified.lost_after.is_some() {
            verified = self.verify();
        }
        self.state = verified.state;
        if let Some(position) = verified.lost_after {
            warn!(
                partition = self.partition.0,
                "{}",
                SearchError::Lost(position)
            );
            self.state.lower(position);
        }
    }

    /// An unavailable shard of an old index must not stop the export. A loss is still found later,
    /// also below newer records.
    fn verify(&mut self) -> Verified {
        let start = Instant::now();
        let mut verification = Verification {
            server: &mut self.server,
            config: &self.sink.config,
            partition: self.partition,
        };
        let verified = verification.run(&self.state).unwrap_or_else(|error| {
            warn!(partition = self.partition.0, %error, "the exported records cannot be verified for now; the export continues");
            Verified {
                state: self.state.clone(),
                lost_after: None,
            }
        });
        let pause = start.elapsed().saturating_mul(VERIFICATION_PAUSE_FACTOR);
        self.verification_due = Instant::now() + pause.max(VERIFICATION_PAUSE);
        verified
    }

    /// Fails if the sink has changed under the exporter, and installs the templates that an index
    /// of these documents may need.
    fn check(&mut self, documents: &[Document]) -> Result<()> {
        self.stored.verify(&mut self.server)?;
        if Instant::now() >= self.verification_due {
            let Verified { state, lost_after } = self.verify();
            lost_after.map_or(Ok(()), |after| Err(SearchError::Lost(after)))?;
            self.state = state;
            self.written.clear();
        }
        let known = self.written.len();
        for document in documents {
            if !self.written.contains(&document.index) {
                self.written.insert(Arc::clone(&document.index));
            }
        }
        if self.written.len() > known {
            self.sink.prepare(&mut self.server, false)?;
        }
        Ok(())
    }

    /// Stores the documents that the sink lacks, and then the position.
    pub fn flush(
        &mut self,
        writer: &mut BulkWriter,
        buffer: &[u8],
        mut documents: Vec<Document>,
        position: Option<SinkPosition>,
    ) -> Result<()> {
        let exported = position.map(|at| (at.timeline, at.position.0, at.time));
        if documents.is_empty() && exported.is_none() {
            return Ok(());
        }
        self.check(&documents)?;
        let (mut present, newest) = (Vec::new(), self.state.newest);
        let mut earlier = std::mem::take(&mut self.state.reserved);
        let reserved = earlier
            .iter()
            .map(|(position, fingerprint, counter)| ((*position, *fingerprint), *counter))
            .collect();
        if !earlier.is_empty() {
            let repeated: HashSet<i64> = documents.iter().map(|one| one.position).collect();
            earlier.retain(|(position, ..)| !repeated.contains(position));
        }
        // Numbering a stored record again would leave a gap in the sequence.
        if documents
            .iter()
            .any(|one| (one.timestamp, one.position) <= newest)
        {
            documents = lookup::missing(&mut self.server, documents, &mut present)?;
            let repeats = self.is_replaying || self.state.repeats_until.is_some();
            if repeats || newest.1 == UNKNOWN_POSITION {
                documents = lookup::missing_in_all_timelines(&mut self.server, documents)?;
            }
        }
        let counters = self.state.counters.clone();
        if !documents.is_empty() {
            self.state.reserved.clone_from(&earlier);
            self.number(&mut documents, &reserved)?;
            self.stored.write(&mut self.server, &self.state)?;
            writer.store(&mut self.server, buffer, documents, &mut present)?;
        }
        // A record of an unfinished bulk is not late, since it has its number from the first attempt.
        self.note(present, |one| {
            (one.timestamp, one.position) <= newest
                && Some(&one.counter) > counters.get(one.intent.value_type().name())
        });
        earlier.retain(|(reserved, ..)| position.is_none_or(|at| *reserved > at.position.0));
        self.state.reserved = earlier;
        if let Some(exported) = exported {
            self.state.advance(exported);
            self.state.origin = self.next_origin.take();
        }
        self.stored.write(&mut self.server, &self.state)
    }

    /// Adds stored documents to the ledger.
    fn note(&mut self, mut documents: Vec<Document>, is_late: impl Fn(&Document) -> bool) {
        let Some(ledger) = &mut self.state.ledger else {
            return;
        };
        let value_type = |one: &Document| one.intent.value_type();
        documents.sort_unstable_by_key(|one| (value_type(one).code(), one.counter));
        for group in documents.chunk_by(|a, b| value_type(a) == value_type(b)) {
            let name = value_type(&group[0]).name();
            let stem = templates::stem(&self.sink.config.prefix, name);
            let runs = ledger.entry(name.to_owned()).or_default();
            // Greater counters are of indices that are newer than the state; verification adds them.
            let last = self.state.counters.get(name).copied().unwrap_or(0);
            for document in group.iter().filter(|one| one.counter <= last) {
                let entry = Entry {
                    counter: document.counter,
                    position: document.position,
                    time: document.timestamp,
                    period: document.index[stem.len()..].to_owned(),
                };
                ledger::add(runs, Run::of(entry, is_late(document)));
            }
        }
    }

    /// Whether a document with a greater counter is known, after which readers continue.
    fn is_passed(&self, value_type: ValueType, counter: i64) -> bool {
        let runs = self
            .state
            .ledger
            .as_ref()
            .and_then(|all| all.get(value_type.name()));
        let last = runs.and_then(|runs| runs.last());
        last.is_some_and(|run| run.last.counter >= counter)
    }

    fn number(
        &mut self,
        documents: &mut [Document],
        reserved: &HashMap<(i64, u32), i64>,
    ) -> Result<()> {
        for document in documents {
            let (position, fingerprint) = (document.position, document.fingerprint());
            let value_type = document.intent.value_type();
            document.counter = match reserved.get(&(position, fingerprint)) {
                Some(counter) if !self.is_passed(value_type, *counter) => *counter,
                _ => self.next_counter(value_type)?,
            };
            self.state
                .reserved
                .push((position, fingerprint, document.counter));
            self.state.newest = self.state.newest.max((document.timestamp, position));
        }
        Ok(())
    }

    fn next_counter(&mut self, value_type: ValueType) -> Result<i64> {
        if let Some(counter) = self.state.counters.get_mut(value_type.name()) {
            *counter += 1;
            return Ok(*counter);
        }
        // Readers continue after the last sequence that they saw, which may be Zeebe's.
        let mut counter = 1;
        if self.state.plain_ids == PlainIds::Foreign {
            let indices = templates::stem(&self.sink.config.prefix, value_type.name()) + "*";
            let last = lookup::greatest(
                &mut self.server,
                &indices,
                self.partition,
                "sequence",
                "long",
            )?;
            counter += last.map_or(0, |last| last.sequence & COUNTER_MAX);
        }
        self.state
            .counters
            .insert(value_type.name().to_owned(), counter);
        Ok(counter)
    }
}
