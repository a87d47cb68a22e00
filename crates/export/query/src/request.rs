//! Reads the body of a search: `filter`, `sort` and `page`, each optional.

use serde_json::{Map, Value as Json};
use thiserror::Error;

use crate::body::object;
use crate::filter::{alias, condition, find_empty};
use crate::order::{Order, Paging, undecodable};
use crate::page::put_page;
use crate::{Condition, Entity, Found, Search, Sort, Value};

/// Why a search cannot be understood.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RequestError {
    /// The body is no JSON object.
    #[error("The body cannot be read: {0}")]
    Json(String),
    /// A property is unknown, or has a value of the wrong type.
    #[error("Request property [{0}] cannot be parsed")]
    Property(String),
    /// A value breaks a rule.
    #[error("{0}")]
    Invalid(String),
}

impl RequestError {
    pub(crate) fn property(path: &str) -> RequestError {
        RequestError::Property(path.to_owned())
    }
}

/// A search as a client has sent it.
#[derive(Debug, Clone, PartialEq)]
pub struct SearchRequest {
    /// What is searched for.
    pub entity: Entity,
    /// The filter.
    pub condition: Condition,
    /// The order and the page.
    pub order: Order,
    /// Whether only the latest versions are asked for. As in Zeebe, they have no start cursor.
    pub is_latest: bool,
}

impl SearchRequest {
    /// Reads the body of a search. An empty body asks for everything.
    pub fn read(entity: Entity, body: &[u8]) -> Result<SearchRequest, RequestError> {
        SearchRequest::of(entity, &object(body)?)
    }

    /// Reads the filter of a batch operation. Unlike a search, it refuses empty conditions.
    pub fn for_batch(entity: Entity, filter: &str) -> Result<SearchRequest, RequestError> {
        let filter = Json::Object(object(filter.as_bytes())?);
        let body = Map::from_iter([("filter".to_owned(), filter)]);
        let request = SearchRequest::of(entity, &body)?;
        if request.condition.is_everything() {
            let detail = "At least one filter criterion is required.";
            return Err(RequestError::Invalid(detail.to_owned()));
        }
        match find_empty(&body["filter"], "filter") {
            None => Ok(request),
            Some(path) => Err(RequestError::Invalid(format!(
                "The condition {path} is empty, so nothing was changed. Give it a value, or remove it if it should not restrict the batch operation."
            ))),
        }
    }

    /// Reads a search from a JSON object.
    pub fn of(entity: Entity, request: &Map<String, Json>) -> Result<SearchRequest, RequestError> {
        let mut read = SearchRequest {
            entity,
            condition: Condition::everything(),
            order: Order::default(),
            is_latest: false,
        };
        for (name, value) in request {
            match (name.as_str(), value) {
                ("filter", Json::Null) => {}
                ("filter", Json::Object(filter)) => {
                    read.condition = condition(entity, filter, "filter")?;
                    let latest = filter.get("isLatestVersion");
                    let latest = latest.and_then(|asked| asked.get("$eq").or(Some(asked)));
                    read.is_latest = latest == Some(&Json::Bool(true));
                }
                _ => read
                    .order
                    .read(name, value, |field| sortable(entity, field))?,
            }
        }
        if read.is_latest {
            read.check_latest()?;
        }
        Ok(read)
    }

    /// The latest versions sort by two fields only.
    fn check_latest(&self) -> Result<(), RequestError> {
        const SORTED_BY: [&str; 4] = [
            "processDefinitionId",
            "decisionDefinitionId",
            "formId",
            "tenantId",
        ];
        let mut sort = self.order.sort.iter();
        if let Some(other) = sort.find(|sort| !SORTED_BY.contains(&sort.field.as_str())) {
            return Err(RequestError::Invalid(format!(
                "Expected to sort by {} or tenantId, since only the latest versions are asked for, but the field is '{}'",
                SORTED_BY[0], other.field
            )));
        }
        Ok(())
    }

    /// The search that each partition gets.
    pub fn search(&self) -> Result<Search, RequestError> {
        let (mut after, mut before) = (None, None);
        match &self.order.paging {
            Paging::First | Paging::From(_) => {}
            Paging::After(cursor) => after = Some(self.place(cursor)?),
            Paging::Before(cursor) => before = Some(self.place(cursor)?),
        }
        let (skip, limit) = self.order.rows();
        Ok(Search {
            entity: self.entity.schema().name.to_owned(),
            condition: self.condition.clone(),
            sort: self.order.sort.clone(),
            after,
            before,
            limit,
            skip,
            also: Vec::new(),
        })
    }

    /// The place that a cursor of this search stands for. One of another search may have values of
    /// other types.
    fn place(&self, cursor: &str) -> Result<Vec<Value>, RequestError> {
        let place = self.order.place(cursor)?;
        let schema = self.entity.schema();
        let fits = |(sort, value): (&Sort, &Value)| {
            let kind = schema
                .column(&sort.field)
                .map(|column| schema.field(column).kind);
            match value {
                Value::Null => true,
                Value::Number(_) => kind.is_some_and(|kind| kind.is_number() && !kind.is_choice()),
                Value::Text(_) => kind.is_some_and(|kind| !kind.is_number() || kind.is_choice()),
            }
        };
        match self.order.sort.iter().zip(&place).all(fits) {
            true => Ok(place),
            false => Err(undecodable(cursor)),
        }
    }

    /// The JSON of the response with this page.
    pub fn response(&self, page: &Found) -> String {
        put_page(&page.items, page.total, page.is_more, !self.is_latest)
    }
}

fn sortable(entity: Entity, name: &str) -> Result<String, String> {
    let field = alias(entity, name);
    let mut sortable = entity.schema().fields.iter().filter(|field| field.sortable);
    if sortable.clone().any(|known| known.name == field) {
        return Ok(field.to_owned());
    }
    let first = sortable.next().map_or("", |field| field.name).to_owned();
    Err(sortable.fold(first, |all, field| all + ", " + field.name))
}

#[cfg(test)]
mod tests;
