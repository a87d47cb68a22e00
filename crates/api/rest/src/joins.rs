//! Tokens that wait at joining gateways. They are not among the wait states, because clients fail
//! on a wait state type that they do not know.

use skep_gateway::commands::dry_runs;
use skep_protocol::preview::{self, IncomingFlow};
use skep_protocol::{Command, ProcessInstanceIntent, values};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Key, answers};

answers! {
    /// The joining gateways at which tokens of a process instance wait.
    WaitingJoins {
        items: Vec<WaitingJoin>,
        /// Whether the instance is too large to list all of them.
        is_truncated: bool,
    }
    /// A gateway with waiting tokens, in one scope.
    WaitingJoin {
        element_id: String,
        element_name: Option<String>,
        element_type: &'static str,
        /// The process instance or sub-process instance that holds the tokens.
        scope_key: Key,
        token_count: u64,
        /// Incoming flows with a token.
        arrived: Vec<JoinFlow>,
        /// Incoming flows without a token.
        missing: Vec<JoinFlow>,
    }
    /// A sequence flow that leads to a joining gateway.
    JoinFlow {
        sequence_flow_id: String,
        source_element_id: String,
        source_element_name: Option<String>,
    }
}

/// Lists the waiting joins of a process instance.
pub async fn waiting(asked: Asked, (): ()) -> Result<Json<WaitingJoins>, Problem> {
    let command = Command::new(
        skep_protocol::Key(asked.key()?),
        ProcessInstanceIntent::ActivateElement,
        values::ProcessInstance::default(),
    );
    let preview = dry_runs::preview(&asked.gateway, command, asked.terms()).await?;
    Ok(Json(WaitingJoins {
        items: preview.waiting_joins.into_iter().map(join).collect(),
        is_truncated: preview.is_truncated,
    }))
}

fn join(join: preview::WaitingJoin) -> WaitingJoin {
    let flows = || join.flows.iter();
    WaitingJoin {
        element_type: join.element_type().name(),
        scope_key: Key(join.scope_key),
        token_count: flows().map(|flow| u64::from(flow.tokens)).sum(),
        arrived: flows().filter(|flow| flow.tokens > 0).map(flow).collect(),
        missing: flows().filter(|flow| flow.tokens == 0).map(flow).collect(),
        element_id: join.element_id,
        element_name: join.element_name,
    }
}

fn flow(flow: &IncomingFlow) -> JoinFlow {
    JoinFlow {
        sequence_flow_id: flow.id.clone(),
        source_element_id: flow.source_id.clone(),
        source_element_name: flow.source_name.clone(),
    }
}
