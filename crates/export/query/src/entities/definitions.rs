//! Deployed resources.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Plain, Text};
use crate::enums::PROCESS_DEFINITION_STATE;
use crate::field::Field;

entity! {
    /// Fields of a process definition.
    ProcessDefinitionColumn, PROCESS_DEFINITION = ProcessDefinition "process-definitions" {
        Key = Field::key("processDefinitionKey").by(Key).sorted(),
        Name = Field::text("name").or_null().by(Text).sorted(),
        ResourceName = Field::text("resourceName").by(Text).sorted(),
        Version = Field::number("version").by(Ordered).sorted(),
        VersionTag = Field::text("versionTag").or_null().by(Text).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        HasStartForm = Field::flag("hasStartForm").by(Plain),
        State = Field::choice("state", PROCESS_DEFINITION_STATE).by(Choice),
        IsLatestVersion = Field::flag("isLatestVersion").by(Plain).hidden(),
        LatestIdHash = Field::number("latestIdHash").or_null().hidden(),
        PreviousVersionKey = Field::key("previousVersionKey").or_null().hidden(),
        IsDeleted = Field::flag("isDeleted").or_null().hidden(),
        StartFormId = Field::text("startFormId").or_null().hidden(),
        Resource = Field::text("resource").or_null().hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a decision definition.
    DecisionDefinitionColumn, DECISION_DEFINITION = DecisionDefinition "decision-definitions" {
        Key = Field::key("decisionDefinitionKey").by(Key).sorted(),
        DecisionId = Field::text("decisionDefinitionId").by(Text).sorted(),
        Name = Field::text("name").by(Text).sorted(),
        Version = Field::number("version").by(Ordered).sorted(),
        RequirementsId = Field::text("decisionRequirementsId").by(Text).sorted(),
        RequirementsKey = Field::key("decisionRequirementsKey").by(Key).sorted(),
        RequirementsName = Field::text("decisionRequirementsName").by(Text).sorted(),
        RequirementsVersion = Field::number("decisionRequirementsVersion").by(Ordered).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        IsLatestVersion = Field::flag("isLatestVersion").by(Plain).hidden(),
        LatestIdHash = Field::number("latestIdHash").or_null().hidden(),
        PreviousVersionKey = Field::key("previousVersionKey").or_null().hidden(),
        IsDeleted = Field::flag("isDeleted").or_null().hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a decision requirements graph.
    DecisionRequirementsColumn, DECISION_REQUIREMENTS = DecisionRequirements "decision-requirements" {
        Key = Field::key("decisionRequirementsKey").by(Key).sorted(),
        RequirementsId = Field::text("decisionRequirementsId").by(Text).sorted(),
        Name = Field::text("decisionRequirementsName").by(Text).sorted(),
        ResourceName = Field::text("resourceName").by(Text),
        Version = Field::number("version").by(Ordered).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        Resource = Field::text("resource").or_null().hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a deployed file that is neither a process, nor decisions, nor a form.
    ResourceColumn, RESOURCE = Resource "resources" {
        Key = Field::key("resourceKey").by(Key).sorted(),
        ResourceId = Field::text("resourceId").by(Text).sorted(),
        ResourceName = Field::text("resourceName").by(Text).sorted(),
        Version = Field::number("version").by(Ordered).sorted(),
        VersionTag = Field::text("versionTag").or_null().by(Text).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        DeploymentKey = Field::key("deploymentKey").by(Key).sorted().hidden(),
        Content = Field::text("content").or_null().hidden(),
    }
}

entity! {
    /// Fields of a form.
    FormColumn, FORM = Form "forms" {
        Key = Field::key("formKey").by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text),
        FormId = Field::text("formId").by(Text).sorted(),
        Schema = Field::text("schema"),
        Version = Field::number("version").by(Ordered).sorted(),
        IsLatestVersion = Field::flag("isLatestVersion").by(Plain).hidden(),
        LatestIdHash = Field::number("latestIdHash").or_null().hidden(),
        PreviousVersionKey = Field::key("previousVersionKey").or_null().hidden(),
        IsDeleted = Field::flag("isDeleted").or_null().hidden(),
    }
}
