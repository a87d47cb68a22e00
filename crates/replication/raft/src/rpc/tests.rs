//! Requests and answers are read back as written, and damaged ones are refused.

use openraft::EntryPayload;

use super::*;
use crate::types::Proposal;

fn entry(index: u64, term: u64, bytes: &'static [u8]) -> Entry {
    Entry {
        log_id: log_id(index, term),
        payload: EntryPayload::Normal(Proposal(Bytes::from_static(bytes))),
    }
}

fn append() -> Append {
    Append {
        vote: vote(5, 2, true),
        prev_log_id: Some(log_id(7, 3)),
        entries: vec![entry(8, 3, b"ab"), entry(9, 5, b"c")],
        leader_commit: Some(log_id(6, 3)),
    }
}

fn offered() -> Offered {
    Offered {
        vote: vote(5, 2, true),
        last: log_id(7, 3),
        ticket: Bytes::from_static(b"t"),
        membership: None,
    }
}

fn requests() -> [Bytes; 9] {
    let mut ask = AskVote::new(vote(6, 1, false), Some(log_id(9, 5)));
    ask.leadership_transfer_from = Some(ask.vote);
    [
        encode_append(&append(), 4, false),
        encode_vote(&ask),
        encode_pre_vote(&AskVote::new(vote(6, 1, false), None)),
        encode_transfer(&Transfer::new(vote(5, 2, true), 1, Some(log_id(9, 5)))),
        encode_append(
            &Append {
                prev_log_id: None,
                entries: Vec::new(),
                leader_commit: None,
                ..append()
            },
            u64::MAX,
            false,
        ),
        encode_offer(&offered()),
        encode_history_question(),
        encode_survey(),
        encode_restate(),
    ]
}

fn again(request: &Request) -> Bytes {
    match request {
        Request::Append {
            append,
            keep_from,
            is_changed,
        } => encode_append(append, *keep_from, *is_changed),
        Request::Vote(ask) => encode_vote(ask),
        Request::PreVote(ask) => encode_pre_vote(ask),
        Request::Transfer(transfer) => encode_transfer(transfer),
        Request::Offer(offered) => encode_offer(offered),
        Request::History => encode_history_question(),
        Request::Survey => encode_survey(),
        Request::Restate => encode_restate(),
    }
}

#[test]
fn requests_are_read_back_as_written() {
    for bytes in requests() {
        let read = decode_request(bytes.clone()).unwrap();
        assert_eq!(again(&read), bytes);
    }
    let read = decode_request(encode_append(&append(), 4, false)).unwrap();
    let Request::Append { append: read, .. } = read else {
        panic!("another kind: {read:?}")
    };
    assert_eq!(read.entries, append().entries);
}

#[test]
fn a_changed_membership_only_adds_to_the_end_of_a_request() {
    let changed = Offered {
        membership: Some(Membership::new_with_defaults(vec![[1, 2].into()], [3])),
        ..offered()
    };
    let appends = [false, true].map(|is_changed| encode_append(&append(), 4, is_changed));
    for [before, after] in [[offered(), changed].map(|it| encode_offer(&it)), appends] {
        assert!(after.len() > before.len() && after.starts_with(&before));
        assert_eq!(again(&decode_request(after.clone()).unwrap()), after);
        for length in before.len() + 1..after.len() {
            assert!(decode_request(after.slice(..length)).is_err());
        }
    }
}

#[test]
fn answers_are_read_back_as_written() {
    let higher = Appended::HigherVote(vote(9, 3, false));
    for answer in [Appended::Success, Appended::Conflict, higher] {
        assert_eq!(decode_appended(encode_appended(&answer)), Ok(answer));
    }
    let voted = Voted {
        vote: vote(6, 1, false),
        vote_granted: true,
        last_log_id: Some(log_id(9, 5)),
    };
    assert_eq!(decode_voted(encode_voted(&voted)), Ok(voted));
    assert_eq!(decode_transferred(encode_transferred()), Ok(()));
    for taken in [
        Taken::UnderWay,
        Taken::Done,
        Taken::HigherVote(vote(9, 3, false)),
        Taken::Failed("no room".to_owned()),
    ] {
        assert_eq!(decode_taken(encode_taken(&taken)), Ok(taken));
    }
    for has in [false, true] {
        assert_eq!(decode_history(encode_history(has)), Ok(has));
    }
}

#[test]
fn the_bytes_are_those_of_the_format_page() {
    let mut expected = vec![1, 1];
    expected.extend(b"\x01\x05\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0");
    expected.extend(b"\x01\x07\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0");
    expected.extend(b"\x01\x06\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0");
    expected.extend(b"\x04\0\0\0\0\0\0\0\x02\0\0\0");
    expected.extend(b"\x0c\0\0\0\x01\x01\x03\0\0\0\0\0\0\0ab");
    expected.extend(b"\x0b\0\0\0\x01\x01\x05\0\0\0\0\0\0\0c");
    assert_eq!(&encode_append(&append(), 4, false)[..], &expected[..]);
    let ask = AskVote::new(vote(6, 1, false), None);
    let expected = b"\x01\x02\0\x06\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\0";
    assert_eq!(&encode_vote(&ask)[..], expected);
    let expected = b"\x01\x05\x01\x05\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0t";
    assert_eq!(&encode_offer(&offered())[..], &expected[..]);
    assert_eq!(&encode_history_question()[..], b"\x01\x06");
    assert_eq!(
        &encode_taken(&Taken::Failed("x".into()))[..],
        b"\x01\x05\x03\x01\0\0\0x"
    );
    assert_eq!(&encode_history(true)[..], b"\x01\x06\x01");
}

#[test]
fn hostile_bytes_are_refused() {
    for bytes in requests() {
        for length in 0..bytes.len() {
            assert!(decode_request(bytes.slice(..length)).is_err());
        }
        let longer = [&bytes[..], &[0]].concat();
        assert!(decode_request(longer.into()).is_err());
        // Changing any single byte leads to an error or another request, but never to a panic.
        for at in 0..bytes.len() {
            for value in [0, 1, 0x7f, 0xff] {
                let mut changed = bytes.to_vec();
                changed[at] = value;
                if let Ok(request) = decode_request(changed.into()) {
                    again(&request);
                }
            }
        }
    }
    let of_the_future = Append {
        entries: vec![entry(8, 6, b"x")],
        ..append()
    };
    let going_back = Append {
        entries: vec![entry(8, 2, b"x")],
        ..append()
    };
    let no_leader = Append {
        vote: vote(5, 2, false),
        ..append()
    };
    for refused in [of_the_future, going_back, no_leader] {
        assert!(decode_request(encode_append(&refused, 0, false)).is_err());
    }
    assert_eq!(
        decode_request(Bytes::from_static(&[2, 1])).unwrap_err(),
        RpcError::Version(2)
    );
}

#[test]
fn transfer_overrides_only_the_lease_of_the_preceding_term() {
    let leader = vote(4, 1, true);
    let authority = |from, own| {
        let mut ask = AskVote::new(vote(5, 2, false), None);
        ask.leadership_transfer_from = from;
        let Ok(Request::Vote(ask)) = decode_request(encode_vote(&ask)) else {
            panic!("it is no vote request");
        };
        authorize_transfer(ask, Some(own)).leadership_transfer_from
    };
    assert_eq!(authority(Some(leader), leader), Some(leader));
    assert_eq!(authority(Some(leader), vote(5, 3, true)), None);
    assert_eq!(authority(None, leader), None);
}
