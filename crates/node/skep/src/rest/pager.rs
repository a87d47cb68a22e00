//! Reads the pages of a search, for every list and every selection.

use std::collections::HashMap;

use clap::Args;
use serde_json::{Value, json};

use super::{Api, Found, KEYS, Total, text_of};
use crate::failure::Failure;

/// The limit that never ends a list.
pub const ALL: usize = usize::MAX;
/// The most items that a page may have.
const PAGE: usize = 10_000;
/// About a screen.
pub const TABLE_ROWS: usize = 50;
/// The rows are held in memory, some kilobytes each.
const JSON_ROWS: usize = 100_000;

/// How much to list.
#[derive(Debug, Args)]
pub struct LimitArguments {
    /// Maximum number of rows, or all [default: 50, or 100000 with --json]
    #[arg(long, value_name = "N", value_parser = limit)]
    limit: Option<usize>,
}

impl LimitArguments {
    /// The most rows to list.
    pub fn rows(&self, is_json: bool) -> usize {
        (self.limit).unwrap_or(if is_json { JSON_ROWS } else { TABLE_ROWS })
    }
}

/// Parses `--limit`.
pub fn limit(text: &str) -> Result<usize, &'static str> {
    let number = text.parse().ok().filter(|number| *number > 0);
    let limit = number.or((text == "all").then_some(ALL));
    limit.ok_or("expected a number from 1 on, or all")
}

/// The first rows of a list.
#[derive(Default)]
pub struct Rows {
    /// The items as they were answered.
    pub items: Vec<Value>,
    /// How many there are without the limit.
    pub total: Total,
    /// Why the gateway may have missed some.
    pub warnings: Vec<String>,
}

impl Rows {
    /// A whole list.
    pub const fn new(items: Vec<Value>) -> Rows {
        let total = Total {
            count: items.len() as u64,
            is_more: false,
        };
        Rows {
            items,
            total,
            warnings: Vec::new(),
        }
    }

    /// Adds the rows of another list.
    pub fn append(&mut self, other: Rows) {
        self.items.extend(other.items);
        self.total.count += other.total.count;
        self.total.is_more |= other.total.is_more;
        self.warnings.extend(other.warnings);
    }

    /// Such as `50 of 60`, if rows are missing.
    pub fn share(&self) -> Option<String> {
        let (count, total) = (self.items.len(), self.total);
        (total.is_more || total.count > count as u64).then(|| format!("{count} of {total}"))
    }
}

impl Api {
    /// Up to `limit` rows; `query` has the filter and the order of a search.
    pub async fn list(&self, path: &str, query: &Value, limit: usize) -> Result<Rows, Failure> {
        self.list_all_tenants(path, &self.scoped(query), limit)
            .await
    }

    /// The same for a search that has no filter.
    pub async fn list_all_tenants(
        &self,
        path: &str,
        query: &Value,
        limit: usize,
    ) -> Result<Rows, Failure> {
        let (mut items, mut warnings, mut total) = (Vec::new(), Vec::new(), Total::default());
        // One more row shows that the list is cut. The total may be capped, or out of date.
        let take = |page: Found| {
            total = page.total();
            items.extend(page.items);
            warnings.extend(page.warnings);
            true
        };
        self.pages(path, query, limit.saturating_add(1), take)
            .await?;
        warnings.sort();
        warnings.dedup();
        let mut rows = Rows {
            warnings,
            ..Rows::new(items)
        };
        if rows.items.len() > limit {
            rows.items.truncate(limit);
            rows.total = Total {
                count: total.count.max(limit as u64),
                is_more: total.is_more || total.count <= limit as u64,
            };
        }
        Ok(rows)
    }

    /// All that a filter finds.
    pub async fn all(&self, path: &str, filter: &Value) -> Result<Vec<Value>, Failure> {
        Ok(self
            .list(path, &json!({"filter": filter}), ALL)
            .await?
            .items)
    }

    /// Hands all that a filter finds to `take`, page by page, until it returns `false`.
    pub async fn each_page(
        &self,
        path: &str,
        filter: &Value,
        mut take: impl FnMut(Vec<Value>) -> bool,
    ) -> Result<(), Failure> {
        let query = self.scoped(&json!({"filter": filter}));
        self.pages(path, &query, ALL, |page| take(page.items)).await
    }

    /// The items that match `filter` and have one of `keys` in `field`, by that key.
    pub async fn by_key(
        &self,
        path: &str,
        mut filter: Value,
        field: &str,
        keys: &[&str],
    ) -> Result<HashMap<String, Value>, Failure> {
        let mut found = HashMap::new();
        for keys in keys.chunks(KEYS) {
            filter[field] = json!({"$in": keys});
            let take = |page: Vec<Value>| {
                found.extend(page.into_iter().map(|item| (text_of(&item, field), item)));
                true
            };
            self.each_page(path, &filter, take).await?;
        }
        Ok(found)
    }

    async fn pages(
        &self,
        path: &str,
        query: &Value,
        mut left: usize,
        mut take: impl FnMut(Found) -> bool,
    ) -> Result<(), Failure> {
        let mut query = query.clone();
        loop {
            query["page"]["limit"] = json!(left.min(PAGE));
            let mut page = self.search_all_tenants(path, &query).await?;
            let (count, total) = (page.items.len(), page.total());
            // A short page need not be the last one: pages also end at a number of bytes.
            let is_whole = count < left.min(PAGE) && !total.is_more && total.count == count as u64;
            let next = page
                .page
                .end_cursor
                .take()
                .filter(|_| count > 0 && !is_whole);
            left = left.saturating_sub(count);
            match (take(page), next) {
                (true, Some(cursor)) if left > 0 => query["page"]["after"] = json!(cursor),
                _ => return Ok(()),
            }
        }
    }
}
