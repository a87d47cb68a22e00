//! Asks for everything that the API offers: each filter with each operator in each order, and the
//! page behind.

use std::time::{Duration, Instant};

use serde_json::{Map, Value as Json, json};
use skep_index::Index;
use skep_query::{Answer, Class, Entity, Field, Found, Question, Search, SearchRequest};

/// Searches that took longer than this are asked again: others may have needed the machine.
const LONG: Duration = Duration::from_millis(40);
/// Slowest searches that are shown.
const SHOWN: usize = 12;

/// Asks about all entities that the benchmark has rows of. Values are those of the row with this
/// number.
pub fn ask_all(index: &Index, rows: &[(Entity, i64)]) {
    let mut times: Vec<(Duration, String)> = Vec::new();
    for (entity, key) in rows {
        let schema = entity.schema();
        let by_key = json!({"filter": {schema.fields[0].name: key.to_string()}});
        let row = find(index, &search(*entity, &by_key)).0;
        let row: Map<String, Json> = serde_json::from_str(&row.items[0].json).unwrap();
        let filterable = schema.fields.iter().filter(|field| field.filter.is_some());
        let filters = filterable.flat_map(|field| filters(field, row.get(field.name)));
        let filters: Vec<Json> = std::iter::once(json!({})).chain(filters).collect();
        let sortable = schema.fields.iter().filter(|field| field.sortable);
        let sorts = sortable.flat_map(|field| {
            ["ASC", "DESC"].map(|order| json!([{"field": field.name, "order": order}]))
        });
        for sort in sorts {
            for filter in &filters {
                let request = json!({"filter": filter, "sort": sort, "page": {"limit": 50}});
                let first = search(*entity, &request);
                let (found, time) = find(index, &first);
                times.push((time, format!("{} {request}", schema.name)));
                if let Some(last) = found.items.last() {
                    let next = Search {
                        after: Some(last.place.clone()),
                        ..first
                    };
                    let (_, time) = find(index, &next);
                    times.push((time, format!("{} {request}, next page", schema.name)));
                }
            }
        }
    }
    times.sort_unstable();
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    let at = |share: f64| ms(times[(times.len() as f64 * share) as usize].0);
    println!(
        "{} searches with each filter, operator and order: p50 {:.2} ms, p99 {:.2} ms, p99.9 {:.2} ms; the slowest:",
        times.len(),
        at(0.5),
        at(0.99),
        at(0.999),
    );
    for (time, request) in times.iter().rev().take(SHOWN) {
        println!("{:8.2} ms: {request}", ms(*time));
    }
}

/// The filters that a field accepts.
fn filters(field: &Field, value: Option<&Json>) -> Vec<Json> {
    let class = field.filter.unwrap();
    let mut tests = match class {
        Class::Plain => Vec::new(),
        _ => vec![json!({"$exists": true}), json!({"$exists": false})],
    };
    if let Some(value) = value.filter(|value| !value.is_null()) {
        tests.push(value.clone());
        if class != Class::Plain {
            tests.push(json!({"$neq": value}));
            tests.push(json!({"$in": [value]}));
            tests.push(json!({"$notIn": [value]}));
        }
        if class == Class::Ordered {
            tests.extend(["$gt", "$gte", "$lt", "$lte"].map(|operator| json!({operator: value})));
        }
        if let Some(text) = value.as_str()
            && matches!(class, Class::Text | Class::Choice)
            && text.len() > 4
        {
            let parts = [format!("{}*", &text[..4]), format!("*{}*", &text[2..])];
            tests.extend(parts.map(|pattern| json!({"$like": pattern})));
        }
    }
    let tests = tests.into_iter();
    tests.map(|test| json!({field.name: test})).collect()
}

fn search(entity: Entity, request: &Json) -> Search {
    let request = SearchRequest::read(entity, request.to_string().as_bytes()).unwrap();
    request.search().unwrap()
}

fn find(index: &Index, search: &Search) -> (Found, Duration) {
    let question = Question::Search(search.clone());
    let mut least = Duration::MAX;
    for turn in 1.. {
        let began = Instant::now();
        let answer = index.answer(&question, began + Duration::from_secs(60));
        least = least.min(began.elapsed());
        if let Answer::Found(found) = answer.unwrap()
            && (least < LONG || turn == 3)
        {
            return (found, least);
        }
    }
    unreachable!("the third answer is taken")
}
