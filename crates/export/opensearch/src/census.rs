//! Counts and finds the documents of one partition and value type by their `sequence`.
//!
//! Each request is a range query on one shard of an index, which reads no documents but its hit.
//! Aggregations would read all, and round the numbers of partitions above 3.

use http::Method;
use serde_json::{Value, json};
use skep_protocol::PartitionId;

use crate::document::{COUNTER_BITS, COUNTER_MAX};
use crate::error::Result;
use crate::ledger::{Entry, Run};
use crate::limits::RECENT_RUNS;
use crate::server::{Answer, Server};

/// Stands for the indices of all periods.
const ALL: &str = "*";

/// A range of counters, including both ends.
#[derive(Clone, Copy)]
pub(crate) struct Counters {
    pub first: i64,
    pub last: i64,
}

impl From<&Run> for Counters {
    fn from(run: &Run) -> Counters {
        Counters {
            first: run.first.counter,
            last: run.last.counter,
        }
    }
}

/// The document of a range that a search returns.
#[derive(Clone, Copy)]
pub(crate) enum Pick {
    First,
    Last,
    LowestPosition,
}

/// What the server has of a run.
pub(crate) enum Presence {
    Complete,
    /// An index is closed, for example while it is restored.
    Closed,
    /// The mapping of its index lacks `sequence`.
    Unsearchable,
    Nothing,
    Part(Run),
}

pub(crate) struct Census<'a> {
    pub server: &'a mut Server,
    /// The names of the value type's indices, up to the period.
    pub stem: String,
    pub partition: PartitionId,
}

