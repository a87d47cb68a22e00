//! Uploads a partition's state and index.

pub mod activity;
pub mod agreement;
pub mod base;
pub mod compare;
pub mod dirty;
pub mod index;
pub mod index_files;
pub mod index_upload;
pub mod keys;
pub mod notes;
pub mod pace;
pub mod partition;
pub mod piecewise;
pub mod plan;
pub mod presence;
pub mod store_chunk;
