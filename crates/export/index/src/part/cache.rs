//! Decoded blocks, up to a number of bytes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use antidote::Mutex;
use rustc_hash::FxHashMap;

use super::pages::Entries;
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
    /// Where some blocks of texts are.
    Page(Arc<Entries>),
}

impl Cached {
    fn bytes(&self) -> usize {
        match self {
            Cached::Numbers(numbers) => numbers.bytes(),
            Cached::Texts(texts) => texts.bytes(),
            Cached::Bytes(bytes) => bytes.len(),
            Cached::Tallies(tallies) => tallies.bytes(),
            Cached::Page(entries) => entries.bytes(),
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
    /// Pages have their own space, since each read of a text needs one, and a scan would evict them.
    pages: Mutex<State>,
    /// Blocks that were read from files.
    read: AtomicU64,
}

/// Pages get an eighth as much as blocks, and at least this.
const PAGES_BYTES_MIN: usize = 256 << 10;

impl State {
    fn get(&mut self, place: Place) -> Option<Cached> {
        let (block, is_used) = self.blocks.get_mut(&place)?;
        *is_used = true;
        Some(block.clone())
    }
}

impl Cache {
    /// A cache of this size.
    pub fn new(bytes_max: usize) -> Cache {
        Cache {
            bytes_max,
            state: Mutex::default(),
            pages: Mutex::default(),
            read: AtomicU64::new(0),
        }
    }

    /// Bytes of the blocks.
    pub fn bytes(&self) -> usize {
        self.state.lock().bytes + self.pages.lock().bytes
    }

    /// Number of blocks that were read from files since the start, without pages of directories.
    pub fn read(&self) -> u64 {
        self.read.load(Ordering::Relaxed)
    }

    /// The block at this place.
    pub fn get(&self, place: Place) -> Option<Cached> {
        self.state.lock().get(place)
    }

    /// The page at this place.
    pub fn page(&self, place: Place) -> Option<Cached> {
        self.pages.lock().get(place)
    }

    /// Keeps a block that was read, and drops others if there is no room.
    pub fn insert(&self, place: Place, block: &Cached) {
        let bytes = block.bytes();
        let (state, bytes_max) = match block {
            Cached::Page(_) => (&self.pages, PAGES_BYTES_MIN.max(self.bytes_max / 8)),
            _ => {
                self.read.fetch_add(1, Ordering::Relaxed);
                (&self.state, self.bytes_max)
            }
        };
        if bytes > bytes_max / 8 {
            return;
        }
        let mut state = state.lock();
        if state.blocks.insert(place, (block.clone(), false)).is_some() {
            return;
        }
        state.bytes += bytes;
        state.queue.push_back(place);
        while state.bytes > bytes_max {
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
