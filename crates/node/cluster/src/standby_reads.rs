//! Searches, dry runs and documents from the state of a standby. Any replica answers them.

use std::sync::Arc;

use skep_config::BrokerConfig;
use skep_consumers::index::Indexes;
use skep_dispatch::{BrokerError, QueryError};
use skep_protocol::preview::Preview;
use skep_protocol::{Command, PartitionId, Rejection, ResponseResult};
use skep_query::{Answer, Question};
use skep_recovery::standby::StandbyData;
use skep_recovery::standby::follow::{Data as _, Follower};
use skep_state::StateError;
use tokio::sync::Semaphore;

use crate::access_checks::missing_protection;
use crate::topology::ClusterView;

/// Commands that are evaluated at once. Each takes a thread; the others wait.
const EVALUATIONS_MAX: usize = 4;

/// The readable partitions of a standby broker.
pub struct Reads {
    config: Arc<BrokerConfig>,
    data: Arc<StandbyData>,
    follower: Follower,
    evaluations: Arc<Semaphore>,
}

/// Why a broker must not serve the data of a primary with these checks, if it must not.
pub fn exposure(primary: u8, config: &BrokerConfig) -> Option<String> {
    let settings = missing_protection(primary, config)?;
    Some(format!(
        "This standby checks less than its primary, and would expose protected data. Set {settings}, as on the primary"
    ))
}

/// The checks that the current primary has recorded; `None` until the history has been read.
pub(crate) fn recorded_protection(follower: &Follower) -> Option<u8> {
    Some(follower.recorded()?.history.current()?.protection)
}

impl Reads {
    pub fn new(config: Arc<BrokerConfig>, data: Arc<StandbyData>, follower: Follower) -> Reads {
        Reads {
            config,
            data,
            follower,
            evaluations: Arc::new(Semaphore::new(EVALUATIONS_MAX)),
        }
    }

    /// Why nothing may be read here, if that is so.
    pub fn exposure(&self) -> Option<String> {
        exposure(self.protection(), &self.config)
    }

    /// The checks of the primary.
    pub fn protection(&self) -> u8 {
        recorded_protection(&self.follower).unwrap_or_else(|| self.data.protection())
    }

    /// Tells the gateways what they need to route reads, and remembers the primary's checks for a
    /// start without the store.
    pub fn publish(&self, view: &ClusterView) {
        let partitions = self.data.partitions().into_iter();
        if let Some(level) = partitions
            .filter_map(|id| self.data.feature_level(id))
            .max()
        {
            view.set_followed(level, self.data.message_partitions().unwrap_or(0));
        }
        if let Some(protection) = recorded_protection(&self.follower) {
            self.data.set_protection(protection);
        }
    }

    pub(crate) async fn search(
        &self,
        indexes: &Indexes,
        partition: PartitionId,
        question: Question,
    ) -> Result<Answer, QueryError> {
        if let Some(reason) = self.exposure() {
            return Err(QueryError::Unavailable(reason));
        }
        indexes
            .answer_from(partition, || self.data.index(partition.0), question)
            .await
    }

    pub(crate) async fn dry_run(
        &self,
        partition: PartitionId,
        command: Command,
    ) -> Result<Result<Preview, Rejection>, BrokerError> {
        self.evaluate(partition, move |data| {
            // A query with an entry asks for the initial setup, which the state refuses.
            match command.identity_query() {
                Some(query) if data.follows_identity() && query.entries.is_empty() => {
                    return Some(data.fetch_identity(&query)?.map(Ok));
                }
                Some(_) => {}
                None => return data.dry_run(partition.0, command),
            }
            // Restored data has revoked users until the identity that the restore kept has arrived.
            let is_current = || {
                let cursor = data.cursor()?;
                cursor
                    .kept_identity
                    .is_none_or(|id| data.has_identity_of(&id))
                    .then_some(())
            };
            is_current()?;
            let answer = data.dry_run(partition.0, command);
            is_current().and(answer)
        })
        .await
    }

    /// Answers a command that only reads, and refuses all others.
    pub(crate) async fn execute(
        &self,
        view: &ClusterView,
        partition: PartitionId,
        command: Command,
    ) -> Result<ResponseResult, BrokerError> {
        let topology = view.topology();
        if !topology.is_standby_read(&command) {
            topology.require_primary()?;
        }
        self.evaluate(partition, move |data| data.read(partition.0, command))
            .await
    }

    async fn evaluate<T: Send + 'static>(
        &self,
        partition: PartitionId,
        work: impl FnOnce(&StandbyData) -> Option<Result<T, StateError>> + Send + 'static,
    ) -> Result<T, BrokerError> {
        if let Some(message) = self.exposure() {
            return Err(BrokerError::NotActive { message });
        }
        let permit = Arc::clone(&self.evaluations).acquire_owned().await;
        let data = Arc::clone(&self.data);
        let evaluated = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work(&data)
        });
        let message = match evaluated.await {
            Ok(Some(Ok(answer))) => return Ok(answer),
            Ok(Some(Err(error))) => error.to_string(),
            Err(error) => error.to_string(),
            Ok(None) => {
                let message = format!("This standby has not loaded partition {partition} yet");
                return Err(BrokerError::NotActive { message });
            }
        };
        let code = "INTERNAL_ERROR".to_owned();
        Err(BrokerError::Internal { code, message })
    }
}
