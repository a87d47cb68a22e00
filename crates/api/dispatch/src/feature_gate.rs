//! Refuses what the cluster's feature level does not allow. The implementation of
//! [`Brokers`](crate::Brokers) checks every command before it sends it; handlers check nothing.

use skep_protocol::{Command, Feature, FeatureLevel, RecordValue};

use crate::brokers::BrokerError;

/// Checks that every broker of a cluster at level `current` understands a command.
pub fn check_command(current: FeatureLevel, command: &Command) -> Result<(), BrokerError> {
    require(current, command.required_level(), || {
        let intent = command.intent;
        format!(
            "This {} {} command",
            intent.value_type().name(),
            intent.name()
        )
    })?;
    if let RecordValue::Deployment(deployment) = &command.value
        && !current.supports(Feature::ExtendedModelSyntax)
    {
        for resource in &deployment.resources {
            let name = &resource.resource_name;
            let content = &resource.resource;
            for (required, newer) in [
                (
                    Feature::ExtendedModelSyntax.level(),
                    skep_bpmn::newer_than_third_release(content),
                ),
                (
                    Feature::LenientModels.level(),
                    skep_bpmn::newer_than_second_release(content),
                ),
                (
                    Feature::Zeebe810Models.level(),
                    skep_bpmn::newer_than_release(name, content),
                ),
            ] {
                if let Some(newer) = newer {
                    require(current, required, || {
                        format!("Resource '{name}', which has {newer},")
                    })?;
                }
            }
        }
    }
    Ok(())
}

/// The same for a dry run of the command.
pub fn check_dry_run(current: FeatureLevel, command: &Command) -> Result<(), BrokerError> {
    require(current, Feature::DryRuns.level(), || "A dry run".to_owned())?;
    check_command(current, command)
}

/// Refuses a feature below the level that it requires. `feature` is the subject of the message.
pub fn require(
    current: FeatureLevel,
    required: FeatureLevel,
    feature: impl FnOnce() -> String,
) -> Result<(), BrokerError> {
    if current >= required {
        return Ok(());
    }
    Err(BrokerError::FeatureLevel {
        feature: feature(),
        required,
        current,
    })
}
