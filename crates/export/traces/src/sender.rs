//! The thread that sends the queue's spans, and repeats requests as OTLP prescribes.

use prost::Message;
use skep_exporter::with_reconnect;
use skep_system::backoff::Backoff;
use tokio::runtime::Runtime;

use crate::collector::{Collector, Failure, Retry};
use crate::limits::{ATTEMPTS_MAX, RETRY_MAX, RETRY_MIN};
use crate::otlp::{ExportRequest, Resource, ResourceSpans, Scope, ScopeSpans};
use crate::queue::{Chunk, Queue};

pub(crate) struct Sender {
    pub collector: Collector,
    pub resource: Resource,
    pub runtime: Runtime,
}

impl Sender {
    /// Sends until the queue is closed.
    pub fn run(mut self, queue: &Queue) {
        while let Some(chunks) = queue.take() {
            let dropped = self.deliver(queue, &chunks);
            queue.finish(chunks, dropped);
        }
    }

    /// Returns the number of spans that the collector has not accepted.
    fn deliver(&mut self, queue: &Queue, chunks: &[Chunk]) -> u64 {
        let body = self.collector.body(self.request(chunks));
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        for _ in 0..ATTEMPTS_MAX {
            let sent = with_reconnect(
                |failure: &Failure| failure.retry == Retry::Reconnect,
                || self.runtime.block_on(self.collector.export(body.clone())),
            );
            let Err(failure) = sent else {
                queue.set_failure(None);
                return 0;
            };
            queue.set_failure(Some(failure.reason));
            match failure.retry {
                Retry::Rejected(spans) => return spans,
                Retry::After(asked) if queue.pause(backoff.pause().max(asked)) => {}
                Retry::Reconnect if queue.pause(backoff.pause()) => {}
                Retry::After(_) | Retry::Reconnect | Retry::Never => break,
            }
            backoff.advance();
        }
        chunks.iter().map(|chunk| chunk.spans).sum()
    }

    fn request(&self, chunks: &[Chunk]) -> Vec<u8> {
        let without_spans = ScopeSpans {
            scope: Scope {
                name: "skep".to_owned(),
                version: env!("CARGO_PKG_VERSION").to_owned(),
            },
            spans: Vec::new(),
        };
        let scope = without_spans.encode_to_vec();
        let mut parts = vec![&scope[..]];
        parts.extend(chunks.iter().map(|chunk| &chunk.bytes[..]));
        let resource_spans = vec![ResourceSpans {
            resource: self.resource.clone(),
            scope_spans: parts.concat(),
        }];
        ExportRequest { resource_spans }.encode_to_vec()
    }
}
