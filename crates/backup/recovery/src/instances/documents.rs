//! Finds the documents that restored instances refer to and the cluster lacks, and reads them from
//! the backup store.
//!
//! **Invariant**: a reference only finds a document that its instance's tenant may read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skep_admin::instances::{InputKind, Outcome, Selection};
use skep_backup::PartitionManifest;
use skep_backup::journal::NextBatches;
use skep_engine::tables::{documents, prefix};
use skep_protocol::values::{DOCUMENT_TRANSFER_BYTES, StoredDocument};
use skep_protocol::{Command, DocumentIntent, Key, RecordValue, Tenant, routing};
use skep_state::StateError;
use skep_system::clock::now_ms;

use super::cluster::{BAD_REQUEST, text_in};
use super::inputs::{Content, PastInput, truncate};
use super::limits::{CUT_SPREAD_MS, DOCUMENT_EXTENSION_DAYS};
use super::run::{Candidate, Run};
use super::side_work::{SideWork, shares_tenant};
use crate::past::{PastError, PastState, Point, decode};

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Reference {
    id: String,
    /// Empty for any content.
    hash: String,
    tenant: Tenant,
}

/// The search in the backup store.
#[derive(Default)]
struct Search {
    /// By id: the hash and the report of each document that is not found yet.
    wanted: BTreeMap<String, Vec<(String, PastInput)>>,
    /// The uploads that were read: several references may mean one document.
    uploads: BTreeSet<String>,
    done: Vec<PastInput>,
    restores_erased: bool,
}

/// Adds the references in a value. The parser has limited its depth.
fn collect(value: &Value, tenant: &Tenant, found: &mut BTreeSet<Reference>) {
    let (id, hash) = (text_in(value, "documentId"), text_in(value, "contentHash"));
    let is_reference = !hash.is_empty() || text_in(value, "camunda.document.type") == "camunda";
    if is_reference && !id.is_empty() && matches!(text_in(value, "storeId"), "" | "local") {
        found.insert(Reference {
            id: id.to_owned(),
            hash: hash.to_owned(),
            tenant: tenant.clone(),
        });
    }
    let items = value.as_array().into_iter().flatten();
    let fields = value.as_object().into_iter().flat_map(|it| it.values());
    items
        .chain(fields)
        .for_each(|inner| collect(inner, tenant, found));
}

/// The references of the instances that will run, and with `is_repeated` of their running copies.
fn references(run: &mut Run, candidates: &[Candidate], is_repeated: bool) -> BTreeSet<Reference> {
    let copy = |one: &Candidate| {
        Some(Key(one
            .report
            .process_instance_key
            .filter(|_| is_repeated)?
            .0))
    };
    run.look_up(&candidates.iter().filter_map(copy).collect());
    let mut found = BTreeSet::new();
    for one in candidates {
        let runs = one.report.outcome == Outcome::Restorable
            || copy(one).is_some_and(|key| !run.has_index || run.is_running(key));
        let content = one.content.iter().filter(|_| runs);
        for text in content.flat_map(|it| it.json_values()) {
            if text.contains("documentId")
                && let Ok(value) = serde_json::from_str(text)
            {
                collect(&value, &one.tenant, &mut found);
            }
        }
    }
    found
}

/// The documents of the instances and of the side timeline that the cluster lacks.
pub(super) fn missing(
    run: &mut Run,
    candidates: &[Candidate],
    side: &SideWork,
    selection: &Selection,
) -> Result<Vec<PastInput>, PastError> {
    let mut all = references(run, candidates, selection.with_inputs);
    let mut search = Search {
        restores_erased: selection.restore_erased,
        ..Search::default()
    };
    let referenced = BTreeSet::from_iter(all.iter().map(|one| one.id.clone()));
    for document in side.documents.values().flatten() {
        let owners = document
            .tenant_ids
            .iter()
            .filter_map(|id| Tenant::parse(id).ok());
        let mut owners = owners.chain(document.tenant_ids.is_empty().then(Tenant::default));
        let Some(tenant) = owners.find(|one| run.sees_tenant(one)) else {
            continue;
        };
        let (id, hash) = (document.document_id.clone(), document.content_hash.clone());
        if !has_expired(document) {
            all.insert(Reference { id, hash, tenant });
        } else if !referenced.contains(&id) {
            let mut input = PastInput::new(InputKind::Document, &id, &tenant);
            input.refuse("it has expired, and no selected instance refers to it");
            search.done.push(input);
        }
    }
    for reference in all {
        search.add_if_missing(run, reference)?;
    }
    let mut until = i64::MAX;
    for (base_ms, point) in std::mem::take(&mut run.points).into_iter().rev() {
        for manifest in point.manifests() {
            search.read(run, &point, manifest, until)?;
        }
        until = base_ms.cast_signed() + CUT_SPREAD_MS;
    }
    for (_, mut input) in search.wanted.into_values().flatten() {
        input.report.detail.get_or_insert_with(|| "neither the backup nor its log archive has it. Upload it again under this id, or choose an earlier point with --at".to_owned());
        search.done.push(input);
    }
    truncate(run, &mut search.done);
    Ok(search.done)
}

fn has_expired(document: &StoredDocument) -> bool {
    document
        .expires_at
        .is_some_and(|at| at <= now_ms().cast_signed())
}

