//! `skep identity whoami`, `explain` and `skipped-workers`.

use serde_json::{Value, json};

use super::arguments::{Explain, Reading};
use super::entities::{cell, given, print};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::rest::Api;
use crate::table::table;
use crate::{text, variables_option};

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Shows the caller.
pub async fn whoami(target: &Target, reading: &Reading) -> Result<(), Failure> {
    let me = Api::connect(target)
        .await?
        .get("/authentication/me")
        .await?;
    let tenants: Value = items(&me["tenants"])
        .iter()
        .map(|one| one["tenantId"].clone())
        .collect();
    let rows = [
        ("USER", &me["username"]),
        ("NAME", &me["displayName"]),
        ("GROUPS", &me["groups"]),
        ("ROLES", &me["roles"]),
        ("TENANTS", &tenants),
    ];
    let rows = rows.map(|(head, value)| vec![head.to_owned(), cell(value)]);
    print(reading.json, &me, table(&rows))
}

/// Shows the chains of memberships that lead to a permission, or what would give it.
pub async fn explain(target: &Target, arguments: &Explain) -> Result<(), Failure> {
    let (user, client) = (arguments.user.as_ref(), arguments.client.as_ref());
    let claims = arguments
        .claims
        .as_deref()
        .map(variables_option::read)
        .transpose()?;
    let claims = claims
        .as_deref()
        .map(serde_json::from_str::<Value>)
        .transpose();
    let claims = claims.map_err(|error| Failure::new(Code::Usage, format!("--claims: {error}")))?;
    let question = given(&json!({
        "ownerType": user.and(Some("USER")).or(client.and(Some("CLIENT"))),
        "ownerId": user.or(client),
        "claims": claims,
        "groups": arguments.groups,
        "resourceType": arguments.resource_type,
        "permissionType": arguments.permission,
        "resourceId": arguments.resource,
        "tenantId": arguments.tenant,
    }));
    let api = Api::connect(target).await?;
    let answer = api.post("/authorizations/explanation", &question).await?;
    print(arguments.reading.json, &answer, explanation(&answer))?;
    match answer["allowed"] == true {
        true => Ok(()),
        false => Err(Failure::new(Code::Refused, "not allowed")),
    }
}

fn explanation(answer: &Value) -> String {
    let owners = |list: &Value, separator| {
        let name = |one: &Value| {
            format!(
                "{} {}",
                cell(&one["type"]).to_lowercase().replace('_', " "),
                cell(&one["id"])
            )
        };
        items(list)
            .iter()
            .map(name)
            .collect::<Vec<_>>()
            .join(separator)
    };
    let mut rows = Vec::new();
    for grant in items(&answer["grants"]) {
        let (chain, of) = (owners(&grant["chain"], " -> "), &grant["authorization"]);
        let target = of["resourcePropertyName"]
            .as_str()
            .map_or_else(|| cell(&of["resourceId"]), str::to_owned);
        rows.push((
            "GRANT",
            format!(
                "{chain} -> authorization {} on {target}",
                cell(&of["authorizationKey"])
            ),
        ));
    }
    if rows.is_empty() && answer["allowed"] != true {
        rows.push(("MEMBER OF", owners(&answer["memberships"], ", ")));
        rows.push(("GRANTED TO", owners(&answer["sufficientOwners"], ", ")));
    }
    rows.push(("TENANT", owners(&answer["tenantChain"], " -> ")));
    let rows = rows.into_iter().filter(|(_, text)| !text.is_empty());
    let rows: Vec<_> = rows
        .map(|(head, text)| vec![head.to_owned(), text])
        .collect();
    format!("{}\n{}", text::line(&cell(&answer["reason"])), table(&rows))
}

/// Lists the workers for which jobs were skipped.
pub async fn skipped_workers(target: &Target, reading: &Reading) -> Result<(), Failure> {
    const FIELDS: [(&str, &str); 6] = [
        ("WORKER", "worker"),
        ("CALLER", "callerId"),
        ("JOB TYPE", "jobType"),
        ("PROCESS", "processDefinitionId"),
        ("TENANT", "tenantId"),
        ("LAST SKIPPED", "lastSkipped"),
    ];
    let answer = Api::connect(target)
        .await?
        .get("/jobs/skipped-workers")
        .await?;
    let mut rows = vec![FIELDS.map(|(head, _)| head.to_owned()).to_vec()];
    rows.extend(
        items(&answer["items"])
            .iter()
            .map(|item| FIELDS.map(|(_, name)| cell(&item[name])).to_vec()),
    );
    let text = match rows.len() {
        1 => "No worker was denied jobs at this gateway recently.\n".to_owned(),
        _ => table(&rows) + "\nThey lack UPDATE_PROCESS_INSTANCE for these processes.\n",
    };
    print(reading.json, &answer["items"], text)
}
