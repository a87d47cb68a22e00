//! Applies the configured filters to records.

use std::borrow::Cow;

use crate::ArgumentError;
use serde::Deserialize;
use skep_config::WebhookConfig;
use skep_exporter::Filter;
use skep_protocol::{Intent, RecordType};

pub(crate) struct Selection {
    types: Filter,
    /// By the place of the intent.
    intents: Vec<bool>,
    processes: Vec<String>,
}

impl Selection {
    pub fn new(config: &WebhookConfig) -> Result<Selection, ArgumentError> {
        let types = Filter::of_names(&config.record_types, &config.value_types);
        let types = types.map_err(|error| ArgumentError {
            argument: "recordTypes or valueTypes",
            reason: error.to_string(),
        })?;
        let can_occur = |intent: &&Intent| match intent.is_event() {
            true => types.wants(RecordType::Event, **intent),
            false => [RecordType::Command, RecordType::CommandRejection]
                .iter()
                .any(|record_type| types.wants(*record_type, **intent)),
        };
        let mut intents = vec![config.intents.is_empty(); Intent::ALL.len()];
        for name in &config.intents {
            let possible = Intent::ALL.iter().filter(can_occur);
            let named = Vec::from_iter(possible.filter(|intent| is_named(**intent, name)));
            if named.is_empty() {
                return Err(ArgumentError {
                    argument: "intents",
                    reason: format!(
                        "'{name}' is no intent of the selected recordTypes and valueTypes. Use names such as CREATED or INCIDENT.CREATED"
                    ),
                });
            }
            named.iter().for_each(|one| intents[one.place()] = true);
        }
        Ok(Selection {
            types,
            intents,
            processes: config.process_ids.clone(),
        })
    }

    pub fn wants(&self, record_type: RecordType, intent: Intent) -> bool {
        self.types.wants(record_type, intent) && self.intents[intent.place()]
    }

    /// Reading the id from the JSON covers every value type that has one.
    pub fn wants_process(&self, json: &[u8]) -> bool {
        #[derive(Deserialize)]
        struct Record<'a> {
            #[serde(borrow)]
            value: Value<'a>,
        }
        #[derive(Deserialize)]
        struct Value<'a> {
            #[serde(borrow, default, rename = "bpmnProcessId")]
            process: Cow<'a, str>,
        }
        if self.processes.is_empty() {
            return true;
        }
        // A record that cannot be parsed is sent rather than lost.
        let record = serde_json::from_slice::<Record<'_>>(json).ok();
        record.is_none_or(|record| self.processes.iter().any(|id| *id == record.value.process))
    }
}

fn is_named(intent: Intent, name: &str) -> bool {
    let value_type = intent.value_type().name();
    let (wanted_type, wanted) = name.split_once('.').unwrap_or((value_type, name));
    value_type.eq_ignore_ascii_case(wanted_type) && intent.name().eq_ignore_ascii_case(wanted)
}
