//! The facts that a restore leaves to its broker: `docs/internals/formats/identity-recovery.md`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skep_backup::document::Format;

use crate::IdentityFile;

/// Facts from before a restore. The broker deletes the file when its partitions have merged them.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeptFacts {
    /// By partition: the values of FACTS commands, as Base64.
    pub partitions: BTreeMap<u32, Vec<String>>,
}

impl IdentityFile for KeptFacts {
    const NAME: &str = "kept-facts.json";
    const FORMAT: Format = Format {
        name: "skep-kept-facts",
        version: 1,
    };
}
