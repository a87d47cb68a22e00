//! A database or a receiver, and the exporters that write to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skep_exporter::{
    Available, Claim, Content, Decider, Decision, Epochs, ExportError, Exported, Exporter, Mark,
    SinkKind, SinkPosition, SinkState, Status,
};
use skep_protocol::Position;

use super::cluster::Setup;

#[derive(Debug, Clone, Default)]
pub struct Sink {
    /// The position of each record, by its id.
    records: BTreeMap<i64, Position>,
    /// The positions of records that have vanished, which a count of them shows.
    holes: BTreeSet<Position>,
    claim: Option<Claim>,
    /// Changes with every write, for the compare-and-set.
    pub revision: u64,
    pub is_down: bool,
    pub loses_answer: bool,
}

impl Sink {
    pub fn new(is_down: bool) -> Sink {
        Sink {
            is_down,
            ..Sink::default()
        }
    }

    pub fn has(&self, id: i64) -> bool {
        self.records.contains_key(&id)
    }

    pub fn ids(&self) -> impl Iterator<Item = i64> {
        self.records.keys().copied()
    }

    pub fn replace(&mut self, other: &Sink) {
        *self = Sink {
            revision: self.revision + 1,
            is_down: self.is_down,
            ..other.clone()
        };
    }

    /// Loses a record, but not the position.
    pub fn tear(&mut self, choice: u64) {
        let id = self.ids().nth(choice as usize % self.records.len().max(1));
        self.holes
            .extend(id.and_then(|id| self.records.remove(&id)));
        self.revision += 1;
    }

    fn read(&self) -> Result<SinkState, ExportError> {
        if self.is_down {
            return Err(ExportError::Sink("the sink is down".to_owned()));
        }
        let mut claim = self.claim.clone();
        if let Some((claim, hole)) = claim.as_mut().zip(self.holes.first()) {
            claim.complete = claim.complete.min(Position(hole.0 - 1));
            claim
                .earlier
                .iter_mut()
                .for_each(|one| one.1 = one.1.min(Position(hole.0 - 1)));
        }
        Ok(SinkState { claim, owner: None })
    }

    /// Stores a position. A former timeline is remembered up to `agreed`.
    fn advance(&mut self, at: SinkPosition, epochs: Epochs, agreed: Position) {
        let mut former = self.claim.take().unwrap_or_default();
        let mut earlier = Vec::from_iter(former.timeline.map(|id| (id, former.position)));
        earlier.append(&mut former.earlier);
        earlier.retain(|one| one.0 != at.timeline);
        earlier.iter_mut().for_each(|one| one.1 = one.1.min(agreed));
        self.claim = Some(Claim {
            timeline: Some(at.timeline),
            position: at.position,
            complete: at.position,
            time: at.time,
            earlier,
            epochs,
            replayed: None,
            heartbeat: former.heartbeat + 1,
        });
        self.holes.clear();
    }

    fn commit(&mut self) -> Result<(), ExportError> {
        self.revision += 1;
        match std::mem::take(&mut self.loses_answer) {
            true => Err(ExportError::Sink("timeout".to_owned())),
            false => Ok(()),
        }
    }
}

/// An exporter of records.
pub struct Sender {
    setup: Arc<Setup>,
    state: SinkState,
    revision: u64,
    records: Vec<(i64, Position)>,
    position: Option<SinkPosition>,
    epochs: Epochs,
}

impl Sender {
    pub fn new(setup: &Arc<Setup>) -> Sender {
        Sender {
            setup: Arc::clone(setup),
            state: SinkState::default(),
            revision: 0,
            records: Vec::new(),
            position: None,
            epochs: Epochs::default(),
        }
    }
}

impl Exporter for Sender {
    fn open(&mut self, _: Option<Mark>) -> Result<(), ExportError> {
        let sink = self.setup.sink.lock();
        (self.state, self.revision) = (sink.read()?, sink.revision);
        (self.records, self.position) = (Vec::new(), None);
        Ok(())
    }

    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError> {
        self.records.push((record.record.key.0, record.position));
        Ok(())
    }

    fn is_full(&self) -> bool {
        false
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        let mut sink = self.setup.sink.lock();
        sink.read()?;
        if let Some(position) = self.position.take() {
            if sink.revision != self.revision {
                return Err(ExportError::Sink("the sink has changed".to_owned()));
            }
            let intact = sink.holes.first().map_or(i64::MAX, |hole| hole.0 - 1);
            sink.advance(position, self.epochs.clone(), Position(intact));
        }
        sink.records.extend(self.records.drain(..));
        self.revision += 1;
        sink.commit().map(|()| Mark([0; 3]))
    }

    fn acknowledged(&mut self, _: Mark) -> Result<(), ExportError> {
        Ok(())
    }

    fn kind(&self) -> SinkKind {
        self.setup.kind
    }

    fn state(&self) -> SinkState {
        self.state.clone()
    }

    fn set_origin(&mut self, epochs: &Epochs, _: u32) {
        self.epochs = epochs.clone();
    }

    fn set_position(&mut self, position: SinkPosition) {
        self.position = Some(position);
    }
}

/// One round of an exporter of rows, in which each record is a row. `rows` are those of the history.
pub fn send_rows(
    setup: &Setup,
    decider: &mut Decider,
    status: &Status,
    available: Available,
    rows: &[(Position, i64)],
) -> Result<(), ExportError> {
    decider.settle(None)?;
    let state = setup.sink.lock().read()?;
    let resume = match decider.decide(&state, available)? {
        Decision::Continue(resume) | Decision::Rewind(resume) | Decision::Gap(_, resume) => resume,
        Decision::Refuse(refusal) => return Err(refusal.into()),
    };
    let mut sink = setup.sink.lock();
    let (agreed, after) = match resume.content {
        Content::Branched(at) => {
            sink.records.retain(|_, position| *position <= at);
            (at, resume.after)
        }
        Content::Unrelated => (Position(0), available.after),
        Content::Empty | Content::Prefix => (available.end, resume.after),
    };
    let sent = rows.iter().filter(|row| row.0 > after);
    sink.records
        .extend(sent.map(|&(position, id)| (id, position)));
    let stored = state.claim.unwrap_or_default().epochs.until(agreed);
    let epochs = decider.epochs().cloned().unwrap_or_default().after(&stored);
    let timeline = decider
        .lineage()
        .current()
        .map_err(ExportError::Archive)?
        .id;
    sink.advance(
        SinkPosition {
            timeline,
            position: available.end,
            time: 0,
        },
        epochs,
        agreed,
    );
    sink.commit()?;
    decider.has_written();
    status.acknowledge(available.end);
    Ok(())
}
