//! Versions of Zeebe.

use std::fmt;
use std::str::FromStr;

/// A version of Zeebe whose state can be imported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Version {
    /// The number after `8.`.
    pub minor: u32,
    /// The patch level; 0 if it is not known.
    pub patch: u32,
}

impl FromStr for Version {
    type Err = String;

    fn from_str(text: &str) -> Result<Version, String> {
        // Alpha releases and snapshots have formats of their own, so their suffix is refused too.
        let numbers: Result<Vec<u32>, _> = text.split('.').map(str::parse).collect();
        match numbers.as_deref() {
            Ok(&[8, minor @ 1..=8]) => Ok(Version { minor, patch: 0 }),
            Ok(&[8, minor @ 1..=8, patch]) => Ok(Version { minor, patch }),
            _ => Err(format!(
                "Zeebe {} is not supported, only 8.1 to 8.8",
                super::row::quoted(text.as_bytes())
            )),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "8.{}.{}", self.minor, self.patch)
    }
}
