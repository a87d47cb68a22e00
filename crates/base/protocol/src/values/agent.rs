//! Runs of AI agents and their conversation history, as job workers report them.

/// One run of an agent, which can span several instances of its element.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AgentInstance {
    /// Its key.
    #[prost(int64, tag = "1")]
    pub agent_instance_key: i64,
    /// The element instance that reported last.
    #[prost(int64, tag = "2")]
    pub element_instance_key: i64,
    /// All element instances that have reported.
    #[prost(int64, repeated, tag = "3")]
    pub element_instance_keys: Vec<i64>,
    /// Id of the element.
    #[prost(string, tag = "4")]
    pub element_id: String,
    /// Key of the process instance.
    #[prost(int64, tag = "5")]
    pub process_instance_key: i64,
    /// Key of the process definition.
    #[prost(int64, tag = "6")]
    pub process_definition_key: i64,
    /// Name of its status. In a command, empty leaves it unchanged.
    #[prost(string, tag = "7")]
    pub status: String,
    /// The configuration that was reported last.
    #[prost(message, required, tag = "8")]
    pub configuration: AgentConfiguration,
    /// The sum over all accepted history items.
    #[prost(message, required, tag = "9")]
    pub usage: AgentUsage,
    /// In a command: the job that reports.
    #[prost(int64, tag = "10")]
    pub job_key: i64,
    /// In a command: the lease of that job.
    #[prost(string, tag = "11")]
    pub job_lease_token: String,
    /// In a command: the items to append. In a response: their ids and keys.
    #[prost(message, repeated, tag = "12")]
    pub history: Vec<AgentHistory>,
    /// Its keys before its process instance was restored. Workers keep them in variables.
    #[prost(int64, repeated, tag = "13")]
    pub former_keys: Vec<i64>,
    /// Only in UPDATED: what the report has set, by Zeebe's names.
    #[prost(string, repeated, tag = "14")]
    pub changed_attributes: Vec<String>,
    /// Version of its process; 0 if it was not recorded.
    #[prost(int32, tag = "15")]
    pub version: i32,
    /// Version tag of its process.
    #[prost(string, tag = "16")]
    pub version_tag: String,
}

/// An element of a process version that is an AI agent. It is not stored.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AgentDefinition {
    /// Its type, as the REST API names it.
    #[prost(string, tag = "1")]
    pub agent_type: String,
    /// The name of its element, or else the id.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Its element.
    #[prost(string, tag = "3")]
    pub element_id: String,
    /// Process id.
    #[prost(string, tag = "4")]
    pub bpmn_process_id: String,
    /// Process definition.
    #[prost(int64, tag = "5")]
    pub process_definition_key: i64,
    /// Version of the process.
    #[prost(int32, tag = "6")]
    pub version: i32,
    /// Version tag of the process.
    #[prost(string, tag = "7")]
    pub version_tag: String,
}

/// How an agent is set up. In a history item, an empty field leaves the setting unchanged.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AgentConfiguration {
    /// The language model.
    #[prost(string, tag = "1")]
    pub model: String,
    /// Its provider.
    #[prost(string, tag = "2")]
    pub provider: String,
    /// A JSON array of content blocks.
    #[prost(string, tag = "3")]
    pub system_prompt: String,
    /// A JSON array of tools.
    #[prost(string, tag = "4")]
    pub tools: String,
    /// A JSON object. The worker enforces the limits, not the engine.
    #[prost(string, tag = "5")]
    pub limits: String,
}

/// What an agent has consumed.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct AgentUsage {
    /// Tokens sent to the model.
    #[prost(int64, tag = "1")]
    pub input_tokens: i64,
    /// Tokens produced by the model.
    #[prost(int64, tag = "2")]
    pub output_tokens: i64,
    /// Tokens spent on reasoning.
    #[prost(int64, tag = "3")]
    pub reasoning_tokens: i64,
    /// Tokens written to the prompt cache.
    #[prost(int64, tag = "4")]
    pub cache_creation_tokens: i64,
    /// Tokens read from the prompt cache.
    #[prost(int64, tag = "5")]
    pub cache_read_tokens: i64,
    /// Calls of the model.
    #[prost(int64, tag = "6")]
    pub model_calls: i64,
    /// Calls of tools.
    #[prost(int64, tag = "7")]
    pub tool_calls: i64,
}

