//! `skep workers pause` and `resume`.

use std::collections::BTreeSet;

use clap::Args;
use http::{Method, StatusCode};
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::credentials::segment;
use crate::failure::Failure;
use crate::options::tenant;
use crate::output::Output;
use crate::rest::pager::ALL;
use crate::rest::{Api, Refusal, text_of};
use crate::text::{argument, counted, line};

/// A job type, in one tenant or in all.
#[derive(Debug, Args)]
pub struct Scope {
    /// The job type, without wildcards
    #[arg(value_name = "TYPE")]
    job_type: String,
    /// Only in this tenant [default: all tenants]
    #[arg(long, value_name = "ID", value_parser = tenant)]
    tenant: Option<String>,
    #[command(flatten)]
    output: Output,
}

/// The command that ends the pause of an item of the search for job types, if it has one.
pub fn resume_command(item: &Value) -> Option<String> {
    let tenant = match item["pause"].get("isGlobal")? == true {
        true => String::new(),
        false => format!(
            "--tenant={} ",
            argument(&text_of(item, "tenantId")).trim_start_matches("-- ")
        ),
    };
    let job_type = argument(&text_of(item, "jobType"));
    Some(format!("skep workers resume {tenant}{job_type}"))
}

/// A line for each pause among these items.
pub fn notes(items: &[Value]) -> String {
    let commands = BTreeSet::from_iter(items.iter().filter_map(resume_command));
    let note = |command: &String| {
        format!(
            "PAUSED: no worker gets these jobs until you run: {}\n",
            line(command)
        )
    };
    commands.iter().map(note).collect()
}

impl Scope {
    /// Pauses the type, and says what the pause does not reach.
    pub async fn pause(&self, target: &Target) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        self.send(&api, Method::PUT).await??;
        self.report("Paused", true)?;
        // The pause is in effect, whether or not the caller may search.
        let Ok(mut items) = self.items(&api).await else {
            return Ok(());
        };
        items.retain(|item| {
            self.tenant
                .as_ref()
                .is_none_or(|id| item["tenantId"] == *id)
        });
        let activated = items.iter().filter_map(|item| item["activated"].as_u64());
        if let activated @ 1.. = activated.sum() {
            self.output.print_line(format_args!(
                "Workers still have {}, which they can complete. To prevent that, stop them",
                counted(activated, "job")
            ))?;
        }
        let is_empty = |list: &Value| list.as_array().is_none_or(Vec::is_empty);
        let is_unused =
            |item: &Value| is_empty(&item["pollers"]) && is_empty(&item["processDefinitionIds"]);
        if items.iter().all(is_unused) {
            eprintln!(
                "warning: no open job and no worker has exactly this type; 'skep workers' lists the types"
            );
        }
        Ok(())
    }

    /// Resumes the type, and names the pauses that remain.
    pub async fn resume(&self, target: &Target) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        let resumed = self.send(&api, Method::DELETE).await?;
        if resumed.is_ok() {
            self.report("Ended the pause of", false)?;
        }
        eprint!("{}", notes(&self.items(&api).await.unwrap_or_default()));
        Ok(resumed?)
    }

    fn report(&self, done: &str, is_paused: bool) -> Result<(), Failure> {
        let result =
            json!({"jobType": self.job_type, "tenantId": self.tenant, "isPaused": is_paused});
        self.output.result(&result)?;
        let tenants = match &self.tenant {
            Some(id) => format!("tenant {id}"),
            None => "all tenants".to_owned(),
        };
        let job_type = line(&self.job_type);
        (self.output).print_line(format_args!("{done} job type {job_type} in {tenants}"))
    }

    async fn send(&self, api: &Api, method: Method) -> Result<Result<(), Refusal>, Failure> {
        let job_type = segment(&self.job_type);
        let path = match &self.tenant {
            Some(id) => format!("/job-types/{job_type}/pause?tenantId={}", segment(id)),
            None => format!("/job-types/{job_type}/global-pause"),
        };
        let answer = api.command(method, &path, &Value::Null).await?;
        Ok(answer.map(drop).map_err(|mut refusal| {
            if refusal.status == StatusCode::FORBIDDEN && self.tenant.is_none() {
                refusal
                    .detail
                    .push_str(". For one of your tenants, add --tenant");
            }
            refusal
        }))
    }

    async fn items(&self, api: &Api) -> Result<Vec<Value>, Failure> {
        let query = json!({"filter": {"jobType": self.job_type}});
        Ok(api.list(super::JOB_TYPES, &query, ALL).await?.items)
    }
}
