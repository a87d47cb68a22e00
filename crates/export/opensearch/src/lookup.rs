//! Finds out what the indices contain already.

use std::collections::{BTreeMap, HashSet};

use http::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use skep_protocol::PartitionId;

use crate::document::{COUNTER_MAX, Document, IdForm};
use crate::error::{Result, SearchError};
use crate::limits::{LOOKUP_RECORDS_MAX, SEARCH_HITS_MAX};
use crate::server::{Cause, Server};

const SEARCH: &str = "_search?allow_partial_search_results=false";
const MULTI_GET: &str = "_mget?_source_includes=sequence,timestamp,key,intent,timelineId&filter_path=docs.found,docs._source,docs.error.type,docs.error.reason";

/// The identifying fields of a stored record.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Header {
    pub timestamp: i64,
    pub sequence: i64,
    position: i64,
    key: i64,
    intent: String,
    timeline_id: Option<String>,
}

impl Header {
    fn is_of(&self, document: &Document) -> bool {
        (self.timestamp, self.key, &*self.intent)
            == (document.timestamp, document.key, document.intent.name())
            && self
                .timeline_id
                .as_ref()
                .is_none_or(|id| u64::from_str_radix(id, 16) == Ok(document.timeline))
    }
}

#[derive(Deserialize)]
struct Found {
    docs: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(rename = "_source")]
    source: Option<Header>,
    error: Option<Cause>,
}

/// The partition's record with the greatest value of a field, which has the mapping type `kind`.
pub(crate) fn greatest(
    server: &mut Server,
    indices: &str,
    partition: PartitionId,
    field: &str,
    kind: &str,
) -> Result<Option<Header>> {
    // A user who may not refresh misses only what was written within the refresh interval.
    server.send(&Method::POST, &format!("{indices}/_refresh"), Vec::new())?;
    let query = json!({
        "size": 1,
        "track_total_hits": false,
        "_source": [field],
        "query": {"term": {"partitionId": partition.0}},
        "sort": [{field: {"order": "desc", "unmapped_type": kind}}],
    });
    Ok(search(server, &format!("{indices}/{SEARCH}"), &query)?.pop())
}

fn search(server: &mut Server, path: &str, query: &Value) -> Result<Vec<Header>> {
    let answer = server.post(path, query)?;
    let found: Value = answer.json()?;
    let hits = found["hits"]["hits"]
        .as_array()
        .ok_or_else(|| answer.unexpected())?;
    hits.iter()
        .map(|hit| Header::deserialize(&hit["_source"]).map_err(|_| answer.unexpected()))
        .collect()
}

/// Those of the documents that are not stored under any timeline. An older data directory archives
/// its log again under a new one, so the `_id` of a stored record cannot always be computed.
pub(crate) fn missing_in_all_timelines(
    server: &mut Server,
    mut documents: Vec<Document>,
) -> Result<Vec<Document>> {
    let mut by_index = BTreeMap::<_, Vec<_>>::new();
    for one in &documents {
        by_index
            .entry((&*one.index, one.partition.0))
            .or_default()
            .push(one.position);
    }
    let mut stored = HashSet::new();
    for ((index, partition), positions) in by_index {
        server.send(&Method::POST, &format!("{index}/_refresh"), Vec::new())?;
        let path = format!("{index}/{SEARCH}&ignore_unavailable=true");
        for part in positions.chunks(LOOKUP_RECORDS_MAX) {
            let query = json!({
                "size": SEARCH_HITS_MAX,
                "track_total_hits": false,
                "_source": ["position", "timestamp", "key", "intent"],
                "query": {"bool": {"filter": [
                    {"term": {"partitionId": partition}},
                    {"terms": {"position": part}},
                ]}},
            });
            let found = search(server, &path, &query)?.into_iter();
            stored.extend(found.map(|one| (one.position, one.timestamp, one.key, one.intent)));
        }
    }
    documents.retain(|one| {
        !stored.contains(&(
            one.position,
            one.timestamp,
            one.key,
            one.intent.name().to_owned(),
        ))
    });
    Ok(documents)
}

/// Those of the documents that are not stored under any of their ids. The others go to `present`
/// with the counter that they have, if any.
pub(crate) fn missing(
    server: &mut Server,
    documents: Vec<Document>,
    present: &mut Vec<Document>,
) -> Result<Vec<Document>> {
    let mut stored = Vec::new();
    for part in documents.chunks(LOOKUP_RECORDS_MAX) {
        let mut body = br#"{"docs":["#.to_vec();
        for document in part {
            for form in IdForm::ALL {
                document.put_address(&mut body, form);
                body.push(b',');
            }
        }
        body.pop();
        body.extend_from_slice(b"]}");
        let answer = server.send(&Method::POST, MULTI_GET, body)?;
        let Found { docs } = answer.json()?;
        if docs.len() != part.len() * IdForm::ALL.len() {
            return Err(answer.unexpected());
        }
        for (document, entries) in part.iter().zip(docs.chunks(IdForm::ALL.len())) {
            let mut errors = entries.iter().filter_map(|entry| entry.error.as_ref());
            if let Some(cause) = errors.find(|cause| cause.kind != "index_not_found_exception") {
                return Err(SearchError::Refused(format!(
                    "read the index {}: {cause}",
                    document.index
                )));
            }
            stored.push(
                entries
                    .iter()
                    .filter_map(|entry| entry.source.as_ref())
                    .find(|header| header.is_of(document))
                    .map(|header| header.sequence & COUNTER_MAX),
            );
        }
    }
    let mut missing = Vec::new();
    for (document, counter) in documents.into_iter().zip(stored) {
        match counter {
            None => missing.push(document),
            Some(0) => {}
            Some(counter) => present.push(Document {
                counter,
                ..document
            }),
        }
    }
    Ok(missing)
}
