//! Variables that all processes can read.

use super::entity;
use crate::Class::{Choice, Json, Text};
use crate::enums::{CLUSTER_VARIABLE_KIND, CLUSTER_VARIABLE_SCOPE};
use crate::field::Field;

entity! {
    /// Fields of a cluster variable.
    ClusterVariableColumn, CLUSTER_VARIABLE = ClusterVariable "cluster-variables" {
        Key = Field::key("clusterVariableKey").hidden(),
        Name = Field::text("name").by(Text).sorted(),
        Value = Field::text("value").by(Json).sorted(),
        Scope = Field::choice("scope", CLUSTER_VARIABLE_SCOPE).by(Choice).sorted(),
        TenantId = Field::text("tenantId").or_null().by(Text).sorted(),
        Kind = Field::choice("kind", CLUSTER_VARIABLE_KIND).by(Choice),
        Metadata = Field::json("metadata"),
        IsHidden = Field::flag("isHidden").or_null(),
    }
}
