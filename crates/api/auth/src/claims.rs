//! From the claims of a verified token to its caller.

use serde_json::Value;
use skep_identity::{Principal, claim, claim_matches};
use skep_protocol::ActorKind;

use crate::limits::NAME_BYTES_MAX;

/// The claims by which a warning names a caller.
const USUAL_NAMES: [&str; 4] = ["preferred_username", "client_id", "azp", "sub"];

/// The claims that describe a caller, each by its name or as a JSONPath.
#[derive(Debug, Clone, Default)]
pub struct ClaimMapping {
    /// The claims that name it.
    pub names: NameClaims,
    /// The list of its groups; `None` if the cluster manages them.
    pub groups: Option<String>,
    /// Claims with values, of which a token needs one unless there are none.
    pub required: Vec<(String, String)>,
}

/// The claims that name a caller.
#[derive(Debug, Clone)]
pub struct NameClaims {
    /// Names a user.
    pub username: String,
    /// Names a client.
    pub client_id: Option<String>,
    /// Whether a token with both is a user's.
    pub prefers_username: bool,
}

impl Default for NameClaims {
    fn default() -> NameClaims {
        NameClaims {
            username: "sub".to_owned(),
            client_id: None,
            prefers_username: false,
        }
    }
}

impl ClaimMapping {
    /// The caller, or for the log why there is none.
    pub(crate) fn principal(&self, claims: Value) -> Result<Principal, String> {
        let has = |(name, value): &(String, String)| claim_matches(&claims, name, value);
        if !self.required.is_empty() && !self.required.iter().any(has) {
            let all: Vec<_> = self
                .required
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .collect();
            return Err(format!(
                "it has none of the required claims {}",
                all.join(", ")
            ));
        }
        let (kind, id) = self.names.caller(&claims)?;
        let token_groups = self.groups.as_ref().map(|name| groups(&claims, name));
        Ok(Principal {
            kind,
            id: id.to_owned(),
            token_groups: token_groups.transpose()?,
            claims,
        })
    }
}

impl NameClaims {
    fn caller<'a>(&self, claims: &'a Value) -> Result<(ActorKind, &'a str), String> {
        let mut order = Vec::from_iter(self.client_id.iter().map(|name| (ActorKind::Client, name)));
        order.push((ActorKind::User, &self.username));
        if self.prefers_username {
            order.reverse();
        }
        for (kind, name) in &order {
            match claim(claims, name) {
                None | Some(Value::Null) => {}
                Some(Value::String(id)) if (1..=NAME_BYTES_MAX).contains(&id.len()) => {
                    return Ok((*kind, id));
                }
                Some(_) => {
                    return Err(format!(
                        "its claim {name} is not a string of 1 to {NAME_BYTES_MAX} bytes"
                    ));
                }
            }
        }
        let wanted: Vec<_> = order.iter().map(|(_, name)| name).collect();
        let present: Vec<_> = claims
            .as_object()
            .into_iter()
            .flat_map(|all| all.keys())
            .collect();
        Err(format!(
            "it has none of the claims {wanted:?}: set oidc.usernameClaim or oidc.clientIdClaim to one of {present:?}"
        ))
    }
}

/// A warning if the provider has left claims out of a token, as Entra ID does above 200 groups
/// (OpenID Connect Core 1.0, section 5.6.2).
pub(crate) fn overage_warning(claims: &Value) -> Option<String> {
    let distributed = claims["_claim_names"]
        .as_object()
        .into_iter()
        .flat_map(|names| names.keys().map(String::as_str));
    let flagged = claims.get("hasgroups").map(|_| "groups");
    let missing = Vec::from_iter(
        distributed
            .chain(flagged)
            .filter(|name| claims[*name].is_null()),
    );
    let caller = USUAL_NAMES
        .iter()
        .find_map(|name| claims[name].as_str())
        .unwrap_or_default();
    (!missing.is_empty()).then(|| format!("the token of {caller:?} only refers to the claims {missing:?} (_claim_names or hasgroups), so they grant nothing. Entra ID does this above 200 groups: emit only the groups assigned to the application, or use app roles"))
}

/// Providers omit the claim for a caller without groups, and some unwrap a list of one.
fn groups(claims: &Value, name: &str) -> Result<Vec<String>, String> {
    let items = match claim(claims, name) {
        None | Some(Value::Null) => &[],
        Some(Value::Array(items)) => &items[..],
        Some(one) => std::slice::from_ref(one),
    };
    let groups: Option<_> = items
        .iter()
        .map(|item| item.as_str().map(str::to_owned))
        .collect();
    groups.ok_or_else(|| format!("its claim {name} is not a list of strings"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn groups_left_out_of_a_token_are_reported() {
        let warning =
            overage_warning(&json!({"sub": "ada", "_claim_names": {"groups": "src1"}})).unwrap();
        assert!(warning.contains("ada") && warning.contains(r#"["groups"]"#));
        assert!(overage_warning(&json!({"hasgroups": true})).is_some());
        assert_eq!(overage_warning(&json!({"sub": "ada"})), None);
    }

    #[test]
    fn token_names_a_client_unless_the_user_is_preferred() {
        let (user, client) = (
            Some((ActorKind::User, "ada")),
            Some((ActorKind::Client, "app")),
        );
        for (claims, expected) in [
            (json!({"a": {"name": "ada"}, "azp": "app"}), [client, user]),
            (json!({"a": {"name": "ada"}}), [user, user]),
            (json!({"azp": "app"}), [client, client]),
            // A user with an unusable name must not get the rights of the console's client.
            (json!({"a": {"name": ""}, "azp": "app"}), [client, None]),
            (json!({"azp": ["app"]}), [None, None]),
            (json!({"sub": "7"}), [None, None]),
        ] {
            let found = [false, true].map(|prefers_username| {
                let (username, client_id) = ("$.a.name".to_owned(), Some("azp".to_owned()));
                NameClaims {
                    username,
                    client_id,
                    prefers_username,
                }
                .caller(&claims)
                .ok()
            });
            assert_eq!(found, expected, "{claims}");
        }
    }

    #[test]
    fn required_claims_admit_and_groups_come_from_the_token() {
        let mapping = ClaimMapping {
            names: NameClaims::default(),
            groups: Some("teams".to_owned()),
            required: [("roles", "user"), ("azp", "app")]
                .map(|(a, b)| (a.into(), b.into()))
                .into(),
        };
        for (mut claims, groups) in [
            (
                json!({"roles": ["x", "user"], "teams": ["a", "b"]}),
                Some("a b"),
            ),
            (json!({"azp": "app", "teams": "a"}), Some("a")),
            (json!({"azp": "app"}), Some("")),
            (json!({"azp": "app", "teams": [1]}), None),
            (json!({"roles": ["users"], "azp": "user"}), None),
        ] {
            claims["sub"] = json!("ada");
            let found = mapping.principal(claims.clone()).ok();
            let found = found.map(|it| it.token_groups.unwrap().join(" "));
            assert_eq!(found.as_deref(), groups, "{claims}");
        }
    }
}
