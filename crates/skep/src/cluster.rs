//! `skep cluster`: a client of the management API.

use clap::{Args, Subcommand};
use http::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::members::{ClusterStatus, QuorumRecovery};

use crate::cli::TlsArguments;
use crate::failure::{Code, Failure};
use crate::http::Management;
use crate::instances::is_consented;
use crate::restore::MANAGEMENT;
use crate::standby::Confirmation;
use crate::{output, table, text};

/// `skep cluster`.
#[derive(Debug, Args)]
pub struct ClusterArguments {
    #[command(subcommand)]
    command: ClusterCommand,
    /// Management API of a broker
    #[arg(long, global = true, value_name = "URL", default_value = MANAGEMENT, env = "SKEP_MANAGEMENT")]
    management: String,
    #[command(flatten)]
    tls: TlsArguments,
    /// Print JSON for programs
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum ClusterCommand {
    /// Show the brokers, where they vote, and which can be stopped.
    Status,
    /// Continue from the best remaining replicas after a quorum has lost its data.
    Recover {
        /// Do not wait for brokers that are not running, although they may have more
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Accept that the cluster starts without the data in its backup store.
    AcceptEmpty(Confirmation),
    /// Set the partitions' time back to the brokers' clocks, after a clock was ahead.
    SyncClock(Confirmation),
}

/// Runs a subcommand.
pub async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    let cluster = Cluster {
        api: Management::with_hint(&arguments.management, &arguments.tls, "--management")?,
        json: arguments.json,
    };
    match arguments.command {
        ClusterCommand::Status => {
            let status = cluster.call("cluster/status", None).await?;
            cluster.print(&status, &describe_status(&status))
        }
        ClusterCommand::Recover {
            force,
            confirmation,
        } => cluster.recover(force, &confirmation).await,
        ClusterCommand::SyncClock(confirmation) => cluster.sync_clock(&confirmation).await,
        ClusterCommand::AcceptEmpty(confirmation) => cluster.accept_empty(&confirmation).await,
    }
}

struct Cluster {
    api: Management,
    json: bool,
}

impl Cluster {
    async fn recover(&self, force: bool, confirmation: &Confirmation) -> Result<(), Failure> {
        let body = |dry_run: bool| Some(json!({"dryRun": dry_run, "force": force}));
        let plan = self.call("cluster/recover", body(true)).await?;
        if !self.confirm(&plan, &describe_plan(&plan), confirmation)? {
            return Ok(());
        }
        let result: QuorumRecovery = self.call("cluster/recover", body(false)).await?;
        self.print(&result, "The listed partitions have leaders again. Stop no broker before 'skep cluster status' shows that it is safe.\n")
    }

    async fn accept_empty(&self, confirmation: &Confirmation) -> Result<(), Failure> {
        let body = |dry_run: bool| Some(json!({"dryRun": dry_run}));
        let plan: Value = self.call("cluster/acceptEmptyStart", body(true)).await?;
        if plan["emptyStart"] != true {
            return self.print(
                &plan,
                "There is no empty start to accept; nothing was changed.\n",
            );
        }
        let text = "The cluster will continue without the data in its backup store. No backup is deleted by this.\n";
        if !self.confirm(&plan, text, confirmation)? {
            return Ok(());
        }
        let result: Value = self.call("cluster/acceptEmptyStart", body(false)).await?;
        self.print(&result, "The empty start is accepted.\n")
    }

    async fn sync_clock(&self, confirmation: &Confirmation) -> Result<(), Failure> {
        let text = "Every partition will return to the time of the brokers' clocks. Timers and timeouts that were set while its time was ahead keep their due dates, and so end late.\n";
        if !self.confirm(&json!({}), text, confirmation)? {
            return Ok(());
        }
        let result: Value = self.call("clock/synchronize", Some(json!({}))).await?;
        let time = text::line(result["instant"].as_str().unwrap_or_default());
        self.print(&result, &format!("The time of all partitions is {time}.\n"))
    }

    /// Shows a plan, and returns whether to execute it.
    fn confirm(
        &self,
        plan: &impl Serialize,
        text: &str,
        confirmation: &Confirmation,
    ) -> Result<bool, Failure> {
        if confirmation.dry_run {
            self.print(plan, &format!("{text}Dry run: nothing was changed.\n"))?;
            return Ok(false);
        }
        match self.json {
            true => eprint!("{text}"),
            false => self.print(plan, text)?,
        }
        let is_confirmed = is_consented(&confirmation.consent, "Continue?")?;
        if !is_confirmed {
            self.print(plan, "Nothing was changed.\n")?;
        }
        Ok(is_confirmed)
    }

    /// Sends a GET, or a POST if there is a body.
    async fn call<T: DeserializeOwned>(
        &self,
        name: &str,
        body: Option<Value>,
    ) -> Result<T, Failure> {
        let method = body.as_ref().map_or(Method::GET, |_| Method::POST);
        let path = format!("/actuator/{name}");
        let (status, body) = self
            .api
            .call(method, &path, body.map(|it| it.to_string()))
            .await?;
        if status.is_success()
            && let Ok(value) = serde_json::from_slice(&body)
        {
            return Ok(value);
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let reason = match body["message"].as_str() {
            Some(message) if status != 404 => text::line(message),
            _ => format!(
                "{path} answered {status}. Check that --management is a management API of this release that exposes this endpoint"
            ),
        };
        Err(match status.is_client_error() {
            true => Failure::new(Code::Refused, reason),
            false => Failure::new(Code::Unreachable, reason),
        })
    }

    fn print(&self, value: &impl Serialize, text: &str) -> Result<(), Failure> {
        match self.json {
            true => output::print(format_args!("{}", table::to_json(value)?)),
            false => output::print(format_args!("{text}")),
        }
    }
}

fn list(ids: &[u32]) -> String {
    table::shown(
        ids.iter()
            .map(u32::to_string)
            .reduce(|all, id| format!("{all},{id}")),
    )
}

fn table_with_notes<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
    notes: &[String],
) -> String {
    let rows = [heading.map(str::to_owned)].into_iter().chain(rows);
    let rows: Vec<_> = rows.map(Vec::from).collect();
    notes.iter().fold(table::table(&rows), |all, note| {
        format!("{all}\n{}\n", text::line(note))
    })
}

fn describe_status(status: &ClusterStatus) -> String {
    let word = |is: bool| if is { "yes" } else { "no" }.to_owned();
    let rows = status.members.iter().map(|one| {
        [
            one.broker_id.to_string(),
            word(one.connected),
            list(&one.replicas),
            list(&one.votes),
            list(&one.leads),
            word(one.safe_to_stop),
        ]
    });
    let heading = [
        "BROKER",
        "CONNECTED",
        "PARTITIONS",
        "VOTES IN",
        "LEADS",
        "SAFE TO STOP",
    ];
    table_with_notes(heading, rows, &status.problems)
}

fn describe_plan(plan: &QuorumRecovery) -> String {
    let rows = plan.partitions.iter().map(|one| {
        [
            one.partition_id.to_string(),
            format!("broker {}", one.survivor),
            one.last_index.to_string(),
            list(&one.lost),
            list(&one.absent),
        ]
    });
    let heading = [
        "PARTITION",
        "CONTINUES FROM",
        "LAST ENTRY",
        "LOST ON",
        "NOT RUNNING",
    ];
    table_with_notes(heading, rows, &plan.warnings)
}