impl Search {
    fn add_if_missing(
        &mut self,
        run: &Run,
        Reference { id, hash, tenant }: Reference,
    ) -> Result<(), PastError> {
        run.reader.pace()?;
        let mut input = PastInput::new(InputKind::Document, &id, &tenant);
        let wanted = StoredDocument {
            document_id: id.clone(),
            content_hash: hash.clone(),
            tenant_ids: vec![tenant.id().to_owned()],
            ..StoredDocument::default()
        };
        let find = Command::new(Key::NONE, DocumentIntent::Find, wanted);
        match run
            .reader
            .runtime
            .block_on(input.submit(&*run.restorer.cluster, find, true))?
        {
            Ok(_) => {}
            Err(refusal) if refusal.status == BAD_REQUEST => {
                input.refuse(format!(
                    "{}. Resolve that, and repeat the command with --with-inputs",
                    refusal.detail
                ));
                self.done.push(input);
            }
            Err(_) => self.wanted.entry(id).or_default().push((hash, input)),
        }
        Ok(())
    }

    /// Searches a partition's backup, and its log archive up to a time.
    fn read(
        &mut self,
        run: &mut Run,
        point: &Point,
        manifest: &PartitionManifest,
        until: i64,
    ) -> Result<(), PastError> {
        let reader = run.reader;
        let mut state = PastState::new(reader, manifest, run.restorer.limits.change_bytes);
        let is_here = |id: &&String| {
            routing::message_partition(id, point.message_partitions()) == state.partition()
        };
        let mut ids = Vec::from_iter(self.wanted.keys().filter(is_here).cloned());
        for id in &ids {
            reader.pace()?;
            self.capture(run, &state, id)?;
        }
        let (mut archive, mut time) = (reader.archive(point, manifest), 0);
        loop {
            ids.retain(|id| self.wanted.contains_key(id));
            if ids.is_empty() || time > until {
                return Ok(());
            }
            let NextBatches::Batches(entries) = reader.runtime.block_on(archive.advance())? else {
                return Ok(());
            };
            for entry in entries {
                reader.pace()?;
                let mut batch = decode(&entry)?;
                time = batch.header.time;
                batch.writes.retain(|(key, _)| {
                    matches!(
                        key.first(),
                        Some(prefix::DOCUMENTS..=prefix::DOCUMENT_PIECES)
                    )
                });
                if let Err(reason) = state.apply(&batch) {
                    for id in &ids {
                        let inputs = self.wanted.get_mut(id).into_iter().flatten();
                        inputs.for_each(|(_, input)| input.refuse(&reason));
                    }
                    return Ok(());
                }
                for record in &batch.records {
                    if let RecordValue::Document(document) = &record.value {
                        self.capture(run, &state, &document.document_id)?;
                    }
                }
            }
        }
    }

    /// Reads the wanted documents with this id that a state has.
    fn capture(&mut self, run: &mut Run, state: &PastState, id: &str) -> Result<(), PastError> {
        for (hash, mut input) in self.wanted.remove(id).unwrap_or_default() {
            let tenant = std::slice::from_ref(&input.report.tenant_id);
            let found = documents::find(state, "", id)?.into_iter().find(|one| {
                (hash.is_empty() || one.content_hash == hash)
                    && shares_tenant(&one.tenant_ids, tenant)
            });
            match found {
                None => self
                    .wanted
                    .entry(id.to_owned())
                    .or_default()
                    .push((hash, input)),
                Some(document) if self.uploads.insert(document.upload_id.clone()) => {
                    if !self.restores_erased && is_erased(run, &input, &document)? {
                        input.refuse("it was deleted. To restore it, repeat the command with --with-inputs --restore-erased");
                    } else {
                        load(run, state, document, &mut input)?;
                    }
                    self.done.push(input);
                }
                Some(_) => {}
            }
        }
        Ok(())
    }
}

/// Whether a user has deleted this upload. The cluster has no document with its id.
fn is_erased(run: &Run, input: &PastInput, document: &StoredDocument) -> Result<bool, PastError> {
    let wanted = StoredDocument {
        document_id: document.document_id.clone(),
        upload_id: document.upload_id.clone(),
        tenant_ids: vec![input.report.tenant_id.clone()],
        ..StoredDocument::default()
    };
    let find = Command::new(Key::NONE, DocumentIntent::Find, wanted);
    let asking = input.submit(&*run.restorer.cluster, find, true);
    let answer = run.reader.runtime.block_on(asking)?;
    Ok(answer.is_err_and(|refusal| refusal.status == BAD_REQUEST))
}

fn load(
    run: &mut Run,
    state: &PastState,
    mut document: StoredDocument,
    input: &mut PastInput,
) -> Result<(), StateError> {
    let limit = run.restorer.limits.content_bytes;
    if document.size > limit.saturating_sub(run.bytes) as u64 {
        input.refuse(format!("one run restores at most {} MiB. Repeat the command with --with-inputs, if necessary with the store's configuration, which has a higher limit than a broker", limit >> 20));
        return Ok(());
    }
    run.bytes += document.size as usize;
    let mut ranges = Vec::new();
    for offset in (0..document.size.max(1)).step_by(DOCUMENT_TRANSFER_BYTES) {
        ranges.extend(documents::content(state, &document.upload_id, offset)?);
    }
    input.report.detail = None;
    if has_expired(&document) {
        document.expires_at = Some(now_ms().cast_signed() + DOCUMENT_EXTENSION_DAYS * 86_400_000);
        input.report.detail = Some(format!(
            "it had expired, and is kept for {DOCUMENT_EXTENSION_DAYS} more days"
        ));
    }
    input.accept(Content::Document(document, ranges));
    Ok(())
}
