//! Merges documents and the environment. Maps are merged by key, and lists are replaced as a whole.

use std::collections::BTreeSet;
use std::path::Path;

use super::Source;
use super::inputs::Inputs;
use crate::documents::Document;
use crate::names::{newer_names, relaxed, squashed};
use crate::properties::Property;

/// The precedence of a value, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// A default in a copy of the distributed file, which is not the user's decision.
    Template,
    File(usize),
    /// Above the environment.
    Override(usize),
}

impl Source {
    /// Combines the inputs with documents in ascending precedence.
    pub(super) fn merge<'a>(
        inputs: &Inputs,
        documents: impl Iterator<Item = &'a Document>,
    ) -> Source {
        let mut source = Source {
            inputs: inputs.clone(),
            environment: inputs.variables.clone(),
            ..Source::default()
        };
        for (position, document) in documents.enumerate() {
            source.apply(document, Rank::File(position));
        }
        for (position, document) in inputs.overrides.iter().enumerate() {
            source.apply(document, Rank::Override(position));
            let ids: BTreeSet<String> = document
                .values
                .keys()
                .map(|key| squashed(list_of(key)))
                .collect();
            source.environment.retain(|name, _| {
                let words = name
                    .split('_')
                    .take_while(|word| word.parse::<u32>().is_err());
                !ids.contains(&squashed(name))
                    && !ids.contains(&squashed(&String::from_iter(words)))
            });
        }
        source
    }

    fn apply(&mut self, document: &Document, rank: Rank) {
        let mut values = Vec::from_iter(&document.values);
        // Otherwise the distributed file would undo everything in `./application.yaml`.
        if document.on_profile.is_none()
            && Path::new(&document.place).ends_with("config/application.yaml")
        {
            let set: BTreeSet<&str> = self.file.keys().map(|key| list_of(key)).collect();
            values.retain(|(key, _)| {
                !document.template.contains(*key) || !set.contains(key.as_str())
            });
        }
        let replaced: BTreeSet<&str> = values.iter().map(|(key, _)| list_of(key)).collect();
        self.file.retain(|key, _| !replaced.contains(list_of(key)));
        for (key, value) in values {
            let rank = match rank {
                Rank::File(_) if document.template.contains(key) => Rank::Template,
                rank => rank,
            };
            self.file.insert(key.clone(), value.clone());
            self.ranks.insert(list_of(key).to_owned(), rank);
        }
    }

    pub(super) fn is_override(&self, key: &str) -> bool {
        matches!(self.ranks.get(key), Some(Rank::Override(_)))
    }

    /// The precedence of a property's value in the documents.
    pub(super) fn rank(&self, property: &Property) -> Option<Rank> {
        names(property)
            .filter_map(|name| self.ranks.get(&name).copied())
            .max()
    }

    /// A property's value in the documents. Within one, a newer name overrides only a default.
    pub(super) fn of_file(&self, property: &Property) -> Option<&String> {
        let rank = self.rank(property)?;
        let names = names(property).filter(|name| self.ranks.get(name) == Some(&rank));
        let values = Vec::from_iter(names.filter_map(|name| self.file.get(&name)));
        let chosen = values
            .iter()
            .find(|value| !["", property.default].contains(&value.trim()));
        chosen.or(values.last()).copied()
    }

    /// Overrides a key in every source. Call it after [`Source::of_program`], which reloads.
    pub fn set(&mut self, key: &str, value: &str) {
        let rank = Rank::Override(self.inputs.overrides.len());
        self.file.insert(relaxed(key), value.to_owned());
        self.ranks.insert(relaxed(key), rank);
    }
}

fn names(property: &Property) -> impl Iterator<Item = String> {
    let newer = newer_names(property.key).map(|name| relaxed(&name));
    [relaxed(property.key)].into_iter().chain(newer)
}

/// The outermost list that a key belongs to, or the key itself.
pub(super) fn list_of(key: &str) -> &str {
    key.split_once('[').map_or(key, |(list, _)| list)
}
