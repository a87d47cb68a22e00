//! A checkpoint as JSON: in its file, between brokers, and in the backup store.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use skep_protocol::{Epoch, Index, Position, Sequence};

use super::{Checkpoint, ReplayProgress, Tenure};
use crate::{Gap, ListedGap, Mark, Progress};

const VERSION: u32 = 1;

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Document {
    version: u32,
    start: Option<i64>,
    exported: i64,
    is_settled: bool,
    progress: Option<(u64, u64, u64, i64)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    mark: Option<[u64; 3]>,
    tenure: u8,
    volume: u64,
    contested_until: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    replay: Option<(u64, i64, i64, i64)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<(i64, i64, u64, u64, bool)>,
}

impl Checkpoint {
    /// Its stored form.
    pub fn encode(&self) -> String {
        serde_json::to_string(&self.document()).expect("all keys are strings")
    }

    /// The same, for an object of the backup store.
    pub fn to_json(&self) -> Value {
        serde_json::to_value(self.document()).expect("all keys are strings")
    }

    /// The checkpoint in such an object. Earlier releases have stored only a position.
    pub fn of_stored(json: Option<&Value>, position: Position) -> Checkpoint {
        let decoded = json.and_then(|json| Checkpoint::decode(json.to_string().as_bytes()));
        decoded.unwrap_or(Checkpoint {
            exported: position,
            is_settled: true,
            ..Checkpoint::lost()
        })
    }

    fn document(&self) -> Document {
        let gap = |one: &ListedGap| {
            let Gap { first, last } = one.gap;
            (first.0, last.0, one.id, one.replay, one.is_acknowledged)
        };
        let place = |at: Progress| (at.next.0, at.epoch.0, at.sequence.0, at.position.0);
        Document {
            version: VERSION,
            start: self.start.map(|start| start.0),
            exported: self.exported.0,
            is_settled: self.is_settled,
            progress: self.progress.map(place),
            mark: self.mark.map(|mark| mark.0),
            tenure: self.tenure as u8,
            volume: self.volume,
            contested_until: self.contested_until,
            replay: (self.replay).map(|one| (one.id, one.from.0, one.at.0, one.until.0)),
            gaps: self.gaps.iter().map(gap).collect(),
        }
    }

    /// The inverse of [`Checkpoint::encode`]; `None` for anything else.
    pub fn decode(json: &[u8]) -> Option<Checkpoint> {
        let document: Document = serde_json::from_slice(json).ok()?;
        let mut gaps = Vec::new();
        for (first, last, id, replay, is_acknowledged) in document.gaps {
            let (first, last) = (Position(first), Position(last));
            let listed = ListedGap {
                gap: Gap { first, last },
                id,
                replay,
                is_acknowledged,
            };
            listed.merge_into(&mut gaps);
        }
        let place = |(next, epoch, sequence, position)| Progress {
            next: Index(next),
            epoch: Epoch(epoch),
            sequence: Sequence(sequence),
            position: Position(position),
        };
        let replay = |(id, from, at, until)| ReplayProgress {
            id,
            from: Position(from),
            at: Position(at),
            until: Position(until),
        };
        let tenures = [Tenure::Never, Tenure::Former, Tenure::Current];
        (document.version == VERSION).then_some(Checkpoint {
            start: document.start.map(Position),
            exported: Position(document.exported),
            is_settled: document.is_settled,
            progress: document.progress.map(place),
            mark: document.mark.map(Mark),
            tenure: *tenures.get(usize::from(document.tenure))?,
            volume: document.volume,
            contested_until: document.contested_until,
            replay: document.replay.map(replay),
            gaps,
        })
    }
}
