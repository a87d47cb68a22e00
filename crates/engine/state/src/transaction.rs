//! A command's writes on top of the current state.

use std::any::Any;
use std::borrow::Cow;
use std::panic::resume_unwind;

use bytes::Bytes;
use thiserror::Error;

use crate::overlay::peek_through;
use crate::{KeyRange, Layer, Op, Overlay, Read, StateError, Visitor, merge};

/// State that a command can read and change.
pub trait Txn: Read {
    /// Creates a key that does not exist yet. Keys of new entities are always new, so this reads
    /// nothing.
    fn insert(&mut self, key: &[u8], value: Vec<u8>);

    /// Sets a key, whether it exists or not.
    fn put(&mut self, key: &[u8], value: Vec<u8>);

    /// Deletes a key, whether it exists or not.
    fn delete(&mut self, key: &[u8]);

    /// Discards all writes.
    fn revert(&mut self);

    /// Approximate memory of the writes.
    fn written_bytes(&self) -> usize;
}

/// The transaction of one command; nothing below it changes until its writes are absorbed.
pub struct Transaction<'a> {
    below: &'a Overlay,
    writes: Layer,
}

impl<'a> Transaction<'a> {
    /// Creates an empty transaction on top of the overlay, including pending writes.
    pub fn new(below: &'a Overlay) -> Transaction<'a> {
        Transaction {
            below,
            writes: Layer::default(),
        }
    }

    /// The command's writes.
    pub fn into_writes(self) -> Layer {
        self.writes
    }

    fn layers(&self) -> impl Iterator<Item = &Layer> {
        std::iter::once(&self.writes).chain(self.below.all_layers())
    }
}

impl Read for Transaction<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        Ok(self.peek(key)?.map(Cow::into_owned))
    }

    fn peek(&self, key: &[u8]) -> Result<Option<Cow<'_, Bytes>>, StateError> {
        peek_through(self.layers(), self.below.base(), key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        merge::scan(self.layers(), self.below.base(), range, visit)
    }
}

/// Longest key that every store accepts ([the one on disk](https://docs.rs/lsm-tree) has 16 bits
/// for the length). User input becomes part of keys (variable names, correlation keys), and is
/// normally refused earlier with a better message. A key that is still too long ends this
/// evaluation, instead of failing the write-back of the whole partition.
pub const KEY_BYTES_MAX: usize = (64 << 10) - 1;

/// Largest total of writes and records in one evaluation. Encoded, and together with a batch that
/// was nearly full before, they fit into one log entry.
pub const EVALUATION_BYTES_MAX: usize = 28 << 20;

/// A limit that ended an evaluation. The evaluation has no effect, and the partition continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum LimitExceeded {
    /// A key is too long for the store.
    #[error(
        "a name, id or key is too long: {bytes} bytes, at most {KEY_BYTES_MAX} are possible. Use a shorter one"
    )]
    Key {
        /// Length of the key.
        bytes: usize,
    },
    /// The evaluation exceeded [`EVALUATION_BYTES_MAX`].
    #[error(
        "the command and what follows from it would write more than {EVALUATION_BYTES_MAX} bytes at once. \
         Use fewer or smaller variables"
    )]
    Evaluation,
}

impl LimitExceeded {
    /// Unwinds to the place where the processor catches panics. This is not a panic: no panic hook
    /// runs, since users can cause it.
    pub fn end_evaluation(self) -> ! {
        resume_unwind(Box::new(self))
    }

    /// The limit that ended the evaluation, if that was the reason.
    pub fn from_panic(panic: &(dyn Any + Send)) -> Option<LimitExceeded> {
        panic.downcast_ref::<LimitExceeded>().copied()
    }
}

impl Transaction<'_> {
    fn write(&mut self, key: &[u8], op: Op) {
        if key.len() > KEY_BYTES_MAX {
            LimitExceeded::Key { bytes: key.len() }.end_evaluation();
        }
        self.writes.write(key, op);
        if self.writes.bytes() > EVALUATION_BYTES_MAX {
            LimitExceeded::Evaluation.end_evaluation();
        }
    }
}

impl Txn for Transaction<'_> {
    fn insert(&mut self, key: &[u8], value: Vec<u8>) {
        self.write(key, Op::Insert(value.into()));
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) {
        self.write(key, Op::Put(value.into()));
    }

    fn delete(&mut self, key: &[u8]) {
        self.write(key, Op::Delete);
    }

    fn revert(&mut self) {
        self.writes = Layer::default();
    }

    fn written_bytes(&self) -> usize {
        self.writes.bytes()
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::Arc;

    use super::*;
    use crate::MemoryStore;

    fn limit_of(evaluation: impl FnOnce(&mut Transaction)) -> Option<LimitExceeded> {
        let overlay = Overlay::new(Arc::new(MemoryStore::default()));
        let mut txn = Transaction::new(&overlay);
        let caught = catch_unwind(AssertUnwindSafe(|| evaluation(&mut txn)));
        caught
            .err()
            .map(|panic| LimitExceeded::from_panic(&*panic).unwrap())
    }

    #[test]
    fn a_key_that_no_store_takes_ends_the_evaluation() {
        let longest = vec![1; KEY_BYTES_MAX];
        assert_eq!(limit_of(|txn| txn.put(&longest, Vec::new())), None);
        let too_long = vec![1; KEY_BYTES_MAX + 1];
        let limit = limit_of(|txn| txn.insert(&too_long, Vec::new())).unwrap();
        assert_eq!(limit, LimitExceeded::Key { bytes: 65_536 });
        assert!(limit.to_string().contains("too long: 65536 bytes"));
    }

    #[test]
    fn writes_that_no_log_entry_holds_end_the_evaluation() {
        let write = |txn: &mut Transaction, count: u8| {
            for key in 0..count {
                txn.put(&[key], vec![0; 1 << 20]);
            }
        };
        assert_eq!(limit_of(|txn| write(txn, 27)), None);
        assert_eq!(
            limit_of(|txn| write(txn, 28)),
            Some(LimitExceeded::Evaluation),
            "with the keys, and what a map costs"
        );
        let again = |txn: &mut Transaction| (0..100).for_each(|_| write(txn, 27));
        assert_eq!(limit_of(again), None, "what is overwritten does not count");
    }
}
