//! The questions behind the console's charts, each over all rows.

use std::num::NonZeroU64;

use skep_query::{Condition, Entity, HistogramQuery, Measure, Question};

/// The questions with their names. The first instance starts at `from`.
pub fn questions(from: i64) -> [(&'static str, Question); 5] {
    let question = |entity: Entity, condition, by: &[&str], measure| {
        Question::Histogram(HistogramQuery {
            entity: entity.schema().name.to_owned(),
            condition,
            by: by.iter().map(|field| (*field).to_owned()).collect(),
            measure,
        })
    };
    let series = |field: &str, by| {
        let (field, step) = (field.to_owned(), NonZeroU64::new(5_000).unwrap());
        let measure = Measure::Time { field, from, step };
        question(
            Entity::ProcessInstance,
            Condition::everything(),
            by,
            measure,
        )
    };
    let duration = || Measure::Duration {
        start: "startDate".to_owned(),
        end: "endDate".to_owned(),
        now: from,
    };
    let heat_map = |condition| {
        let by = ["processDefinitionId", "elementId", "state"];
        question(Entity::ElementInstance, condition, &by, duration())
    };
    let all = Condition::everything;
    [
        ("chart: started", series("startDate", &[])),
        ("chart: finished", series("endDate", &["state"])),
        (
            "chart: durations",
            question(Entity::ProcessInstance, all(), &["state"], duration()),
        ),
        (
            "chart: heat map of a process",
            heat_map(Condition::is("processDefinitionKey", 100)),
        ),
        ("chart: heat map of all", heat_map(all())),
    ]
}
