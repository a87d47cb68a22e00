//! The result of everything that reads the state.

use skep_state::StateError;

/// An error means that the disk has failed.
pub(crate) type Result<T> = std::result::Result<T, StateError>;
