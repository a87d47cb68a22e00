//! Evaluated decisions.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Text};
use crate::enums::{DECISION_DEFINITION_TYPE, DECISION_INSTANCE_STATE};
use crate::field::Field;

entity! {
    /// Fields of an evaluated decision. `evaluatedInputs` and `matchedRules` are JSON arrays, which
    /// only the answer about a single one contains.
    DecisionInstanceColumn, DECISION_INSTANCE = DecisionInstance "decision-instances" {
        Row = Field::key("row").hidden(),
        Id = Field::text("decisionEvaluationInstanceKey").by(Key).sorted(),
        EvaluationKey = Field::key("decisionEvaluationKey").by(Key).sorted(),
        State = Field::choice("state", DECISION_INSTANCE_STATE).by(Choice).sorted(),
        EvaluationDate = Field::instant("evaluationDate").by(Ordered).sorted(),
        EvaluationFailure = Field::text("evaluationFailure").or_null().by(Text).sorted(),
        DecisionKey = Field::key("decisionDefinitionKey").by(Key).sorted(),
        DecisionId = Field::text("decisionDefinitionId").by(Text).sorted(),
        DecisionName = Field::text("decisionDefinitionName").by(Text).sorted(),
        DecisionVersion = Field::number("decisionDefinitionVersion").by(Ordered).sorted(),
        DecisionType = Field::choice("decisionDefinitionType", DECISION_DEFINITION_TYPE).by(Choice).sorted(),
        RootDecisionKey = Field::key("rootDecisionDefinitionKey").by(Key).sorted(),
        RequirementsKey = Field::key("decisionRequirementsKey").by(Key).hidden(),
        Result = Field::text("result").by(Text),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
        EvaluatedInputs = Field::texts("evaluatedInputs").hidden(),
        MatchedRules = Field::texts("matchedRules").hidden(),
        Stamp = Field::STAMP,
    }
}

#[cfg(test)]
mod tests {
    use crate::{Entity, Value};

    #[test]
    fn a_decision_without_a_process_is_read_by_java() {
        let mut json = String::new();
        let schema = Entity::DecisionInstance.schema();
        schema.put_json(&mut json, |_| Value::Null);
        for field in [
            "processDefinitionKey",
            "processInstanceKey",
            "elementInstanceKey",
        ] {
            assert!(json.contains(&format!("\"{field}\":\"-1\"")), "{json}");
        }
        assert!(json.contains("\"rootProcessInstanceKey\":null"), "{json}");
    }
}
