//! An activation that waits at a broker, and its answer (docs/internals/job-activation.md).

use std::time::Duration;

use prost::Message as _;

use super::{partition, unknown};
use crate::access::JobScope;
use crate::values::JobBatch;
use crate::wire::{Reader, put_bytes, put_varint};
use crate::{DecodeError, PartitionId};

/// An activation that waits until a partition has jobs for it.
#[derive(Debug, Clone, PartialEq)]
pub struct JobWait {
    /// The value of its ACTIVATE command.
    pub wanted: JobBatch,
    /// The jobs that it may get. Only a [`CheckedRequest`](super::CheckedRequest) encodes this.
    pub scope: JobScope,
    /// Whether it waits for a new job even if there are older ones, as job streams do.
    pub only_new: bool,
}

/// The answer to a [`JobWait`].
#[derive(Debug, Clone, PartialEq, Default)]
pub struct JobsFound {
    /// The activated jobs, all of one partition; none if the wait was withdrawn.
    pub batch: JobBatch,
    /// The node's partitions that may have more.
    pub more: Vec<PartitionId>,
    /// How long the activation took, without the wait before it.
    pub took: Duration,
}

impl JobWait {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.push(u8::from(self.only_new));
        put_bytes(out, &self.wanted.encode_to_vec());
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<JobWait, DecodeError> {
        let only_new = match reader.u8("wait flags")? {
            flags @ (0 | 1) => flags == 1,
            flags => return Err(unknown("wait flags", flags)),
        };
        let wanted = job_batch(reader)?;
        Ok(JobWait {
            wanted,
            scope: JobScope::default(),
            only_new,
        })
    }
}

impl JobsFound {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        put_varint(out, self.took.as_micros() as u64);
        put_varint(out, self.more.len() as u64);
        for partition in &self.more {
            put_varint(out, u64::from(partition.0));
        }
        put_bytes(out, &self.batch.encode_to_vec());
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<JobsFound, DecodeError> {
        let took = Duration::from_micros(reader.varint("duration")?);
        let more = (0..reader.varint("partitions")?)
            .map(|_| partition(reader))
            .collect::<Result<_, _>>()?;
        let batch = job_batch(reader)?;
        Ok(JobsFound { batch, more, took })
    }
}

fn job_batch(reader: &mut Reader<'_>) -> Result<JobBatch, DecodeError> {
    let bytes = reader.bytes("job batch")?;
    JobBatch::decode(bytes).map_err(|error| DecodeError::invalid("job batch", error))
}
