//! Backups as their callers see them, in one program, so that it is linked once.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod ancestry;
mod backup;
mod collector;
mod collector_model;
mod copy;
mod coverage;
mod golden;
mod growth;
mod history;
mod index;
mod journal;
mod journal_upkeep;
mod local;
mod long_uploads;
mod look;
mod lost_objects;
mod patches;
mod plan;
mod read_back;
mod status;
mod support;
