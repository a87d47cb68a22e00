//! Reads a content chunk by chunk for another replica. The only state between two calls is the
//! first key of the next chunk.

use bytes::Bytes;

use crate::chunk::{ChunkBuilder, ChunkInfo, Cutter};
use crate::content::{Content, ContentError, Visit};
use crate::limits::PAIR_BYTES_MAX;
use crate::upload::plan::pair_too_long;

/// A chunk of a content.
#[derive(Clone, Debug)]
pub struct ContentChunk {
    /// The chunk's hash and sizes.
    pub info: ChunkInfo,
    /// The chunk's canonical encoding.
    pub encoding: Bytes,
    /// The first key of the next chunk; `None` at the end of the content.
    pub next: Option<Vec<u8>>,
}

/// Reads the chunk that begins at `from`; an empty key stands for the beginning of the content.
/// `None` if there are no more pairs. The result is one of the chunks of a backup if `from` is the
/// first key of one of them. Blocking.
pub fn read_chunk_at(
    content: &dyn Content,
    from: &[u8],
) -> Result<Option<ContentChunk>, ContentError> {
    let (mut cutter, mut builder) = (Cutter::default(), ChunkBuilder::default());
    let mut next = None;
    let mut too_long = None;
    content.scan(from, &mut |key, value| {
        if key.len() + value.len() > PAIR_BYTES_MAX {
            too_long = Some(pair_too_long(key, value));
            return Visit::Stop;
        }
        if cutter.begins_chunk(key, value) {
            next = Some(key.to_vec());
            return Visit::Stop;
        }
        builder.push(key, value);
        Visit::Continue
    })?;
    match too_long {
        Some(error) => Err(error),
        None => Ok(builder.finish().map(|chunk| ContentChunk {
            info: chunk.info,
            encoding: chunk.encoding,
            next,
        })),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::collections::BTreeMap;

    use super::*;
    use crate::upload::plan::{PlannedContent, plan_chunks};

    struct Pairs(BTreeMap<Vec<u8>, Vec<u8>>);

    impl Content for Pairs {
        fn scan(
            &self,
            from: &[u8],
            visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
        ) -> Result<(), ContentError> {
            for (key, value) in self.0.range(from.to_vec()..) {
                if visit(key, value) == Visit::Stop {
                    break;
                }
            }
            Ok(())
        }
    }

    #[test]
    fn chunks_read_one_by_one_equal_those_of_a_backup() {
        let pair = |number: u32| (number.to_be_bytes().to_vec(), vec![number as u8; 300]);
        for count in [0, 1, 30_000] {
            let content = Pairs((0..count).map(pair).collect());
            let mut planned = Vec::new();
            plan_chunks(&content, None, &mut |chunk| {
                let PlannedContent::Read(encoding) = chunk.content else {
                    panic!("all is read");
                };
                planned.push((chunk.info, encoding));
                Visit::Continue
            })
            .unwrap();
            let mut read = Vec::new();
            let mut from = Some(Vec::new());
            while let Some(key) = from.take() {
                if let Some(chunk) = read_chunk_at(&content, &key).unwrap() {
                    read.push((chunk.info, chunk.encoding));
                    from = chunk.next;
                }
            }
            assert_eq!(read, planned);
            assert!(count < 30_000 || read.len() > 5);
        }
    }
}
