//! Reads the filter of a search into a [`Condition`].

mod empty;
mod operators;
mod values;

use serde_json::{Map, Value as Json};

use crate::field::{Class, Field};
use crate::json::HIDDEN_VALUE;
use crate::limits::{SHOWN_VALUE_CHARACTERS_MAX, TESTS_MAX};
use crate::request::RequestError;
use crate::{Condition, Entity, Pattern, Relation, Test, Value};
pub use empty::find_empty;
use operators::{check_length, computed, tests};
use values::{metadata, variables};

/// Lists of filters. The entries of a list can contain only the lists that follow it here.
const CONNECTIVES: [&str; 2] = ["$and", "$or"];

/// Reads a filter of `entity`. `path` is its place in the request, for errors.
pub fn condition(
    entity: Entity,
    filter: &Map<String, Json>,
    path: &str,
) -> Result<Condition, RequestError> {
    let all = nested(
        &|filter, path| fields(entity, filter, path),
        filter,
        path,
        0,
    )?;
    check_count(all.tests(), path)?;
    Ok(all)
}

/// Reads a filter of rows that have these text fields.
pub fn of_texts(
    known: &[&'static str],
    filter: &Map<String, Json>,
) -> Result<Condition, RequestError> {
    let fields = |filter: &Map<String, Json>, path: &str| {
        let mut all = Vec::new();
        for (name, asked) in filter {
            if !CONNECTIVES.contains(&name.as_str()) && !asked.is_null() {
                let path = format!("{path}.{name}");
                let field = known.iter().find(|field| *field == name);
                let field = Field::text(field.ok_or_else(|| RequestError::property(&path))?);
                all.extend(tests(name, &field, Class::Text, asked, &path)?);
            }
        }
        Ok(all)
    };
    let all = nested(&fields, filter, "filter", 0)?;
    check_count(all.tests(), "filter")?;
    Ok(all)
}

fn check_count(tests: usize, path: &str) -> Result<(), RequestError> {
    match tests {
        0..=TESTS_MAX => Ok(()),
        _ => Err(RequestError::Invalid(format!(
            "Expected at most {TESTS_MAX} conditions in {path}, but it has {tests} or more. Lists of values belong into $in."
        ))),
    }
}

/// Collects the conditions of a list, and stops as soon as they are too many.
fn collect(
    conditions: impl Iterator<Item = Result<Condition, RequestError>>,
    path: &str,
) -> Result<Vec<Condition>, RequestError> {
    let mut tests = 0;
    let counted = conditions.map(|condition| {
        tests += condition.as_ref().map_or(0, Condition::tests);
        check_count(tests, path).and(condition)
    });
    counted.collect()
}

fn nested(
    fields: &impl Fn(&Map<String, Json>, &str) -> Result<Vec<Condition>, RequestError>,
    filter: &Map<String, Json>,
    path: &str,
    depth: usize,
) -> Result<Condition, RequestError> {
    let mut all = fields(filter, path)?;
    for (level, name) in CONNECTIVES.into_iter().enumerate() {
        let inner = format!("{path}.{name}");
        let entries = match filter.get(name) {
            Some(_) if level < depth => return Err(RequestError::property(path)),
            None | Some(Json::Null) => continue,
            // The Java client sends an empty `$or` with every filter.
            Some(Json::Array(entries)) if entries.is_empty() => continue,
            Some(Json::Array(entries)) => entries,
            Some(_) => return Err(RequestError::property(&inner)),
        };
        let entries = entries.iter().map(|entry| match entry {
            Json::Object(entry) => nested(fields, entry, &inner, level + 1),
            _ => Err(RequestError::property(&inner)),
        });
        let entries = collect(entries, &inner)?;
        all.push(match name {
            "$or" => Condition::Any(entries),
            _ => Condition::All(entries),
        });
    }
    Ok(Condition::All(all))
}

fn fields(
    entity: Entity,
    filter: &Map<String, Json>,
    path: &str,
) -> Result<Vec<Condition>, RequestError> {
    let mut all = Vec::new();
    let mut related: Vec<(Relation, Vec<Condition>)> = Vec::new();
    let is_given = |name: &str| filter.get(name).is_some_and(|asked| !asked.is_null());
    if is_given("batchOperationId") && is_given("batchOperationKey") {
        return Err(RequestError::Invalid(
            "Only one of [batchOperationId, batchOperationKey] is allowed".to_owned(),
        ));
    }
    for (name, asked) in filter {
        let path = format!("{path}.{name}");
        if CONNECTIVES.contains(&name.as_str()) || asked.is_null() {
            continue;
        }
        let schema = entity.schema();
        let name = alias(entity, name);
        if let Some(column) = schema.column(name)
            && let Some(class) = schema.field(column).filter
        {
            all.extend(tests(name, schema.field(column), class, asked, &path)?);
        } else if let Some(asked) = of_related(entity, name, asked, &path)? {
            all.extend(asked.none);
            // A field without operators does not require a related row.
            if asked.some.is_everything() {
                continue;
            }
            // Several fields of one kind speak of one and the same related row.
            match related
                .iter_mut()
                .find(|(known, _)| *known == asked.relation)
            {
                Some((_, conditions)) => conditions.push(asked.some),
                None => related.push((asked.relation, vec![asked.some])),
            }
        } else {
            all.push(special(entity, name, asked, &path)?);
        }
    }
    let related = related.into_iter().map(|(relation, conditions)| {
        Condition::Related(relation, Box::new(Condition::All(conditions)))
    });
    all.extend(related);
    Ok(all)
}

/// Other names of fields in filters and sorting.
pub fn alias(entity: Entity, name: &str) -> &str {
    match (entity, name) {
        (Entity::BatchOperation, "operationType") => "batchOperationType",
        _ => name,
    }
}

/// What a filter asks of rows that belong to the ones that are searched for.
struct OfRelated {
    relation: Relation,
    /// Holds for at least one of them.
    some: Condition,
    /// Each says that none of them, if there are any, has some value.
    none: Vec<Condition>,
}

/// The entity and the field that a filter refers to, and the key that joins both entities.
fn related_field(entity: Entity, name: &str) -> Option<(Entity, &str, &'static str)> {
    let (other, field) = match (entity, name) {
        (Entity::ProcessInstance, _) => match name {
            "elementId" | "elementName" => (Entity::ElementInstance, name),
            "elementInstanceState" => (Entity::ElementInstance, "state"),
            "hasElementInstanceIncident" => (Entity::ElementInstance, "hasIncident"),
            "errorMessage" => (Entity::Incident, "errorMessage"),
            "incidentCause" => (Entity::Incident, "cause"),
            "incidentCreationTime" => (Entity::Incident, "creationTime"),
            "incidentErrorHashCode" => (Entity::Incident, "errorHashCode"),
            "batchOperationId" | "batchOperationKey" => {
                (Entity::BatchOperationItem, "batchOperationKey")
            }
            _ => return None,
        },
        (Entity::Incident | Entity::Job, "elementName") => {
            return Some((Entity::ElementInstance, name, "elementInstanceKey"));
        }
        (
            Entity::Incident | Entity::Job | Entity::UserTask,
            "businessId" | "processDefinitionName",
        ) => (Entity::ProcessInstance, name),
        _ => return None,
    };
    Some((other, field, "processInstanceKey"))
}

/// Conditions on rows that belong to the ones that are searched for.
fn of_related(
    entity: Entity,
    name: &str,
    asked: &Json,
    path: &str,
) -> Result<Option<OfRelated>, RequestError> {
    let Some((other, field, key)) = related_field(entity, name) else {
        return Ok(None);
    };
    let schema = other.schema();
    let column = schema.column(field);
    let described = column.map(|column| schema.field(column));
    let described = described.ok_or_else(|| RequestError::property(path))?;
    let class = described.filter.unwrap_or(Class::Plain);
    let mut tests = tests(field, described, class, asked, path)?;
    if name == "errorMessage" {
        let phrases = tests.into_iter().map(|test| of_phrase(test, path));
        tests = phrases.collect::<Result<_, _>>()?;
    }
    let relation = Relation::new(other, key, key);
    let (mut some, mut none) = (Vec::new(), Vec::new());
    for test in tests {
        match test {
            // An instance without any incident or batch operation has no other one, either.
            Condition::Not(has) if other != Entity::ElementInstance => none.push(vec![*has]),
            test => some.push(test),
        }
    }
    if other == Entity::Incident {
        let asked = none.iter_mut().chain(Some(&mut some));
        for conditions in asked.filter(|conditions| !conditions.is_empty()) {
            conditions.push(Condition::is("state", "ACTIVE"));
        }
    }
    let none = none.into_iter().map(|has| {
        let has = Box::new(Condition::All(has));
        !Condition::Related(relation.clone(), has)
    });
    Ok(Some(OfRelated {
        none: none.collect(),
        some: Condition::All(some),
        relation,
    }))
}

/// A process instance is found by a phrase of its error message, not by the whole of it.
fn of_phrase(condition: Condition, path: &str) -> Result<Condition, RequestError> {
    Ok(match condition {
        Condition::Field(field, Test::OneOf(values)) => {
            let phrases = values.iter().filter_map(Value::text);
            let like = phrases.map(|phrase| {
                check_length(phrase, path)?;
                let like = Test::Like(Pattern::containing(phrase));
                Ok(Condition::Field(field.clone(), like))
            });
            Condition::Any(like.collect::<Result<_, _>>()?)
        }
        Condition::Not(condition) => !of_phrase(*condition, path)?,
        other => other,
    })
}

/// Filters that are not about a single field.
fn special(
    entity: Entity,
    name: &str,
    asked: &Json,
    path: &str,
) -> Result<Condition, RequestError> {
    let instance = "processInstanceKey";
    match (entity, name) {
        (Entity::ProcessInstance | Entity::Incident, "variables") => {
            variables(asked, path, (instance, instance))
        }
        (Entity::UserTask, "processInstanceVariables") => {
            variables(asked, path, (instance, "scopeKey"))
        }
        (Entity::UserTask, "localVariables") => {
            variables(asked, path, ("elementInstanceKey", "scopeKey"))
        }
        (Entity::UserTask, "subProcessVariables") => of_enclosing_scope(asked, path),
        (Entity::ProcessInstance | Entity::UserTask, "tags") => tags(asked, path),
        (Entity::ClusterVariable, "metadata") => metadata(asked, path),
        (Entity::Variable, "protectionMode") => {
            // Rows of earlier versions have the placeholder without the flag.
            let hidden = Condition::is("value", HIDDEN_VALUE).and(!Condition::is("isHidden", 0));
            let field = Field::choice("protectionMode", &["REDACT"]).by(Class::Choice);
            computed(hidden, (field, ["REDACT".into(), Value::Null]), asked, path)
        }
        (Entity::UserTask, "isSuspended") => {
            let relation = Relation::new(Entity::ProcessInstance, instance, instance);
            let suspended = Box::new(Condition::is("state", "SUSPENDED"));
            is_so(Condition::Related(relation, suspended), asked, path)
        }
        (Entity::Variable | Entity::VariableValue | Entity::ClusterVariable, "isTruncated") => {
            let longer = "?".repeat(SHOWN_VALUE_CHARACTERS_MAX + 1) + "*";
            let longer = Test::Like(Pattern::new(&longer));
            is_so(Condition::Field("value".to_owned(), longer), asked, path)
        }
        (Entity::ProcessInstance, "hasRetriesLeft") => {
            let relation = Relation::new(Entity::Job, instance, instance);
            let failed = Condition::is("hasFailedWithRetriesLeft", 1);
            is_so(Condition::Related(relation, Box::new(failed)), asked, path)
        }
        (Entity::UserTask, "candidateGroup") => member("candidateGroups", asked, path),
        (Entity::UserTask, "candidateUser") => member("candidateUsers", asked, path),
        (Entity::GlobalTaskListener, "eventTypes") => members(name, asked, path),
        (Entity::AgentInstance, "elementInstanceKeys") => members(name, asked, path),
        _ => Err(RequestError::property(path)),
    }
}

/// One of the scopes between a task and its process instance has these variables.
fn of_enclosing_scope(asked: &Json, path: &str) -> Result<Condition, RequestError> {
    let (element, key) = (Entity::ElementInstance, "elementInstanceKey");
    let scope = (!Condition::is("type", "PROCESS")).and(variables(asked, path, (key, "scopeKey"))?);
    let ancestor = Relation {
        transitive: true,
        ..Relation::new(element, "elementInstanceScopeKey", key)
    };
    let inside = Condition::Related(ancestor, Box::new(scope));
    Ok(Condition::Related(
        Relation::new(element, key, key),
        Box::new(inside),
    ))
}

/// The condition, or its opposite, as the flag says.
fn is_so(condition: Condition, asked: &Json, path: &str) -> Result<Condition, RequestError> {
    computed(
        condition,
        (Field::flag("flag"), [1.into(), 0.into()]),
        asked,
        path,
    )
}

/// A list has a member for which the tests hold.
fn member(list: &str, asked: &Json, path: &str) -> Result<Condition, RequestError> {
    let conditions = tests(list, &Field::text("member"), Class::Text, asked, path)?;
    Ok(Condition::All(
        conditions.into_iter().map(of_members).collect(),
    ))
}

/// Each of several filters holds for some member of a list of event types or keys.
fn members(list: &str, asked: &Json, path: &str) -> Result<Condition, RequestError> {
    let Json::Array(filters) = asked else {
        return Err(RequestError::property(path));
    };
    let each = filters.iter().map(|filter| match filter {
        // As all enumerated values, in any case.
        Json::String(name) => member(list, &name.to_lowercase().into(), path),
        Json::Number(key) => member(list, &key.to_string().into(), path),
        other => member(list, other, path),
    });
    Ok(Condition::All(each.collect::<Result<_, _>>()?))
}

fn of_members(condition: Condition) -> Condition {
    match condition {
        Condition::Field(field, Test::Exists) => {
            let any = Test::Like(Pattern::new("*"));
            Condition::Field(field, Test::Member(Box::new(any)))
        }
        Condition::Field(field, test) => Condition::Field(field, Test::Member(Box::new(test))),
        Condition::Not(condition) => !of_members(*condition),
        other => other,
    }
}

fn tags(asked: &Json, path: &str) -> Result<Condition, RequestError> {
    let Json::Array(tags) = asked else {
        return Err(RequestError::property(path));
    };
    let each = tags.iter().map(|tag| match tag {
        Json::String(tag) => {
            let test = Test::OneOf(vec![Value::Text(tag.clone())]);
            Ok(Condition::Field(
                "tags".to_owned(),
                Test::Member(Box::new(test)),
            ))
        }
        _ => Err(RequestError::property(path)),
    });
    Ok(Condition::All(each.collect::<Result<_, _>>()?))
}
