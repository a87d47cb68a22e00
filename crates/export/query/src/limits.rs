//! Limits of questions and answers, each with its reason.

/// Rows of a page if the request does not say.
pub const PAGE_ROWS: u64 = 100;

/// Most rows of a page. Clients read on with the cursor.
pub const PAGE_ROWS_MAX: u64 = 10_000;

/// Most rows to skip. Each partition has to find all of them for every page, which a cursor spares.
pub const SKIPPED_ROWS_MAX: u64 = 10_000;

/// Bytes of rows and places in one answer of a partition, apart from the first row, which may be
/// larger: a message between nodes can hold both.
pub const ANSWER_BYTES_MAX: usize = 4 << 20;

/// Tests in one filter, values of lists not counted: each costs time for each row.
pub const TESTS_MAX: usize = 1_000;

/// Characters of a pattern: the time for matching grows with the length of pattern and text.
pub const PATTERN_CHARACTERS_MAX: usize = 1_000;

/// Characters of a variable's value in the list of a search, unless the whole values are asked for.
pub const SHOWN_VALUE_CHARACTERS_MAX: usize = 8_191;

/// Names that a summary lists of each field: more than anybody reads.
pub const NAMES_MAX: usize = 100;

/// Names in the path of a variable's field: the operands are copied for each of them.
pub const PATH_SEGMENTS_MAX: usize = 16;

/// Objects and lists that a path descends through: each level parses its content again.
pub const PATH_DEPTH_MAX: usize = 128;
