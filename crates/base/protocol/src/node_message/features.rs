//! Feature levels in a status message. Earlier releases refuse additional bytes but ignore unknown
//! exporters, so the levels are encoded as an exporter of partition 0, which does not exist.

use super::SiteRole;
use crate::wire::{Reader, put_text, put_varint};
use crate::{DecodeError, FeatureLevel, FeatureStatus};

const PARTITION: u8 = 0;

/// Begins the list of exporters: its length, then the feature levels.
pub(super) fn encode(
    status: Option<FeatureStatus>,
    site: SiteRole,
    exporters: usize,
    out: &mut Vec<u8>,
) {
    put_varint(out, exporters as u64 + u64::from(status.is_some()));
    let Some(status) = status else {
        return;
    };
    out.push(PARTITION);
    put_text(out, "");
    for level in [status.supported, status.allowed, status.committed] {
        put_varint(out, u64::from(level.0));
    }
    out.push(u8::from(status.is_new) | (site as u8) << 1);
}

/// Returns the feature levels, the site's role, and the number of exporters that follow.
pub(super) fn decode(
    reader: &mut Reader<'_>,
) -> Result<(Option<FeatureStatus>, SiteRole, u64), DecodeError> {
    const WHAT: &str = "feature level";
    let entries = reader.varint("exporters")?;
    if entries == 0 || reader.rest().first() != Some(&PARTITION) {
        return Ok((None, SiteRole::Primary, entries));
    }
    reader.u8(WHAT)?;
    reader.text(WHAT)?;
    let mut level = || {
        let level = u32::try_from(reader.varint(WHAT)?).map(FeatureLevel);
        level.map_err(|error| DecodeError::invalid(WHAT, error))
    };
    let (supported, allowed, committed) = (level()?, level()?, level()?);
    let flags = reader.varint(WHAT)?;
    let status = FeatureStatus {
        supported,
        allowed,
        committed,
        is_new: flags & 1 == 1,
    };
    let site = match flags >> 1 & 3 {
        0 => SiteRole::Primary,
        2 => SiteRole::Standby,
        _ => SiteRole::Fenced,
    };
    Ok((Some(status), site, entries - 1))
}
