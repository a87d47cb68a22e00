//! Evaluates commands, or parts of commands.

use skep_protocol::{Command, PartitionId, Position};

use super::content::Content;
use crate::banned::Banned;
use crate::definitions::Definitions;
use crate::engine::{Engine, Input, Tried};
use crate::processing::Processing;
use crate::remembered::Remembered;
use crate::{Context, EngineConfig, Outcome, Rules, TimeZone};

pub struct Evaluator {
    pub feature_level: skep_protocol::FeatureLevel,
    config: EngineConfig,
    definitions: Definitions,
    banned: Banned,
    remembered: Remembered,
    engine: Engine,
    /// Evaluates everything a second time, with its own caches.
    shadow: Engine,
}

impl Evaluator {
    pub fn new(partition: u32, partition_count: u32) -> Evaluator {
        Evaluator::spreading_messages(partition, partition_count, partition_count)
    }

    /// Creates one of a cluster that had fewer partitions when its first messages came.
    pub fn spreading_messages(
        partition: u32,
        partition_count: u32,
        message_partitions: u32,
    ) -> Evaluator {
        Evaluator::configured(EngineConfig {
            partition: PartitionId(partition),
            partition_count,
            message_partitions,
            time_zone: TimeZone::UTC,
            controls_clock: true,
            rules: Rules::default(),
            has_unique_business_ids: false,
        })
    }

    /// The same, new, where no two instances of a process can have the same business id.
    pub fn with_unique_business_ids(&self) -> Evaluator {
        Evaluator::configured(EngineConfig {
            has_unique_business_ids: true,
            ..self.config.clone()
        })
    }

    fn configured(config: EngineConfig) -> Evaluator {
        Evaluator {
            feature_level: skep_protocol::FeatureLevel::LATEST,
            engine: Engine::new(config.clone()),
            shadow: Engine::new(config.clone()),
            definitions: Definitions::default(),
            banned: Banned::default(),
            remembered: Remembered::default(),
            config,
        }
    }

    /// Starts an evaluation in which a test can call parts of the engine.
    pub fn begin<'a>(
        &'a mut self,
        content: &'a mut Content,
        time: i64,
        first: Position,
    ) -> Processing<'a> {
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time,
            seed: 1,
            first_position: first,
            key_floor: 0,
            feature_level: self.feature_level,
        };
        let (definitions, banned) = (&mut self.definitions, &mut self.banned);
        let remembered = &mut self.remembered;
        Processing::new(
            content,
            &self.config,
            definitions,
            banned,
            remembered,
            context,
        )
    }

    /// Evaluates an input, and asserts that another engine has the same results.
    pub fn evaluate(
        &mut self,
        content: &mut Content,
        time: i64,
        first: Position,
        input: Input,
    ) -> Outcome {
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time,
            seed: 1,
            first_position: first,
            key_floor: 0,
            feature_level: self.feature_level,
        };
        let mut again = content.clone();
        let outcome = self
            .engine
            .process(input.clone(), content, &context)
            .unwrap();
        assert_eq!(
            self.shadow.process(input, &mut again, &context).unwrap(),
            outcome
        );
        assert!(
            again == *content,
            "the writes of the same evaluation differ"
        );
        outcome
    }

    /// What a command would do.
    pub fn dry_run(&mut self, content: &Content, command: Command) -> Tried {
        let context = Context {
            runaway: None,
            is_long_chain: false,
            time: 0,
            seed: 1,
            first_position: Position(1),
            key_floor: 0,
            feature_level: self.feature_level,
        };
        self.engine
            .dry_run(command, &mut content.clone(), &context)
            .unwrap()
    }

    /// The next input without a client's command.
    pub fn next(&self, content: &Content, time: i64) -> Option<Input> {
        self.engine.next(content, time).unwrap()
    }
}
