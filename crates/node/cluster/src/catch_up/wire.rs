//! Messages between brokers about snapshots: `docs/internals/formats/transfer.md`. Pure functions.

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use skep_backup::{ChunkHash, ChunkInfo};

use crate::catch_up::error::WireError;

const VERSION: u8 = 1;
/// Maximum number of chunks in a list.
pub const LISTED_MAX: usize = 16;

/// A request of the fetching broker.
#[derive(Debug, Clone, PartialEq)]
pub enum Question {
    /// List the chunks.
    List(List),
    /// Send a chunk in its compressed form.
    Chunk(Chunk),
    /// Offer the partition's index.
    Index(IndexWanted),
    /// Send a piece of an index.
    Piece(IndexPiece),
    /// Send log entries that are kept for an exporter.
    Log(LogWanted),
}

/// A request for log entries.
#[derive(Clone, PartialEq, Message)]
pub struct LogWanted {
    /// The partition.
    #[prost(uint32, tag = "1")]
    pub partition: u32,
    /// Id of the exporter.
    #[prost(string, tag = "2")]
    pub exporter: String,
    /// Index of the first entry.
    #[prost(uint64, tag = "3")]
    pub from: u64,
}

/// Log entries, and the durable position of the exporter.
#[derive(Clone, PartialEq, Message)]
pub struct LogEntries {
    /// Consecutive entries from the requested one on; none if the log no longer has it.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub entries: Vec<Bytes>,
    /// Absent if the exporter is not configured.
    #[prost(message, optional, tag = "2")]
    pub durable: Option<ExportPosition>,
    /// Index of the first entry in the log. Absent as well, and from releases below feature level 4.
    #[prost(uint64, optional, tag = "3")]
    pub first: Option<u64>,
}

/// How far an exporter's output is durable.
#[derive(Clone, PartialEq, Message)]
pub struct ExportPosition {
    /// Index of the next entry.
    #[prost(uint64, tag = "1")]
    pub next: u64,
    /// The epoch before that entry.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
    /// Sequence of the last batch.
    #[prost(uint64, tag = "3")]
    pub sequence: u64,
    /// Position of the last record.
    #[prost(int64, tag = "4")]
    pub position: i64,
}

/// A request for an index.
#[derive(Clone, PartialEq, Message)]
pub struct IndexWanted {
    /// The partition.
    #[prost(uint32, tag = "1")]
    pub partition: u32,
    /// Position of a record that it must have, with all before.
    #[prost(int64, tag = "2")]
    pub position: i64,
}

/// An index that is kept until nobody has asked for it for a while.
#[derive(Clone, PartialEq, Message)]
pub struct IndexOffer {
    /// Ticket of the index.
    #[prost(uint64, tag = "1")]
    pub ticket: u64,
    /// When it began, in nanoseconds since 1970: an older one knows more.
    #[prost(uint64, tag = "2")]
    pub began: u64,
    /// Its files.
    #[prost(message, repeated, tag = "3")]
    pub files: Vec<IndexFile>,
    /// Whether it is known to have all of its history.
    #[prost(bool, tag = "4")]
    pub is_complete: bool,
}

/// A file of an index.
#[derive(Clone, PartialEq, Message)]
pub struct IndexFile {
    /// Its name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Its length.
    #[prost(uint64, tag = "2")]
    pub bytes: u64,
}

/// A request for a piece of a file.
#[derive(Clone, PartialEq, Message)]
pub struct IndexPiece {
    /// Ticket of the index.
    #[prost(uint64, tag = "1")]
    pub ticket: u64,
    /// Number of the file in the offer.
    #[prost(uint32, tag = "2")]
    pub file: u32,
    /// Where the piece begins.
    #[prost(uint64, tag = "3")]
    pub offset: u64,
}

/// A request for the chunks from a key on.
#[derive(Clone, PartialEq, Message)]
pub struct List {
    /// Ticket of the frozen state.
    #[prost(uint64, tag = "1")]
    pub ticket: u64,
    /// First key of a chunk; empty to start at the first one.
    #[prost(bytes = "bytes", tag = "2")]
    pub from: Bytes,
}

