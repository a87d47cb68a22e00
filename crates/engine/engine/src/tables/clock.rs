//! What a test has done to the partition's clock, if anything.

use prost::Message;
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete, prefix, put, read};

/// How a partition's clock differs from the real time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    /// It stands at a time, in epoch milliseconds.
    At(i64),
    /// It runs, by so many milliseconds ahead.
    Ahead(i64),
}

#[derive(Clone, PartialEq, Message)]
struct Stored {
    #[prost(int64, tag = "1")]
    time: i64,
    #[prost(int64, optional, tag = "2")]
    ahead: Option<i64>,
}

fn key() -> TableKey {
    TableKey::new(prefix::CLOCK)
}

/// What was done to the clock; `None` if it shows the real time.
pub fn setting(state: &dyn Read) -> Result<Option<Setting>, StateError> {
    let stored: Option<Stored> = read(state, &key())?;
    Ok(stored.map(|stored| match stored.ahead {
        Some(ahead) => Setting::Ahead(ahead),
        None => Setting::At(stored.time),
    }))
}

/// The pair by which a state has a clock that stands at a time. Nothing is due there after it.
pub fn standing_at(time: i64) -> (Vec<u8>, Vec<u8>) {
    let stored = Stored { time, ahead: None };
    (key().as_bytes().to_vec(), stored.encode_to_vec())
}

/// Sets the clock, or lets it show the real time again.
pub(crate) fn set(txn: &mut dyn Txn, setting: Option<Setting>) {
    let (time, ahead) = match setting {
        None => return delete(txn, &key()),
        Some(Setting::At(time)) => (time, None),
        Some(Setting::Ahead(ahead)) => (0, Some(ahead)),
    };
    put(txn, &key(), &Stored { time, ahead });
}
