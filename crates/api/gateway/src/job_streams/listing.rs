//! The job streams of a node, as `/actuator/jobstreams` shows them.

use std::sync::{Arc, Weak};

use antidote::Mutex;
use serde_json::{Value, json};

use super::JobStreams;

/// The streams of all servers of a node.
#[derive(Debug, Default)]
pub struct StreamListing(Mutex<Vec<Weak<JobStreams>>>);

impl StreamListing {
    /// Creates the streams of a server, which are listed while it exists.
    pub(crate) fn add(&self) -> Arc<JobStreams> {
        let streams = Arc::default();
        let mut all = self.0.lock();
        all.retain(|one| one.strong_count() > 0);
        all.push(Arc::downgrade(&streams));
        streams
    }

    /// Each registration with its clients, which are connected to the node `receiver`.
    pub fn list(&self, receiver: &str) -> Vec<Value> {
        let all = self.0.lock();
        let (mut found, mut numbers) = (Vec::new(), 1_u64..);
        for streams in all.iter().filter_map(Weak::upgrade) {
            for (registration, clients) in &streams.lock().open {
                let open = clients.all.iter().filter(|it| !it.sender.is_closed());
                // Clients parse the id as a UUID.
                let ids = open
                    .zip(&mut numbers)
                    .map(|(_, it)| format!("00000000-0000-4000-8000-{it:012x}"));
                let consumers: Vec<_> = ids
                    .map(|id| json!({"id": id, "receiver": receiver}))
                    .collect();
                found.push(json!({
                    "jobType": registration.job_type,
                    "metadata": {
                        "worker": registration.worker,
                        "timeout": format!("PT{}S", registration.job_timeout().as_secs_f64()),
                        "fetchVariables": registration.fetch_variables,
                    },
                    "consumers": consumers,
                }));
            }
        }
        found
    }
}
