//! Sorting and paging as requests have them.

use std::cmp::Ordering;

use serde_json::{Map, Value as Json};

use crate::limits::{PAGE_ROWS, PAGE_ROWS_MAX, SKIPPED_ROWS_MAX};
use crate::page::compare_places;
use crate::request::RequestError;
use crate::{Sort, Value, cursor};

/// Which part of the result is wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Paging {
    /// The first rows.
    First,
    /// The first rows, after some that are skipped.
    From(u64),
    /// The rows behind the one with this cursor.
    After(String),
    /// The rows in front of the one with this cursor.
    Before(String),
}

/// The order of a result, and the part that is wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    /// The fields to sort by.
    pub sort: Vec<Sort>,
    /// Which rows.
    pub paging: Paging,
    /// How many rows at most.
    pub limit: u64,
}

impl Default for Order {
    fn default() -> Order {
        Order {
            sort: Vec::new(),
            paging: Paging::First,
            limit: PAGE_ROWS,
        }
    }
}

impl Order {
    /// Reads `sort` or `page` of a request. `known` gives the name of a sortable field, or else all
    /// of them.
    pub(crate) fn read(
        &mut self,
        name: &str,
        value: &Json,
        known: impl Fn(&str) -> Result<String, String>,
    ) -> Result<(), RequestError> {
        match (name, value) {
            ("sort" | "page", Json::Null) => Ok(()),
            ("sort", Json::Array(sort)) => {
                for one in sort {
                    let one = sorting(one, &known)?;
                    // Where a field is named again, its values are equal.
                    if self.sort.iter().all(|known| known.field != one.field) {
                        self.sort.push(one);
                    }
                }
                Ok(())
            }
            ("page", Json::Object(page)) => self.page(page),
            _ => Err(RequestError::property(name)),
        }
    }

    fn page(&mut self, page: &Map<String, Json>) -> Result<(), RequestError> {
        let mut given = 0;
        for (name, value) in page {
            let path = || RequestError::Property(format!("page.{name}"));
            match (name.as_str(), value) {
                (_, Json::Null) => continue,
                ("limit", limit) => {
                    let limit = limit.as_i64().ok_or_else(path)?;
                    self.limit = u64::try_from(limit)
                        .ok()
                        .filter(|limit| *limit <= PAGE_ROWS_MAX)
                        .ok_or_else(|| out_of_range("page.limit", limit, PAGE_ROWS_MAX))?;
                    continue;
                }
                ("from", from) => {
                    let from = from.as_i64().ok_or_else(path)?;
                    let skipped = u64::try_from(from);
                    let skipped =
                        skipped.map_err(|_| out_of_range("page.from", from, i64::MAX as u64))?;
                    self.paging = Paging::From(skipped);
                }
                ("after", Json::String(cursor)) => self.paging = Paging::After(cursor.clone()),
                ("before", Json::String(cursor)) => self.paging = Paging::Before(cursor.clone()),
                _ => return Err(path()),
            }
            given += 1;
        }
        if given > 1 {
            let detail = "Only one of [from, after, before] is allowed";
            return Err(RequestError::Invalid(detail.to_owned()));
        }
        Ok(())
    }

    /// The place that a cursor stands for.
    pub(crate) fn place(&self, cursor: &str) -> Result<Vec<Value>, RequestError> {
        cursor::decode(cursor, self.sort.len() + 1).ok_or_else(|| undecodable(cursor))
    }

    /// Compares two places.
    pub(crate) fn compare(&self, a: &[Value], b: &[Value]) -> Ordering {
        compare_places(a, b, &self.sort)
    }

    /// Number of rows to skip, and of rows to find with them; none if there are too many to skip.
    pub(crate) fn rows(&self) -> (u64, u64) {
        match self.paging {
            // Without rows to return, there are none to skip.
            Paging::From(skip) if skip <= SKIPPED_ROWS_MAX && self.limit > 0 => {
                (skip, skip + self.limit)
            }
            Paging::From(_) => (0, 0),
            Paging::First | Paging::After(_) | Paging::Before(_) => (0, self.limit),
        }
    }

    /// Refuses to skip very many of `total` rows. Behind the last row there is an empty page at any
    /// distance.
    pub fn check_skipped(&self, total: u64) -> Result<(), RequestError> {
        match self.paging {
            Paging::From(from) if from > SKIPPED_ROWS_MAX && from < total && self.limit > 0 => {
                Err(RequestError::Invalid(format!(
                    "The value for page.from is '{from}' but must be at most {SKIPPED_ROWS_MAX}. Go on with page.after and the endCursor of the page before."
                )))
            }
            _ => Ok(()),
        }
    }
}

pub(crate) fn undecodable(cursor: &str) -> RequestError {
    RequestError::Invalid(format!("Cannot decode pagination cursor '{cursor}'"))
}

fn out_of_range(what: &str, value: i64, most: u64) -> RequestError {
    RequestError::Invalid(format!(
        "The value for {what} is '{value}' but must be within the [0,{most}] range."
    ))
}

fn sorting(
    json: &Json,
    known: &impl Fn(&str) -> Result<String, String>,
) -> Result<Sort, RequestError> {
    let Some(Json::String(name)) = json.get("field") else {
        return Err(RequestError::Invalid(
            "No field provided to sort by.".to_owned(),
        ));
    };
    let field = known(name).map_err(|all| {
        RequestError::Invalid(format!("Unknown sortBy: {name}. Expected one of [{all}]"))
    })?;
    let mut keys = json.as_object().into_iter().flat_map(Map::keys);
    if let Some(key) = keys.find(|key| !["field", "order"].contains(&key.as_str())) {
        return Err(RequestError::property(&format!("sort.{key}")));
    }
    let descending = match json.get("order") {
        None | Some(Json::Null) => false,
        Some(Json::String(order)) if order.eq_ignore_ascii_case("asc") => false,
        Some(Json::String(order)) if order.eq_ignore_ascii_case("desc") => true,
        Some(_) => return Err(RequestError::property("sort.order")),
    };
    Ok(Sort { field, descending })
}
