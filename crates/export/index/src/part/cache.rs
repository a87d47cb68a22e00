//! Decoded blocks, up to a number of bytes.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustc_hash::FxHashMap;

use super::tallies::Tallies;
use super::{Numbers, TextBlock};

/// A decoded block.
#[derive(Debug, Clone)]
pub enum Cached {
    /// Numbers.
    Numbers(Numbers),
    /// Texts.
    Texts(Arc<TextBlock>),
    /// Something else as it is in the file.
    Bytes(Arc<Vec<u8>>),
    /// Which rows there are.
    Tallies(Arc<Tallies>),
}

impl Cached {
    fn bytes(&self) -> usize {
        match self {
            Cached::Numbers(numbers) => numbers.bytes(),
            Cached::Texts(texts) => texts.bytes(),
            Cached::Bytes(bytes) => bytes.len(),
            Cached::Tallies(tallies) => tallies.bytes(),
        }
    }
}

/// Number of a part, and the place of a block in it.
type Place = (u64, u64);

#[derive(Debug, Default)]
struct State {
    /// Blocks, and whether they were used since they were last looked at.
    blocks: FxHashMap<Place, (Cached, bool)>,
    /// The next ones to be dropped come first, unless they were used.
    queue: VecDeque<Place>,
    bytes: usize,
}

/// The blocks that were read last.
#[derive(Debug)]
pub struct Cache {
    bytes_max: usize,
    state: Mutex<State>,
    /// Blocks that were read from files.
    read: AtomicU64,
}

impl Cache {
    /// A cache of this size.
    pub fn new(bytes_max: usize) -> Cache {
        Cache {
            bytes_max,
            state: Mutex::default(),
            read: AtomicU64::new(0),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // A panic under the lock leaves at most a wrong sum.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Bytes of the blocks.
    pub fn bytes(&self) -> usize {
        self.lock().bytes
    }

    /// Number of blocks that were read from files since the start.
    pub fn read(&self) -> u64 {
        self.read.load(Ordering::Relaxed)
    }

    /// The block at this place.
    pub fn get(&self, place: Place) -> Option<Cached> {
        let mut state = self.lock();
        let (block, is_used) = state.blocks.get_mut(&place)?;
        *is_used = true;
        Some(block.clone())
    }

    /// Keeps a block that was read, and drops others if there is no room.
    pub fn insert(&self, place: Place, block: &Cached) {
        self.read.fetch_add(1, Ordering::Relaxed);
        let bytes = block.bytes();
        if bytes > self.bytes_max / 8 {
            return;
        }
        let mut state = self.lock();
        if state.blocks.insert(place, (block.clone(), false)).is_some() {
            return;
        }
        state.bytes += bytes;
        state.queue.push_back(place);
        while state.bytes > self.bytes_max {
            let Some(oldest) = state.queue.pop_front() else {
                return;
            };
            match state.blocks.get_mut(&oldest) {
                Some((_, is_used)) if *is_used => {
                    *is_used = false;
                    state.queue.push_back(oldest);
                }
                Some(_) => {
                    let dropped = state.blocks.remove(&oldest);
                    state.bytes -= dropped.map_or(0, |(block, _)| block.bytes());
                }
                None => {}
            }
        }
    }
}