/// An item of an agent's conversation. Only the event of its creation has the content.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AgentHistory {
    /// Its key.
    #[prost(int64, tag = "1")]
    pub history_item_key: i64,
    /// The worker's id for it, by which repetitions are recognised.
    #[prost(string, tag = "2")]
    pub history_item_id: String,
    /// Key of its agent instance.
    #[prost(int64, tag = "3")]
    pub agent_instance_key: i64,
    /// Key of the process instance.
    #[prost(int64, tag = "4")]
    pub process_instance_key: i64,
    /// The element instance that reported it.
    #[prost(int64, tag = "5")]
    pub element_instance_key: i64,
    /// The job that reported it.
    #[prost(int64, tag = "6")]
    pub job_key: i64,
    /// The lease of that job.
    #[prost(string, tag = "7")]
    pub job_lease_token: String,
    /// The iteration of the agent's loop.
    #[prost(int32, tag = "8")]
    pub loop_iteration: i32,
    /// Name of its role.
    #[prost(string, tag = "9")]
    pub role: String,
    /// A JSON array of content blocks.
    #[prost(string, tag = "10")]
    pub content: String,
    /// A JSON array of tool calls.
    #[prost(string, tag = "11")]
    pub tool_calls: String,
    /// The metrics as reported, a JSON object; empty if there are none.
    #[prost(string, tag = "12")]
    pub metrics: String,
    /// What it adds to the usage of its agent.
    #[prost(message, required, tag = "13")]
    pub usage: AgentUsage,
    /// When the worker produced it, in epoch milliseconds.
    #[prost(int64, tag = "14")]
    pub produced_at: i64,
    /// What it changes in the configuration of its agent.
    #[prost(message, required, tag = "15")]
    pub configuration: AgentConfiguration,
    /// In a response: whether the item was recorded before.
    #[prost(bool, tag = "16")]
    pub is_duplicate: bool,
}

impl AgentConfiguration {
    /// Zeebe's names of the settings that are not empty. The limits are always set together.
    pub fn attributes(&self) -> Vec<String> {
        let all = [
            ("model", &self.model),
            ("provider", &self.provider),
            ("systemPrompt", &self.system_prompt),
            ("tools", &self.tools),
        ];
        let set = all
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, _)| name);
        let limits = ["maxTokens", "maxModelCalls", "maxToolCalls"]
            .into_iter()
            .filter(|name| self.limits.contains(name));
        set.chain(limits).map(str::to_owned).collect()
    }

    /// If only some limits are set, takes the others from an earlier configuration.
    pub fn complete_limits(&mut self, earlier: &AgentConfiguration) {
        let parse = serde_json::from_str::<serde_json::Map<String, serde_json::Value>>;
        if let (Ok(own), Ok(mut all)) = (parse(&self.limits), parse(earlier.limits_json())) {
            all.extend(own);
            self.limits = serde_json::Value::Object(all).to_string();
        }
    }

    /// Overwrites the settings that `changes` has.
    pub fn apply(&mut self, changes: &AgentConfiguration) {
        for (setting, change) in [
            (&mut self.model, &changes.model),
            (&mut self.provider, &changes.provider),
            (&mut self.system_prompt, &changes.system_prompt),
            (&mut self.tools, &changes.tools),
            (&mut self.limits, &changes.limits),
        ] {
            if !change.is_empty() {
                setting.clone_from(change);
            }
        }
    }

    /// The limits as JSON, in which -1 means no limit.
    pub fn limits_json(&self) -> &str {
        match self.limits.as_str() {
            "" => r#"{"maxModelCalls":-1,"maxToolCalls":-1,"maxTokens":-1}"#,
            limits => limits,
        }
    }
}

impl AgentUsage {
    /// Adds the usage of an item.
    pub fn add(&mut self, more: &AgentUsage) {
        for (sum, more) in [
            (&mut self.input_tokens, more.input_tokens),
            (&mut self.output_tokens, more.output_tokens),
            (&mut self.reasoning_tokens, more.reasoning_tokens),
            (&mut self.cache_creation_tokens, more.cache_creation_tokens),
            (&mut self.cache_read_tokens, more.cache_read_tokens),
            (&mut self.model_calls, more.model_calls),
            (&mut self.tool_calls, more.tool_calls),
        ] {
            *sum = sum.saturating_add(more);
        }
    }

    /// The counts with their names in the API.
    pub const fn named(&self) -> [(&'static str, i64); 7] {
        [
            ("inputTokens", self.input_tokens),
            ("outputTokens", self.output_tokens),
            ("reasoningTokenCount", self.reasoning_tokens),
            ("cacheCreationTokenCount", self.cache_creation_tokens),
            ("cacheReadTokenCount", self.cache_read_tokens),
            ("modelCalls", self.model_calls),
            ("toolCalls", self.tool_calls),
        ]
    }
}

/// The key of an element's agent definition. It is derived, so that processes deployed by earlier
/// releases have one too: an FNV-1a hash, below the keys of the first partition.
pub fn agent_definition_key(process_definition_key: i64, element_id: &str) -> i64 {
    let bytes = element_id
        .bytes()
        .chain(process_definition_key.to_le_bytes());
    let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    });
    (hash >> 13) as i64
}

impl AgentHistory {
    /// Its id and keys, without its content.
    #[must_use]
    pub fn reference(&self) -> AgentHistory {
        AgentHistory {
            history_item_key: self.history_item_key,
            history_item_id: self.history_item_id.clone(),
            agent_instance_key: self.agent_instance_key,
            process_instance_key: self.process_instance_key,
            element_instance_key: self.element_instance_key,
            job_key: self.job_key,
            ..AgentHistory::default()
        }
    }
}
