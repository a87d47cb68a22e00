//! Refuses a setting that is not read, but resembles one that decides where data is and what is
//! backed up or deleted. The default that would apply instead can lose data.
//!
//! **Absent on purpose**: Zeebe's other storage settings, which only get a warning.

use crate::names::{relaxed, squashed, with_variable};
use crate::source::Origin;
use crate::{ConfigError, Source, ignored};

/// The keys whose near misses are refused.
const GUARDED: [&str; 2] = ["zeebe.broker.data.", "zeebe.broker.index."];
/// Below these, every name that is not read is refused, since Zeebe has none that Skep lacks.
const CLOSED: [&str; 4] = [
    "zeebebrokerindex",
    "zeebebrokerdatabackupretention",
    "camundadatabackupretention",
    "camundadataprimarystoragebackupretention",
];

/// Whether a name asks for a retention below the program's own name, where no key is.
fn is_guessed(id: &str) -> bool {
    id.starts_with("skep") && id.contains("retention")
}

impl Source {
    /// Fails if a setting of data, backups or the index is misspelt.
    pub(crate) fn check_near_misses(&self) -> Result<(), ConfigError> {
        let unknown: Vec<String> = self
            .unknown_keys()
            .iter()
            .map(|key| squashed(key))
            .collect();
        let mut problems = Vec::new();
        for setting in self.settings() {
            let name = &setting.name;
            let is_ignored = match setting.origin {
                _ if is_guessed(&setting.id) => true,
                Origin::Environment => !ignored::of_variable(name, &setting.raw).is_empty(),
                _ => unknown.contains(&setting.id),
            };
            if !is_ignored {
                continue;
            }
            let words: Vec<String> = name.split(['.', '_']).map(relaxed).collect();
            let is_guarded = |key: &&str| GUARDED.iter().any(|prefix| key.starts_with(prefix));
            if let Some(key) = ignored::likely(&words).filter(is_guarded) {
                let key = with_variable(key);
                problems.push(format!(
                    "{name} is not supported; the nearest setting is {key}."
                ));
            } else if is_guessed(&setting.id)
                || CLOSED.iter().any(|prefix| setting.id.starts_with(prefix))
            {
                problems.push(format!(
                    "{name} is not supported; config/application.yaml of the distribution lists all keys."
                ));
            }
        }
        match problems.is_empty() {
            true => Ok(()),
            false => Err(ConfigError::Unprotected(problems)),
        }
    }
}