/// A request for one chunk.
#[derive(Clone, PartialEq, Message)]
pub struct Chunk {
    /// Ticket of the frozen state.
    #[prost(uint64, tag = "1")]
    pub ticket: u64,
    /// Its first key.
    #[prost(bytes = "bytes", tag = "2")]
    pub first_key: Bytes,
    /// Its hash.
    #[prost(bytes = "bytes", tag = "3")]
    pub hash: Bytes,
}

/// The next chunks, in order and without gaps.
#[derive(Clone, PartialEq, Message)]
pub struct Listed {
    /// The chunks.
    #[prost(message, repeated, tag = "1")]
    pub chunks: Vec<ListedChunk>,
    /// First key of the chunk after these; `None` at the end.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub next: Option<Bytes>,
}

/// Description of a chunk.
#[derive(Clone, PartialEq, Message)]
pub struct ListedChunk {
    /// Its first key.
    #[prost(bytes = "bytes", tag = "1")]
    pub first_key: Bytes,
    /// Its hash.
    #[prost(bytes = "bytes", tag = "2")]
    pub hash: Bytes,
    /// Length of its canonical encoding in bytes.
    #[prost(uint64, tag = "3")]
    pub raw_bytes: u64,
    /// Number of pairs.
    #[prost(uint64, tag = "4")]
    pub pairs: u64,
}

impl ListedChunk {
    /// Describes a chunk of a frozen state.
    pub fn of(info: &ChunkInfo) -> ListedChunk {
        ListedChunk {
            first_key: Bytes::copy_from_slice(&info.first_key),
            hash: Bytes::copy_from_slice(info.hash.as_bytes()),
            raw_bytes: info.raw_bytes,
            pairs: info.pairs,
        }
    }

    /// Converts the description back, and checks it.
    pub fn info(&self) -> Result<ChunkInfo, WireError> {
        Ok(ChunkInfo {
            first_key: self.first_key.to_vec(),
            hash: hash(&self.hash)?,
            raw_bytes: self.raw_bytes,
            pairs: self.pairs,
        })
    }
}

/// Decodes a hash.
pub fn hash(bytes: &[u8]) -> Result<ChunkHash, WireError> {
    let bytes: [u8; 32] = bytes
        .try_into()
        .map_err(|_| WireError::Length("the hash of a chunk", 32))?;
    Ok(ChunkHash::from_bytes(bytes))
}

const LIST: u8 = 0;
const CHUNK: u8 = 1;
const INDEX: u8 = 2;
const PIECE: u8 = 3;
const LOG: u8 = 13;

impl Question {
    /// Encodes the request.
    pub fn encode(&self) -> Bytes {
        let (kind, body) = match self {
            Question::List(list) => (LIST, list.encode_to_vec()),
            Question::Chunk(chunk) => (CHUNK, chunk.encode_to_vec()),
            Question::Index(wanted) => (INDEX, wanted.encode_to_vec()),
            Question::Piece(piece) => (PIECE, piece.encode_to_vec()),
            Question::Log(wanted) => (LOG, wanted.encode_to_vec()),
        };
        let mut out = BytesMut::with_capacity(2 + body.len());
        out.put_u8(VERSION);
        out.put_u8(kind);
        out.put_slice(&body);
        out.freeze()
    }

    /// Decodes a request.
    pub fn decode(bytes: Bytes) -> Result<Question, WireError> {
        match bytes.first_chunk() {
            Some([VERSION, LIST]) => Ok(Question::List(List::decode(bytes.slice(2..))?)),
            Some([VERSION, CHUNK]) => Ok(Question::Chunk(Chunk::decode(bytes.slice(2..))?)),
            Some([VERSION, INDEX]) => Ok(Question::Index(IndexWanted::decode(bytes.slice(2..))?)),
            Some([VERSION, PIECE]) => Ok(Question::Piece(IndexPiece::decode(bytes.slice(2..))?)),
            Some([VERSION, LOG]) => Ok(Question::Log(LogWanted::decode(bytes.slice(2..))?)),
            Some([version, kind]) => Err(WireError::Unknown {
                version: *version,
                kind: *kind,
            }),
            None => Err(WireError::CutOff),
        }
    }
}

