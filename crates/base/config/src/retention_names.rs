//! Recognises the names of Camunda's settings that decide when history is deleted.

use crate::names::squashed;

/// The parts of Camunda that store history, as squashed names.
const ROOTS: [&str; 5] = [
    "camundadatasecondarystorage",
    "camundadataretention",
    "camundadatabase",
    "camundaoperate",
    "camundatasklist",
];
/// A name below one of those with one of these words is about deletion.
const DELETING: [&str; 6] = [
    "retent",
    "minimumage",
    "minage",
    "historyttl",
    "archiverilm",
    "historycleanup",
];
/// But these decide nothing about the history of process instances.
const HARMLESS: [&str; 6] = [
    "policyname",
    "managepolicy",
    "usagemetrics",
    "jobinterval",
    "cleanupinterval",
    "cleanupbatchsize",
];

/// Whether a name outside the exporters is one of Camunda's settings of retention.
pub(crate) fn is_of_camundas_retention(name: &str) -> bool {
    let id = squashed(name);
    is_about_deletion(&id) && ROOTS.iter().any(|root| id.starts_with(root))
}

pub(crate) fn is_about_deletion(id: &str) -> bool {
    let has_any = |words: &[&str]| words.iter().any(|word| id.contains(word));
    has_any(&DELETING) && !has_any(&HARMLESS)
}
