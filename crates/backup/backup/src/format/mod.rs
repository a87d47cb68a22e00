//! The objects of a backup store: their paths and encodings.

pub mod document;
pub mod layout;
pub mod manifest;
pub mod marker;
pub mod rehearsal;
pub mod scheduled;
pub mod store_owner;
pub mod verification;
