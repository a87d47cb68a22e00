//! Verification, repair, copies, retention and garbage collection.

pub mod collect;
pub mod condemn;
pub mod copy;
pub mod damage;
pub mod delete;
pub mod read_back;
pub mod repair;
pub mod reserved;
pub mod retention;
pub mod verify;
