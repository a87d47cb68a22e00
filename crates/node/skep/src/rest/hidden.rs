//! Keeps the mask that searches show for a hidden variable from being written back as its value.

use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;

use super::Api;
use crate::failure::{Code, Failure};
use crate::text;

/// The names of the variables in a JSON object whose value looks like the mask.
pub fn masked(variables: &str) -> Vec<String> {
    let mut values: BTreeMap<String, &RawValue> =
        serde_json::from_str(variables).unwrap_or_default();
    values.retain(|_, value| {
        serde_json::from_str::<String>(value.get()).is_ok_and(|text| text == "***")
    });
    values.into_keys().collect()
}

/// Fails if a hidden variable would be set to the mask. Other variables may have that value.
pub async fn refuse_masks(api: &Api, variables: &str) -> Result<(), Failure> {
    for name in masked(variables) {
        let query =
            json!({"filter": {"name": name}, "sort": [{"field": "variableKey", "order": "DESC"}]});
        // Setting variables must also work on brokers without an index, which hide nothing.
        let found = api.search("/variables/search", &query).await;
        if found.is_ok_and(|found| found.items.iter().any(|item| item["isHidden"] == true)) {
            let text = format!(
                "the variable '{}' is hidden, and *** is only its mask. Give the real value, or omit the variable",
                text::line(&name)
            );
            return Err(Failure::new(Code::Usage, text));
        }
    }
    Ok(())
}
