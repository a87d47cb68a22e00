//! Reports of AI agents. They are validated here, because typed clients must be able to read back
//! whatever is stored.

use serde_json::{Value, json};
use skep_gateway::failure::Failure;
use skep_gateway::limits::AGENT_ITEM_ID_CHARACTERS_MAX;
use skep_protocol::values::{AgentConfiguration, AgentHistory, AgentInstance, AgentUsage};
use skep_protocol::{AgentInstanceIntent, Command, RecordValue};
use skep_query::enums::AGENT_ROLE;

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, Key, answers, requests};

const STATUSES: &[&str] = &["IDLE", "THINKING", "TOOL_CALLING", "TOOL_DISCOVERY"];

requests! {
    /// A report of the worker that runs an agent.
    AgentReport {
        element_instance_key: Key,
        job_key: Key,
        /// From an activation with a lease.
        job_lease_token: String,
        /// `IDLE`, `THINKING`, `TOOL_CALLING` or `TOOL_DISCOVERY`.
        status: Option<String>,
        /// At the creation, it must configure the model, the provider and the system prompt.
        history: Vec<AgentReportItem>,
    }
    /// An item of the conversation.
    AgentReportItem {
        /// Repetitions are recognised by it.
        history_item_id: String,
        loop_iteration: i32,
        /// `CONFIGURATION`, `USER`, `ASSISTANT` or `TOOL_RESULT`.
        role: String,
        /// Blocks with the `contentType` `TEXT`, `OBJECT` or `DOCUMENT`.
        content: Vec<Document>,
        produced_at: String,
        tool_calls: Vec<AgentToolCall>,
        metrics: Option<AgentCallMetrics>,
        /// Only for the role `CONFIGURATION`, as are the following fields.
        model: Option<String>,
        provider: Option<String>,
        system_prompt: Vec<Document>,
        tools: Option<Vec<AgentTool>>,
        limits: Option<AgentLimits>,
    }
    /// A call of a tool.
    AgentToolCall {
        tool_call_id: String,
        tool_name: String,
        element_id: Option<String>,
        arguments: Document,
    }
    /// What one call of the model consumed.
    AgentCallMetrics {
        input_tokens: Option<i64>,
        output_tokens: Option<i64>,
        reasoning_token_count: Option<i64>,
        cache_creation_token_count: Option<i64>,
        cache_read_token_count: Option<i64>,
        duration_ms: Option<i64>,
    }
    /// A tool that the agent can call.
    AgentTool {
        name: String,
        description: Option<String>,
        element_id: Option<String>,
    }
    /// Limits that the worker enforces; -1 means none.
    AgentLimits {
        max_model_calls: Option<i32>,
        max_tool_calls: Option<i32>,
        max_tokens: Option<i64>,
    }
}

answers! {
    /// An accepted report.
    AgentReportResult {
        agent_instance_key: Key,
        /// In the order of the request.
        created_history: Vec<AgentReportItemResult>,
    }
    /// An accepted item.
    AgentReportItemResult {
        history_item_id: String,
        history_item_key: Key,
        /// Whether it was recorded before, under that key.
        is_duplicate: bool,
    }
}

/// Creates an agent instance.
pub async fn create(asked: Asked, sent: AgentReport) -> Result<Json<AgentReportResult>, Problem> {
    let report = report(sent)
        .and_then(check_first)
        .map_err(Problem::invalid_argument)?;
    send(&asked, AgentInstanceIntent::Create, report).await
}

/// Changes the status of an agent instance and appends to its history.
pub async fn update(asked: Asked, sent: AgentReport) -> Result<Json<AgentReportResult>, Problem> {
    let mut report = report(sent).map_err(Problem::invalid_argument)?;
    report.agent_instance_key = asked.key()?;
    send(&asked, AgentInstanceIntent::Update, report).await
}

