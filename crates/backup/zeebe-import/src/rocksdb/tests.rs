//! Gives the decoders invalid input directly. In a file, a checksum would reject it first.

use crate::rocksdb::block::{self, IndexFormat};
use crate::rocksdb::compression::decompress;
use crate::rocksdb::error::Fault;
use crate::rocksdb::rows::Rows;
use crate::rocksdb::wal;

/// `valid` with each value at each position, and cut at each position.
fn mutations(valid: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    (0..valid.len()).flat_map(move |at| {
        let changed = (0..=255).map(move |byte| [&valid[..at], &[byte], &valid[at + 1..]].concat());
        changed.chain([valid[..at].to_vec()])
    })
}

#[test]
fn invalid_block_or_batch_causes_no_panic() {
    let valid = b"\x00\x09\x02k\x01\0\0\0\0\0\0\0\x05\x06\x09\x00\x02\x07\x08\0\0\0\0\x01\0\0\0";
    assert_eq!(
        block::data(valid, None).unwrap().get(1).unwrap().value,
        [7, 8]
    );
    for bytes in mutations(valid) {
        _ = block::data(&bytes, Some(u64::MAX));
        _ = block::meta(&bytes);
        _ = wal::replay(&bytes, &mut Rows::default());
        for bits in 0..8 {
            let [user_keys, deltas, first_keys] = [1, 2, 4].map(|bit| bits & bit != 0);
            let format = IndexFormat {
                user_keys,
                deltas,
                first_keys,
            };
            _ = block::index(&bytes, format, &mut Rows::default());
        }
    }
}

#[test]
fn invalid_compressed_block_causes_no_panic() {
    // Snappy: two literals and the three kinds of copies, the first of which overlaps its output.
    let valid = b"\x0b\x04ab\xf0\x00c\x01\x02\x06\x07\x00\x07\x01\x00\x00\x00";
    assert_eq!(decompress(1, valid.to_vec()).unwrap(), b"abcbcbcabbb");
    for bytes in mutations(valid) {
        for kind in [1, 4, 7] {
            _ = decompress(kind, bytes.clone());
        }
    }
}

#[test]
fn huge_declared_size_is_refused_before_allocation() {
    let result = decompress(4, b"\xff\xff\xff\xff\xff\xff\x7f".to_vec());
    assert!(matches!(result, Err(Fault::Unsupported(_))));
}
