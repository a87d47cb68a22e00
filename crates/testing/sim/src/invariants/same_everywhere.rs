//! What one partition distributes to all is the same everywhere, once no message is under way.

use bytes::Bytes;
use skep_engine::tables::prefix;
use skep_protocol::PartitionId;
use skep_state::{KeyRange, Read, Visit};

use crate::violation::{Check, Violation};

/// Tables that are the same in all partitions.
const DISTRIBUTED: &[(u8, &str)] = &[
    (prefix::PROCESSES, "processes"),
    (prefix::LATEST_PROCESSES, "latest processes"),
    (prefix::CLUSTER_VARIABLES, "cluster variables"),
];

fn pairs(state: &dyn Read, table: u8) -> Check<Vec<(Bytes, Bytes)>> {
    let (from, to) = ([table], [table + 1]);
    let range = KeyRange {
        from: &from,
        to: Some(&to),
    };
    let mut pairs = Vec::new();
    let scanned = state.scan(range, &mut |key, value| {
        pairs.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
        Visit::Next
    });
    scanned.map_err(|error| Violation::new("state", error.to_string()))?;
    Ok(pairs)
}

/// Compares the states of two partitions.
pub fn check(first: (PartitionId, &dyn Read), other: (PartitionId, &dyn Read)) -> Check {
    for &(table, name) in DISTRIBUTED {
        let (ours, theirs) = (pairs(first.1, table)?, pairs(other.1, table)?);
        if ours != theirs {
            let differs = ours
                .iter()
                .zip(&theirs)
                .find(|(ours, theirs)| ours != theirs);
            return Err(Violation::new(
                "same everywhere",
                format!(
                    "partition {} has {} {name}, partition {} has {}; the first that differs is {differs:?}",
                    first.0,
                    ours.len(),
                    other.0,
                    theirs.len()
                ),
            ));
        }
    }
    Ok(())
}
