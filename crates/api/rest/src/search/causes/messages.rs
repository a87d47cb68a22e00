//! The messages of a page of causes: an example, the most frequent variants, and what all share.
//!
//! Messages can be long and all different, so they are counted by their hashes, and few are read.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use axum::http::StatusCode;
use serde_json::{Value as Json, json};
use skep_gateway::limits::{
    CAUSE_CHARACTERS_MAX, CAUSE_REFINEMENTS_MAX, CAUSE_VARIANTS_MAX, EXAMPLES_AT_ONCE,
    VARIANT_INCIDENTS_AT_ONCE,
};
use skep_query::cause::{self, Template};
use skep_query::{Condition, Entity, Group, Test, Value};

use super::{EXAMPLE, INCIDENTS, incidents_of, numbers_of};
use crate::problem::Problem;
use crate::search::ask::{Indexes, counted};
use crate::search::row::Row;

const KEY: &str = "incidentKey";
const MESSAGE: &str = "errorMessage";

/// Completes the causes of the incidents that match `filter`. `merged` has the messages of merged ones.
pub async fn add(
    indexes: &Indexes,
    filter: &Condition,
    mut causes: &mut [Json],
    merged: &HashMap<String, String>,
) -> Result<(), Problem> {
    while !causes.is_empty() {
        let (chunk, rest) = causes.split_at_mut(chunk_length(causes));
        causes = rest;
        let groups = count_variants(indexes, filter, chunk).await?;
        let mut keys = Vec::new();
        for cause in chunk.iter() {
            keys.extend(cause[EXAMPLE].as_i64().map(Value::Number));
            let listed = variants_of(cause, &groups)
                .into_iter()
                .take(CAUSE_VARIANTS_MAX);
            keys.extend(listed.map(|variant| variant.highest.clone()));
        }
        let (limit, wanted) = (
            keys.len(),
            Condition::Field(KEY.to_owned(), Test::OneOf(keys)),
        );
        let rows = indexes.some(Entity::Incident, wanted, limit).await?;
        let rows = rows.into_iter().map(|row| (row.key(KEY), row)).collect();
        for cause in chunk {
            let variants = variants_of(cause, &groups);
            let Some(template) = describe(cause, &variants, &rows) else {
                continue;
            };
            let message = if let Some(shared) = merged.get(number_of(cause)) {
                shared.clone()
            } else if (1..=CAUSE_VARIANTS_MAX).contains(&variants.len()) {
                template.text()
            } else {
                let incidents = filter.clone().and(Condition::is("cause", number_of(cause)));
                refine(indexes, incidents, template).await?
            };
            cause["message"] = shortened(&message).into();
        }
    }
    Ok(())
}

/// How many causes are looked at together.
fn chunk_length(causes: &[Json]) -> usize {
    let mut incidents = 0;
    let fitting = causes.iter().take_while(|cause| {
        incidents += cause[INCIDENTS].as_u64().unwrap_or(0);
        incidents <= VARIANT_INCIDENTS_AT_ONCE
    });
    fitting
        .take(EXAMPLES_AT_ONCE / CAUSE_VARIANTS_MAX)
        .count()
        .max(1)
}

fn number_of(cause: &Json) -> &str {
    cause["cause"].as_str().unwrap_or_default()
}

fn variants_of<'g>(cause: &Json, groups: &'g [Group]) -> Vec<&'g Group> {
    let numbers: HashSet<_> = numbers_of(cause).map(Some).collect();
    groups
        .iter()
        .filter(|group| numbers.contains(&group.values[0].text()))
        .collect()
}

/// The variants with a key of each, most frequent first; none if an index refuses so many groups.
async fn count_variants(
    indexes: &Indexes,
    filter: &Condition,
    causes: &[Json],
) -> Result<Vec<Group>, Problem> {
    let condition = incidents_of(causes).and(filter.clone());
    let mut count = counted(Entity::Incident, condition, &["cause", "errorHashCode"]);
    count.highest = Some(KEY.to_owned());
    let mut groups = match indexes.count(Entity::Incident, count).await {
        Err(problem) if problem.clone().parts().0 == StatusCode::BAD_REQUEST => Vec::new(),
        groups => groups?,
    };
    groups.sort_by_key(|group| Reverse(group.count));
    Ok(groups)
}

/// Sets a cause's example and variants, and returns what they share; `None` if the example has just
/// been deleted.
fn describe(
    cause: &mut Json,
    variants: &[&Group],
    rows: &HashMap<Option<i64>, Row>,
) -> Option<Template> {
    let listed = variants
        .iter()
        .take(CAUSE_VARIANTS_MAX)
        .filter_map(|variant| {
            let message = rows.get(&variant.highest.number())?.text(MESSAGE)?;
            Some((message, variant.count))
        });
    let variant = |(message, count)| json!({"message": shortened(message), INCIDENTS: count});
    cause["variants"] = listed.clone().map(variant).collect();
    cause["variantCount"] = (!variants.is_empty()).then_some(variants.len()).into();
    let example = rows.get(&cause[EXAMPLE].take().as_i64())?;
    let message = example.text(MESSAGE)?;
    cause[EXAMPLE] = Json::Object(example.0.clone());
    cause[EXAMPLE][MESSAGE] = shortened(message).into();
    let mut template = Template::new(message);
    listed.for_each(|(other, _)| template.merge(other));
    Some(template)
}

/// Searches for messages that contradict a template, until it fits all incidents.
async fn refine(
    indexes: &Indexes,
    incidents: Condition,
    mut template: Template,
) -> Result<String, Problem> {
    for _ in 0..CAUSE_REFINEMENTS_MAX {
        let Some(pattern) = template.pattern().filter(|_| template.has_constants()) else {
            break;
        };
        let others = incidents
            .clone()
            .and(!Condition::Field(MESSAGE.to_owned(), Test::Like(pattern)));
        let others = indexes
            .some(Entity::Incident, others, CAUSE_VARIANTS_MAX)
            .await?;
        if others.is_empty() {
            return Ok(template.text());
        }
        for other in others.iter().filter_map(|row| row.text(MESSAGE)) {
            template.merge(other);
        }
    }
    Ok(cause::common(&template.text()))
}

fn shortened(text: &str) -> &str {
    let end = text.char_indices().nth(CAUSE_CHARACTERS_MAX);
    end.map_or(text, |(end, _)| &text[..end])
}
