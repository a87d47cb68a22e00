//! Stores documents with bulk requests, and handles the errors of single items.
//!
//! An error that a record's content causes leads to a reduced form. Any other error fails the bulk,
//! and so does the refusal of a bare header: then the index is at fault, and skipping would lose
//! every record.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use http::Method;
use serde::Deserialize;
use skep_http_client::ErrorKind;
use tracing::warn;

use crate::document::{Document, Extent, IdForm};
use crate::error::{Result, SearchError};
use crate::limits::{OMITTED_FIELDS_MAX, REQUEST_BYTES_MIN, STRICT_INDICES_MAX};
use crate::server::{Answer, Cause, Server};
use crate::{lookup, reduction};

const BULK: &str = "_bulk?filter_path=errors,items.create._index,items.create.status,items.create.error.type,items.create.error.reason";

#[derive(Deserialize)]
struct Outcome {
    items: Vec<Item>,
}

#[derive(Deserialize)]
struct Item {
    create: Status,
}

#[derive(Deserialize)]
struct Status {
    status: u16,
    #[serde(default)]
    error: Cause,
    #[serde(rename = "_index")]
    index: Option<String>,
}

/// A document in a request.
struct Sent {
    document: Document,
    /// Number of the index's unknown fields that were known then.
    omitted: usize,
    is_lossy: bool,
}

/// Sends bulks, and remembers what the server does not accept.
pub(crate) struct BulkWriter {
    /// Shrinks when a request is too large, and recovers slowly.
    request_bytes: usize,
    /// Paths of the fields that strict mappings do not know, by index.
    unknown: HashMap<Arc<str>, Vec<String>>,
    /// Number of records that were stored incompletely.
    pub reduced: u64,
}

impl BulkWriter {
    pub fn new() -> BulkWriter {
        BulkWriter {
            request_bytes: usize::MAX,
            unknown: HashMap::new(),
            reduced: 0,
        }
    }

    /// Stores all documents, whose JSON is in `buffer`. Those that an ingest pipeline has neither
    /// dropped nor diverted go to `present`.
    pub fn store(
        &mut self,
        server: &mut Server,
        buffer: &[u8],
        documents: Vec<Document>,
        present: &mut Vec<Document>,
    ) -> Result<()> {
        if self.unknown.len() > STRICT_INDICES_MAX {
            self.unknown.clear();
        }
        let mut queue = VecDeque::from(documents);
        while !queue.is_empty() {
            let (body, sent) = self.next_request(buffer, &mut queue);
            let half = body.len() / 2;
            let answer = server.send(&Method::POST, BULK, body);
            if may_be_too_large(&answer) && half >= REQUEST_BYTES_MIN {
                self.request_bytes = half;
            }
            let answer = answer?;
            let again = if answer.status == 413 {
                let mut again = Vec::from_iter(sent.into_iter().map(|sent| sent.document));
                match &mut again[..] {
                    [only] => reduce(only, "status 413, the request is too large")?,
                    _ => self.request_bytes = half,
                }
                again
            } else {
                self.settle(server, &answer, sent, present)?
            };
            again
                .into_iter()
                .rev()
                .for_each(|document| queue.push_front(document));
        }
        self.request_bytes = self.request_bytes.saturating_add(self.request_bytes / 16);
        Ok(())
    }

    fn next_request(&self, buffer: &[u8], queue: &mut VecDeque<Document>) -> (Vec<u8>, Vec<Sent>) {
        let mut body = Vec::with_capacity(self.request_bytes.min(buffer.len() + buffer.len() / 3));
        let mut all = Vec::with_capacity(queue.len());
        while let Some(document) = queue.pop_front() {
            let before = body.len();
            let sent = self.put(&mut body, buffer, document);
            if body.len() > self.request_bytes && before > 0 {
                body.truncate(before);
                queue.push_front(sent.document);
                break;
            }
            all.push(sent);
        }
        (body, all)
    }

