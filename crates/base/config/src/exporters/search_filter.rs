//! The arguments that select the records for OpenSearch and Elasticsearch.

use skep_protocol::{RecordType, ValueType};

use super::Arguments;
use crate::ConfigError;

/// Value types that are exported only on request.
const OFF_BY_DEFAULT: &[ValueType] = &[
    ValueType::AsyncRequest,
    ValueType::AuditEntry,
    ValueType::BatchOperationChunk,
    ValueType::BatchOperationCreation,
    ValueType::BatchOperationExecution,
    ValueType::BatchOperationLifecycleManagement,
    ValueType::BatchOperationPartitionLifecycle,
    ValueType::Checkpoint,
    ValueType::Document,
    ValueType::Facts,
    ValueType::Job,
    ValueType::JobBatch,
    ValueType::JobPause,
    ValueType::MessageBatch,
    ValueType::ProcessEvent,
    ValueType::ProcessInstanceBatch,
    ValueType::ProcessInstanceResult,
    ValueType::ProcessInstanceRewind,
    ValueType::Purge,
    ValueType::RetryBackoff,
    ValueType::Scale,
    ValueType::Settings,
    ValueType::TimerUpdate,
];

/// Value types that Optimize reads.
const OF_OPTIMIZE: &[ValueType] = &[
    ValueType::AgentInstance,
    ValueType::Incident,
    ValueType::Process,
    ValueType::ProcessInstance,
    ValueType::UserTask,
    ValueType::Variable,
];

/// Zeebe's switches for records that Skep does not write.
const WITHOUT_RECORDS: &[&str] = &[
    "adHocSubProcessActivityActivation",
    "asyncRequestMetadata",
    "batchOperationInitialization",
    "deploymentDistribution",
    "jobMetricsBatch",
    "multiInstance",
    "usageMetric",
];

const JSON_TYPES: [&str; 6] = ["string", "number", "boolean", "object", "null", "unknown"];

/// The records to export.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchFilter {
    /// The selected record types.
    pub record_types: Vec<RecordType>,
    /// The selected value types.
    pub value_types: Vec<ValueType>,
    /// Whether only the intents and elements that Optimize reads are exported.
    pub is_for_optimize: bool,
    /// Rules for process ids.
    pub processes: NameRules,
    /// Rules for all variables.
    pub variables: VariableRules,
    /// Further rules for the variables of a process instance's own scope.
    pub root_variables: VariableRules,
    /// Further rules for other variables; `None` if these are not exported.
    pub local_variables: Option<VariableRules>,
}

/// Rules for variables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VariableRules {
    /// For their names.
    pub names: NameRules,
    /// For the JSON types of their values, in lower case.
    pub types: NameRules,
}

/// Included and excluded names: each as whole names, prefixes and suffixes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NameRules {
    included: [Vec<String>; 3],
    excluded: [Vec<String>; 3],
}

impl NameRules {
    fn exact(included: Vec<String>, excluded: Vec<String>) -> NameRules {
        NameRules {
            included: [included, vec![], vec![]],
            excluded: [excluded, vec![], vec![]],
        }
    }

    /// Whether there is no rule.
    pub fn is_empty(&self) -> bool {
        self.included
            .iter()
            .chain(&self.excluded)
            .all(Vec::is_empty)
    }

    /// Whether a name passes. Exclusion wins.
    pub fn accepts(&self, name: &str) -> bool {
        let matches = |[names, prefixes, suffixes]: &[Vec<String>; 3]| {
            names.iter().any(|one| name == one)
                || prefixes.iter().any(|one| name.starts_with(one))
                || suffixes.iter().any(|one| name.ends_with(one))
        };
        (self.included.iter().all(Vec::is_empty) || matches(&self.included))
            && !matches(&self.excluded)
    }
}

impl SearchFilter {
    /// Value types that are never exported.
    pub const IDENTITY: &[ValueType] = &[
        ValueType::Authorization,
        ValueType::Group,
        ValueType::Identity,
        ValueType::MappingRule,
        ValueType::Role,
        ValueType::Tenant,
        ValueType::User,
    ];

