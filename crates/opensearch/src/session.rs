//! A partition's use of the sink, from reading its position until the next failure.
//!
//! A flush reserves sequence numbers in the position document, stores the records, and then moves
//! the position. So a repeated record gets its number again, no other record ever gets it, and a
//! former leader fails before it has written a record.

use std::collections::{HashMap, HashSet};

use skep_exporter::{Owner, SinkPosition};
use skep_protocol::{PartitionId, ValueType};

use crate::bulk::BulkWriter;
use crate::document::{COUNTER_BITS, Document};
use crate::error::{Result, SearchError};
use crate::position::{Origin, PlainIds, PositionDocument, State};
use crate::server::Server;
use crate::{SearchSink, lookup, templates};

/// The position of the newest record, if that was stored before the position document existed.
const UNKNOWN_POSITION: i64 = i64::MAX;

pub(crate) struct Session {
    server: Server,
    prefix: String,
    partition: PartitionId,
    stored: PositionDocument,
    pub state: State,
    /// The owner of partition 1.
    pub owner: Option<Owner>,
    /// What is stored with the next position.
    pub next_origin: Option<Origin>,
    pub is_replaying: bool,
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
        Ok(Session {
            server,
            prefix,
            partition,
            stored,
            state,
            owner: first.and_then(|first| first.owner()),
            next_origin: None,
            is_replaying: false,
        })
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
        self.stored.verify(&mut self.server)?;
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
            .any(|one| (one.timestamp, one.position) <= self.state.newest)
        {
            documents = lookup::missing(&mut self.server, documents)?;
            if self.is_replaying || self.state.newest.1 == UNKNOWN_POSITION {
                documents = lookup::missing_in_all_timelines(&mut self.server, documents)?;
            }
        }
        if !documents.is_empty() {
            self.state.reserved.clone_from(&earlier);
            self.number(&mut documents, &reserved)?;
            self.stored.write(&mut self.server, &self.state)?;
            writer.store(&mut self.server, buffer, documents)?;
        }
        earlier.retain(|(reserved, ..)| position.is_none_or(|at| *reserved > at.position.0));
        self.state.reserved = earlier;
        if let Some(exported) = exported {
            self.state.advance(exported);
            self.state.origin = self.next_origin.take();
        }
        self.stored.write(&mut self.server, &self.state)
    }

    fn number(
        &mut self,
        documents: &mut [Document],
        reserved: &HashMap<(i64, u32), i64>,
    ) -> Result<()> {
        for document in documents {
            let (position, fingerprint) = (document.position, document.fingerprint());
            document.counter = match reserved.get(&(position, fingerprint)) {
                Some(counter) => *counter,
                None => self.next_counter(document.intent.value_type())?,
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
            let indices = format!("{}_{}_*", self.prefix, templates::name_of(value_type));
            let last = lookup::greatest(
                &mut self.server,
                &indices,
                self.partition,
                "sequence",
                "long",
            )?;
            counter += last.map_or(0, |last| last.sequence & ((1 << COUNTER_BITS) - 1));
        }
        self.state
            .counters
            .insert(value_type.name().to_owned(), counter);
        Ok(counter)
    }
}
