//! Feature levels in a status message. Earlier releases refuse additional bytes but ignore unknown
//! exporters, so the levels are encoded as an exporter of partition 0, which does not exist.

use crate::wire::{Reader, put_text, put_varint};
use crate::{DecodeError, FeatureLevel, FeatureStatus};

const PARTITION: u8 = 0;

/// Begins the list of exporters: its length, then the feature levels.
pub(super) fn encode(status: Option<FeatureStatus>, exporters: usize, out: &mut Vec<u8>) {
    put_varint(out, exporters as u64 + u64::from(status.is_some()));
    let Some(status) = status else {
        return;
    };
    out.push(PARTITION);
    put_text(out, "");
    for level in [status.supported, status.allowed, status.committed] {
        put_varint(out, u64::from(level.0));
    }
    out.push(u8::from(status.is_new));
}

/// Returns the feature levels, and the number of exporters that follow.
pub(super) fn decode(reader: &mut Reader<'_>) -> Result<(Option<FeatureStatus>, u64), DecodeError> {
    const WHAT: &str = "feature level";
    let entries = reader.varint("exporters")?;
    if entries == 0 || reader.rest().first() != Some(&PARTITION) {
        return Ok((None, entries));
    }
    reader.u8(WHAT)?;
    reader.text(WHAT)?;
    let mut level = || {
        let level = u32::try_from(reader.varint(WHAT)?).map(FeatureLevel);
        level.map_err(|error| DecodeError::invalid(WHAT, error))
    };
    let status = FeatureStatus {
        supported: level()?,
        allowed: level()?,
        committed: level()?,
        is_new: reader.varint(WHAT)? & 1 == 1,
    };
    Ok((Some(status), entries - 1))
}
