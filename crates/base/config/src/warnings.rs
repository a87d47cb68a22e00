//! Collects the warnings that a node logs at its start.

use crate::{Source, exporters};

impl Source {
    /// Warnings for the operator about ignored or doubtful settings, each with a suggestion.
    pub fn warnings(&self) -> Vec<String> {
        [
            self.unread_warnings(),
            exporters::notices(self),
            crate::message_size::notices(self),
        ]
        .concat()
    }
}
