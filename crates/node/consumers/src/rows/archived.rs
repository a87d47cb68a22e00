//! Exports rows that the index lacks, from temporary indexes: `docs/internals/row-export.md`.

mod replay;
mod selection;

use std::sync::Arc;

use skep_config::BrokerConfig;
use skep_index::export::{Changes, Replicator};
use skep_protocol::Position;

use super::{Archive, Rebuilt};
use crate::exporters::Seen;
use crate::temporary::Context;
use crate::temporary::limits::{POLL_INTERVAL, WINDOW_RECORDS};
use crate::temporary::rebuild::{Advance, Rebuild};
use replay::Replaying;

struct Archived {
    seen: Seen,
    context: Context,
    catching_up: Option<Rebuild>,
    replaying: Option<Replaying>,
}

/// `None` without the continuous backup.
pub fn open(config: &BrokerConfig, seen: &Seen) -> Option<Box<dyn Archive>> {
    Some(Box::new(Archived {
        context: Context::new(config, Arc::clone(&seen.store), Some(seen.id.clone()))?,
        seen: seen.clone(),
        catching_up: None,
        replaying: None,
    }))
}

impl Archived {
    fn advance(&mut self, after: Position, at_least: Position) -> Result<Rebuilt, String> {
        let context = &self.context;
        // The database may have been restored meanwhile.
        self.catching_up.take_if(|one| after < one.after());
        let rebuild = match &mut self.catching_up {
            Some(rebuild) => rebuild,
            none => {
                let (any, retention) = (
                    Position(0)..=Position(i64::MAX),
                    &context.settings.retention,
                );
                none.insert(Rebuild::plan(context, after, any, retention.clone())?)
            }
        };
        rebuild.exported(after);
        let target = Position(rebuild.offered().0 + WINDOW_RECORDS).min(at_least);
        Ok(match rebuild.advance(context, target)? {
            Advance::Working => Rebuilt::Working,
            Advance::Waiting => {
                self.seen.feed.stops_within(POLL_INTERVAL);
                Rebuilt::Working
            }
            Advance::Ready(rows) if rows.complete_after() <= after => Rebuilt::Ready(rows),
            Advance::Ready(rows) => {
                let first = rows.complete_after().next().0;
                rebuild.reject(format!(
                    "the index in the backup lacks changes before position {first}"
                ));
                Rebuilt::Working
            }
            Advance::Impossible(reason) => {
                self.catching_up = None;
                Rebuilt::Impossible(reason)
            }
        })
    }
}

impl Archive for Archived {
    fn catch_up(&mut self, after: Position, at_least: Position) -> Rebuilt {
        // One temporary index at a time.
        self.replaying = None;
        self.advance(after, at_least).unwrap_or_else(|reason| {
            Rebuilt::Failed(format!("cannot catch up from the log archive: {reason}"))
        })
    }

    fn release(&mut self) {
        self.catching_up = None;
        if !self.seen.feed.orders().leads {
            self.replaying = None;
        }
    }

    fn replay(&mut self, replicator: &mut Replicator, live: &Changes) -> Result<bool, String> {
        let context = &self.context;
        let done = self
            .seen
            .status
            .replay()
            .filter(skep_exporter::ReplayProgress::is_done);
        let request = self.seen.feed.orders().replay;
        let request = request.filter(|one| done.is_none_or(|done| done.id < one.id));
        self.replaying.take_if(|one| !one.continues(request, live));
        let Some(request) = request else {
            return Ok(false);
        };
        let failed = |reason| format!("cannot replay the log archive: {reason}");
        let replaying = match &mut self.replaying {
            Some(replaying) => replaying,
            none => {
                let status = Arc::clone(&self.seen.status);
                none.insert(Replaying::begin(context, status, request, live).map_err(failed)?)
            }
        };
        replaying.step(context, replicator, live).map_err(failed)
    }
}
