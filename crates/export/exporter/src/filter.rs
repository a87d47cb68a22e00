//! Selects the records that an exporter receives.

use skep_protocol::{Intent, Need, RecordType, ValueType};
use thiserror::Error;

use crate::Exporter;

/// A name that is neither a record type nor a value type.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("'{name}' is not a {what}; there are {known}")]
pub struct UnknownName {
    what: &'static str,
    name: String,
    known: String,
}

/// The selected record types and value types.
#[derive(Debug, Clone)]
pub struct Filter {
    record_types: [bool; 3],
    value_types: [bool; 256],
}

const RECORD_TYPES: [RecordType; 3] = [
    RecordType::Event,
    RecordType::Command,
    RecordType::CommandRejection,
];

/// Ordinary operation writes these, but readers of Zeebe's records do not know them.
const ON_REQUEST: [ValueType; 4] = [
    ValueType::Document,
    ValueType::Identity,
    ValueType::Facts,
    ValueType::AuditEntry,
];

impl Default for Filter {
    fn default() -> Filter {
        let mut value_types = [true; 256];
        for value_type in ON_REQUEST {
            value_types[usize::from(value_type.code())] = false;
        }
        Filter {
            record_types: [true; 3],
            value_types,
        }
    }
}

impl Filter {
    /// For a consumer on this node, which knows all value types.
    pub(crate) fn local() -> Filter {
        Filter {
            record_types: [true; 3],
            value_types: [true; 256],
        }
    }

    /// Selects the types with these names; an empty list selects the default.
    pub fn of_names(
        record_types: &[String],
        value_types: &[String],
    ) -> Result<Filter, UnknownName> {
        let mut filter = Filter::default();
        if !record_types.is_empty() {
            filter.record_types = [false; 3];
        }
        for name in record_types {
            let found = find("record type", name, &RECORD_TYPES, RecordType::name)?;
            filter.record_types[found as usize] = true;
        }
        if !value_types.is_empty() {
            filter.value_types = [false; 256];
        }
        for name in value_types {
            let found = find("value type", name, ValueType::ALL, ValueType::name)?;
            filter.value_types[usize::from(found.code())] = true;
        }
        Ok(filter)
    }

    /// Whether records with this type and intent are selected.
    pub fn wants(&self, record_type: RecordType, intent: Intent) -> bool {
        self.record_types[record_type as usize]
            && self.value_types[usize::from(intent.value_type().code())]
    }
}

/// How much an exporter gets of each record, by intent and record type.
pub(crate) struct Needs(Vec<[Need; RECORD_TYPES.len()]>);

impl Needs {
    pub fn new(filter: &Filter, exporter: &dyn Exporter) -> Needs {
        let of_intent = |intent: &Intent| {
            RECORD_TYPES.map(|record_type| match filter.wants(record_type, *intent) {
                true => exporter.needs(record_type, *intent),
                false => Need::Nothing,
            })
        };
        Needs(Intent::ALL.iter().map(of_intent).collect())
    }

    pub fn of(&self, record_type: RecordType, intent: Intent) -> Need {
        self.0[intent.place()][record_type as usize]
    }
}

fn find<T: Copy>(
    what: &'static str,
    name: &str,
    all: &[T],
    name_of: impl Fn(T) -> &'static str,
) -> Result<T, UnknownName> {
    let found = all
        .iter()
        .find(|one| name_of(**one).eq_ignore_ascii_case(name));
    found.copied().ok_or_else(|| {
        let known: Vec<&str> = all.iter().map(|one| name_of(*one)).collect();
        UnknownName {
            what,
            name: name.to_owned(),
            known: known.join(", "),
        }
    })
}

#[cfg(test)]
mod tests {
    use skep_protocol::{DocumentIntent, JobIntent, TimerIntent};

    use super::*;

    #[test]
    fn filter_selects_named_types_in_any_case_or_everything() {
        let job = |filter: &Filter| filter.wants(RecordType::Event, JobIntent::Created.into());
        let timer =
            |filter: &Filter| filter.wants(RecordType::Command, TimerIntent::Trigger.into());
        let names = |names: &[&str]| {
            names
                .iter()
                .map(|name| (*name).to_owned())
                .collect::<Vec<_>>()
        };
        let filter = Filter::of_names(&[], &names(&["job"])).unwrap();
        assert!(job(&filter) && !timer(&filter));
        let filter = Filter::of_names(&names(&["COMMAND"]), &[]).unwrap();
        assert!(!job(&filter) && timer(&filter));
        assert!(job(&Filter::default()) && timer(&Filter::default()));
    }

    #[test]
    fn documents_are_exported_only_by_name() {
        let wants = |names: &[String]| {
            let filter = Filter::of_names(&[], names).unwrap();
            filter.wants(RecordType::Event, DocumentIntent::Created.into())
        };
        assert!(!wants(&[]) && wants(&["DOCUMENT".to_owned()]));
    }

    #[test]
    fn unknown_type_is_refused_with_the_valid_names() {
        let error = Filter::of_names(&["EVENTS".to_owned()], &[]).unwrap_err();
        assert_eq!(
            error.to_string(),
            "'EVENTS' is not a record type; there are EVENT, COMMAND, COMMAND_REJECTION"
        );
        let error = Filter::of_names(&[], &["WORK".to_owned()]).unwrap_err();
        assert!(
            error.to_string().contains("PROCESS_INSTANCE, INCIDENT"),
            "{error}"
        );
    }
}
