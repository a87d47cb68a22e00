//! Round trips, golden bytes, and invalid bytes.

use proptest::prelude::*;

use super::*;
use crate::preview::{ElementChange, Fate, Place};
use crate::{CutId, EnvelopeBody, JobIntent, Key, values};

fn a_command() -> Command {
    let job = values::Job {
        job_type: "pay".into(),
        ..Default::default()
    };
    Command::new(Key(4_503_599_627_370_497), JobIntent::Complete, job)
}

fn a_preview() -> Preview {
    let place = Place {
        element_id: "pay".to_owned(),
        element_instance_key: 4_503_599_627_370_498,
        ..Default::default()
    };
    let change = ElementChange {
        fate: Fate::Terminated.into(),
        place,
    };
    Preview {
        changes: vec![change],
        ..Default::default()
    }
}

fn a_status() -> NodeStatus {
    let replica = |partition, role, epoch| ReplicaStatus {
        partition: PartitionId(partition),
        role,
        epoch: Epoch(epoch),
    };
    NodeStatus {
        host: "broker-1".to_owned(),
        port: 26_501,
        version: "8.6.0".to_owned(),
        replicas: vec![
            replica(1, ReplicaRole::Follower, 3),
            replica(2, ReplicaRole::Leader, 400),
            replica(3, ReplicaRole::Inactive, 0),
        ],
        addresses: vec!["broker-0:26502".to_owned(), "broker-2:26502".to_owned()],
        exporters: vec![ExporterStatus {
            partition: PartitionId(2),
            exporter: "file".to_owned(),
            next: Index(77),
            epoch: Epoch(400),
            sequence: Sequence(9),
            position: Position(1234),
        }],
        checkpoints: Vec::new(),
        message_partitions: 0,
        features: None,
        site: SiteRole::Primary,
    }
}

/// Those without tagged fields.
fn messages() -> Vec<NodeMessage> {
    vec![
        NodeMessage::Envelope {
            target: PartitionId(2),
            envelope: Envelope {
                source: PartitionId(1),
                checkpoint_id: CheckpointId::new(7),
                generation: 0,
                body: EnvelopeBody::Acknowledgement { number: 300 },
                cut: CutId::NONE,
                channel: None,
            },
        },
        NodeMessage::JobsAvailable {
            partition: PartitionId(3),
            job_type: "pay".to_owned(),
            tenant: Tenant::default(),
        },
    ]
}

fn requests() -> Vec<NodeRequest> {
    vec![
        NodeRequest::Execute {
            partition: PartitionId(2),
            command: a_command(),
        },
        NodeRequest::LatestCheckpoint(PartitionId(1)),
        NodeRequest::KnownBackups(PartitionId(64)),
        NodeRequest::Rebalance(PartitionId(2)),
        NodeRequest::Backup {
            partition: PartitionId(2),
            checkpoint: CheckpointId::new(77),
            generation: 0,
            step: BackupStep::Publish,
        },
        NodeRequest::Manage(ManagementRequest {
            method: "POST".to_owned(),
            target: "/actuator/backups".to_owned(),
            body: b"{\"backupId\": 7}".to_vec(),
        }),
        NodeRequest::Search(PartitionId(3), b"{}".to_vec()),
        NodeRequest::DryRun {
            partition: PartitionId(2),
            command: a_command(),
        },
    ]
}

fn answers() -> Vec<NodeAnswer> {
    let backup = |failure: Option<&str>| UnfinishedBackup {
        id: CheckpointId::new(5),
        created_at: 1_795_527_404_123,
        position: Position(99),
        failure: failure.map(str::to_owned),
    };
    let refusal = NodeAnswer::Refusal;
    vec![
        NodeAnswer::Event(a_command()),
        NodeAnswer::Rejection(Rejection::not_found("there is no such job")),
        NodeAnswer::LatestCheckpoint(CheckpointId::new(-1), 0),
        NodeAnswer::KnownBackups(vec![backup(None), backup(Some("the store is full"))]),
        refusal(NodeRefusal::NotLeader, String::new()),
        refusal(NodeRefusal::Exhausted, "full".to_owned()),
        refusal(NodeRefusal::Lost, "lost".to_owned()),
        refusal(NodeRefusal::Failed, "failed".to_owned()),
        NodeAnswer::Done,
        NodeAnswer::Working,
        NodeAnswer::RootHash([9; 32]),
        NodeAnswer::Managed(202, b"{}".to_vec()),
        NodeAnswer::Searched(b"[]".to_vec()),
        refusal(NodeRefusal::NoIndex, "no index".to_owned()),
        refusal(NodeRefusal::Question, "unknown field".to_owned()),
        NodeAnswer::Previewed(a_preview()),
    ]
}