async fn send(
    asked: &Asked,
    intent: AgentInstanceIntent,
    report: AgentInstance,
) -> Result<Json<AgentReportResult>, Problem> {
    // The element instance decides the partition: a restored agent may have moved.
    let element = skep_protocol::Key(report.element_instance_key);
    let command = Command::new(element, intent, report);
    let event = asked.gateway.on_referred(command, asked.terms()).await?;
    let RecordValue::AgentInstance(accepted) = &event.value else {
        return Err(Failure::unexpected_answer("an agent report", &event).into());
    };
    let items = accepted.history.iter().map(|item| AgentReportItemResult {
        history_item_id: item.history_item_id.clone(),
        history_item_key: Key(item.history_item_key),
        is_duplicate: item.is_duplicate,
    });
    Ok(Json(AgentReportResult {
        agent_instance_key: Key(event.key.0),
        created_history: items.collect(),
    }))
}

fn require(holds: bool, problem: &str) -> Result<(), String> {
    holds.then_some(()).ok_or_else(|| problem.to_owned())
}

fn one_of(field: &str, value: &str, names: &[&str]) -> Result<String, String> {
    let name = names.iter().find(|name| name.eq_ignore_ascii_case(value));
    let name = name.ok_or_else(|| format!("{field} must be one of {}.", names.join(", ")))?;
    Ok((*name).to_owned())
}

fn report(sent: AgentReport) -> Result<AgentInstance, String> {
    require(
        sent.element_instance_key.0 > 0,
        "No elementInstanceKey provided.",
    )?;
    require(sent.job_key.0 > 0, "No jobKey provided.")?;
    require(
        !sent.job_lease_token.is_empty(),
        "No jobLeaseToken provided. Activate the job with a lease.",
    )?;
    let status = sent
        .status
        .map(|status| one_of("status", &status, STATUSES));
    let mut ids = std::collections::BTreeSet::new();
    let history = sent.history.iter().enumerate().map(|(index, sent)| {
        let is_unique = ids.insert(&sent.history_item_id);
        require(
            is_unique,
            "historyItemId must differ from those of the other items.",
        )
        .and_then(|()| item(sent))
        .map_err(|problem| format!("history[{index}].{problem}"))
    });
    Ok(AgentInstance {
        element_instance_key: sent.element_instance_key.0,
        job_key: sent.job_key.0,
        job_lease_token: sent.job_lease_token,
        status: status.transpose()?.unwrap_or_default(),
        history: history.collect::<Result<_, _>>()?,
        ..AgentInstance::default()
    })
}

fn check_first(report: AgentInstance) -> Result<AgentInstance, String> {
    let mut all = AgentConfiguration::default();
    for item in &report.history {
        require(
            matches!(&*item.role, "CONFIGURATION" | "USER") && item.usage == AgentUsage::default(),
            "The history of a new agent instance may only have CONFIGURATION and USER items, without token counts.",
        )?;
        all.apply(&item.configuration);
    }
    require(
        !all.model.is_empty() && !all.provider.is_empty() && !all.system_prompt.is_empty(),
        "The history of a new agent instance needs a CONFIGURATION item with model, provider and systemPrompt.",
    )?;
    Ok(report)
}

fn item(sent: &AgentReportItem) -> Result<AgentHistory, String> {
    let id = &sent.history_item_id;
    if id.trim().is_empty() || id.chars().count() > AGENT_ITEM_ID_CHARACTERS_MAX {
        return Err(format!(
            "historyItemId must have 1 to {AGENT_ITEM_ID_CHARACTERS_MAX} characters."
        ));
    }
    require(sent.loop_iteration > 0, "loopIteration must be at least 1.")?;
    let role = one_of("role", &sent.role, AGENT_ROLE)?;
    let configuration = configuration(sent)?;
    require(
        role == "CONFIGURATION" || configuration == AgentConfiguration::default(),
        "role must be CONFIGURATION to set model, provider, systemPrompt, tools or limits.",
    )?;
    require(
        role != "CONFIGURATION" || !configuration.attributes().is_empty(),
        "role CONFIGURATION needs a model, provider, systemPrompt, tools or limits.",
    )?;
    let (metrics, mut usage) = sent.metrics.as_ref().map(metrics).unwrap_or_default();
    if role == "ASSISTANT" {
        (usage.model_calls, usage.tool_calls) = (1, sent.tool_calls.len() as i64);
    }
    Ok(AgentHistory {
        history_item_id: id.clone(),
        loop_iteration: sent.loop_iteration,
        role,
        content: blocks("content", &sent.content)?,
        tool_calls: array(sent.tool_calls.iter().map(tool_call))?,
        metrics,
        usage,
        produced_at: skep_query::instant(&sent.produced_at)
            .ok_or("producedAt must be a date and time, such as 2026-01-31T12:00:00Z.")?,
        configuration,
        ..AgentHistory::default()
    })
}