impl Census<'_> {
    /// All requests go to the same copy of a shard, so that one refresh is enough.
    fn shard(&self) -> String {
        format!("routing={0}&preference=skep-{0}", self.partition.0)
    }

    fn search(&mut self, period: &str, query: &Value) -> Result<Answer> {
        let (stem, shard) = (&self.stem, self.shard());
        let options = "allow_partial_search_results=false&ignore_unavailable=true";
        let path = format!("{stem}{period}/_search?{shard}&{options}");
        self.server.post(&path, query)
    }

    fn range(&self, counters: Counters) -> Value {
        let base = i64::from(self.partition.0) << COUNTER_BITS;
        json!({"range": {"sequence": {"gte": base + counters.first, "lte": base + counters.last}}})
    }

    fn matches(&mut self, period: &str, query: &Value) -> Result<i64> {
        let body = json!({"size": 0, "track_total_hits": true, "query": query});
        let answer = self.search(period, &body)?;
        let count = answer.json::<Value>()?["hits"]["total"]["value"].as_i64();
        count.ok_or_else(|| answer.unexpected())
    }

    fn count(&mut self, period: &str, counters: Counters) -> Result<i64> {
        self.matches(period, &self.range(counters))
    }

    fn hit(&mut self, period: &str, query: &Value, pick: Pick) -> Result<Option<Entry>> {
        let (field, order) = match pick {
            Pick::First => ("sequence", "asc"),
            Pick::Last => ("sequence", "desc"),
            Pick::LowestPosition => ("position", "asc"),
        };
        let body = json!({
            "size": 1,
            "track_total_hits": false,
            "_source": ["sequence", "position", "timestamp"],
            "query": query,
            "sort": [{field: {"order": order, "unmapped_type": "long"}}],
        });
        let answer = self.search(period, &body)?;
        let found: Value = answer.json()?;
        let hits = found["hits"]["hits"].as_array();
        let Some(hit) = hits.ok_or_else(|| answer.unexpected())?.first() else {
            return Ok(None);
        };
        let number = |name| {
            hit["_source"][name]
                .as_i64()
                .ok_or_else(|| answer.unexpected())
        };
        let index = hit["_index"].as_str().unwrap_or_default();
        // Lifecycle management puts words before the name of an index that it shrinks or freezes.
        let period = index.split_once(&self.stem).map_or(index, |(_, end)| end);
        Ok(Some(Entry {
            counter: number("sequence")? & COUNTER_MAX,
            position: number("position")?,
            time: number("timestamp")?,
            period: period.to_owned(),
        }))
    }

    pub fn find(&mut self, counters: Counters, pick: Pick) -> Result<Option<Entry>> {
        self.hit(ALL, &self.range(counters), pick)
    }

    /// Makes the run's documents searchable; `false` if one of its indices is closed.
    fn refresh(&mut self, run: &Run) -> Result<bool> {
        const CLOSED: &str = "index_closed_exception";
        let (stem, shard) = (self.stem.clone(), self.shard());
        if run.period().is_none() {
            let path = format!("{stem}{ALL}/_search?{shard}&expand_wildcards=open,closed");
            let query = json!({"size": 0, "query": {"match_none": {}}});
            if self.server.post(&path, &query)?.cause().kind == CLOSED {
                return Ok(false);
            }
            let path = format!("{stem}{ALL}/_refresh");
            self.server.send(&Method::POST, &path, Vec::new())?;
        }
        // Unlike `_refresh`, this needs only the privilege to read.
        let period = &run.last.period;
        let path = format!("{stem}{period}/_doc/0?{shard}&refresh=true&realtime=false");
        let answer = self.server.get(&path)?;
        if answer.cause().kind == CLOSED {
            return Ok(false);
        }
        if answer.status != 404 {
            answer.check("The user must be allowed to read this index")?;
        }
        Ok(true)
    }

    pub fn presence(&mut self, run: &Run) -> Result<Presence> {
        let (counters, period) = (Counters::from(run), run.period().unwrap_or(ALL));
        if self.count(period, counters)? >= run.count {
            return Ok(Presence::Complete);
        }
        if !self.refresh(run)? {
            return Ok(Presence::Closed);
        }
        // An operator may have moved the documents to another index of the value type.
        let count = self.count(ALL, counters)?;
        if count >= run.count {
            return Ok(Presence::Complete);
        }
        if let Some(first) = self.find(counters, Pick::First)?
            && let Some(last) = self.find(counters, Pick::Last)?
        {
            return Ok(Presence::Part(run.part(first, last, count)));
        }
        let unnumbered = json!({"bool": {"must_not": {"exists": {"field": "sequence"}}}});
        if run.seen == 0 && self.matches(&run.last.period, &unnumbered)? > 0 {
            return Ok(Presence::Unsearchable);
        }
        Ok(Presence::Nothing)
    }

    /// Divides what is left of a run at its first hole, which is found by bisection.
    pub fn split(&mut self, part: &Run) -> Result<Option<[Run; 2]>> {
        let first = part.first.counter;
        let (mut present, mut lacking) = (first, part.last.counter);
        while lacking - present > 1 {
            let last = present.midpoint(lacking);
            if self.count(ALL, Counters { first, last })? > last - first {
                present = last;
            } else {
                lacking = last;
            }
        }
        let (mut before, mut after) = (Counters::from(part), Counters::from(part));
        (before.last, after.first) = (present, lacking);
        let end = self.find(before, Pick::Last)?;
        let ends = end.zip(self.find(after, Pick::First)?);
        let count = present - first + 1;
        Ok(ends.map(|(end, start)| {
            [
                part.part(part.first.clone(), end, count),
                part.part(start, part.last.clone(), part.count - count),
            ]
        }))
    }

    /// The runs that the server has in a range: one for each of the newest indices, and one for the
    /// rest. Zeebe's documents have no timeline, and positions of another log.
    pub fn runs(&mut self, mut counters: Counters) -> Result<Vec<Run>> {
        let own = json!({"exists": {"field": "timelineId"}});
        let mut runs = Vec::new();
        while runs.len() <= RECENT_RUNS {
            let query = json!({"bool": {"filter": [self.range(counters), own]}});
            let Some(last) = self.hit(ALL, &query, Pick::Last)? else {
                break;
            };
            let period = if runs.len() < RECENT_RUNS {
                &last.period
            } else {
                ALL
            };
            let first = self.hit(period, &query, Pick::First)?;
            let mut run = Run {
                first: first.unwrap_or_else(|| last.clone()),
                ..Run::of(last, false)
            };
            let range = Counters::from(&run);
            run.count = self.count(ALL, range)?;
            // A replay gives an old index numbers that enclose those of newer ones.
            if run.period().is_some() && self.count(&run.last.period, range)? < run.count {
                run.first.period.clear();
                run.ordered = false;
            }
            if let Some(lowest) = self.find(range, Pick::LowestPosition)?
                && lowest.position < run.first.position
            {
                (run.first.position, run.ordered) = (lowest.position, false);
            }
            counters.last = range.first - 1;
            runs.insert(0, run);
        }
        Ok(runs)
    }
}
