//! Lists the workers that get no jobs of a process for lack of a permission.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use skep_protocol::access::{Permission, ResourceType};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// The workers that were skipped at this gateway in the last five minutes.
    SkippedWorkers {
        items: Vec<SkippedWorker>,
    }
    /// A worker that lacks `UPDATE_PROCESS_INSTANCE` for a process with waiting jobs.
    SkippedWorker {
        worker: String,
        /// `USER` or `CLIENT`.
        caller_type: &'static str,
        caller_id: String,
        job_type: String,
        process_definition_id: String,
        tenant_id: String,
        last_skipped: String,
        /// How often a partition has skipped these jobs for it.
        count: u64,
    }
}

pub async fn list(asked: Asked, (): ()) -> Result<Json<SkippedWorkers>, Problem> {
    let mut items = Vec::new();
    let Some(reader) = asked.caller.rights() else {
        return Ok(Json(SkippedWorkers { items }));
    };
    let directory = asked.gateway.directory.current()?;
    let readable = reader.ids(
        ResourceType::ProcessDefinition,
        Permission::ReadProcessInstance,
    );
    let recent = asked.gateway.config.calls.skipped.recent().into_iter();
    let visible: Vec<_> = recent
        .filter(|(skip, _)| {
            reader.tenants.contains(&skip.tenant_id) && readable.contains(&skip.process_id)
        })
        .collect();
    for of_caller in visible.chunk_by(|a, b| Arc::ptr_eq(&a.1.principal, &b.1.principal)) {
        let rights = directory.resolve(&of_caller[0].1.principal, asked.caller.checks());
        let forbidden = of_caller
            .iter()
            .filter(|(skip, _)| !rights.job_processes().contains(&skip.process_id));
        for (skip, seen) in forbidden.cloned() {
            let last = seen.last.duration_since(UNIX_EPOCH).unwrap_or_default();
            items.push(SkippedWorker {
                worker: skip.worker,
                caller_type: skip.caller_type,
                caller_id: skip.caller_id,
                job_type: skip.job_type,
                process_definition_id: skip.process_id,
                tenant_id: skip.tenant_id,
                last_skipped: skep_query::shown_instant(last.as_millis() as i64),
                count: seen.count,
            });
        }
        // Resolving many large rights takes a while.
        tokio::task::yield_now().await;
    }
    Ok(Json(SkippedWorkers { items }))
}
