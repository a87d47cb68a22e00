//! The small files beside Zeebe's state: the topology, and each replica's Raft metadata.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use prost::Message;

use super::log::{i64_at, message, variable};
use crate::error::{ImportError, Result};
use crate::limits::METADATA_BYTES_MAX;

/// The entries of a directory by name; none if it does not exist.
pub(super) fn entries(directory: &Path) -> Result<Vec<PathBuf>> {
    let listed = std::fs::read_dir(directory)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = match listed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        listed => listed.map_err(ImportError::reading(directory))?,
    };
    paths.sort();
    Ok(paths)
}

/// Decodes a file; `None` if it does not exist.
fn decode<T>(path: &Path, decode: impl FnOnce(&[u8]) -> Option<T>) -> Result<Option<T>> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(METADATA_BYTES_MAX).read_to_end(&mut bytes)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read.map_err(ImportError::reading(path))?,
    };
    let damaged = || ImportError::Damaged(format!("{} is damaged", path.display()));
    decode(&bytes).map(Some).ok_or_else(damaged)
}

#[derive(Message)]
struct Topology {
    #[prost(message, repeated, tag = "2")]
    members: Vec<MemberEntry>,
}

#[derive(Message)]
struct MemberEntry {
    #[prost(message, required, tag = "2")]
    member: Member,
}

#[derive(Message)]
struct Member {
    #[prost(message, repeated, tag = "4")]
    partitions: Vec<PartitionEntry>,
}

#[derive(Message)]
struct PartitionEntry {
    #[prost(int32, tag = "1")]
    id: i32,
}

/// The number of partitions in a broker's topology, which exists from 8.4 on.
pub(super) fn partition_count(data_directory: &Path) -> Result<Option<u32>> {
    let count = decode(&data_directory.join(".topology.meta"), |bytes| {
        let (checksum, body) = bytes.strip_prefix(&[1])?.split_first_chunk()?;
        if u64::from_le_bytes(*checksum) != u64::from(crc32c::crc32c(body)) {
            return None;
        }
        let members = Topology::decode(body).ok()?.members.into_iter();
        let partitions = members.flat_map(|entry| entry.member.partitions);
        Some(partitions.filter_map(|it| u32::try_from(it.id).ok()).max())
    })?;
    Ok(count.flatten())
}

/// Decodes the fixed fields and the rest of a Raft file; `None` if Zeebe has stored nothing in it.
fn decode_raft<T>(
    directory: &Path,
    (partition, extension): (u32, &str),
    read: impl FnOnce(&[u8], &[u8]) -> Option<T>,
) -> Result<Option<T>> {
    let path = directory.join(format!("raft-partition-partition-{partition}.{extension}"));
    let decoded = decode(&path, |bytes| {
        // Zeebe creates the file with zeros.
        if bytes.iter().all(|&byte| byte == 0) {
            return Some(None);
        }
        let (fields, rest) = message(bytes.strip_prefix(&[1])?)?;
        read(fields, rest).map(Some)
    })?;
    Ok(decoded.flatten())
}

/// The members of a partition, as one replica knows them.
pub(super) struct Configuration {
    /// The index of the entry that has changed them last.
    pub index: i64,
    /// The ids of their brokers.
    pub members: Vec<String>,
}

pub(super) fn configuration(directory: &Path, partition: u32) -> Result<Option<Configuration>> {
    decode_raft(directory, (partition, "conf"), |fields, list| {
        // The list begins with the length of a member's fixed fields, and the number of members.
        let (&[low, high, count], mut rest) = list.split_first_chunk()?;
        let mut members = Vec::new();
        for _ in 0..count {
            rest = rest.get(u16::from_le_bytes([low, high]).into()..)?;
            let id = variable(rest)?;
            members.push(String::from_utf8_lossy(id).into_owned());
            rest = rest.get(4 + id.len()..)?;
        }
        let index = i64_at(fields, 0)?;
        (count > 0).then_some(Configuration { index, members })
    })
}

/// The index of the last entry that a replica has flushed to its log.
pub(super) fn flushed_index(directory: &Path, partition: u32) -> Result<Option<i64>> {
    decode_raft(directory, (partition, "meta"), |fields, _| {
        i64_at(fields, 8)
    })
}

/// The id of the broker that has locked a replica's directory.
pub(super) fn broker_id(directory: &Path, partition: u32) -> Result<Option<String>> {
    let path = directory.join(format!(".raft-partition-partition-{partition}.lock"));
    decode(&path, |id| Some(String::from_utf8_lossy(id).into_owned()))
}
