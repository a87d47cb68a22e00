//! Compiles a pattern, and estimates the time and memory for that from its text alone.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, OnceLock};

use super::translate::{Features, PREVIOUS_MATCH, Translation, tables};
use super::tree::{Flags, Groups};
use super::{PatternLimit, Result, meter, parser};
use crate::limits::{
    AUTOMATON_BYTES_MAX, PATTERN_BYTES_MAX, PATTERN_BYTES_PER_STEP, PATTERN_SOURCE_BYTES_MAX,
};

/// All that a compiled pattern depends on.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Key {
    source: Box<str>,
    flags: Flags,
    /// Word boundaries are much cheaper in a text without combining marks.
    text_has_marks: bool,
}

impl Key {
    pub(super) fn new(source: &str, flags: Flags, text: &str) -> Key {
        static MARK: LazyLock<regex::Regex> =
            LazyLock::new(|| regex::Regex::new(r"\p{Mn}").expect("the pattern is valid"));
        let has_boundary = source.contains("\\b") || source.contains("\\B");
        Key {
            source: source.into(),
            flags,
            text_has_marks: has_boundary && !text.is_ascii() && MARK.is_match(text),
        }
    }
}

/// The outcome of compiling, which has a cost even if the pattern is invalid.
#[derive(Clone)]
pub(super) struct Compilation {
    pub(super) pattern: Result<std::sync::Arc<Pattern>>,
    pub(super) bytes: u64,
    pub(super) steps: u64,
}

impl Compilation {
    pub(super) fn new(key: &Key) -> Compilation {
        let mut folded = 0;
        let pattern = Pattern::new(key, &mut folded);
        let of_source = 512 + key.source.len() as u64 * 64;
        let bytes = of_source + pattern.as_ref().map_or(0, |pattern| pattern.bytes);
        Compilation {
            pattern: pattern.map(Into::into),
            bytes,
            steps: bytes / PATTERN_BYTES_PER_STEP + folded / 8,
        }
    }
}

pub(super) struct Pattern {
    pub(super) backtracking: fancy_regex::Regex,
    /// For the library, `\G` is the start of the search. This form of a pattern with `\G` skips
    /// that position, so that a search can start at an empty match without finding it again.
    pub(super) after_empty_match: Option<fancy_regex::Regex>,
    pub(super) automaton: Option<Automaton>,
    pub(super) features: Features,
    pub(super) groups: Groups,
    bytes: u64,
    /// The memory that the libraries may have retained from searches.
    retained_bytes: AtomicU64,
}

impl Pattern {
    fn new(key: &Key, folded: &mut u64) -> Result<Pattern> {
        if key.source.len() > PATTERN_SOURCE_BYTES_MAX {
            return Err(PatternLimit::Size.into());
        }
        let tree = parser::parse(&key.source, key.flags, folded)?;
        let Translation {
            backtracking,
            automaton,
            features,
            ..
        } = Translation::new(&tree, key.text_has_marks);
        let bytes = 2048 + backtracking.len() as u64 * 40 + tables(&backtracking) * 6144;
        let bytes = bytes
            .saturating_add(features.behind_bytes)
            .saturating_mul(1 + u64::from(features.has_previous_match));
        if bytes > PATTERN_BYTES_MAX {
            return Err(PatternLimit::Size.into());
        }
        if features.folds_ascii && features.folds_unicode {
            return Err(
                PatternLimit::Unsupported("back-references with both (?i) and (?iu)").into(),
            );
        }
        let after_empty_match = features
            .has_previous_match
            .then(|| build(&format!("(?!{PREVIOUS_MATCH}){backtracking}"), &features))
            .transpose()?;
        let backtracking = build(&backtracking, &features)?;
        let automaton = automaton.map(|source| Automaton {
            source,
            states: tree.root.unrolled(|_| 1),
            regex: OnceLock::new(),
        });
        // Its search keeps a copy of all groups for each state.
        let fits = |automaton: &Automaton| {
            automaton
                .states
                .saturating_mul(tree.groups.count as u64 + 1)
                <= 32_768
        };
        Ok(Pattern {
            after_empty_match,
            backtracking,
            automaton: automaton.filter(fits),
            features,
            groups: tree.groups,
            bytes,
            retained_bytes: AtomicU64::new(0),
        })
    }

    pub(super) fn retained_bytes(&self) -> u64 {
        self.retained_bytes.load(Ordering::Relaxed)
    }

    /// Records the memory of a search; true if it is a new maximum.
    pub(super) fn retain(&self, bytes: u64) -> bool {
        self.retained_bytes.fetch_max(bytes, Ordering::Relaxed) < bytes
    }
}

fn build(translated: &str, features: &Features) -> Result<fancy_regex::Regex> {
    let fold = if features.folds_unicode {
        meter::fold_unicode
    } else {
        meter::fold_ascii
    };
    fancy_regex::RegexBuilder::new(translated)
        // The meter sets the limit, and relies on the pattern being run as written.
        .backtrack_limit(usize::MAX)
        .optimize(false)
        .backref_fold(Some(fold))
        .delegate_size_limit(PATTERN_BYTES_MAX as usize)
        .delegate_dfa_size_limit(32_768)
        .build()
        .map_err(|_| PatternLimit::Size.into())
}

/// The linear-time form of a pattern, compiled when it is first needed.
pub(super) struct Automaton {
    source: String,
    pub(super) states: u64,
    regex: OnceLock<Option<regex::Regex>>,
}

impl Automaton {
    /// `None` if it is too large.
    pub(super) fn regex(&self) -> Option<&regex::Regex> {
        let build = || {
            regex::RegexBuilder::new(&self.source)
                .size_limit(AUTOMATON_BYTES_MAX)
                .dfa_size_limit(AUTOMATON_BYTES_MAX)
                .build()
                .ok()
        };
        self.regex.get_or_init(build).as_ref()
    }
}