    fn put(&self, body: &mut Vec<u8>, buffer: &[u8], document: Document) -> Sent {
        body.extend_from_slice(br#"{"create":"#);
        document.put_address(body, document.id_form);
        body.extend_from_slice(b"}\n");
        let (start, json) = (body.len(), &buffer[document.json.clone()]);
        match document.extent {
            Extent::Whole => body.extend_from_slice(json),
            extent => body.extend(reduction::reduce(json, extent)),
        }
        body.pop();
        body.extend_from_slice(br#","sequence":"#);
        body.extend_from_slice(itoa::Buffer::new().format(document.sequence()).as_bytes());
        body.push(b'}');
        let mut is_lossy = document.extent != Extent::Whole;
        let unknown = Vec::from_iter(
            self.unknown
                .get(&document.index)
                .into_iter()
                .flatten()
                .map(String::as_str),
        );
        if let Some(json) = reduction::omit(&body[start..], &unknown, &mut is_lossy) {
            body.truncate(start);
            body.extend_from_slice(json.get().as_bytes());
        }
        body.push(b'\n');
        Sent {
            document,
            omitted: unknown.len(),
            is_lossy,
        }
    }

    /// Returns the documents to send again, each changed so that this ends.
    fn settle(
        &mut self,
        server: &mut Server,
        answer: &Answer,
        sent: Vec<Sent>,
        present: &mut Vec<Document>,
    ) -> Result<Vec<Document>> {
        let Outcome { items } = answer.json()?;
        if items.len() != sent.len() {
            return Err(answer.unexpected());
        }
        let (mut again, mut conflicts, mut failure) = (Vec::new(), Vec::new(), None);
        for (
            mut sent,
            Item {
                create:
                    Status {
                        status,
                        error,
                        index,
                    },
            },
        ) in sent.into_iter().zip(items)
        {
            match status {
                200..300 => {
                    self.reduced += u64::from(sent.is_lossy);
                    if status == 201 && index.is_none_or(|index| *index == *sent.document.index) {
                        present.push(sent.document);
                    }
                }
                409 => conflicts.push(sent.document),
                _ if failure.is_some() => {}
                400 if is_of_content(&error) => {
                    if !self.learn(&sent, &error) {
                        failure = reduce(&mut sent.document, &error.to_string()).err();
                    }
                    again.push(sent.document);
                }
                _ => {
                    failure = Some(SearchError::Refused(format!(
                        "write to the index {}: status {status} {error}",
                        sent.document.index
                    )))
                }
            }
        }
        failure.map_or(Ok(()), Err)?;
        for mut document in lookup::missing(server, conflicts, present)? {
            document.id_form = match document.id_form {
                IdForm::Plain => IdForm::Timeline,
                IdForm::Timeline => IdForm::Fingerprint,
                // Only this record has this id; an ingest pipeline may have changed its fields.
                IdForm::Fingerprint => continue,
            };
            again.push(document);
        }
        again.sort_by_key(|document| document.json.start);
        Ok(again)
    }

    /// Whether the error names an unknown field that the next attempt will leave out.
    fn learn(&mut self, sent: &Sent, error: &Cause) -> bool {
        let Some(field) = error.reason.as_deref().and_then(reduction::unknown_field) else {
            return false;
        };
        let index = &sent.document.index;
        let unknown = self.unknown.entry(Arc::clone(index)).or_default();
        // Users' names must not use up the room for the header's fields.
        let has_room = unknown.len() < OMITTED_FIELDS_MAX || field == "reduced";
        if has_room && !unknown.contains(&field) {
            warn!(
                index = &**index,
                field,
                "the strict mapping of an index lacks a field, so records are exported without it; add it to the template"
            );
            unknown.push(field.clone());
        }
        unknown[sent.omitted..].contains(&field)
    }
}

/// Proxies close the connection on a large request, and circuit breakers answer 429.
fn may_be_too_large(answer: &Result<Answer>) -> bool {
    match answer {
        Ok(answer) => answer.status == 429,
        Err(error) => matches!(
            error,
            SearchError::Unreachable(
                ErrorKind::Closed | ErrorKind::Interrupted | ErrorKind::Timeout,
                _
            )
        ),
    }
}

/// A closed index and a cluster without room for shards also answer 400.
fn is_of_content(error: &Cause) -> bool {
    let reason = error.reason.as_deref().unwrap_or_default();
    match &*error.kind {
        "illegal_argument_exception" => {
            !["pipeline", "shards", "write index"]
                .iter()
                .any(|part| reason.contains(part))
                || reason.contains("immense term")
        }
        kind => ["pars", "mapp", "x_content", "constraints"]
            .iter()
            .any(|part| kind.contains(part)),
    }
}

fn reduce(document: &mut Document, reason: &str) -> Result<()> {
    let index = &*document.index;
    let (extent, without) = match document.extent {
        Extent::Whole => (Extent::Shortened, "variables, headers and long fields"),
        Extent::Shortened => (Extent::Header, "its value"),
        Extent::Header => {
            return Err(SearchError::Refused(format!(
                "the index {index} refuses even a record without its value: {reason}. Correct its mapping"
            )));
        }
    };
    warn!(
        partition = document.partition.0,
        position = document.position,
        index,
        reason,
        "the server refuses a record; it is exported without {without}"
    );
    document.extent = extent;
    Ok(())
}
