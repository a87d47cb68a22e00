//! The answer to a command whose object does not exist for the caller.
//!
//! The command is evaluated on an empty state. So a key of another tenant gets exactly the answer of
//! an unknown key, whatever the processor checks first.

use bytes::Bytes;
use skep_protocol::{Command, Rejection};
use skep_state::{KeyRange, Read, Visitor};

use super::{Engine, Tried, dispatch};
use crate::past::Draft;
use crate::processing::{Processing, Result};

struct Empty;

impl Read for Empty {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>> {
        Ok(None)
    }

    fn scan(&self, _: KeyRange<'_>, _: &mut Visitor<'_>) -> Result<()> {
        Ok(())
    }
}

pub(super) fn rejection(p: &Processing, command: &Command) -> Result<Rejection> {
    let mut engine = Engine::new(p.config.clone());
    let mut txn = Draft::new(&Empty);
    let (mut scratch, _) = engine.begin(&mut txn, &p.context)?;
    dispatch(&mut scratch, command)?;
    let last = scratch.outcome.records.pop();
    let rejection = last.and_then(|record| record.rejection);
    Ok(rejection
        .unwrap_or_else(|| Rejection::not_found("Expected an existing key, but none was found")))
}

pub(super) fn dry_run(p: &Processing, command: Command) -> Result<Tried> {
    let mut engine = Engine::new(p.config.clone());
    engine.dry_run(
        command.limited_to(None),
        &mut Draft::new(&Empty),
        &p.context,
    )
}
