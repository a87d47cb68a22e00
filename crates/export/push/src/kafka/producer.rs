//! Finds the leader of a topic's partition, and appends batches there.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::SendError;
use rskafka::protocol::error::Error as Code;
use rskafka::protocol::messages::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
};
use rskafka::protocol::primitives::String_;
use skep_config::KafkaConfig;
use skep_protocol::PartitionId;

use crate::kafka::connection::Connection;
use crate::kafka::limits::{FALLBACKS_MAX, LEADER_POLL, METADATA_AGE_MAX, THROTTLE_MAX};
use crate::kafka::request::Produce;

/// The connections of one partition of Skep.
pub(crate) struct Producer {
    config: Arc<KafkaConfig>,
    partition: PartitionId,
    /// By address.
    connections: HashMap<String, Connection>,
    /// By topic.
    leaders: HashMap<String, Leader>,
    /// Brokers of the last metadata, for when no configured server answers.
    fallbacks: Vec<String>,
}

#[derive(Clone)]
struct Leader {
    address: String,
    topic_partition: i32,
    found_at: Instant,
}

/// Why one attempt has failed.
enum Failure {
    /// Kafka has answered with an error code.
    Refused(Code),
    Connection(SendError),
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Failure {
        Failure::Connection(error)
    }
}

impl Producer {
    pub fn new(config: Arc<KafkaConfig>, partition: PartitionId) -> Producer {
        Producer {
            config,
            partition,
            connections: HashMap::new(),
            leaders: HashMap::new(),
            fallbacks: Vec::new(),
        }
    }

    pub fn disconnect(&mut self) {
        self.connections.clear();
        self.leaders.clear();
    }

    /// Checks that a server answers this client, without creating a topic.
    pub async fn check(&mut self) -> Result<(), SendError> {
        self.metadata(None).await.map(drop)
    }

    pub async fn send(&mut self, request: Produce<'_>) -> Result<(), SendError> {
        let deadline = Instant::now() + self.config.request_timeout;
        loop {
            match self.attempt(request).await {
                Ok(()) => return Ok(()),
                Err(Failure::Connection(error)) => return Err(error),
                // This is usual while a topic is created or its leader moves.
                Err(Failure::Refused(
                    Code::UnknownTopicOrPartition
                    | Code::LeaderNotAvailable
                    | Code::NotLeaderOrFollower,
                )) if Instant::now() < deadline => {
                    self.leaders.remove(request.topic);
                    tokio::time::sleep(LEADER_POLL).await;
                }
                Err(Failure::Refused(code)) => return Err(refusal(request.topic, code)),
            }
        }
    }

    async fn attempt(&mut self, mut request: Produce<'_>) -> Result<(), Failure> {
        // The leader may have moved or left while its connection was idle.
        let known = self.leaders.get(request.topic).filter(|leader| {
            let connection = self.connections.get(&leader.address);
            connection.is_some_and(|connection| !connection.is_stale())
                && leader.found_at.elapsed() < METADATA_AGE_MAX
        });
        let leader = match known {
            Some(leader) => leader.clone(),
            None => self.find_leader(request.topic).await?,
        };
        request.topic_partition = leader.topic_partition;
        let connection = self.connection(&leader.address).await?;
        let response = connection.request(request).await?;
        let throttle = response.throttle_time_ms.map_or(0, |time| time.0.max(0));
        connection.throttle = Duration::from_millis(throttle as u64).min(THROTTLE_MAX);
        let topics = response.responses.iter();
        let answer = topics
            .filter(|topic| topic.name.0 == request.topic)
            .flat_map(|topic| &topic.partition_responses)
            .find(|partition| partition.index.0 == leader.topic_partition);
        let code = answer.map_or(Some(Code::UnknownServerError), |answer| answer.error);
        code.map_or(Ok(()), |code| Err(Failure::Refused(code)))
    }

    async fn find_leader(&mut self, name: &str) -> Result<Leader, Failure> {
        let metadata = self.metadata(Some(name)).await?;
        let topic = metadata.topics.iter().find(|topic| topic.name.0 == name);
        let topic = topic.ok_or(Failure::Refused(Code::UnknownTopicOrPartition))?;
        if let Some(code) = topic.error {
            return Err(Failure::Refused(code));
        }
        let index = (self.partition.0 as usize % topic.partitions.len().max(1)) as i32;
        let mut partitions = topic.partitions.iter();
        let partition = partitions.find(|partition| partition.partition_index.0 == index);
        let id = partition.map(|partition| partition.leader_id);
        let broker = metadata.brokers.iter().find(|one| Some(one.node_id) == id);
        let leader = Leader {
            address: address(broker.ok_or(Failure::Refused(Code::LeaderNotAvailable))?),
            topic_partition: index,
            found_at: Instant::now(),
        };
        self.leaders.insert(name.to_owned(), leader.clone());
        Ok(leader)
    }

    /// Asks the first server that answers. Kafka creates an unknown topic, if it is so configured.
    async fn metadata(&mut self, topic: Option<&str>) -> Result<MetadataResponse, SendError> {
        let topics = topic.map(|name| MetadataRequestTopic {
            name: String_(name.to_owned()),
        });
        let request = MetadataRequest {
            topics: Some(Vec::from_iter(topics)),
            allow_auto_topic_creation: None,
        };
        self.connections.retain(|_, one| !one.is_stale());
        let mut servers = [&self.config.servers[..], &self.fallbacks].concat();
        servers.sort_by_key(|address| !self.connections.contains_key(address));
        let mut first_error = None;
        for server in &servers {
            let response = match self.connection(server).await {
                Ok(connection) => connection.request(&request).await,
                Err(error) => Err(error),
            };
            match response {
                Ok(metadata) => {
                    let known = metadata.brokers.iter().map(address);
                    let others = known.filter(|one| !self.config.servers.contains(one));
                    self.fallbacks = others.take(FALLBACKS_MAX).collect();
                    return Ok(metadata);
                }
                Err(error) => {
                    self.connections.remove(server);
                    first_error.get_or_insert(error);
                }
            }
        }
        Err(first_error.expect("the configuration has a server"))
    }

    async fn connection(&mut self, address: &str) -> Result<&mut Connection, SendError> {
        if !self.connections.contains_key(address) {
            let connection = Connection::open(address, &self.config).await?;
            self.connections.insert(address.to_owned(), connection);
        }
        Ok(self.connections.get_mut(address).expect("just inserted"))
    }
}

fn address(broker: &MetadataResponseBroker) -> String {
    let (host, port) = (&broker.host.0, broker.port.0);
    match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    }
}

fn refusal(topic: &str, code: Code) -> SendError {
    let text = |advice| format!("Kafka answers {code} for the topic '{topic}'. {advice}");
    SendError::Failed(text(match code {
        Code::MessageTooLarge | Code::RecordListTooLarge => {
            return SendError::TooLarge(text("Raise the topic's max.message.bytes"));
        }
        Code::UnknownTopicOrPartition => "Create it, or enable auto.create.topics.enable",
        Code::TopicAuthorizationFailed => "Allow the user to write to it, and to create it",
        Code::NotEnoughReplicas | Code::NotEnoughReplicasAfterAppend => {
            "It needs as many running replicas as its min.insync.replicas"
        }
        Code::RequestTimedOut => "If its replicas are only slow, raise producer.requestTimeoutMs",
        _ => "If this lasts, check the log of Kafka",
    }))
}
