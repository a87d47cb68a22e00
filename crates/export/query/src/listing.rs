//! Lists that are computed whole, such as statistics, and then sorted and cut into pages like the
//! results of a search.

use serde_json::{Map, Value as Json};

use crate::body::object;
use crate::page::put_page;
use crate::{Condition, Entity, Item, Order, Paging, RequestError, Sort, Test, Value, filter};

/// A request for a page of a computed list.
#[derive(Debug, Clone, PartialEq)]
pub struct ListRequest {
    /// The filter, which the caller reads.
    pub filter: Map<String, Json>,
    order: Order,
    /// Whether no two rows have the same sort values.
    is_unique: bool,
}

impl ListRequest {
    /// Reads the body of a request for a list that can be sorted by these fields. An empty body
    /// asks for everything.
    pub fn read(body: &[u8], sortable: &[&str]) -> Result<ListRequest, RequestError> {
        let mut read = ListRequest {
            filter: Map::new(),
            order: Order::default(),
            is_unique: false,
        };
        for (name, value) in object(body)? {
            match (name.as_str(), value) {
                ("filter", Json::Null) => {}
                ("filter", Json::Object(filter)) => read.filter = filter,
                (_, value) => {
                    read.order
                        .read(&name, &value, |field| match sortable.contains(&field) {
                            true => Ok(field.to_owned()),
                            false => Err(sortable.join(", ")),
                        })?;
                }
            }
        }
        Ok(read)
    }

    /// The filter as a condition on `entity`, without the fields that the caller reads itself.
    pub fn condition(&self, entity: Entity, except: &[&str]) -> Result<Condition, RequestError> {
        let mut rest = self.filter.clone();
        rest.retain(|name, _| !except.contains(&name.as_str()));
        filter::condition(entity, &rest, "filter")
    }