fn configuration(sent: &AgentReportItem) -> Result<AgentConfiguration, String> {
    let tool = |tool: &AgentTool| {
        require(!tool.name.is_empty(), "tools must each have a name.")?;
        let tool = json!({"name": tool.name, "description": tool.description, "elementId": tool.element_id});
        Ok(tool.to_string())
    };
    // Generated clients send an empty list for every role.
    let is_configuration = sent.role.eq_ignore_ascii_case("CONFIGURATION");
    let tools = sent
        .tools
        .as_ref()
        .filter(|tools| is_configuration || !tools.is_empty());
    let tools = tools.map(|tools| array(tools.iter().map(tool)));
    let limits = sent.limits.as_ref().map(|limits| {
        let all = [
            ("maxModelCalls", limits.max_model_calls.map(i64::from)),
            ("maxToolCalls", limits.max_tool_calls.map(i64::from)),
            ("maxTokens", limits.max_tokens),
        ];
        Value::from_iter(
            all.into_iter()
                .filter_map(|(name, limit)| Some((name, limit?))),
        )
    });
    Ok(AgentConfiguration {
        model: sent.model.clone().unwrap_or_default(),
        provider: sent.provider.clone().unwrap_or_default(),
        system_prompt: match sent.system_prompt.is_empty() {
            true => String::new(),
            false => blocks("systemPrompt", &sent.system_prompt)?,
        },
        tools: tools.transpose()?.unwrap_or_default(),
        limits: limits.as_ref().map(Value::to_string).unwrap_or_default(),
    })
}

fn metrics(sent: &AgentCallMetrics) -> (String, AgentUsage) {
    let reported = json!({
        "inputTokens": sent.input_tokens,
        "outputTokens": sent.output_tokens,
        "reasoningTokenCount": sent.reasoning_token_count,
        "cacheCreationTokenCount": sent.cache_creation_token_count,
        "cacheReadTokenCount": sent.cache_read_token_count,
        "durationMs": sent.duration_ms,
    });
    let count = |tokens: Option<i64>| tokens.unwrap_or(0).max(0);
    let usage = AgentUsage {
        input_tokens: count(sent.input_tokens),
        output_tokens: count(sent.output_tokens),
        reasoning_tokens: count(sent.reasoning_token_count),
        cache_creation_tokens: count(sent.cache_creation_token_count),
        cache_read_tokens: count(sent.cache_read_token_count),
        ..AgentUsage::default()
    };
    (reported.to_string(), usage)
}

/// The arguments keep their text, so that large numbers keep their digits.
fn tool_call(call: &AgentToolCall) -> Result<String, String> {
    let arguments = call.arguments.0.as_ref().map_or("null", |raw| raw.get());
    require(
        matches!(
            serde_json::from_str(arguments),
            Ok(Value::Null | Value::Object(_))
        ),
        "toolCalls must have an object or null as their arguments.",
    )?;
    Ok(format!(
        r#"{{"toolCallId":{},"toolName":{},"elementId":{},"arguments":{arguments}}}"#,
        json!(call.tool_call_id),
        json!(call.tool_name),
        json!(call.element_id),
    ))
}

fn blocks(field: &str, blocks: &[Document]) -> Result<String, String> {
    array(blocks.iter().enumerate().map(|(index, block)| {
        let text = block.text();
        let block: Value = serde_json::from_str(&text).unwrap_or_default();
        match block["contentType"].as_str() {
            Some("TEXT") if block["text"].is_string() => Ok(text),
            Some("OBJECT") if block.get("object").is_some() => Ok(text),
            Some("DOCUMENT") if block["documentReference"].is_object() => Ok(text),
            _ => Err(format!(
                "{field}[{index}] must have the contentType TEXT and a text, OBJECT and an object, or DOCUMENT and a documentReference."
            )),
        }
    }))
}

fn array(items: impl Iterator<Item = Result<String, String>>) -> Result<String, String> {
    Ok(format!(
        "[{}]",
        items.collect::<Result<Vec<_>, _>>()?.join(",")
    ))
}
