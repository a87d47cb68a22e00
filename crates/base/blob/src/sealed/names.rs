//! Encrypts hashes in paths: segments that begin with 64 hexadecimal digits, and the first two
//! digits where they are the name of the directory above.
//!
//! The encrypted form has 64 hexadecimal digits as well, and always the same ones for the same hash:
//! a permutation of all hashes, made of four rounds of a Feistel network.

use data_encoding::HEXLOWER;

use super::cipher::DataKey;

const DIGITS: usize = 64;
const HALF: usize = 16;
const ROUNDS: [u8; 4] = [0, 1, 2, 3];

/// Top-level directories whose names contain no content hashes and are stored unchanged.
const ORDERED: [&str; 6] = [
    "backups",
    "history",
    "journal",
    "key-floors",
    "scheduled",
    "timelines",
];

/// Whether the names at and below `path` have the same order in the store.
pub fn keeps_order(path: &str) -> bool {
    path.split('/')
        .next()
        .is_some_and(|top| ORDERED.contains(&top))
}

/// The form of a path in the store.
pub fn hide(key: &DataKey, path: &str) -> String {
    mapped(path, |hash| permuted(key, hash, ROUNDS.into_iter()))
}

/// The path that has this form in the store.
pub fn show(key: &DataKey, path: &str) -> String {
    mapped(path, |hash| {
        let swapped = swap(hash);
        swap(permuted(key, swapped, ROUNDS.into_iter().rev()))
    })
}

fn mapped(path: &str, map: impl Fn([u8; 32]) -> [u8; 32]) -> String {
    if keeps_order(path) {
        return path.to_owned();
    }
    let mut segments: Vec<String> = path.split('/').map(str::to_owned).collect();
    for index in 0..segments.len() {
        let Some(hash) = hash_of(&segments[index]) else {
            continue;
        };
        let digits = HEXLOWER.encode(&map(hash));
        let above = index.checked_sub(1).map(|above| segments[above].clone());
        if above.is_some_and(|above| above.len() == 2 && segments[index].starts_with(&above)) {
            segments[index - 1] = digits[..2].to_owned();
        }
        segments[index].replace_range(..DIGITS, &digits);
    }
    segments.join("/")
}

/// The hash with which a segment begins.
fn hash_of(segment: &str) -> Option<[u8; 32]> {
    let (digits, rest) = segment.as_bytes().split_at_checked(DIGITS)?;
    if !matches!(rest.first(), None | Some(b'.')) {
        return None;
    }
    HEXLOWER.decode(digits).ok()?.try_into().ok()
}

fn swap(hash: [u8; 32]) -> [u8; 32] {
    let mut swapped = hash;
    swapped.rotate_left(HALF);
    swapped
}

fn permuted(key: &DataKey, hash: [u8; 32], rounds: impl Iterator<Item = u8>) -> [u8; 32] {
    let mut state = hash;
    for round in rounds {
        let (left, right) = state.split_at(HALF);
        let mask = key.of_name(round, right);
        let mut next = [0; 32];
        next[..HALF].copy_from_slice(right);
        for (place, (left, mask)) in next[HALF..].iter_mut().zip(left.iter().zip(mask)) {
            *place = left ^ mask;
        }
        state = next;
    }
    state
}
