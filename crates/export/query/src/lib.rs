//! What can be asked about running and finished instances: the entities with their fields, and
//! questions with their answers.
//!
//! Owns the JSON of searches in the REST API: filters, sorting, pages, cursors, and the names and
//! types of all fields. The gateway reads a request into a [`Question`], the index of each
//! partition answers it, and the gateway joins the answers into one page.
//!
//! **Invariants**
//! - Every field is described once, in `entities/`. What can be filtered and sorted, how a value is
//!   answered, and the API's description follow from it.
//! - A condition that cannot be understood is an error, never left out: it would widen the result,
//!   and batch operations cancel and delete what a filter finds.
//! - Fields are identified by their names between nodes, so that nodes of two versions understand
//!   each other.
//!
//! **Absent on purpose**: storage, HTTP, async.

pub mod access;
mod body;
pub mod cause;
mod condition;
mod cursor;
mod entities;
pub mod enums;
mod field;
mod filter;
mod histogram;
mod instant;
pub mod json;
pub mod limits;
mod listing;
mod order;
mod page;
mod pattern;
mod question;
mod request;
mod summary;
mod value;

pub use condition::{Condition, Relation, Test};
pub use entities::*;
pub use field::{Class, Column, Field, Kind, Schema};
pub use histogram::{Histogram, HistogramQuery, Histograms, Measure};
pub use instant::{instant, shown_instant};
pub use listing::ListRequest;
pub use order::{Order, Paging};
pub use page::compare_places;
pub use pattern::Pattern;
pub use question::{Answer, Changes, Count, Found, Group, Item, Question, Reached, Search, Sort};
pub use request::{RequestError, SearchRequest};
pub use summary::{Summarize, Summary};
pub use value::Value;
