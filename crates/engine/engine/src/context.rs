//! External inputs of an evaluation besides the command.

use skep_bpmn::timer::{TimeZone, zone_named, zone_text};
use skep_feel::Environment;
use skep_protocol::trace::Sampler;
use skep_protocol::values::Settings;
use skep_protocol::{FeatureLevel, Key, PartitionId, Position};

/// Configuration of an engine. The [settings](Settings) that the state has recorded take precedence.
#[derive(Debug, Clone)]
pub struct EngineConfig {
    /// The partition whose commands it evaluates.
    pub partition: PartitionId,
    /// Number of partitions in the cluster, unless the state counts more after a growth.
    pub partition_count: u32,
    /// Number of partitions that messages are spread over: the first ones. Less than all if
    /// partitions were added.
    pub message_partitions: u32,
    /// Time zone of timers and expressions.
    pub time_zone: TimeZone,
    /// Whether clients may set the clock.
    pub controls_clock: bool,
    /// Configurable rules of execution.
    pub rules: Rules,
    /// Whether the active instances of a process must have different business ids.
    pub has_unique_business_ids: bool,
}

/// Configurable rules of execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules {
    /// Whether the correlation key of a boundary event is evaluated in the scope of its activity,
    /// and not in the one around it.
    pub boundary_keys_in_activity_scope: bool,
    /// Whether the event that a job is completed has the variables of its worker.
    pub variables_in_job_completed: bool,
    /// Whether the name of a candidate group is replaced by the group's id.
    pub resolves_group_names: bool,
    /// Steps after which the evaluation of an expression or decision fails.
    pub expression_steps_max: u64,
    /// Estimated memory beyond which it fails, unless the limit of the language is lower.
    pub expression_bytes_max: u64,
    /// Chooses the process instances to trace; `None` if tracing is off.
    pub sampler: Option<Sampler>,
    /// New keys have a counter above this one of a former cluster. Unlike [`Context::key_floor`],
    /// it does not mean that this cluster had data, so it leaves the initial setup open.
    pub keys_above: u64,
    /// Whether input mappings are evaluated one after the other, and not as one context.
    pub ordered_inputs: bool,
    /// The same for output mappings.
    pub ordered_outputs: bool,
    /// See [`Settings::zeebe_flow_order`].
    pub zeebe_flow_order: Option<bool>,
}

impl Default for Rules {
    fn default() -> Rules {
        Rules {
            boundary_keys_in_activity_scope: true,
            ordered_inputs: false,
            ordered_outputs: false,
            zeebe_flow_order: None,
            variables_in_job_completed: false,
            resolves_group_names: true,
            expression_steps_max: skep_feel::limits::FUEL_DEFAULT,
            expression_bytes_max: u64::MAX,
            sampler: None,
            keys_above: 0,
        }
    }
}

impl Rules {
    /// These rules with the given settings in place of their own.
    #[must_use]
    pub fn with(self, given: &Settings) -> Rules {
        Rules {
            zeebe_flow_order: given.zeebe_flow_order.or(self.zeebe_flow_order),
            boundary_keys_in_activity_scope: given
                .boundary_keys_in_activity_scope
                .unwrap_or(self.boundary_keys_in_activity_scope),
            ordered_inputs: given.ordered_inputs.unwrap_or(self.ordered_inputs),
            ordered_outputs: given.ordered_outputs.unwrap_or(self.ordered_outputs),
            resolves_group_names: given
                .resolves_group_names
                .unwrap_or(self.resolves_group_names),
            expression_steps_max: given
                .expression_steps_max
                .unwrap_or(self.expression_steps_max),
            ..self
        }
    }
}

impl EngineConfig {
    /// The part of it that a cluster records.
    pub(crate) fn settings(&self) -> Settings {
        let rules = &self.rules;
        Settings {
            time_zone: zone_text(&self.time_zone),
            zeebe_flow_order: rules.zeebe_flow_order,
            has_unique_business_ids: Some(self.has_unique_business_ids),
            boundary_keys_in_activity_scope: Some(rules.boundary_keys_in_activity_scope),
            ordered_inputs: Some(rules.ordered_inputs),
            ordered_outputs: Some(rules.ordered_outputs),
            resolves_group_names: Some(rules.resolves_group_names),
            expression_steps_max: Some(rules.expression_steps_max),
        }
    }

    /// This configuration with the recorded settings in place of its own.
    pub(crate) fn with(&self, recorded: &Settings) -> EngineConfig {
        let zone = recorded.time_zone.as_deref().and_then(zone_named);
        EngineConfig {
            time_zone: zone.unwrap_or_else(|| self.time_zone.clone()),
            rules: self.rules.with(recorded),
            has_unique_business_ids: recorded
                .has_unique_business_ids
                .unwrap_or(self.has_unique_business_ids),
            ..*self
        }
    }

    /// External inputs of expressions besides variables.
    pub(crate) fn environment(&self, context: &Context) -> Environment {
        let mut environment = Environment::at_epoch_millis(context.time, context.seed);
        environment.now = environment.now.with_time_zone(self.time_zone.clone());
        environment.fuel = self.rules.expression_steps_max;
        environment.memory_bytes = (environment.memory_bytes).min(self.rules.expression_bytes_max);
        environment
    }
}

/// Inputs of a single evaluation besides state and command.
#[derive(Debug, Clone, Copy)]
pub struct Context {
    /// The partition's clock, in epoch milliseconds; never goes back unless clients may set it.
    pub time: i64,
    /// Seed for `random number()` and similar functions.
    pub seed: u64,
    /// Position of the first resulting record.
    pub first_position: Position,
    /// New keys have a counter above this value, even if the stored counter is lower.
    pub key_floor: u64,
    /// The partition's feature level. An evaluation writes nothing that needs a higher one.
    pub feature_level: FeatureLevel,
    /// A process instance that has exceeded its steps without a wait.
    pub runaway: Option<Key>,
    /// Whether all instances together have taken that many since the last wait.
    pub is_long_chain: bool,
}
