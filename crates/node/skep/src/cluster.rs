//! `skep cluster`: a client of the management API.

mod arguments;
mod change;
mod report;
mod wait;

use clap::{Args, Subcommand};
use http::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::members::{ClusterStatus, QuorumRecovery};
use skep_management::views::ClusterView;

use arguments::{Execution, Removal, Replacement, SCALE_HELP, Scaling};

use crate::addressing::Target;
use crate::consent::{self, Confirmation};
use crate::failure::{Code, Failure};
use crate::management::Management;
use crate::{output, table, text};

/// `skep cluster`.
#[derive(Debug, Args)]
pub struct ClusterArguments {
    #[command(subcommand)]
    command: Option<ClusterCommand>,
    /// Print JSON for programs
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum ClusterCommand {
    /// Show the brokers, where they vote, and which can be stopped.
    Status,
    /// Add or remove brokers and replicas, or add partitions, while the cluster runs.
    #[command(after_help = SCALE_HELP)]
    Scale {
        #[command(flatten)]
        scaling: Scaling,
        #[command(flatten)]
        execution: Execution,
    },
    /// Replace a broker, which may be dead, with one that has another node id.
    #[command(after_help = "Example:\n  skep cluster replace 1 --with 3")]
    Replace {
        #[command(flatten)]
        replacement: Replacement,
        #[command(flatten)]
        execution: Execution,
    },
    /// Remove brokers, and move their replicas to the others.
    #[command(
        after_help = "Examples:\n  skep cluster remove 3,4\n  skep cluster remove 1,2 --force"
    )]
    Remove {
        #[command(flatten)]
        removal: Removal,
        #[command(flatten)]
        execution: Execution,
    },
    /// Show the running change with its steps and progress, and the recent ones.
    Changes,
    /// End the running change early, without undoing its finished steps.
    Cancel {
        /// Id of the change [default: the running one]
        id: Option<u64>,
        #[command(flatten)]
        execution: Execution,
    },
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
pub async fn run(target: &Target, arguments: ClusterArguments) -> Result<(), Failure> {
    let cluster = Cluster {
        api: Management::connect(target).await?,
        json: arguments.json,
    };
    match arguments.command.unwrap_or(ClusterCommand::Status) {
        ClusterCommand::Status => cluster.status().await,
        ClusterCommand::Scale { scaling, execution } => cluster.change(scaling, &execution).await,
        ClusterCommand::Replace {
            replacement,
            execution,
        } => cluster.change(replacement.into(), &execution).await,
        ClusterCommand::Remove { removal, execution } => {
            cluster.change(removal.into(), &execution).await
        }
        ClusterCommand::Changes => cluster.changes().await,
        ClusterCommand::Cancel { id, execution } => cluster.cancel(id, &execution).await,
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
    async fn status(&self) -> Result<(), Failure> {
        let status = self.call("cluster/status", None).await?;
        let (mut result, mut text) = (json!(status), describe_status(&status));
        // The votes matter most when the cluster is in trouble, so they are shown in any case.
        match self.call::<ClusterView>("cluster", None).await {
            Ok(cluster) => {
                text += &report::notes(&cluster);
                result["pendingChange"] = json!(cluster.pending_change);
                result["spareBrokers"] = json!(cluster.spare_brokers);
            }
            Err(failure) => eprintln!("note: whether a change is running is unknown: {failure}"),
        }
        self.print(&result, &text)
    }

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
        let is_confirmed = consent::given(&confirmation.consent, "Continue?")?;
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
        self.send(method, name, body).await
    }

    async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        name: &str,
        body: Option<Value>,
    ) -> Result<T, Failure> {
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
            Some(message) if name.starts_with("cluster/changes/") => {
                return Err(Failure::new(Code::NotFound, text::line(message)));
            }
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
