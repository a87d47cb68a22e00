//! References to backups: an id, or the latest one.

use skep_admin::{BackupId, InvalidBackupId};

use crate::backup::report::Report;
use crate::failure::{Code, Failure};

/// The word for the latest backup.
const LATEST: &str = "latest";

/// A backup as named on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupReference {
    /// By its id.
    Id(BackupId),
    /// The backup with the highest id; for reading, the newest one that the current state
    /// descends from.
    Latest,
}

/// Parses the id for a new backup.
pub fn new_backup_id(text: &str) -> Result<BackupId, String> {
    match text.parse::<i64>() {
        Ok(id) if id > 0 => Ok(BackupId::new(id.unsigned_abs())),
        _ => Err("a backup id is a whole number from 1 to 9223372036854775807".to_owned()),
    }
}

/// Parses the id of a backup, which may be a base backup.
pub fn backup_id(text: &str) -> Result<BackupId, String> {
    let id = text.parse().ok().filter(|id| *id > BackupId::new(0));
    id.ok_or_else(|| InvalidBackupId.to_string())
}

/// Parses the id of a backup, or `latest`.
pub fn backup_reference(text: &str) -> Result<BackupReference, String> {
    if text.eq_ignore_ascii_case(LATEST) {
        return Ok(BackupReference::Latest);
    }
    let id = backup_id(text).map_err(|error| format!("{error}, or '{LATEST}'"))?;
    Ok(BackupReference::Id(id))
}

/// The same, or 0 which `skep dev` of release 0.3.0 has stored.
pub fn stored_reference(text: &str) -> Result<BackupReference, String> {
    match text {
        "0" => Ok(BackupReference::Id(BackupId::new(0))),
        _ => backup_reference(text),
    }
}

/// The highest id of the backups that `counts` accepts.
pub fn highest(all: &[Report], counts: impl Fn(&Report) -> bool) -> Result<BackupId, Failure> {
    let counting = all.iter().filter(|report| counts(report));
    let highest = counting.map(|report| report.backup_id).max();
    highest.ok_or_else(|| {
        let text = "there is no such backup yet. 'skep backup list' lists all backups";
        Failure::new(Code::NotFound, text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_named_by_its_id_or_as_the_latest() {
        let id = |id| Ok(BackupReference::Id(BackupId::new(id)));
        assert_eq!(backup_reference("7"), id(7));
        assert_eq!(backup_reference("9223372036854775807"), id(i64::MAX as u64));
        assert_eq!(backup_reference("latest"), Ok(BackupReference::Latest));
        for wrong in ["0", "-1", "x", "", "9223372036854775808", "1.5", "last"] {
            let error = backup_reference(wrong).unwrap_err();
            assert!(
                error.contains("whole number") && error.contains("'latest'"),
                "{error}"
            );
        }
    }
}
