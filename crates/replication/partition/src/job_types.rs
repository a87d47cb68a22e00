//! Numbers for the job types that metrics show separately. There may be any number of types: the
//! first ones each have their own number, all others share one.
//!
//! **Invariant**: a type that has a number keeps it; looking it up allocates nothing.

use std::collections::HashMap;
use std::sync::Arc;

use antidote::Mutex;

/// Job types that metrics show separately: each costs several samples per scrape.
const TYPES_MAX: usize = 32;

/// How many numbers there are, including the one that all other types share.
pub const JOB_TYPES: usize = TYPES_MAX + 1;

/// Longest type name that gets its own number, in bytes.
const NAME_BYTES_MAX: usize = 128;

/// The names behind the assigned numbers. Clones share the same list.
#[derive(Debug, Clone, Default)]
pub struct JobTypeNames(Arc<Mutex<Vec<Arc<str>>>>);

impl JobTypeNames {
    /// All names, in order of their numbers, without the number that other types share.
    pub fn all(&self) -> Vec<Arc<str>> {
        let names = self.0.lock();
        names.clone()
    }
}

/// Assigns the numbers.
#[derive(Debug, Default)]
pub(crate) struct JobTypes {
    numbers: HashMap<Arc<str>, usize>,
    names: JobTypeNames,
}

impl JobTypes {
    /// The number of a job type.
    pub fn number(&mut self, name: &str) -> usize {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let number = self.numbers.len();
        if number == TYPES_MAX || name.len() > NAME_BYTES_MAX {
            return TYPES_MAX;
        }
        let name = Arc::<str>::from(name);
        let names = &self.names.0;
        let mut names = names.lock();
        names.push(Arc::clone(&name));
        self.numbers.insert(name, number);
        number
    }

    /// The names, for the metrics.
    pub fn names(&self) -> JobTypeNames {
        self.names.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_types_beyond_the_limit_share_one_number() {
        let mut types = JobTypes::default();
        let long = "x".repeat(NAME_BYTES_MAX + 1);
        assert_eq!(types.number(&long), TYPES_MAX);
        for number in 0..TYPES_MAX {
            assert_eq!(types.number(&format!("type {number}")), number);
        }
        assert_eq!(types.number("another"), TYPES_MAX);
        assert_eq!(types.number("type 7"), 7);
        let names = types.names().all();
        assert_eq!((names.len(), &*names[7]), (TYPES_MAX, "type 7"));
    }
}
