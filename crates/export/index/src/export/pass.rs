//! The state of a transfer that takes several transactions.

use skep_protocol::Position;
use skep_query::Entity;

use super::{Cursor, Since};

const VERSION: u32 = 1;

/// One pass over the index.
#[derive(Debug, Clone, Copy)]
pub struct Pass {
    /// What it sends.
    pub since: Since,
    /// Any index that is complete after this position can continue it.
    pub floor: Position,
    /// Where the index was when it began. Rows behind the cursor may have changed since.
    pub target: Position,
    /// Whether rows in the sink are marked.
    pub sweeps: bool,
    pub cursor: Cursor,
}

impl Pass {
    /// Sends the changes between two positions.
    pub const fn delta(after: Position, target: Position) -> Pass {
        Pass {
            since: Since {
                rows: after,
                deletions: after,
            },
            floor: after,
            target,
            sweeps: false,
            cursor: Cursor::START,
        }
    }

    /// Sends all rows, and the deletions between two positions.
    pub const fn full(after: Position, target: Position, sweeps: bool) -> Pass {
        let mut pass = Pass::delta(after, target);
        pass.since.rows = Position::NONE;
        pass.sweeps = sweeps;
        pass
    }

    pub fn encode(&self) -> String {
        let positions = [
            self.since.rows,
            self.since.deletions,
            self.floor,
            self.target,
        ];
        let (positions, entity) = (positions.map(|one| one.0), self.cursor.entity.schema().name);
        serde_json::json!([VERSION, positions, self.sweeps, entity, self.cursor.key]).to_string()
    }

    pub fn decode(text: &str) -> Option<Pass> {
        let (version, positions, sweeps, entity, key): (u32, [i64; 4], bool, &str, i64) =
            serde_json::from_str(text).ok()?;
        let [rows, deletions, floor, target] = positions.map(Position);
        let entity = Entity::of_name(entity).filter(|entity| entity.stamp().is_some())?;
        (version == VERSION).then_some(Pass {
            since: Since { rows, deletions },
            floor,
            target,
            sweeps,
            cursor: Cursor { entity, key },
        })
    }
}
