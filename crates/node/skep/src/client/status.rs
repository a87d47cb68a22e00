//! `skep status`.

mod details;

use clap::Args;
use serde_json::{Value, json};
use skep_admin::conditions::Condition;
use skep_admin::layout::BROKERS_MAX;
use skep_admin::verdict::Verdict;
use skep_gateway::proto;
use tonic::metadata::MetadataMap;

use self::details::status_details;
use super::address::authority;
use super::{connect, refused};
use crate::addressing::{ApiKind, Target};
use crate::failure::Failure;
use crate::text::{counted, line};
use crate::{output, table};

/// `skep status`.
#[derive(Debug, Args)]
pub struct StatusArguments {
    /// Print JSON, with all fields
    #[arg(long)]
    json: bool,
}

/// Prints the gateway's version, the topology, and the recovery status.
pub async fn status(target: &Target, arguments: StatusArguments) -> Result<(), Failure> {
    let answer = connect(target)
        .await?
        .topology(proto::TopologyRequest {})
        .await;
    let (metadata, topology, _) = answer.map_err(refused)?.into_parts();
    let header = |name: &str| metadata.get(name).and_then(|value| value.to_str().ok());
    let version = header("skep-version");
    let role = header("skep-site-role").unwrap_or("PRIMARY");
    let address = authority(target.url(ApiKind::Gateway).await?);
    let details = status_details(target, role == "PRIMARY").await;
    let verdict = details.verdict.or_else(|| verdict_of_gateway(&metadata));
    if arguments.json {
        let json = json!({
            "gateway": address,
            "version": version,
            "apiVersion": topology.gateway_version,
            "role": role,
            "clusterSize": topology.cluster_size,
            "partitionsCount": topology.partitions_count,
            "replicationFactor": topology.replication_factor,
            "brokers": topology.brokers.iter().map(broker_json).collect::<Value>(),
            "conditions": conditions(&metadata).map(condition_json).collect::<Value>(),
            "notes": details.notes,
            "verdict": verdict,
        });
        warn_if_truncated(&metadata);
        return output::print(format_args!("{}", table::to_json(&json)?));
    }
    let product = version.map_or_else(|| "Gateway".to_owned(), |version| format!("Skep {version}"));
    let heading = format!(
        "{product} at {address}, compatible with Zeebe {}",
        topology.gateway_version
    );
    output::print_line(format_args!(
        "{}\nCluster of {}, {}, replication factor {}",
        line(&heading),
        counted(topology.cluster_size, "broker"),
        counted(topology.partitions_count, "partition"),
        topology.replication_factor,
    ))?;
    if let Some(verdict) = &verdict {
        output::print_line(format_args!("{}", verdict_lines(verdict).join("\n")))?;
    }
    if role != "PRIMARY" {
        output::print_line(format_args!(
            "Role: {}. This site refuses commands; see 'skep standby status'",
            line(&role.to_lowercase())
        ))?;
    }
    for broker in &topology.brokers {
        // The topology's port is not one that clients can use.
        output::print_line(format_args!(
            "Broker {} on {}",
            broker.node_id,
            line(&broker.host)
        ))?;
        for partition in &broker.partitions {
            output::print_line(format_args!(
                "  partition {}: {}, {}",
                partition.partition_id,
                partition.role().as_str_name(),
                partition.health().as_str_name()
            ))?;
        }
    }
    for note in condition_lines(&metadata, &topology)
        .into_iter()
        .chain(details.notes)
    {
        output::print_line(format_args!("{note}"))?;
    }
    Ok(())
}

/// What the gateway concludes from the topology alone.
fn verdict_of_gateway(metadata: &MetadataMap) -> Option<Verdict> {
    serde_json::from_slice(&metadata.get_bin("skep-verdict-bin")?.to_bytes().ok()?).ok()
}

