//! Requests about ad-hoc sub-processes.

requests! {
    /// What begins in an ad-hoc sub-process.
    AdHocActivation {
        /// At least one; each may be given once.
        elements: Vec<AdHocElement>,
        /// Whether everything that runs in the sub-process is terminated first.
        cancel_remaining_instances: bool,
    }
    /// An element that no sequence flow leads to.
    AdHocElement {
        element_id: String,
        /// Variables of this activation.
        variables: Document,
    }
}

use skep_gateway::commands::ad_hoc;

use crate::asked::Asked;
use crate::problem::Problem;
use crate::shape::{Document, requests};

/// Activates elements of an ad-hoc sub-process.
pub async fn activate(asked: Asked, sent: AdHocActivation) -> Result<(), Problem> {
    let elements = sent.elements.into_iter();
    let elements = elements.map(|element| (element.element_id, element.variables.text()));
    let cancels = sent.cancel_remaining_instances;
    let key = asked.key()?;
    Ok(ad_hoc::activate(
        &asked.gateway,
        key,
        elements.collect(),
        cancels,
        asked.terms(),
    )
    .await?)
}
