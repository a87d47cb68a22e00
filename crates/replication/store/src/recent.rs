//! Results of recent reads of a version of the store.
//!
//! Some small rows are read by every command and hardly ever written, such as the latest version of
//! a process. They are not in the overlay, and finding them asks the filter of each run.

use std::collections::BTreeMap;
use std::sync::Mutex;

use bytes::Bytes;
use skep_state::KeyBytes;

/// Results of a version; when there are more, it begins again.
const RESULTS_MAX: usize = 256;
/// Bytes of a key and its value. With the limit above, about 64 KiB in all.
const PAIR_BYTES_MAX: usize = 80;

/// Values by key; `None` for a missing key. As with the gaps, nobody waits for the lock.
#[derive(Debug, Default)]
pub(crate) struct Recent(Mutex<BTreeMap<KeyBytes, Option<Bytes>>>);

impl Recent {
    /// The result of reading a key, if it is known.
    pub(crate) fn get(&self, key: &[u8]) -> Option<Option<Bytes>> {
        self.0.try_lock().ok()?.get(&key.into()).cloned()
    }

    /// Notes the result of reading a key.
    pub(crate) fn add(&self, key: &[u8], value: Option<&Bytes>) {
        if key.len() + value.map_or(0, Bytes::len) <= PAIR_BYTES_MAX
            && let Ok(mut results) = self.0.try_lock()
        {
            if results.len() == RESULTS_MAX {
                results.clear();
            }
            results.insert(key.into(), value.cloned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_bounded() {
        let recent = Recent::default();
        (0..10 * RESULTS_MAX).for_each(|number| recent.add(&number.to_be_bytes(), None));
        assert!(recent.0.lock().unwrap().len() <= RESULTS_MAX);
        recent.add(b"large", Some(&vec![0; PAIR_BYTES_MAX].into()));
        assert_eq!(recent.get(b"large"), None);
    }
}