    pub(super) fn read(args: &Arguments<'_>) -> Result<SearchFilter, ConfigError> {
        let mut record_types = Vec::new();
        for (name, one) in [
            ("index.event", RecordType::Event),
            ("index.command", RecordType::Command),
            ("index.rejection", RecordType::CommandRejection),
        ] {
            if args.boolean(name)?.unwrap_or(one == RecordType::Event) {
                record_types.push(one);
            }
        }
        let optimize = args.boolean("index.optimizeModeEnabled")?;
        let local = variable_rules(args, "localVariable")?;
        let has_local = args
            .boolean("index.exportLocalVariablesEnabled")?
            .unwrap_or(true);
        Ok(SearchFilter {
            record_types,
            value_types: value_types(args, optimize)?,
            is_for_optimize: optimize.unwrap_or(true),
            processes: NameRules::exact(
                args.list("index.bpmnProcessIdInclusion"),
                args.list("index.bpmnProcessIdExclusion"),
            ),
            variables: variable_rules(args, "variable")?,
            root_variables: variable_rules(args, "rootVariable")?,
            local_variables: has_local.then_some(local),
        })
    }
}

fn value_types(
    args: &Arguments<'_>,
    optimize: Option<bool>,
) -> Result<Vec<ValueType>, ConfigError> {
    for name in WITHOUT_RECORDS {
        args.boolean(&format!("index.{name}"))?;
    }
    // Zeebe's sample configuration has this name.
    args.ignore(
        "index.messageStartSubscription",
        "the argument is index.messageStartEventSubscription",
    );
    let includes_all = args.boolean("includeEnabledRecords")?.unwrap_or(false);
    let (mut selected, mut overridden) = (Vec::new(), Vec::new());
    for one in ValueType::ALL {
        let name = format!("index.{}", one.name().to_lowercase().replace('_', "-"));
        let wish = args.boolean(&name)?;
        let is_included = includes_all || matches!(one, ValueType::Deployment | ValueType::Job);
        if SearchFilter::IDENTITY.contains(one) {
            if wish == Some(true) {
                args.notice(format!(
                    "{} is ignored: identity records are never exported",
                    args.key(&name)
                ));
            }
        } else if OF_OPTIMIZE.contains(one) || (optimize == Some(false) && is_included) {
            selected.extend(
                wish.unwrap_or(!OFF_BY_DEFAULT.contains(one))
                    .then_some(*one),
            );
        } else if wish == Some(true) {
            overridden.push(name);
        }
    }
    if optimize.is_none() || !overridden.is_empty() {
        let despite = if overridden.is_empty() {
            ""
        } else {
            ", despite "
        };
        args.notice(format!(
            "as in Zeebe 8.10, only records for Optimize are exported{despite}{}. For all enabled records, set {} to true and index.optimizeModeEnabled to false",
            overridden.join(", "),
            args.key("includeEnabledRecords")
        ));
    }
    Ok(selected)
}

fn variable_rules(args: &Arguments<'_>, scope: &str) -> Result<VariableRules, ConfigError> {
    let names = |rule: &str| {
        ["Exact", "StartWith", "EndWith"]
            .map(|how| args.list(&format!("index.{scope}Name{rule}{how}")))
    };
    let types = |rule: &str| {
        let name = format!("index.{scope}ValueType{rule}");
        let types = Vec::from_iter(args.list(&name).iter().map(|one| one.to_lowercase()));
        match types.iter().all(|one| JSON_TYPES.contains(&one.as_str())) {
            true => Ok(types),
            false => Err(args.wrong(&name, "some of String, Number, Boolean, Object and Null")),
        }
    };
    Ok(VariableRules {
        names: NameRules {
            included: names("Inclusion"),
            excluded: names("Exclusion"),
        },
        types: NameRules::exact(types("Inclusion")?, types("Exclusion")?),
    })
}
