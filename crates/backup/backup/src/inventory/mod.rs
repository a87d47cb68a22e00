//! What a backup store contains: listings, the status of backups, and reads of chunks.

pub mod complete;
pub mod fetch;
pub mod lease;
pub mod listing;
pub mod segments;
pub mod status;
