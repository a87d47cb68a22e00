//! Files that clients upload and processes refer to.
//!
//! They are in the state of the partitions ([`replicated`]). The directory of an earlier release is
//! imported into it.
//!
//! **Invariant**: a request for an id takes the directory's file into account, so its result does
//! not depend on the progress of the import.

mod error;
mod head;
mod replicated;

use std::sync::{Arc, Once};

use axum::body::Bytes;
use futures::stream::BoxStream;
use skep_dispatch::Brokers;
use skep_protocol::values::StoredDocument;
use skep_protocol::{Actor, DocumentIntent, RejectionType, Tenant};
use tracing::warn;

pub use self::error::StoreError;
pub use self::head::{Head, Metadata};
pub(crate) use self::replicated::Replicated;
use self::replicated::Transfer;
use crate::config::GatewayConfig;
use crate::migrations::{Directory, import_file};

/// The documents of the cluster.
#[derive(Clone)]
pub struct Documents {
    replicated: Replicated,
    directory: Option<Directory>,
    max_size: u64,
    unowned_need_hash: bool,
    unowned_warning: Arc<Once>,
}

/// A document that is being received. It is discarded unless it is committed.
pub struct Upload {
    size: u64,
    max_size: u64,
    transfer: Transfer,
}

/// A document that is being read.
pub struct Download {
    /// Its media type.
    pub content_type: String,
    /// Length of the content.
    pub size: u64,
    /// The content. If it is incomplete or damaged, the stream fails before its last bytes.
    pub content: BoxStream<'static, Result<Bytes, StoreError>>,
}

/// Every default role includes `<default>`, so it counts only if there is no other tenant.
fn owners(tenants: &[String]) -> impl Iterator<Item = &String> {
    let is_only = tenants.len() == 1;
    tenants
        .iter()
        .filter(move |it| is_only || *it != Tenant::DEFAULT_ID)
}

impl Upload {
    /// Appends content.
    pub async fn write(&mut self, content: &[u8]) -> Result<(), StoreError> {
        self.size += content.len() as u64;
        if self.size > self.max_size {
            return Err(StoreError::TooLarge(self.max_size));
        }
        self.transfer.write(content).await
    }

    /// Ends the content.
    pub async fn finish(&mut self) -> Result<(), StoreError> {
        self.transfer.flush().await
    }
}

impl Documents {
    /// The documents of these brokers.
    pub fn new(config: &GatewayConfig, brokers: Arc<dyn Brokers>) -> Documents {
        Documents {
            replicated: Replicated::new(brokers, config.request_timeout),
            directory: config.documents.clone().map(Directory::new),
            max_size: config.max_document_size,
            unowned_need_hash: config.unowned_documents_need_hash,
            unowned_warning: Arc::new(Once::new()),
        }
    }

    /// The same for a client, with its sorted tenants if it is restricted to them.
    pub fn on_behalf_of(
        &self,
        actor: Option<Arc<Actor>>,
        tenants: Option<Vec<String>>,
    ) -> Documents {
        let mut documents = self.clone();
        documents.replicated.actor = actor;
        documents.replicated.tenants = tenants.map(Arc::from);
        documents
    }

    /// The same in the one tenant that gets the client's uploads.
    pub fn for_upload(mut self) -> Result<Documents, StoreError> {
        if let Some(tenants) = &mut self.replicated.tenants {
            *tenants = match owners(tenants).collect::<Vec<_>>()[..] {
                [] => return Err(StoreError::NoTenant),
                [one] => Arc::from([one.clone()]),
                _ => return Err(StoreError::SeveralTenants),
            };
        }
        Ok(self)
    }

    /// Begins an upload for the document with this id.
    pub async fn begin(&self, id: &str) -> Result<Upload, StoreError> {
        Ok(Upload {
            size: 0,
            max_size: self.max_size,
            transfer: self.replicated.begin(id).await?,
        })
    }