    /// The filter as a test of rows that have these text fields.
    pub fn text_filter(
        &self,
        fields: &[&'static str],
    ) -> Result<impl Fn(&Json) -> bool + use<>, RequestError> {
        let condition = filter::of_texts(fields, &self.filter)?;
        Ok(move |row: &Json| holds(&condition, row))
    }

    /// Sorts by a unique field last, so that a cursor stays exact while rows come and go.
    #[must_use]
    pub fn then_by(mut self, field: &str) -> ListRequest {
        self.is_unique = true;
        self.order.sort.push(Sort {
            field: field.to_owned(),
            descending: false,
        });
        self
    }

    /// The JSON of the page. Rows with equal sort values stay in the order in which they are given.
    pub fn page(&self, rows: Vec<Map<String, Json>>) -> Result<String, RequestError> {
        self.page_among(rows.len() as u64, rows)
    }

    /// The same for items with unique ids, if the request has no filter, and only [`Self::then_by`]
    /// orders it. Rows are then made for the items of the page alone.
    pub fn page_by_id<T>(
        &self,
        items: impl Iterator<Item = T>,
        id: impl Fn(&T) -> &str,
        row: impl Fn(T) -> Option<Map<String, Json>>,
    ) -> Result<Option<String>, RequestError> {
        let after = match &self.order.paging {
            _ if !self.filter.is_empty() || !self.is_unique || self.order.sort.len() > 1 => {
                return Ok(None);
            }
            Paging::First => None,
            Paging::After(cursor) => match self.order.place(cursor)?.swap_remove(0) {
                Value::Text(id) => Some(id),
                _ => return Ok(None),
            },
            Paging::From(_) | Paging::Before(_) => return Ok(None),
        };
        let mut items = Vec::from_iter(items);
        let (total, limit) = (items.len() as u64, self.order.limit as usize);
        items.retain(|it| after.as_deref().is_none_or(|after| id(it) > after));
        if limit < items.len() {
            items.select_nth_unstable_by(limit, |a, b| id(a).cmp(id(b)));
            items.truncate(limit);
        }
        let rows = items.into_iter().filter_map(row).collect();
        self.page_among(total, rows).map(Some)
    }

    fn page_among(&self, total: u64, rows: Vec<Map<String, Json>>) -> Result<String, RequestError> {
        let order = &self.order;
        let item = |(index, row): (usize, Map<String, Json>)| {
            let index = if self.is_unique { 0 } else { index };
            let values = order
                .sort
                .iter()
                .map(|sort| sort_value(row.get(&sort.field)));
            Item {
                place: values.chain([Value::Number(index as i64)]).collect(),
                json: Json::Object(row).to_string(),
            }
        };
        let mut items: Vec<Item> = rows.into_iter().enumerate().map(item).collect();
        items.sort_by(|a, b| order.compare(&a.place, &b.place));
        let limit = order.limit as usize;
        match &order.paging {
            Paging::First => {}
            Paging::From(skip) => drop(items.drain(..total.min(*skip) as usize)),
            Paging::After(cursor) => {
                let place = order.place(cursor)?;
                items.retain(|item| order.compare(&item.place, &place).is_gt());
            }
            Paging::Before(cursor) => {
                let place = order.place(cursor)?;
                items.retain(|item| order.compare(&item.place, &place).is_lt());
                items.drain(..items.len().saturating_sub(limit));
            }
        }
        items.truncate(limit);
        Ok(put_page(&items, total, false, true))
    }
}

fn holds(condition: &Condition, row: &Json) -> bool {
    match condition {
        Condition::Not(condition) => !holds(condition, row),
        Condition::Field(field, test) => row[field].as_str().is_some_and(|text| match test {
            Test::Exists => true,
            Test::OneOf(values) => values.contains(&Value::from(text)),
            Test::Like(pattern) => pattern.matches(text),
            Test::ILike(pattern) => pattern.matches_ignoring_case(text),
            _ => unreachable!("a text field has no other test"),
        }),
        Condition::All(all) => all.iter().all(|one| holds(one, row)),
        Condition::Any(any) => any.iter().any(|one| holds(one, row)),
        Condition::Related(..) => unreachable!("a list has no related rows"),
    }
}

fn sort_value(value: Option<&Json>) -> Value {
    match value {
        None | Some(Json::Null) => Value::Null,
        Some(Json::String(text)) => Value::from(text.as_str()),
        Some(Json::Bool(flag)) => Value::Number(i64::from(*flag)),
        Some(other) => other.as_i64().map_or(Value::Null, Value::Number),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rows() -> Vec<Map<String, Json>> {
        let row = |(name, count): (&str, i64)| {
            let row = json!({"name": name, "count": count});
            row.as_object().cloned().unwrap()
        };
        [("a", 2), ("b", 5), ("c", 2)].map(row).to_vec()
    }

    fn page(body: &str) -> Json {
        let request = ListRequest::read(body.as_bytes(), &["count"]).unwrap();
        serde_json::from_str(&request.page(rows()).unwrap()).unwrap()
    }

    #[test]
    fn pages_by_id_equal_the_others_and_make_only_their_own_rows() {
        let ids = ["b", "é", "a b", "Z", "a", "10", "9"];
        let row = |id: &str| json!({"id": id}).as_object().cloned();
        let mut after = Json::Null;
        for size in [3, 3, 1] {
            let body = json!({"page": {"limit": 3, "after": after}}).to_string();
            let request = ListRequest::read(body.as_bytes(), &["id"]).unwrap();
            let (request, made) = (request.then_by("id"), std::cell::Cell::new(0));
            let counted = |id| row(id).inspect(|_| made.update(|it| it + 1));
            let page = request.page_by_id(ids.into_iter(), |id| id, counted);
            let expected = request.page(ids.into_iter().filter_map(row).collect());
            let expected = expected.unwrap();
            assert_eq!(
                (page.unwrap().as_ref(), made.get()),
                (Some(&expected), size)
            );
            after = serde_json::from_str::<Json>(&expected).unwrap()["page"]["endCursor"].take();
        }
    }

    #[test]
    fn a_computed_list_is_sorted_and_paged() {
        let sort = r#""sort":[{"field":"count","order":"desc"}]"#;
        let first = page(&format!(r#"{{{sort},"page":{{"limit":2}}}}"#));
        let names = |page: &Json| -> Vec<String> {
            let items = page["items"].as_array().unwrap().iter();
            items
                .map(|item| item["name"].as_str().unwrap().to_owned())
                .collect()
        };
        assert_eq!(names(&first), ["b", "a"]);
        assert_eq!(first["page"]["totalItems"], 3);
        let end = first["page"]["endCursor"].as_str().unwrap();
        let second = page(&format!(r#"{{{sort},"page":{{"after":"{end}"}}}}"#));
        assert_eq!(names(&second), ["c"]);
        assert!(ListRequest::read(br#"{"sort":[{"field":"name"}]}"#, &["count"]).is_err());
    }
}
