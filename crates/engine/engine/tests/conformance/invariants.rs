//! What holds for the state of the harness after each evaluation.

use std::collections::BTreeMap;

use skep_engine::tables::element_instances::{self, ElementState, StoredElementInstance};
use skep_engine::tables::{jobs, prefix};
use skep_protocol::{Key, values};
use skep_state::KeyReader;

use super::Harness;

impl Harness {
    /// Checks that counters match what they count, that children have parents, and that every
    /// active scope has something to do.
    pub(super) fn check(&self) {
        let instances = self.element_instances();
        let is_held = !self
            .content(prefix::WAITING_FOR_RESUMPTION..=prefix::WAITING_FOR_RESUMPTION)
            .is_empty();
        let continues = is_held
            || !skep_engine::tables::continuations::positions(&self.overlay, 1)
                .unwrap()
                .is_empty();
        let mut by_scope: BTreeMap<i64, Vec<Key>> = BTreeMap::new();
        for (&key, instance) in &instances {
            let siblings = by_scope.entry(instance.flow_scope_key).or_default();
            siblings.push(Key(key));
        }
        for (&key, instance) in &instances {
            let children =
                element_instances::children(&self.overlay, Key(key), Key(0), usize::MAX).unwrap();
            assert_eq!(
                children.len(),
                instance.children as usize,
                "children of '{}'",
                instance.element_id
            );
            assert_eq!(
                children,
                by_scope.remove(&key).unwrap_or_default(),
                "children of '{}'",
                instance.element_id
            );
            let is_scope = matches!(
                instance.element_type(),
                values::BpmnElementType::Process
                    | values::BpmnElementType::SubProcess
                    | values::BpmnElementType::EventSubProcess
                    | values::BpmnElementType::AdHocSubProcessInnerInstance
                    | values::BpmnElementType::MultiInstanceBody
            );
            let is_idle = instance.children == 0 && instance.tokens == 0;
            let is_stuck = is_scope && instance.state() == ElementState::Activated && is_idle;
            assert!(
                continues || !is_stuck || is_postponed(self, key),
                "'{}' is active with nothing left to do",
                instance.element_id
            );
            if instance.job_key > 0 {
                let job = jobs::get(&self.overlay, Key(instance.job_key)).unwrap();
                assert!(
                    job.is_some(),
                    "the job of '{}' is gone",
                    instance.element_id
                );
            }
        }
    }
}

/// Whether the completion of a scope waits for a restored message, and that for a task.
fn is_postponed(harness: &Harness, scope: i64) -> bool {
    let has_task = |it: &StoredElementInstance| it.job_key > 0 || it.user_task_key > 0;
    let is_meant = |(key, _): &(Vec<u8>, _)| {
        let mut fields = KeyReader::new(key);
        (fields.i64(), fields.u32()).1 == 3 && fields.i64() == scope
    };
    harness
        .content(prefix::TURNS..=prefix::TURNS)
        .iter()
        .any(is_meant)
        && harness.element_instances().values().any(has_task)
}