    /// Makes a finished upload visible. The id may differ from the one that it began with.
    pub async fn commit(
        &self,
        upload: Upload,
        id: &str,
        metadata: Metadata,
    ) -> Result<Head, StoreError> {
        let transfer = upload.transfer.move_to(id).await?;
        self.import(id).await?;
        let head = Head {
            document_id: id.to_owned(),
            content_hash: transfer.hash(),
            size: upload.size,
            metadata,
        };
        let document = StoredDocument {
            tenant_ids: self.replicated.tenant_ids(),
            ..head.to_document()
        };
        transfer.commit(DocumentIntent::Create, document).await?;
        Ok(head)
    }

    /// Sends one step of the restore of a document.
    pub async fn restore(
        &self,
        intent: DocumentIntent,
        document: StoredDocument,
    ) -> Result<(), StoreError> {
        self.replicated.send(intent, document).await.map(drop)
    }

    /// Checks access by the id alone. Earlier releases did not record whose a document is.
    fn check_without_hash(&self, document: &StoredDocument) -> Result<(), StoreError> {
        if self.replicated.tenants.is_none() || !document.tenant_ids.is_empty() {
            return Ok(());
        }
        if self.unowned_need_hash {
            return Err(StoreError::HashRequired);
        }
        self.unowned_warning.call_once(|| {
            warn!("documents that were stored below feature level 4 have no tenant, and every tenant can access them by id; remove documents.requireHashWithoutTenant=false to require their contentHash");
        });
        Ok(())
    }

    /// Imports the directory's file with this id, if there is one.
    async fn import(&self, id: &str) -> Result<Option<Head>, StoreError> {
        let Some(directory) = &self.directory else {
            return Ok(None);
        };
        let head = directory.run(id, Directory::find).await?;
        if let Some(head) = &head {
            import_file(&self.replicated, directory, head).await?;
        }
        Ok(head)
    }

    /// Reads a document. With a hash, it must have that hash.
    pub async fn read(&self, id: &str, hash: Option<&str>) -> Result<Download, StoreError> {
        let document = self.find(id, hash.unwrap_or_default()).await?;
        let content = self.replicated.download(&document).await?;
        if hash.is_none() {
            self.check_without_hash(&document)?;
        }
        match hash {
            Some(hash) if hash != document.content_hash => {
                Err(StoreError::OtherHash(hash.to_owned()))
            }
            _ => Ok(Download {
                content_type: document.content_type,
                size: document.size,
                content,
            }),
        }
    }

    async fn find(&self, id: &str, hash: &str) -> Result<StoredDocument, StoreError> {
        let file = self.import(id).await;
        let document = match (self.replicated.find(id, hash).await, file) {
            // An unreadable file matters only if the partition lacks the document.
            (Err(_), Err(error)) => Err(error),
            // The id is ambiguous; this gateway keeps serving the document that it had.
            (Err(error), Ok(Some(head))) if error.is(RejectionType::InvalidState) => {
                self.replicated.find(id, &head.content_hash).await
            }
            (found, _) => found,
        }?;
        // Earlier releases gave a document all tenants of its uploader.
        let is_foreign = |callers: &[String]| {
            document.tenant_ids.len() > 1
                && !owners(&document.tenant_ids).any(|it| callers.contains(it))
        };
        match self.replicated.tenants.as_deref().is_some_and(is_foreign) {
            true => Err(StoreError::NotFound(id.to_owned())),
            false => Ok(document),
        }
    }

    /// Deletes the documents with this id. The hash counts only for a document without a tenant.
    pub async fn delete(&self, id: &str, hash: Option<&str>) -> Result<(), StoreError> {
        if self.replicated.tenants.is_some() {
            let hash = hash.unwrap_or_default();
            let document = self.find(id, hash).await?;
            if hash.is_empty() {
                self.check_without_hash(&document)?;
            }
        }
        let Some(directory) = &self.directory else {
            return self.replicated.delete(id, None).await;
        };
        let (file, is_damaged) = match directory.run(id, Directory::find).await {
            Err(StoreError::Damaged { .. }) => (None, true),
            file => (file?, false),
        };
        // Otherwise the file stays, for a restore to a point before the import.
        if is_damaged {
            directory.run(id, Directory::delete).await?;
        }
        match self
            .replicated
            .delete(id, file.map(|head| head.content_hash))
            .await
        {
            Err(error) if is_damaged && error.is(RejectionType::NotFound) => Ok(()),
            deleted => deleted,
        }
    }
}