/// All samples, encoded.
fn samples() -> Vec<Vec<u8>> {
    let mut messages = Vec::from_iter(messages().iter().map(NodeMessage::encode));
    messages.insert(1, UNTAGGED_STATUS.to_vec());
    let requests = requests().into_iter().map(|one| one.encode());
    let answers = answers().into_iter().map(|one| one.encode());
    let raft = [encode_raft(PartitionId(3), b"vote")];
    messages
        .into_iter()
        .chain(requests)
        .chain(answers)
        .chain(raft)
        .collect()
}

#[test]
fn everything_comes_back_as_it_was() {
    for message in messages() {
        assert_eq!(NodeMessage::decode(&message.encode()), Ok(message));
    }
    for request in requests() {
        assert_eq!(NodeRequest::decode(&request.encode()), Ok(request));
    }
    for answer in answers() {
        assert_eq!(NodeAnswer::decode(&answer.encode()), Ok(answer));
    }
    let raft = encode_raft(PartitionId(3), b"vote");
    assert_eq!(decode_raft(&raft), Ok((PartitionId(3), &b"vote"[..])));
}

#[test]
fn waits_for_jobs_have_these_bytes() {
    let wait = JobWait {
        scope: Default::default(),
        wanted: values::JobBatch::default(),
        only_new: true,
    };
    let (request, bytes) = (NodeRequest::AwaitJobs(7, wait), [1, 8, 7, 1, 0]);
    assert_eq!(request.encode(), bytes);
    assert_eq!(NodeRequest::decode(&bytes), Ok(request));
    assert!(NodeRequest::decode(&[1, 8, 7, 2, 0]).is_err());
    let (message, bytes) = (NodeMessage::WithdrawWait(7), [1, 4, 7]);
    assert_eq!(message.encode(), bytes);
    assert_eq!(NodeMessage::decode(&bytes), Ok(message));
    let found = JobsFound {
        batch: values::JobBatch::default(),
        more: vec![PartitionId(3)],
        took: std::time::Duration::from_micros(9),
    };
    let (answer, bytes) = (NodeAnswer::Jobs(found), [1, 11, 9, 1, 3, 0]);
    assert_eq!(answer.encode(), bytes);
    assert_eq!(NodeAnswer::decode(&bytes), Ok(answer));
}

#[test]
fn a_generation_follows_the_fields_of_earlier_releases() {
    let answer = |generation| NodeAnswer::LatestCheckpoint(CheckpointId::new(7), generation);
    assert_eq!(answer(3).encode(), [answer(0).encode(), vec![3]].concat());
    assert_eq!(NodeAnswer::decode(&answer(3).encode()), Ok(answer(3)));
    let request = |generation| NodeRequest::Backup {
        partition: PartitionId(1),
        checkpoint: CheckpointId::new(7),
        generation,
        step: BackupStep::Store,
    };
    assert_eq!(request(3).encode(), [request(0).encode(), vec![3]].concat());
    assert_eq!(NodeRequest::decode(&request(3).encode()), Ok(request(3)));
}

#[test]
fn truncated_extended_or_other_version_messages_are_refused() {
    type Decodes = fn(&[u8]) -> bool;
    let refuses = |samples: Vec<Vec<u8>>, decodes: Decodes| {
        for bytes in samples {
            assert!(decodes(&bytes));
            for end in 0..bytes.len() {
                assert!(!decodes(&bytes[..end]), "{bytes:?} cut at {end}");
            }
            assert!(!decodes(&[&bytes[..], &[0]].concat()), "{bytes:?}");
            assert!(!decodes(&[&[VERSION + 1], &bytes[1..]].concat()));
            assert!(!decodes(&[&[VERSION, 99], &bytes[2..]].concat()));
        }
    };
    let messages = messages().iter().map(NodeMessage::encode).collect();
    refuses(messages, |bytes| NodeMessage::decode(bytes).is_ok());
    let requests = requests().iter().map(NodeRequest::encode).collect();
    refuses(requests, |bytes| NodeRequest::decode(bytes).is_ok());
    let answers = answers().iter().map(NodeAnswer::encode).collect();
    refuses(answers, |bytes| NodeAnswer::decode(bytes).is_ok());
}

#[test]
fn the_bytes_are_those_of_version_1() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/node-message-v1.txt"
    );
    let hex = |bytes: &Vec<u8>| -> String {
        let digits = bytes.iter().map(|byte| format!("{byte:02x}"));
        digits.collect::<String>() + "\n"
    };
    let text: String = samples().iter().map(hex).collect();
    assert_eq!(std::fs::read_to_string(path).unwrap(), text);
}

/// [`a_status`] in the untagged form.
const UNTAGGED_STATUS: &[u8] = b"\x01\x01\x08broker-1\x85\xcf\x01\x058.6.0\
    \x03\x01\x00\x03\x02\x01\x90\x03\x03\x02\x00\x02\x0ebroker-0:26502\x0ebroker-2:26502\
    \x01\x02\x04file\x4d\x90\x03\x09\xa4\x13";

