//! The exporter of each partition, and the sink that those of a broker share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use skep_config::TracesConfig;
use skep_exporter::{ExportError, Exported, Exporter, Mark, SinkKind};
use skep_protocol::{Intent, Need, RecordType};

use crate::collector::{Collector, SetupError};
use crate::limits::{CHUNK_BYTES, DELIVERY_WAIT_MAX};
use crate::otlp::{KeyValue, Resource, SPANS_FIELD};
use crate::queue::{Chunk, Queue};
use crate::sender::Sender;
use crate::spans::{SpanBuilder, ends_span};

/// The broker that sends spans.
#[derive(Debug, Clone, Copy)]
pub struct Origin<'a> {
    /// Name of its cluster.
    pub cluster: &'a str,
    /// Its id.
    pub node_id: u32,
}

/// A broker's queue of spans. Its sender ends when it is dropped.
pub struct TraceSink {
    queue: Arc<Queue>,
}

impl TraceSink {
    /// Checks the settings and starts the sender, which connects when the first span arrives.
    pub fn start(config: &TracesConfig, origin: Origin<'_>) -> Result<TraceSink, SetupError> {
        let collector = Collector::new(config)?;
        let resource = resource(config, origin);
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build()?;
        let queue = Arc::<Queue>::default();
        let sent = Arc::clone(&queue);
        let sender = Sender {
            collector,
            resource,
            runtime,
        };
        let thread = std::thread::Builder::new().name("traces".to_owned());
        thread.spawn(move || sender.run(&sent))?;
        Ok(TraceSink { queue })
    }

    /// Checks the endpoint, the headers and the files for TLS. It contacts no collector.
    pub fn check(config: &TracesConfig) -> Result<(), SetupError> {
        Collector::new(config).map(drop)
    }

    /// An exporter for one partition.
    pub fn exporter(&self) -> TraceExporter {
        TraceExporter {
            queue: Arc::clone(&self.queue),
            builder: SpanBuilder::default(),
            bytes: Vec::new(),
            spans: 0,
            last_chunk: 0,
            dropped: Arc::default(),
        }
    }
}

impl Drop for TraceSink {
    fn drop(&mut self) {
        self.queue.close();
    }
}

fn resource(config: &TracesConfig, origin: Origin<'_>) -> Resource {
    let instance = format!("{}-{}", origin.cluster, origin.node_id);
    let mut attributes = BTreeMap::from([
        ("service.name", "skep"),
        ("service.version", env!("CARGO_PKG_VERSION")),
        ("service.instance.id", &instance),
        ("skep.cluster.name", origin.cluster),
    ]);
    let configured = config.resource.iter();
    attributes.extend(configured.map(|(name, value)| (name.as_str(), value.as_str())));
    let attributes = attributes.iter();
    let attributes = attributes.map(|(name, value)| KeyValue::text(name, value));
    Resource {
        attributes: attributes.collect(),
    }
}

/// Encodes the spans of one partition.
pub struct TraceExporter {
    queue: Arc<Queue>,
    builder: SpanBuilder,
    /// The spans that are not handed over yet, and their number.
    bytes: Vec<u8>,
    spans: u64,
    /// Number of its last chunk in the queue.
    last_chunk: u64,
    dropped: Arc<AtomicU64>,
}

impl TraceExporter {
    fn hand_over(&mut self) {
        if self.spans == 0 {
            return;
        }
        // The copy has no spare capacity, which the queue would not count.
        let chunk = Chunk {
            bytes: self.bytes.clone(),
            spans: std::mem::take(&mut self.spans),
            dropped: Arc::clone(&self.dropped),
        };
        self.bytes.clear();
        self.last_chunk = self.queue.push(chunk).unwrap_or(self.last_chunk);
    }
}

impl Exporter for TraceExporter {
    fn open(&mut self, _: Option<Mark>) -> Result<(), ExportError> {
        self.bytes.clear();
        self.spans = 0;
        Ok(())
    }

    fn needs(&self, record_type: RecordType, intent: Intent) -> Need {
        match record_type == RecordType::Event && ends_span(intent) {
            true => Need::All,
            false => Need::Nothing,
        }
    }

    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError> {
        if let Some(span) = self.builder.build(record) {
            prost::encoding::message::encode(SPANS_FIELD, span, &mut self.bytes);
            self.spans += 1;
        }
        if self.bytes.len() >= CHUNK_BYTES {
            self.hand_over();
        }
        Ok(())
    }

    /// Only time leads to a flush, so that a slow collector cannot set the pace.
    fn is_full(&self) -> bool {
        false
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        self.hand_over();
        self.queue
            .await_delivery(self.last_chunk, DELIVERY_WAIT_MAX);
        Ok(Mark([0; 3]))
    }

    fn acknowledged(&mut self, _: Mark) -> Result<(), ExportError> {
        Ok(())
    }

    fn take_skipped(&mut self) -> u64 {
        self.dropped.swap(0, Ordering::Relaxed)
    }

    fn kind(&self) -> SinkKind {
        SinkKind::Telemetry
    }

    fn outage(&self) -> Option<String> {
        self.queue.outage()
    }
}