fn verdict_lines(verdict: &Verdict) -> Vec<String> {
    let serves = match verdict.serves {
        true => "serves",
        false => "does not serve",
    };
    let tolerance = match verdict.can_lose_broker {
        Some(true) => "can lose a broker",
        Some(false) => "cannot lose a broker",
        None => "fault tolerance unknown",
    };
    let cost = line(&verdict.total_loss_cost);
    let summary = format!("Verdict: {serves}; {tolerance}; a total loss now would cost {cost}");
    let cause = verdict
        .cause
        .iter()
        .map(|it| format!("Cause: {}", line(it)));
    let command = verdict
        .command
        .iter()
        .map(|it| format!("Run: {}", line(it)));
    [summary].into_iter().chain(cause).chain(command).collect()
}

/// Each with the node that reports it.
fn conditions(metadata: &MetadataMap) -> impl Iterator<Item = (u32, Condition)> {
    let values = metadata.get_all_bin("skep-condition-bin").into_iter();
    values.filter_map(|value| serde_json::from_slice(&value.to_bytes().ok()?).ok())
}

fn condition_json((node, condition): (u32, Condition)) -> Value {
    let mut json = json!(condition);
    json["nodeId"] = node.into();
    json
}

fn condition_lines(metadata: &MetadataMap, topology: &proto::TopologyResponse) -> Vec<String> {
    // Ids may have gaps, and spare brokers are listed too. So only the conditions can name a
    // missing member, and this count is a lower bound.
    let size = topology.cluster_size.unsigned_abs() as usize;
    let missing = size.saturating_sub(topology.brokers.len());
    let summary = format!("At least {missing} of {size} brokers cannot be reached");
    let mut lines = Vec::from_iter((missing > 0).then_some(summary));
    for (node, it) in conditions(metadata) {
        let place = match node < BROKERS_MAX {
            true => format!("broker {node}"),
            false => "the gateway".to_owned(),
        };
        lines.push(line(&format!(
            "{} at {place}: {}. {}",
            it.code, it.cause, it.remedy
        )));
    }
    if metadata.contains_key("skep-conditions-truncated") {
        lines.push("There are more conditions; see /actuator/health of each broker".to_owned());
    }
    lines
}

fn warn_if_truncated(metadata: &MetadataMap) {
    if metadata.contains_key("skep-conditions-truncated") {
        eprintln!(
            "warning: the output is incomplete: /actuator/health of each broker has more conditions"
        );
    }
}

fn broker_json(broker: &proto::BrokerInfo) -> Value {
    let partitions = broker.partitions.iter().map(|partition| {
        json!({
            "partitionId": partition.partition_id,
            "role": partition.role().as_str_name(),
            "health": partition.health().as_str_name(),
        })
    });
    json!({
        "nodeId": broker.node_id,
        "host": broker.host,
        "partitions": partitions.collect::<Value>(),
    })
}

#[cfg(test)]
mod tests {
    use skep_admin::conditions::Kind;
    use tonic::metadata::MetadataValue;

    use super::*;

    fn lines(cluster_size: i32, listed: &[i32], reporters: &[u32]) -> Vec<String> {
        let broker = |id: &i32| proto::BrokerInfo {
            node_id: *id,
            ..Default::default()
        };
        let topology = proto::TopologyResponse {
            cluster_size,
            brokers: listed.iter().map(broker).collect(),
            ..Default::default()
        };
        let mut metadata = MetadataMap::new();
        for node in reporters {
            let condition = &Kind::Membership.each(Some("cause".to_owned()))[0];
            let json = serde_json::to_vec(&(node, condition)).unwrap();
            metadata.append_bin("skep-condition-bin", MetadataValue::from_bytes(&json));
        }
        condition_lines(&metadata, &topology)
    }

    #[test]
    fn gaps_and_spare_brokers_name_no_missing_broker() {
        assert_eq!(lines(3, &[0, 2, 5], &[]), [""; 0]);
        assert_eq!(lines(2, &[1, 2, 3], &[]), [""; 0]);
        assert_eq!(
            lines(3, &[2, 5], &[]),
            ["At least 1 of 3 brokers cannot be reached"]
        );
    }

    #[test]
    fn a_broker_with_a_high_id_is_not_taken_for_a_gateway() {
        let lines = lines(1, &[5], &[5, 1 << 31]);
        assert!(lines[0].contains(" at broker 5: "), "{lines:?}");
        assert!(lines[1].contains(" at the gateway: "), "{lines:?}");
    }
}
