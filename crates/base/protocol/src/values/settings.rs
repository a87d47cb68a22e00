//! The settings that a cluster records, because they decide the results of processes.

use prost::Message;

/// Settings of the engine. A missing field is not chosen, or not recorded.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Settings {
    /// Time zone of timers and expressions: an IANA name, an offset or a POSIX rule.
    #[prost(string, optional, tag = "1")]
    pub time_zone: Option<String>,
    /// Whether new definitions get Zeebe's order of flows. If it is missing, they get the order of
    /// their document, and a deployment names the elements at which that matters.
    #[prost(bool, optional, tag = "2")]
    pub zeebe_flow_order: Option<bool>,
    /// Whether the active instances of a process must have different business ids.
    #[prost(bool, optional, tag = "3")]
    pub has_unique_business_ids: Option<bool>,
    /// Whether the correlation key of a boundary event is evaluated in the scope of its activity.
    #[prost(bool, optional, tag = "4")]
    pub boundary_keys_in_activity_scope: Option<bool>,
    /// Whether input mappings are evaluated one after the other.
    #[prost(bool, optional, tag = "5")]
    pub ordered_inputs: Option<bool>,
    /// The same for output mappings.
    #[prost(bool, optional, tag = "6")]
    pub ordered_outputs: Option<bool>,
    /// Whether the name of a candidate group is replaced by the group's id.
    #[prost(bool, optional, tag = "7")]
    pub resolves_group_names: Option<bool>,
    /// Steps after which the evaluation of an expression or decision fails.
    #[prost(uint64, optional, tag = "8")]
    pub expression_steps_max: Option<u64>,
}

impl Settings {
    /// These settings, with every field that `other` has replaced.
    #[must_use]
    pub fn overridden_by(mut self, other: &Settings) -> Settings {
        self.merge(&other.encode_to_vec()[..])
            .expect("it was just encoded");
        self
    }
}
