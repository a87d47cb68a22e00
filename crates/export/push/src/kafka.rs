//! Sends records to Kafka, with the keys and partitions of the community's exporter for Zeebe.
//!
//! **Invariants**
//! - A batch counts as sent only if all in-sync replicas have it.
//! - Every request has a time limit, and every failure names the server or the topic.
//!
//! **Absent on purpose**: batching and oversized records (the parent module), retries with back-off
//! (`skep-exporter`), transactions and compression.

mod connection;
mod limits;
mod producer;
mod request;
mod sasl;

use std::sync::Arc;

use crate::{ArgumentError, Batch, BatchLimits, Blocking, Destination, PushSink, SendError};
use skep_config::KafkaConfig;
use skep_protocol::{Intent, PartitionId, RecordType};

use crate::kafka::limits::BATCH_BYTES;
use crate::kafka::producer::Producer;
use crate::kafka::request::Produce;

/// A configured exporter, for all partitions of a broker.
#[derive(Clone)]
pub struct KafkaSink {
    config: Arc<KafkaConfig>,
    /// The topic of each stream.
    topics: Arc<[String]>,
    /// The stream by value type and record type.
    streams: Arc<[[Option<usize>; 3]]>,
}

impl KafkaSink {
    /// Checks the certificate files, without a request.
    pub fn new(config: &KafkaConfig) -> Result<KafkaSink, ArgumentError> {
        connection::tls(config)?;
        let mut topics = Vec::from_iter(config.routes.iter().map(|route| route.topic.clone()));
        topics.sort_unstable();
        topics.dedup();
        let mut streams = vec![[None; 3]; 256];
        for route in &config.routes {
            for record_type in &route.record_types {
                streams[usize::from(route.value_type.code())][*record_type as usize] =
                    topics.binary_search(&route.topic).ok();
            }
        }
        Ok(KafkaSink {
            config: Arc::new(config.clone()),
            topics: topics.into(),
            streams: streams.into(),
        })
    }
}

impl PushSink for KafkaSink {
    fn destination(&self, partition: PartitionId) -> Box<dyn Destination> {
        Box::new(Kafka {
            producer: Producer::new(Arc::clone(&self.config), partition),
            runtime: None,
            sink: self.clone(),
            partition,
        })
    }
}

struct Kafka {
    producer: Producer,
    runtime: Option<Blocking>,
    sink: KafkaSink,
    partition: PartitionId,
}

impl Kafka {
    /// Ends the runtime too, which would continue to write a request that has timed out.
    fn disconnect(&mut self) {
        self.producer.disconnect();
        self.runtime = None;
    }

    fn run(
        &mut self,
        work: impl AsyncFnOnce(&mut Producer) -> Result<(), SendError>,
    ) -> Result<(), SendError> {
        let runtime = match &mut self.runtime {
            Some(runtime) => runtime,
            none => none.insert(Blocking::new()?),
        };
        let result = runtime.run(work(&mut self.producer));
        if let Err(SendError::Failed(_) | SendError::Disconnected(_)) = result {
            self.disconnect();
        }
        result
    }
}

impl Destination for Kafka {
    fn stream(&self, record_type: RecordType, intent: Intent) -> Option<usize> {
        self.sink.streams[usize::from(intent.value_type().code())][record_type as usize]
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits {
            records: self.sink.config.batch_records,
            bytes: BATCH_BYTES.min(self.sink.config.request_bytes_max),
        }
    }

    fn connect(&mut self) -> Result<(), SendError> {
        self.disconnect();
        self.run(async |producer| producer.check().await)
    }

    fn send(&mut self, stream: usize, batch: Batch<'_>) -> Result<(), SendError> {
        let (topics, config) = (Arc::clone(&self.sink.topics), &self.sink.config);
        let request = Produce {
            topic: &topics[stream],
            topic_partition: 0,
            partition: self.partition,
            batch,
            timeout: config.request_timeout,
        };
        if request.size_bound() > config.request_bytes_max {
            return Err(SendError::TooLarge(format!(
                "max.request.size is {}. Raise it in producer.config, and max.message.bytes of the topic '{}'",
                config.request_bytes_max, request.topic
            )));
        }
        self.run(async |producer| producer.send(request).await)
    }
}
