//! Object Lock: a retention for each object that is written to S3.

use std::time::{Duration, SystemTime};

use http::{HeaderName, HeaderValue};
use jiff::Timestamp;

/// Who may end a retention early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockMode {
    /// Accounts with a special permission.
    Governance,
    /// Nobody.
    Compliance,
}

/// The retention of new objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObjectLock {
    /// Who may end it early.
    pub mode: LockMode,
    /// How long objects are kept from when they are written.
    pub days: u32,
}

const MODE: HeaderName = HeaderName::from_static("x-amz-object-lock-mode");
pub(crate) const UNTIL: HeaderName = HeaderName::from_static("x-amz-object-lock-retain-until-date");

impl ObjectLock {
    /// The end of a retention that begins at `now`, in the form of the header.
    fn until(&self, now: SystemTime) -> String {
        let end = now + Duration::from_secs(u64::from(self.days) * 24 * 60 * 60);
        let end = end.duration_since(SystemTime::UNIX_EPOCH);
        let seconds = end.unwrap_or_default().as_secs();
        let end = Timestamp::from_second(i64::try_from(seconds).unwrap_or(i64::MAX));
        end.unwrap_or(Timestamp::MAX).to_string()
    }

    /// The headers of an object that is written at `now`.
    pub(crate) fn headers(&self, now: SystemTime) -> [(HeaderName, HeaderValue); 2] {
        let mode = match self.mode {
            LockMode::Governance => "GOVERNANCE",
            LockMode::Compliance => "COMPLIANCE",
        };
        let until = HeaderValue::from_str(&self.until(now)).expect("a time is text");
        [(MODE, HeaderValue::from_static(mode)), (UNTIL, until)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retention_ends_after_its_days() {
        let lock = ObjectLock {
            mode: LockMode::Governance,
            days: 30,
        };
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_000);
        assert_eq!(lock.until(now), "2023-12-14T22:13:20Z");
    }
}
