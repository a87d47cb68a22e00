//! The feature that a command needs beyond those of the previous release.

use crate::{Command, Feature, Intent, RecordValue, ValueType};

impl Command {
    /// The feature without which a broker of the previous release would misread this client
    /// command.
    pub fn required_feature(&self) -> Option<Feature> {
        match &self.value {
            RecordValue::Checkpoint(checkpoint) if checkpoint.base > 0 => {
                Some(Feature::BaseBackups)
            }
            RecordValue::BatchOperationCreation(it) if it.rewind.is_some() => {
                Some(Feature::Rewinds)
            }
            RecordValue::BatchOperationExecution(_) => Some(Feature::Rewinds),
            RecordValue::ResourceDeletion(it) if it.is_undo => Some(Feature::Rollbacks),
            RecordValue::ProcessInstanceMigration(it) if it.renews => Some(Feature::Rollbacks),
            RecordValue::BatchOperationCreation(it) if it.renews => Some(Feature::Rollbacks),
            _ => feature_of_intent(self.intent),
        }
    }
}

const fn feature_of_intent(intent: Intent) -> Option<Feature> {
    match intent.value_type() {
        ValueType::Settings => Some(Feature::RecordedSettings),
        ValueType::Facts => Some(Feature::Facts),
        ValueType::JobPause => Some(Feature::Pauses),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FeatureLevel;

    /// A new command needs an arm in [`feature_of_intent`], and a released one must not have any.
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
            let unreleased = (listed > FeatureLevel::RELEASED).then_some(listed);
            let required = feature_of_intent(*intent).map(Feature::level);
            assert_eq!(required, unreleased, "{item}");
        }
    }
}
