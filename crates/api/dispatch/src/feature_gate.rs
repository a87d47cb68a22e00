//! Refuses what the cluster's feature level does not allow. The implementation of
//! [`Brokers`](crate::Brokers) checks every command and dry run before it sends it. A handler checks
//! only what needs no such command.

use skep_protocol::{Command, Feature, FeatureLevel};

use crate::brokers::BrokerError;

/// Checks that a cluster at level `current` has a feature. `what` begins the error's text.
pub fn check(current: FeatureLevel, feature: Feature, what: &str) -> Result<(), BrokerError> {
    match current.supports(feature) {
        true => Ok(()),
        false => Err(BrokerError::FeatureLevel {
            feature: what.to_owned(),
            required: feature.level(),
            current,
        }),
    }
}

/// Checks that every broker of a cluster at level `current` understands a command.
pub fn check_command(current: FeatureLevel, command: &Command) -> Result<(), BrokerError> {
    let Some(feature) = command
        .required_feature()
        .filter(|it| !current.supports(*it))
    else {
        return Ok(());
    };
    let (value_type, intent) = (command.intent.value_type().name(), command.intent.name());
    check(
        current,
        feature,
        &format!("This {value_type} {intent} command"),
    )
}

#[cfg(test)]
mod tests {
    use skep_protocol::{CheckpointIntent, Key, values};

    use super::*;

    #[test]
    fn only_unreleased_commands_wait_for_the_level() {
        let checkpoint = |base| {
            let value = values::Checkpoint {
                base,
                ..Default::default()
            };
            Command::new(Key::NONE, CheckpointIntent::Create, value)
        };
        assert!(check_command(FeatureLevel::RELEASED, &checkpoint(0)).is_ok());
        assert!(check_command(FeatureLevel::LATEST, &checkpoint(1)).is_ok());
        let refusal = check_command(FeatureLevel::RELEASED, &checkpoint(1));
        let message = refusal.expect_err("it is a base backup").to_string();
        assert!(message.contains("requires feature level 6"), "{message}");
    }
}
