//! What the nouns `processes`, `decisions` and `forms` have in common.

pub mod delete;
pub mod list;
