//! Named types: the item definitions of a model.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::names::SpacedNames;
use crate::ast::Kind;
use crate::lexer::Token;

/// Named types, which expressions may use after `instance of` and for parameters.
#[derive(Clone, Default, Debug)]
pub struct Types {
    kinds: BTreeMap<Arc<str>, Kind>,
    spaced: SpacedNames,
}

impl Types {
    /// No types.
    pub const fn new() -> Types {
        Types {
            kinds: BTreeMap::new(),
            spaced: SpacedNames::new(),
        }
    }

    /// Adds a type, unless one with this name exists. The caller limits the number of types, as
    /// each one is tried wherever a type is parsed.
    pub fn add(&mut self, name: &str, kind: Kind) {
        if self.kinds.contains_key(name) {
            return;
        }
        self.spaced.add(name);
        self.kinds.insert(name.into(), kind);
    }

    /// The type with this name.
    pub fn get(&self, name: &str) -> Option<&Kind> {
        self.kinds.get(name)
    }

    /// The longest multi-word name at a token, and its end; also the number of names that were
    /// tried.
    pub(super) fn spaced_at(
        &self,
        source: &str,
        token: Token,
    ) -> (Option<(Arc<str>, usize)>, usize) {
        self.spaced.longest_at(source, token)
    }
}
