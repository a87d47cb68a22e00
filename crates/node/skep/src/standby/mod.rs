//! `skep standby`: a client of the management API.
//!
//! **Invariants**
//! - A role change succeeds only after the site was seen in its new role.
//! - Once a change may have started, a failure says that it has failed, or that its outcome is
//!   unknown and how to find it out.

mod arguments;
mod diverged;
mod report;
mod wait;

use http::{Method, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::standby::{ChangeOutcome, ChangeReport, SiteRole, StandbyStatus};

pub use arguments::StandbyArguments;
use arguments::StandbyCommand;
use wait::Goal;

use crate::addressing::Target;
use crate::consent::{self, Confirmation};
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::management::Management;
use crate::{output, table, text};

/// The management route of the status; the others are below it.
const STANDBY: &str = "/actuator/standby";

/// Each site has its own directives: a sink that one cannot reach may work for the other.
const EXPORTERS: &str = "Exporters are enabled and disabled separately on each site; if you use any, check 'skep exporters list' afterwards.";

/// Runs a subcommand.
pub async fn run(target: &Target, arguments: StandbyArguments) -> Result<(), Failure> {
    let site = Site {
        api: Management::connect(target).await?,
        json: arguments.json,
    };
    match arguments.command.unwrap_or(StandbyCommand::Status) {
        StandbyCommand::Status => {
            let status = site.status().await?;
            site.print(&status, &report::status(&status))
        }
        StandbyCommand::Promote {
            to,
            force,
            without_store,
            restore_identity,
            restore_erased,
            confirmation,
        } => {
            let mut body = json!({"to": to, "force": force, "withoutStore": without_store, "restoreIdentity": restore_identity});
            if restore_erased {
                body["restoreErased"] = true.into();
            }
            let plan = "This standby will be promoted to primary.";
            site.activate("/promote", body, plan, &confirmation).await
        }
        StandbyCommand::Switchover {
            timeout,
            confirmation,
        } => {
            let timeout_ms = timeout.map(|it| u64::try_from(it.as_millis()).unwrap_or(u64::MAX));
            let plan = "This standby and its primary will exchange roles. Clients pause; no acknowledged work is lost.";
            let body = json!({"timeoutMs": timeout_ms});
            site.activate("/switchover", body, plan, &confirmation)
                .await
        }
        StandbyCommand::Rejoin {
            force,
            confirmation,
        } => {
            let status = wait::across_restart(async || site.status().await).await?;
            if confirmation.dry_run {
                let text = report::status(&status) + "Dry run: nothing was changed.\n";
                return site.print(&status, &text);
            }
            let question = "Work that is not archived or exported will remain only in the data that is set aside. Rejoin?";
            if force && !consent::given(&confirmation.consent, question)? {
                return site.print(&ChangeReport::default(), "Nothing was changed.\n");
            }
            let body = json!({"force": force});
            site.change(
                "/rejoin",
                &body,
                SiteRole::Standby,
                &ChangeReport::default(),
            )
            .await
        }
        StandbyCommand::Diverged { timeline } => diverged::run(&site, timeline).await,
    }
}

/// The lag and problems of a site that is not the primary; `None` for a primary, or no answer.
pub async fn inactive_lines(api: &Management) -> Option<Vec<String>> {
    let (_, body) = api.call(Method::GET, STANDBY, None).await.ok()?;
    let status: StandbyStatus = serde_json::from_slice(&body).ok()?;
    (status.role != SiteRole::Primary).then(|| report::summary(&status))
}

/// A site, behind the management API of one of its nodes.
struct Site {
    api: Management,
    json: bool,
}

impl Site {
    /// Sends a GET, or a POST if there is a body. `Code::Refused` and `Code::NotFound` mean that
    /// nothing was executed.
    async fn call<T: DeserializeOwned>(
        &self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, Failure> {
        let method = body.map_or(Method::GET, |_| Method::POST);
        let path = format!("{STANDBY}{path}");
        let (status, body) = self
            .api
            .call(method, &path, body.map(Value::to_string))
            .await?;
        if status.is_success() {
            return serde_json::from_slice(&body).map_err(|error| {
                let text =
                    format!("the response of {path} cannot be read: {error}. Check --management");
                Failure::new(Code::Unreachable, text::line(&text))
            });
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let reason = body["message"].as_str();
        let reason = reason.map_or_else(|| format!("the broker answered {status}"), text::line);
        Err(match status {
            StatusCode::NOT_FOUND if path == STANDBY => {
                let text = "there is no standby route at this address. Check that --management is a management API (usually port 9600) of this release, and that it exposes the backups endpoint";
                Failure::new(Code::Refused, text)
            }
            StatusCode::NOT_FOUND => Failure::new(Code::NotFound, reason),
            _ if status.is_client_error() => Failure::new(Code::Refused, reason),
            _ => Failure::new(Code::Unreachable, reason),
        })
    }

    async fn status(&self) -> Result<StandbyStatus, Failure> {
        self.call("", None).await
    }

    fn print(&self, value: &impl Serialize, text: &str) -> Result<(), Failure> {
        match self.json {
            true => output::print(format_args!("{}", table::to_json(value)?)),
            false => output::print(format_args!("{text}")),
        }
    }

    /// Checks, confirms and executes a change that makes this site the primary.
    async fn activate(
        &self,
        path: &str,
        body: Value,
        heading: &str,
        confirmation: &Confirmation,
    ) -> Result<(), Failure> {
        wait::require_no_change(&self.status().await?)?;
        let plan: ChangeReport = self
            .call(&format!("{path}?dryRun=true"), Some(&body))
            .await?;
        if plan.outcome == ChangeOutcome::Unchanged {
            // An earlier run may have been interrupted before the site accepted commands.
            if !confirmation.dry_run {
                let goal = Goal::new(SiteRole::Primary, &plan);
                self.interruptible(wait::until(&goal, async || self.status().await))
                    .await?;
            }
            let text = "This site is already the primary; nothing was changed. To activate another site, give its address with --management.\n";
            return self.print(&plan, text);
        }
        let text = format!(
            "{heading}\n{}{EXPORTERS}\n",
            report::change(&plan, &ChangeReport::default())
        );
        if confirmation.dry_run {
            return self.print(&plan, &format!("{text}Dry run: nothing was changed.\n"));
        }
        match self.json {
            true => eprint!("{text}"),
            false => self.print(&plan, &text)?,
        }
        let question = format!("Make the site at {} the primary?", self.api.address());
        if !consent::given(&confirmation.consent, &question)? {
            return self.print(&plan, "Nothing was changed.\n");
        }
        self.change(path, &body, SiteRole::Primary, &plan).await
    }

    /// Starts a change and waits until the site works in its new role.
    async fn change(
        &self,
        path: &str,
        body: &Value,
        role: SiteRole,
        plan: &ChangeReport,
    ) -> Result<(), Failure> {
        wait::across_restart(async || self.status().await).await?;
        let run = async {
            let report = match self.call(path, Some(body)).await {
                // The restart may have cut the response off.
                Err(failure) if failure.code() == Code::Unreachable => {
                    eprintln!("note: {failure}\nChecking whether the change has started.");
                    let note = "The broker's response was lost. 'skep backup timeline' shows the branch point.";
                    ChangeReport {
                        outcome: ChangeOutcome::Started,
                        timeline: plan.timeline,
                        notes: vec![note.to_owned()],
                        ..ChangeReport::default()
                    }
                }
                result => result?,
            };
            let status =
                wait::until(&Goal::new(role, &report), async || self.status().await).await?;
            Ok((report, status))
        };
        let (report, status) = self.interruptible(run).await?;
        let mut result = json!(report);
        if report.outcome == ChangeOutcome::Started {
            result["outcome"] = "COMPLETED".into();
        }
        result["status"] = json!(status);
        let text = report::change(&report, plan) + &report::completed(&status);
        self.print(&result, &text)
    }

    /// Explains how to find an outcome that a signal or a timeout has left unknown.
    async fn interruptible<T>(
        &self,
        run: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let mut interrupts = Interrupts::listen()?;
        let reason = tokio::select! {
            result = run => match result {
                Err(failure) if failure.code() == Code::TimedOut => failure.to_string(),
                result => return result,
            },
            signal = interrupts.next() => format!("interrupted by {signal}"),
        };
        let text = format!(
            "the outcome is unknown: {}. The role change was not cancelled. 'skep standby status --management {}' shows the role; repeating this command is safe",
            reason.trim_end_matches('.'),
            self.api.address()
        );
        Err(Failure::new(Code::TimedOut, text))
    }
}
