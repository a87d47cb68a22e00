//! Messages, and subscriptions for them.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Text};
use crate::enums::{MESSAGE_STATE, MESSAGE_SUBSCRIPTION_STATE, MESSAGE_SUBSCRIPTION_TYPE};
use crate::field::Field;

entity! {
    /// Fields of a subscription for a message.
    MessageSubscriptionColumn, MESSAGE_SUBSCRIPTION = MessageSubscription "message-subscriptions" {
        Key = Field::key("messageSubscriptionKey").by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").or_null().by(Key),
        DefinitionName = Field::text("processDefinitionName").or_null().by(Text).sorted(),
        DefinitionVersion = Field::number("processDefinitionVersion").or_null().by(Ordered).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").or_null().by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").or_null().by(Key).sorted(),
        State = Field::choice("messageSubscriptionState", MESSAGE_SUBSCRIPTION_STATE).by(Choice).sorted(),
        Type = Field::choice("messageSubscriptionType", MESSAGE_SUBSCRIPTION_TYPE).by(Choice).sorted(),
        LastUpdatedDate = Field::instant("lastUpdatedDate").by(Ordered).sorted(),
        MessageName = Field::text("messageName").by(Text).sorted(),
        CorrelationKey = Field::text("correlationKey").or_null().by(Text).sorted(),
        ToolProperties = Field::json("toolProperties"),
        ToolName = Field::text("toolName").or_null().by(Text).sorted(),
        InboundConnectorType = Field::text("inboundConnectorType").or_null().by(Text).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
    }
}

entity! {
    /// Fields of a message that a subscription got.
    CorrelatedMessageSubscriptionColumn, CORRELATED_MESSAGE_SUBSCRIPTION
        = CorrelatedMessageSubscription "correlated-message-subscriptions" {
        Row = Field::key("row").hidden(),
        CorrelationKey = Field::text("correlationKey").or_null().by(Text).sorted(),
        CorrelationTime = Field::instant("correlationTime").by(Ordered).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").or_null().by(Key).sorted(),
        MessageKey = Field::key("messageKey").by(Key).sorted(),
        MessageName = Field::text("messageName").by(Text).sorted(),
        PartitionId = Field::number("partitionId").by(Ordered).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        SubscriptionKey = Field::key("subscriptionKey").by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
    }
}

entity! {
    /// Fields of a published message. It ends when it is correlated or expires.
    MessageColumn, MESSAGE = Message "messages" {
        Key = Field::key("messageKey").by(Key).sorted(),
        Name = Field::text("name").by(Text).sorted(),
        CorrelationKey = Field::text("correlationKey").or_null().by(Text).sorted(),
        MessageId = Field::text("messageId").or_null().by(Text).sorted(),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
        State = Field::choice("state", MESSAGE_STATE).by(Choice).sorted(),
        PublicationDate = Field::instant("publicationDate").by(Ordered).sorted(),
        ExpirationDate = Field::instant("expirationDate").by(Ordered).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        EndDate = Field::instant("endDate").or_null().hidden(),
    }
}
