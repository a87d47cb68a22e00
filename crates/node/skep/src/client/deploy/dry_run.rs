//! `skep deploy --dry-run`: the engine evaluates the deployment on an empty state, so the checks are
//! those of a broker.

use std::sync::Arc;

use bytes::Bytes;
use skep_engine::{Context, Engine, EngineConfig, Input, Rules, TimeZone};
use skep_gateway::proto;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Deployment, DeploymentResource};
use skep_protocol::{
    Command, DeploymentIntent, FeatureLevel, Key, Position, RecordValue, RequestId,
};
use skep_state::{
    KeyRange, LocalMeta, Overlay, Read, Snapshot, StateError, Store, StoreWrites, Transaction,
    Visitor,
};

use super::references::{Definition, Kind};
use crate::failure::{Code, Failure};
use crate::text;

/// That of a partition's thread: expressions are parsed recursively.
const STACK_BYTES: usize = 8 << 20;

/// The definitions that these resources would create, or why they would be rejected.
pub fn evaluate(resources: &[proto::Resource]) -> Result<(Vec<Definition>, Vec<String>), Failure> {
    let resources = resources.iter().map(|resource| DeploymentResource {
        resource_name: resource.name.clone(),
        resource: resource.content.clone(),
    });
    let deployment = Deployment {
        resources: resources.collect(),
        is_readable: true,
        ..Deployment::default()
    };
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    let thread = thread.spawn(|| create(deployment)).map_err(internal)?;
    let created = thread.join().map_err(|_| internal("it did not finish"))??;
    // Over gRPC, the gateway refuses these.
    let mut others = created
        .plain_resources
        .iter()
        .map(|file| &file.resource_name);
    if let Some(name) = others.find(|name| !name.to_ascii_lowercase().ends_with(".rpa")) {
        let text = format!(
            "'{}' is no process, decision or form. The REST API deploys other files",
            text::line(name)
        );
        return Err(Failure::new(Code::Refused, text));
    }
    let processes = created
        .processes
        .into_iter()
        .map(|it| (Kind::Process, it.bpmn_process_id));
    let decisions = created
        .decisions
        .into_iter()
        .map(|it| (Kind::Decision, it.decision_id));
    let forms = created.forms.into_iter().map(|it| (Kind::Form, it.form_id));
    let all = processes.chain(decisions).chain(forms);
    let definitions = all.map(|(kind, id)| Definition { kind, id });
    Ok((definitions.collect(), created.warnings))
}

fn create(deployment: Deployment) -> Result<Deployment, Failure> {
    let mut engine = Engine::new(EngineConfig {
        partition: DEPLOYMENT_PARTITION,
        partition_count: 1,
        message_partitions: 1,
        time_zone: TimeZone::UTC,
        controls_clock: false,
        rules: Rules::default(),
        has_unique_business_ids: false,
    });
    let context = Context {
        time: jiff::Timestamp::now().as_millisecond(),
        seed: 0,
        first_position: Position(1),
        key_floor: 0,
        feature_level: FeatureLevel::LATEST,
        runaway: None,
        is_long_chain: false,
    };
    let input = Input::Client {
        command: Command::new(Key::NONE, DeploymentIntent::Create, deployment),
        request: Some(RequestId {
            gateway: 0,
            request: 0,
        }),
    };
    let state = Overlay::new(Arc::new(EmptyStore));
    let outcome = engine.process(input, &mut Transaction::new(&state), &context);
    let response = outcome.map_err(internal)?.responses.pop();
    match response.map(|response| response.result.map(|event| event.value)) {
        Some(Ok(RecordValue::Deployment(created))) => Ok(created),
        Some(Err(rejection)) => Err(Failure::new(Code::Refused, rejection.reason)),
        _ => Err(internal("it gave no result")),
    }
}

fn internal(reason: impl std::fmt::Display) -> Failure {
    Failure::new(Code::Internal, format!("evaluate the deployment: {reason}"))
}

struct EmptyStore;

impl Read for EmptyStore {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, StateError> {
        Ok(None)
    }

    fn scan(&self, _: KeyRange<'_>, _: &mut Visitor<'_>) -> Result<(), StateError> {
        Ok(())
    }
}

impl Store for EmptyStore {
    fn write(&self, _: &mut StoreWrites<'_>, _: &LocalMeta) -> Result<(), StateError> {
        unreachable!("the transaction of a dry run is dropped")
    }

    fn meta(&self) -> Result<Option<LocalMeta>, StateError> {
        Ok(None)
    }

    fn snapshot(&self) -> Result<Arc<dyn Snapshot>, StateError> {
        Ok(Arc::new(EmptyStore))
    }
}
