//! The feature level that each command requires.

use crate::{
    CheckpointIntent, Command, Feature, FeatureLevel, IdentityIntent, Intent, JobIntent,
    MessageSubscriptionIntent, ProcessInstanceIntent, RecordValue, ValueType,
};

impl Command {
    /// The lowest feature level at which every broker understands this client command.
    pub fn required_level(&self) -> FeatureLevel {
        // Earlier releases ignore the tenant, and cannot decode the rejection FORBIDDEN.
        let of_header = match self.tenant.is_default() && self.rights.is_none() {
            true => FeatureLevel::V1,
            false => FeatureLevel::V3,
        };
        let of_type = level_of_value_type(self.intent.value_type());
        of_type
            .max(of_header)
            .max(level_of_intent(self.intent))
            .max(level_of_fields(&self.value))
    }
}

/// The match is exhaustive, so that a new value type cannot be forgotten.
#[rustfmt::skip]
const fn level_of_value_type(value_type: ValueType) -> FeatureLevel {
    use ValueType as V;
    match value_type {
        V::Job | V::Deployment | V::ProcessInstance | V::Incident | V::Message
        | V::MessageSubscription | V::ProcessMessageSubscription | V::JobBatch | V::Timer
        | V::MessageStartEventSubscription | V::Variable | V::VariableDocument
        | V::ProcessInstanceCreation | V::Error | V::ProcessInstanceResult | V::Process
        | V::ProcessEvent | V::Decision | V::DecisionRequirements | V::DecisionEvaluation
        | V::ProcessInstanceModification | V::Escalation | V::SignalSubscription | V::Signal
        | V::ResourceDeletion | V::CommandDistribution | V::ProcessInstanceBatch | V::MessageBatch
        | V::Form | V::UserTask | V::ProcessInstanceMigration | V::CompensationSubscription
        | V::Checkpoint => FeatureLevel::V1,
        V::BatchOperationCreation | V::BatchOperationExecution | V::BatchOperationChunk
        | V::BatchOperationLifecycleManagement | V::BatchOperationPartitionLifecycle
        | V::HistoryDeletion | V::Clock | V::RuntimeInstruction | V::MessageCorrelation
        | V::AdHocSubProcessInstruction | V::AsyncRequest | V::ClusterVariable
        | V::ConditionalSubscription | V::ConditionalEvaluation | V::GlobalListenerBatch
        | V::Expression | V::GlobalListener | V::MessageStartProcessInstanceRequest
        | V::MessageStartCorrelationKeyLockRelease | V::ProcessInstanceBusinessId
        | V::SecretReference | V::BufferedCommand | V::Resource => FeatureLevel::V2,
        V::Identity | V::User | V::Group | V::Role | V::Tenant | V::MappingRule | V::Authorization
        | V::Document | V::Purge | V::AgentInstance | V::AgentHistory => FeatureLevel::V3,
        V::TimerUpdate | V::RetryBackoff => Feature::WaitManagement.level(),
        V::AgentDefinition => Feature::FullerRecords.level(),
        V::Settings => Feature::RecordedSettings.level(),
        V::Scale => Feature::ClusterScaling.level(),
    }
}

/// Intents that are newer than their value type.
const fn level_of_intent(intent: Intent) -> FeatureLevel {
    match intent {
        Intent::Identity(IdentityIntent::ChangePassword) => Feature::OwnPasswordChange.level(),
        Intent::Identity(IdentityIntent::Protect) => Feature::RecordedProtection.level(),
        Intent::MessageSubscription(MessageSubscriptionIntent::Dequeue) => FeatureLevel::V4,
        Intent::Checkpoint(CheckpointIntent::ClearState) => FeatureLevel::V3,
        Intent::Job(JobIntent::Update)
        | Intent::ProcessInstance(ProcessInstanceIntent::Suspend | ProcessInstanceIntent::Resume) => {
            FeatureLevel::V2
        }
        _ => FeatureLevel::V1,
    }
}

/// Fields that an earlier release would silently ignore, highest level first.
fn level_of_fields(value: &RecordValue) -> FeatureLevel {
    match value {
        RecordValue::ResourceDeletion(deletion) if deletion.resource_id.is_some() => {
            Feature::FullerRecords.level()
        }
        RecordValue::HistoryDeletion(deletion) if deletion.dependents.is_some() => {
            Feature::CascadingDeletion.level()
        }
        RecordValue::JobBatch(batch) if !batch.held.is_empty() => FeatureLevel::V4,
        RecordValue::Message(message) if message.is_consumed => FeatureLevel::V4,
        _ if has_trace_parent(value) => Feature::Traces.level(),
        RecordValue::Job(job) if job.skips_back_off() => Feature::WaitManagement.level(),
        RecordValue::BatchOperationCreation(creation)
            if creation.timer_update.is_some()
                || creation.job_changes.iter().any(|job| job.skips_back_off()) =>
        {
            Feature::WaitManagement.level()
        }
        RecordValue::Checkpoint(checkpoint) if checkpoint.base > 0 => Feature::BaseBackups.level(),
        RecordValue::Checkpoint(checkpoint) if checkpoint.generation > 0 => FeatureLevel::V3,
        RecordValue::BatchOperationCreation(creation)
            if !creation.tenant_ids.is_empty() || !creation.permitted_ids.is_empty() =>
        {
            FeatureLevel::V3
        }
        _ if has_fields_of_zeebe_8_10(value) => FeatureLevel::V2,
        _ => FeatureLevel::V1,
    }
}

fn has_trace_parent(value: &RecordValue) -> bool {
    match value {
        RecordValue::ProcessInstanceCreation(creation) => creation.trace_parent.is_some(),
        RecordValue::Message(message) => message.trace_parent.is_some(),
        RecordValue::MessageCorrelation(message) => message.trace_parent.is_some(),
        _ => false,
    }
}

fn has_fields_of_zeebe_8_10(value: &RecordValue) -> bool {
    match value {
        RecordValue::Job(job) => {
            !job.lease_token.is_empty() || !job.business_id.is_empty() || job.result.is_some()
        }
        RecordValue::JobBatch(batch) => batch.with_lease,
        RecordValue::Message(message) => !message.business_id.is_empty(),
        RecordValue::ProcessInstanceCreation(creation) => {
            !creation.tags.is_empty()
                || !creation.terminate_after.is_empty()
                || !creation.business_id.is_empty()
                || !creation.version_tag.is_empty()
                || !creation.past.is_empty()
        }
        RecordValue::ProcessInstanceModification(modification) => {
            !modification.terminate_element_ids.is_empty()
                || !modification.move_instructions.is_empty()
        }
        RecordValue::ResourceDeletion(deletion) => {
            !deletion.instance_history.is_empty() || !deletion.decision_history.is_empty()
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Without an arm in [`level_of_intent`], a new command has the level of its value type.
    #[test]
    fn unreleased_commands_require_the_open_level() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/feature-levels.txt"
        );
        let golden = std::fs::read_to_string(path).expect("the file is in the repository");
        for intent in Intent::ALL.iter().filter(|intent| !intent.is_event()) {
            let item = format!(" intent {}.{} ", intent.value_type().name(), intent.name());
            let listed = golden
                .lines()
                .find_map(|line| line.split_once(&item)?.0.parse().ok());
            let listed = FeatureLevel(listed.expect("tidy checks that it is listed"));
            let required = level_of_intent(*intent).max(level_of_value_type(intent.value_type()));
            let released = FeatureLevel::RELEASED;
            assert_eq!(required.max(released), listed.max(released), "{item}");
        }
    }
}
