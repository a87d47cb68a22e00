//! The documents and messages that are restored with process instances
//! (docs/internals/formats/past-instance.md).
//!
//! **Invariant**: nothing is replaced, deleted or read, and nothing is given to a tenant that the
//! caller lacks.

use skep_gateway::commands::{Gateway, Terms, check_name, dry_runs, messages};
use skep_gateway::retry;
use skep_gateway::stored_documents::Documents;
use skep_protocol::access::ResourceType;
use skep_protocol::values::{Message, StoredDocument};
use skep_protocol::wire::Reader;
use skep_protocol::{Command, DocumentIntent, Intent, Key, MessageIntent, RecordValue, Tenant};

use crate::problem::Problem;

/// The version of content that is an [`Input`].
pub const INPUT_VERSION: u32 = 3;

/// One step of restoring a document or message.
pub enum Input {
    Document(DocumentIntent, StoredDocument),
    Message(Message),
}

impl Input {
    /// Decodes it, and refuses all other commands.
    pub fn decode(content: &[u8]) -> Result<Input, Problem> {
        use DocumentIntent::{Append, Create, Find};
        let command = Command::decode(&mut Reader::new(content));
        match command.map(|command| (command.intent, command.value)) {
            Ok((
                Intent::Document(intent @ (Find | Append | Create)),
                RecordValue::Document(value),
            )) => Ok(Input::Document(intent, value)),
            Ok((Intent::Message(MessageIntent::Publish), RecordValue::Message(value))) => {
                Ok(Input::Message(value))
            }
            _ => Err(Problem::invalid_argument(
                "Expected a document or message that 'skep restore instances' has read from a backup",
            )),
        }
    }

    /// What it creates; `None` if it only looks for a document.
    pub const fn resource_type(&self) -> Option<ResourceType> {
        match self {
            Input::Document(DocumentIntent::Find, _) => None,
            Input::Document(..) => Some(ResourceType::Document),
            Input::Message(_) => Some(ResourceType::Message),
        }
    }

    /// Sends it to its partition. The caller has checked the permission and the tenant of `terms`.
    pub async fn submit(
        self,
        gateway: &Gateway,
        documents: &Documents,
        mut terms: Terms,
        is_dry_run: bool,
    ) -> Result<(), Problem> {
        let (brokers, rights) = (&*gateway.brokers, terms.rights.take());
        match self {
            Input::Message(message) if is_dry_run => {
                check_name("message name", &message.name)?;
                check_name("correlation key", &message.correlation_key)?;
                check_name("message id", &message.message_id)?;
                let partition =
                    retry::partition_of_message(brokers, &message.correlation_key, terms.deadline)
                        .await?;
                let command = terms.sign(Command::new(Key::NONE, MessageIntent::Publish, message));
                dry_runs::on_partition(brokers, partition, &command, terms.deadline).await?;
            }
            Input::Message(message) => _ = messages::publish(gateway, message, terms).await?,
            Input::Document(intent, _) if is_dry_run && intent != DocumentIntent::Find => {}
            Input::Document(intent, mut document) => {
                let owners = &mut document.tenant_ids;
                if let Some(rights) = rights {
                    owners.retain(|id| Tenant::parse(id).is_ok_and(|id| rights.has_tenant(&id)));
                    owners.push(terms.tenant.id().to_owned());
                }
                owners.sort();
                owners.dedup();
                let documents = documents.on_behalf_of(terms.actor, None);
                documents.restore(intent, document).await?;
            }
        }
        Ok(())
    }
}
