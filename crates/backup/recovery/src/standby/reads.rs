//! Reads a standby's state. Each result is `None` while the partition is not loaded.

use std::sync::Arc;

use skep_backup::{PartitionId, RestorableBackup, compare_content};
use skep_backup_service::content::SnapshotContent;
use skep_engine::{Context, Engine, EngineConfig, Input, Rules, Tried};
use skep_index::Index;
use skep_partition::failure_of;
use skep_protocol::{
    Command, DocumentIntent, FeatureLevel, Intent, Rejection, RequestId, ResponseResult,
};
use skep_state::{StateError, Transaction};
use skep_system::clock::process_nonce;

use crate::standby::commit::Head;
use crate::standby::data::StandbyData;
use crate::standby::follow::Verdict;
use crate::standby::generation::Partition;
use crate::standby::limits::STACK_BYTES;

type Evaluated<T> = Result<Result<T, Rejection>, StateError>;

impl StandbyData {
    pub(super) fn inspect<T>(
        &self,
        id: u32,
        look: impl FnOnce(&Head, &Partition) -> T,
    ) -> Option<T> {
        let current = self.current();
        let state = current.state();
        Some(look(state.head.as_ref()?, state.partitions.get(&id)?))
    }

    /// Number of partitions that messages are spread over, if the cluster has more.
    pub fn message_partitions(&self) -> Option<u32> {
        let spread = self.current().state().head.as_ref()?.message_partitions;
        (spread < self.config.partitions_count()).then_some(spread)
    }

    /// The feature level of a partition.
    pub fn feature_level(&self, partition: u32) -> Option<FeatureLevel> {
        self.inspect(partition, |_, one| one.applied.feature_level())
    }

    /// The position of a partition's last record.
    pub fn position(&self, partition: u32) -> Option<i64> {
        self.inspect(partition, |_, one| one.applied.position)
    }

    /// The search index of a partition, unless it has failed. A rebase replaces it.
    pub fn index(&self, partition: u32) -> Option<Index> {
        self.inspect(partition, |_, one| one.index.clone().ok())?
    }

    /// What a command would do. Blocks.
    pub fn dry_run(&self, partition: u32, command: Command) -> Option<Result<Tried, StateError>> {
        self.evaluate(partition, command, |engine, command, txn, context| {
            engine.dry_run(command, txn, context)
        })
    }

    /// Answers a command that reads a document, and rejects all others. Blocks.
    pub fn read(
        &self,
        partition: u32,
        command: Command,
    ) -> Option<Result<ResponseResult, StateError>> {
        self.evaluate(partition, command, |engine, command, txn, context| {
            let refused = Err(Rejection::invalid_state("A standby executes no commands"));
            if !matches!(
                command.intent,
                Intent::Document(DocumentIntent::Find | DocumentIntent::Fetch)
            ) {
                return Ok(refused);
            }
            let request = Some(RequestId {
                gateway: 0,
                request: 0,
            });
            let mut outcome = engine.process(Input::Client { command, request }, txn, context)?;
            Ok(outcome
                .responses
                .pop()
                .map_or(refused, |response| response.result))
        })
    }

    fn evaluate<T: Send>(
        &self,
        id: u32,
        command: Command,
        run: fn(&mut Engine, Command, &mut Transaction<'_>, &Context) -> Evaluated<T>,
    ) -> Option<Evaluated<T>> {
        let current = self.current();
        let state = current.state();
        let (head, partition) = (state.head.as_ref()?, state.partitions.get(&id)?);
        // A new engine each time, because applied writes would outdate its caches.
        let engine = || self.engine(id, head);
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time: partition.applied.time,
            seed: process_nonce(),
            first_position: partition.applied.position().next(),
            // As in every restored cluster, a floor closes the initial setup.
            key_floor: 1,
            // A standby cannot raise an older state.
            feature_level: partition.applied.feature_level().max(FeatureLevel::MINIMUM),
        };
        let work = || {
            run(
                &mut engine(),
                command.clone(),
                &mut Transaction::new(&partition.overlay),
                &context,
            )
        };
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let ended = std::thread::scope(|scope| {
            thread.spawn_scoped(scope, work).map(|thread| thread.join())
        });
        Some(match ended {
            Ok(Ok(result)) => result.inspect_err(|error| drop(current.fault(id)(error.clone()))),
            Ok(Err(panic)) => {
                let failure = failure_of(&*panic, "it was a read, which changes nothing");
                Ok(Err(engine().dry_run_failed(&command, &failure)))
            }
            Err(error) => Err(StateError::Io {
                action: "start a thread".to_owned(),
                reason: error.to_string(),
            }),
        })
    }

    fn engine(&self, id: u32, head: &Head) -> Engine {
        let config = &self.config;
        Engine::new(EngineConfig {
            partition: skep_protocol::PartitionId(id),
            partition_count: config.partitions_count(),
            message_partitions: head.message_partitions,
            time_zone: self.time_zone.clone(),
            controls_clock: config.controls_clock,
            rules: Rules {
                variables_in_job_completed: config.variables_in_job_completed,
                expression_steps_max: config.expression_steps_max,
                expression_bytes_max: config.memory.expression(config.local_partitions()),
                sampler: None,
                keys_above: config.data.keys_above,
                ..Rules::default().with(&config.settings)
            },
            has_unique_business_ids: config.settings.has_unique_business_ids == Some(true),
        })
    }

    pub(super) async fn check_against(&self, backup: &RestorableBackup) -> Verdict {
        let number = {
            // Between two rebases, the record names the generation that is served.
            let _turn = self.turn.lock().await;
            self.record.lock().generation
        };
        let mut verdict = self.compare(backup).await;
        self.remember(|record| match &verdict {
            _ if record.generation != number => {
                verdict = Verdict::Skipped("the state was replaced meanwhile".to_owned())
            }
            Verdict::Mismatch(how) => {
                record.mismatch = Some((backup.cluster.backup_id, how.clone()))
            }
            _ => {}
        });
        verdict
    }

    async fn compare(&self, backup: &RestorableBackup) -> Verdict {
        let mut views = Vec::new();
        for id in self.partitions() {
            let Some(manifest) = backup.partition(PartitionId(id)) else {
                continue;
            };
            let frozen = self.inspect(id, |_, one| one.frozen.clone());
            // Another timeline, or the same one after a reset, may have used the id as well.
            let frozen = frozen.into_iter().flatten().find(|one| {
                one.id == manifest.identity.backup_id
                    && one.position.cast_unsigned() == manifest.identity.checkpoint_position
                    && manifest
                        .log
                        .as_ref()
                        .is_none_or(|log| log.timeline == one.log)
            });
            match frozen {
                Some(frozen) => views.push((id, manifest, frozen.view)),
                None => {
                    return Verdict::Skipped(format!(
                        "partition {id} has no view of its checkpoint"
                    ));
                }
            }
        }
        let mut verdict = Verdict::Skipped("it has none of this broker's partitions".to_owned());
        for (id, manifest, view) in views {
            let content = Arc::new(SnapshotContent::of_backup(Arc::new(view)));
            let compared = compare_content(content, manifest, &self.closed).await;
            verdict = match compared {
                Ok(None) => Verdict::Match,
                Ok(Some(mismatch)) => return Verdict::Mismatch(mismatch.to_string()),
                // A store that has found damage refuses all reads.
                Err(error) => {
                    return match self.inspect(id, |_, one| one.store.snapshot().err()) {
                        Some(Some(damage)) => Verdict::Mismatch(damage.to_string()),
                        _ => Verdict::Skipped(format!("partition {id}: {error}")),
                    };
                }
            };
        }
        verdict
    }
}