/// Encodes a ticket.
pub fn encode_ticket(ticket: u64) -> Bytes {
    Bytes::copy_from_slice(&ticket.to_le_bytes())
}

/// Decodes a ticket.
pub fn decode_ticket(bytes: &[u8]) -> Result<u64, WireError> {
    let bytes: [u8; 8] = bytes
        .try_into()
        .map_err(|_| WireError::Length("the ticket of a snapshot", 8))?;
    Ok(u64::from_le_bytes(bytes))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    fn questions() -> [Question; 5] {
        let (ticket, key) = (7, Bytes::from_static(&[1, 2]));
        [
            Question::List(List {
                ticket,
                from: key.clone(),
            }),
            Question::Chunk(Chunk {
                ticket,
                first_key: key,
                hash: Bytes::from_static(&[9; 32]),
            }),
            Question::Index(IndexWanted {
                partition: 3,
                position: 300,
            }),
            Question::Piece(IndexPiece {
                ticket,
                file: 2,
                offset: 300,
            }),
            Question::Log(LogWanted {
                partition: 3,
                exporter: "a".to_owned(),
                from: 300,
            }),
        ]
    }

    #[test]
    fn the_bytes_are_those_of_the_format_page() {
        let [list, chunk, index, piece, log] = questions();
        assert_eq!(&log.encode()[..], b"\x01\x0d\x08\x03\x12\x01a\x18\xac\x02");
        assert_eq!(&index.encode()[..], b"\x01\x02\x08\x03\x10\xac\x02");
        assert_eq!(&piece.encode()[..], b"\x01\x03\x08\x07\x10\x02\x18\xac\x02");
        let offer = IndexOffer {
            is_complete: false,
            ticket: 7,
            began: 5,
            files: vec![IndexFile {
                name: "a".to_owned(),
                bytes: 300,
            }],
        };
        let expected = b"\x08\x07\x10\x05\x1a\x06\x0a\x01a\x10\xac\x02";
        assert_eq!(&offer.encode_to_vec()[..], expected);
        assert_eq!(&list.encode()[..], b"\x01\x00\x08\x07\x12\x02\x01\x02");
        let expected = [&b"\x01\x01\x08\x07\x12\x02\x01\x02\x1a\x20"[..], &[9; 32]].concat();
        assert_eq!(&chunk.encode()[..], &expected[..]);
        let listed = Listed {
            chunks: vec![ListedChunk {
                first_key: Bytes::from_static(&[1]),
                hash: Bytes::from_static(&[9; 32]),
                raw_bytes: 300,
                pairs: 2,
            }],
            next: Some(Bytes::from_static(&[3])),
        };
        let chunk = [
            &b"\x0a\x01\x01\x12\x20"[..],
            &[9; 32],
            b"\x18\xac\x02\x20\x02",
        ]
        .concat();
        let expected = [&[0x0a, chunk.len() as u8][..], &chunk, b"\x12\x01\x03"].concat();
        assert_eq!(listed.encode_to_vec(), expected);
        assert_eq!(&encode_ticket(7)[..], b"\x07\0\0\0\0\0\0\0");
    }

    #[test]
    fn questions_are_read_back_as_written_and_others_are_refused() {
        for question in questions() {
            let bytes = question.encode();
            assert_eq!(Question::decode(bytes.clone()), Ok(question));
            for (at, value) in [(0, 2), (1, 9)] {
                let mut other = bytes.to_vec();
                other[at] = value;
                assert!(Question::decode(other.into()).is_err());
            }
            assert!(Question::decode(bytes.slice(..1)).is_err());
        }
        assert_eq!(decode_ticket(&encode_ticket(7)), Ok(7));
        assert!(decode_ticket(b"7").is_err());
        assert!(hash(&[1; 31]).is_err());
    }
}
