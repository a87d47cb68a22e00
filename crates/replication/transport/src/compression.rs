//! Compresses the payloads of frames, each on its own, so that none reveals another's content by
//! its size.

use std::cell::RefCell;
use std::ops::RangeInclusive;

use bytes::Bytes;
use zstd::bulk::{Compressor, Decompressor};

use crate::frame::FrameError;

/// The bit in a keep-alive's id by which a node says that it reads compressed frames.
pub(crate) const READS_COMPRESSED: u64 = 1;

/// A smaller payload saves too little, and a larger one would delay the frames behind it by more
/// than a few milliseconds. The upper end is part of the format.
const COMPRESSED_BYTES: RangeInclusive<usize> = 2 << 10..=1 << 20;

/// The fastest level with entropy coding, which JSON needs.
const LEVEL: i32 = 1;

thread_local! {
    // For each thread and not each connection, of which there can be hundreds.
    static COMPRESSOR: RefCell<Option<Compressor<'static>>> = RefCell::new(Compressor::new(LEVEL).ok());
    static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
}

/// The compressed payload, if that is worthwhile.
pub(crate) fn compress(payload: &[u8]) -> Option<Bytes> {
    if !COMPRESSED_BYTES.contains(&payload.len()) {
        return None;
    }
    // zstd fails if the result does not fit.
    let mut compressed = Vec::with_capacity(payload.len() / 8 * 7);
    COMPRESSOR.with_borrow_mut(|it| {
        it.as_mut()?
            .compress_to_buffer(payload, &mut compressed)
            .ok()
    })?;
    Some(compressed.into())
}

/// The original payload.
pub(crate) fn decompress(compressed: &[u8]) -> Result<Bytes, FrameError> {
    let size = zstd::zstd_safe::get_frame_content_size(compressed)
        .ok()
        .flatten();
    let size = size.filter(|size| *size <= *COMPRESSED_BYTES.end() as u64);
    let mut payload = Vec::with_capacity(size.ok_or(FrameError::Compression)? as usize);
    let read = DECOMPRESSOR.with_borrow_mut(|it| it.decompress_to_buffer(compressed, &mut payload));
    read.map(|_| payload.into())
        .map_err(|_| FrameError::Compression)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_payloads_of_medium_size_are_compressed() {
        let (least, most) = COMPRESSED_BYTES.into_inner();
        for (bytes, is_compressed) in [
            (least - 1, false),
            (least, true),
            (most, true),
            (most + 1, false),
        ] {
            let payload = Bytes::from(vec![7; bytes]);
            let read = compress(&payload).map(|compressed| decompress(&compressed));
            assert_eq!(read, is_compressed.then_some(Ok(payload)), "{bytes}");
        }
    }

    #[test]
    fn payload_that_expands_beyond_the_limit_is_refused() {
        let large = zstd::bulk::compress(&vec![0; COMPRESSED_BYTES.end() + 1], LEVEL);
        assert_eq!(
            decompress(&large.expect("zeros")),
            Err(FrameError::Compression)
        );
    }

    proptest! {
        #[test]
        fn random_bytes_are_left_alone_and_are_no_compressed_payload(bytes in prop::collection::vec(any::<u8>(), 4_096)) {
            prop_assert_eq!(compress(&bytes), None);
            prop_assert_eq!(decompress(&bytes), Err(FrameError::Compression));
        }
    }
}
