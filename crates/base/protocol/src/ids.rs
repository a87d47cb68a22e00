//! Ids as newtypes, so that numbers of different meaning cannot be confused.

use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub $inner);

        impl $name {
            /// The number itself.
            pub const fn get(self) -> $inner {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!(stringify!($name), "({})"), self.0)
            }
        }
    };
}

id! {
    /// Id of an entity: 13 bits of partition, 51 bits of counter; [`Key::NONE`] if there is none.
    Key(i64)
}
id! {
    /// Number of a record in its partition: the first is 1, each next one is higher by 1.
    /// [`Position::NONE`] if there is none.
    Position(i64)
}
id! {
    /// Any number that a client assigns to an operation, to find the operation's records later.
    /// [`OperationReference::NONE`] if it assigned none.
    OperationReference(i64)
}
id! {
    /// Index of an entry in the Raft log.
    Index(u64)
}
id! {
    /// Id of a cut, at which the logs of all partitions fit together: a time in epoch milliseconds
    /// by the wall clock of whoever made it. It only grows within a partition. [`CutId::NONE`]
    /// before the first.
    CutId(i64)
}
id! {
    /// Number of a partition, from 1.
    PartitionId(u32)
}
id! {
    /// Number of a broker, from 0.
    NodeId(u32)
}
id! {
    /// Number of a leader's term of office, counted in the partition's own state, from 1.
    Epoch(u64)
}
id! {
    /// Number of a batch within its epoch, from 1.
    Sequence(u64)
}

/// Bits of a [`Key`] for the counter within the partition.
const KEY_COUNTER_BITS: u32 = 51;

impl Key {
    /// No key; `-1` in every format.
    pub const NONE: Key = Key(-1);

    /// Returns the `counter`th key of `partition`.
    pub fn new(partition: PartitionId, counter: u64) -> Key {
        assert!(
            counter < 1 << KEY_COUNTER_BITS,
            "key counter {counter} exceeds 51 bits"
        );
        assert!(
            partition.0 < 1 << 12,
            "partition {partition} exceeds the bits of a key"
        );
        Key((i64::from(partition.0) << KEY_COUNTER_BITS) + counter as i64)
    }

    /// The partition that assigned the key. For invalid keys this may be a partition that does not
    /// exist.
    pub const fn partition(self) -> i64 {
        self.0 >> KEY_COUNTER_BITS
    }

    /// The counter within the partition.
    pub const fn counter(self) -> u64 {
        (self.0 & ((1 << KEY_COUNTER_BITS) - 1)) as u64
    }

    /// Whether this is a key, and not [`Key::NONE`].
    pub const fn is_some(self) -> bool {
        self.0 >= 0
    }
}

impl Position {
    /// No position; `-1` in every format.
    pub const NONE: Position = Position(-1);

    /// The next position.
    pub const fn next(self) -> Position {
        Position(self.0 + 1)
    }
}

impl OperationReference {
    /// No reference; `-1` in every format.
    pub const NONE: OperationReference = OperationReference(-1);
}

impl CutId {
    /// No cut.
    pub const NONE: CutId = CutId(0);
}

impl Epoch {
    /// The next epoch.
    pub const fn next(self) -> Epoch {
        Epoch(self.0 + 1)
    }
}

impl Sequence {
    /// The next sequence number.
    pub const fn next(self) -> Sequence {
        Sequence(self.0 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_key_of_partition_1_is_zeebes() {
        let key = Key::new(PartitionId(1), 1);
        assert_eq!(key.0, 2_251_799_813_685_249);
        assert_eq!((key.partition(), key.counter()), (1, 1));
    }

    #[test]
    fn a_negative_key_has_no_partition() {
        assert_eq!(Key::NONE.partition(), -1);
        assert!(!Key::NONE.is_some());
    }
}
