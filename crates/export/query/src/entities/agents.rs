//! AI agents: their definitions, their runs and their conversation history.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Text};
use crate::enums::{AGENT_COMMIT_STATUS, AGENT_ROLE, AGENT_STATUS, AGENT_TYPE};
use crate::field::Field;

entity! {
    /// Fields of an element that is marked as an agent.
    AgentDefinitionColumn, AGENT_DEFINITION = AgentDefinition "agent-definitions" {
        Key = Field::key("agentDefinitionKey").by(Key).sorted(),
        Type = Field::choice("agentType", AGENT_TYPE).by(Choice).sorted(),
        Name = Field::text("name").by(Text).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        Version = Field::number("processDefinitionVersion").by(Ordered).sorted(),
        VersionTag = Field::text("processDefinitionVersionTag").or_null().by(Text).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
    }
}

entity! {
    /// Fields of an agent's run.
    AgentInstanceColumn, AGENT_INSTANCE = AgentInstance "agent-instances" {
        Key = Field::key("agentInstanceKey").by(Key).sorted(),
        AgentDefinitionKey = Field::key("agentDefinitionKey").by(Key).sorted(),
        Status = Field::choice("status", AGENT_STATUS).by(Choice).sorted(),
        Definition = Field::json("definition"),
        Metrics = Field::json("metrics"),
        Limits = Field::json("limits"),
        Tools = Field::texts("tools"),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").by(Key).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text),
        Version = Field::number("processDefinitionVersion").by(Ordered),
        VersionTag = Field::text("processDefinitionVersionTag").or_null().by(Text),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        CreationDate = Field::instant("creationDate").by(Ordered).sorted(),
        LastUpdatedDate = Field::instant("lastUpdatedDate").by(Ordered).sorted(),
        CompletionDate = Field::instant("completionDate").or_null().by(Ordered).sorted(),
        ElementInstanceKeys = Field::texts("elementInstanceKeys"),
    }
}

entity! {
    /// Fields of an item of an agent's conversation.
    AgentHistoryColumn, AGENT_HISTORY = AgentHistory "agent-history-items" {
        Key = Field::key("historyItemKey").by(Key).sorted(),
        Id = Field::text("historyItemId"),
        AgentInstanceKey = Field::key("agentInstanceKey"),
        ProcessInstanceKey = Field::key("processInstanceKey").hidden(),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key),
        JobKey = Field::key("jobKey").by(Key),
        JobLeaseToken = Field::text("jobLeaseToken"),
        LoopIteration = Field::number("loopIteration").by(Ordered).sorted(),
        Role = Field::choice("role", AGENT_ROLE).by(Choice),
        Content = Field::texts("content"),
        ToolCalls = Field::texts("toolCalls"),
        Metrics = Field::json("metrics").or_null(),
        CommitStatus = Field::choice("commitStatus", AGENT_COMMIT_STATUS).by(Choice),
        ProducedAt = Field::instant("producedAt").by(Ordered).sorted(),
        Tools = Field::texts("tools"),
        Model = Field::text("model").or_null(),
        Provider = Field::text("provider").or_null(),
        Limits = Field::json("limits"),
        SystemPrompt = Field::texts("systemPrompt"),
    }
}