#[test]
fn untagged_status_is_read() {
    let read = NodeMessage::decode(UNTAGGED_STATUS);
    assert_eq!(read, Ok(NodeMessage::Status(a_status())));
    let with_levels = [1, 1, 0, 0, 0, 0, 0, 1, 0, 0, 5, 4, 3, 5, 2];
    let expected = NodeStatus {
        features: Some(FeatureStatus {
            supported: crate::FeatureLevel(5),
            allowed: crate::FeatureLevel(4),
            committed: crate::FeatureLevel(3),
            is_new: true,
        }),
        site: SiteRole::Standby,
        message_partitions: 2,
        ..NodeStatus::default()
    };
    let read = NodeMessage::decode(&with_levels);
    assert_eq!(read, Ok(NodeMessage::Status(expected)));
}

#[test]
fn tagged_status_keeps_all_fields_and_skips_unknown_ones() {
    let mut status = a_status();
    status.site = SiteRole::Standby;
    status.message_partitions = 2;
    status.features = Some(FeatureStatus {
        supported: crate::FeatureLevel(6),
        allowed: crate::FeatureLevel(5),
        committed: crate::FeatureLevel(4),
        is_new: true,
    });
    let message = NodeMessage::Status(status);
    let with_field_15 = [message.encode(), vec![15 << 3, 1]].concat();
    assert_eq!(NodeMessage::decode(&with_field_15), Ok(message));
}

/// The worst that could happen in a cluster of two versions: a broker that executes a dry run.
#[test]
fn earlier_versions_do_not_know_dry_runs() {
    // The highest kind of request that a version without dry runs reads.
    const KNOWN_MAX: u8 = 6;
    let request = encode_dry_run(PartitionId(2), &a_command());
    assert!(request[1] > KNOWN_MAX);
    let execute = encode_execute(PartitionId(2), &a_command());
    assert_eq!(request[2..], execute[2..]);
}

proptest! {
    #[test]
    fn no_bytes_make_a_decoder_panic(bytes: Vec<u8>, kind in 0u8..11) {
        for bytes in [bytes.clone(), [&[VERSION, kind], &bytes[..]].concat()] {
            let _ = NodeMessage::decode(&bytes);
            let _ = NodeRequest::decode(&bytes);
            let _ = NodeAnswer::decode(&bytes);
            let _ = decode_raft(&bytes);
        }
    }

    #[test]
    fn no_damage_makes_a_decoder_panic(sample in 0usize..28, at: prop::sample::Index, to: u8) {
        let mut bytes = samples()[sample].clone();
        let at = at.index(bytes.len());
        bytes[at] = to;
        let _ = NodeMessage::decode(&bytes);
        let _ = NodeRequest::decode(&bytes);
        let _ = NodeAnswer::decode(&bytes);
        let _ = decode_raft(&bytes);
    }
}

#[test]
fn announcement_names_a_tenant_in_a_kind_of_its_own() {
    let message = NodeMessage::JobsAvailable {
        partition: PartitionId(3),
        job_type: "a".to_owned(),
        tenant: Tenant::from_stored("n"),
    };
    let bytes = [1, 5, 3, 1, b'a', 1, b'n'];
    assert_eq!(message.encode(), bytes);
    assert_eq!(NodeMessage::decode(&bytes), Ok(message));
}

#[test]
fn checked_requests_have_these_bytes() {
    use crate::access::{IdSet, Permission, Rights, TaskProperty};

    let mut rights = Rights::for_jobs(IdSet::Only(["n".to_owned()].into()), IdSet::All);
    (rights.username, rights.groups) = (Some("u".to_owned()), ["g".to_owned()].into());
    rights.grants.as_mut().unwrap().by_property =
        [(Permission::Read, TaskProperty::Assignee)].into();
    let bytes = [
        1, 1, 1, b'n', 1, 1, b'g', 1, 1, b'u', 1, 1, 16, 45, 0, 1, 32, 1,
    ];
    assert_eq!(rights.encode(), bytes);
    assert_eq!(Rights::decode(&bytes).unwrap(), rights);
    assert!((0..bytes.len()).all(|end| Rights::decode(&bytes[..end]).is_err()));

    let rights = std::sync::Arc::new(rights);
    for plain in requests() {
        let request = &plain.encode();
        let checked = CheckedRequest {
            digest: [7; 32],
            rights: &bytes,
            request,
        };
        let whole = [&[1, 9, 32][..], &[7; 32], &[18], &bytes, request].concat();
        assert_eq!(checked.encode(), whole);
        assert_eq!(CheckedRequest::decode(&whole), Ok(Some(checked)));
        assert!(NodeRequest::decode(&whole).is_err());
        let limited = checked.limited_to(rights.clone());
        match plain {
            NodeRequest::Execute { .. } | NodeRequest::DryRun { .. } => {
                assert_eq!(limited.unwrap().rights(), Some(&rights))
            }
            _ => assert!(limited.is_err()),
        }
    }
}
