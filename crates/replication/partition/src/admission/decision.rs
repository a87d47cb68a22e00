//! Decides whether a client's command is queued. Pure: from the command and a reading of the load.
//!
//! **Invariant**: the reasons to refuse are tried in a fixed order, the most lasting first, so that
//! a client learns the one that it has to act on. Memory is reserved after this decision.

use std::time::Duration;

use super::{Class, DiskSpace};
use crate::Refusal;
use crate::limits::{FINISH_OVERDRAFT, QUIET_FROM, QUIET_OVERDRAFT};

/// What matters about a command.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub class: Class,
    /// Whether it is written to the log, unlike a dry run.
    pub writes: bool,
    /// Whether it adds data.
    pub needs_space: bool,
    /// Whether it passes the limits of load, because it relieves them or withdraws access.
    pub is_exempt: bool,
    /// For new work beside that of others: from 0 for the busiest lane to 1 for an idle one.
    pub quietness: Option<f64>,
}

/// The load of the partition, as it concerns one command.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub is_closed: bool,
    pub disk: DiskSpace,
    /// How long the write rate limit needs to allow another record.
    pub write_debt: Duration,
    /// How many commands may wait.
    pub capacity: usize,
    /// The waiting commands of all classes, and those of them that are new work.
    pub waiting: usize,
    pub waiting_new_work: usize,
    /// Whether the queue of its class sheds load, and its lane has its share of that queue.
    pub sheds_lane: bool,
    /// Whether commands of its lane are in that queue.
    pub is_lane_waiting: bool,
}

/// Refuses the command, or lets it be queued.
pub fn decide(request: &Request, load: &Load) -> Result<(), Refusal> {
    if load.is_closed {
        return Err(Refusal::NotLeader);
    }
    let lacks_space =
        load.disk == DiskSpace::Full || load.disk >= DiskSpace::Low && request.needs_space;
    if request.writes && lacks_space {
        return Err(Refusal::DiskFull);
    }
    if request.writes && !request.is_exempt && load.write_debt > overdraft(request) {
        return Err(Refusal::WriteRate);
    }
    if !request.is_exempt && is_full(request, load) || is_shed(request, load) {
        return Err(Refusal::Busy);
    }
    Ok(())
}

/// How far the command may exceed the write rate limit.
fn overdraft(request: &Request) -> Duration {
    match request.class.is_new_work() {
        true => QUIET_OVERDRAFT.mul_f64(request.quietness.unwrap_or(0.0)),
        false => FINISH_OVERDRAFT,
    }
}

fn is_full(request: &Request, load: &Load) -> bool {
    // New work must not take the capacity of the commands that finish it.
    let rivals = match request.class.is_new_work() {
        true => load.waiting,
        false => load.waiting - load.waiting_new_work,
    };
    // The busiest lanes leave some capacity to the others.
    let is_busiest = request.quietness.is_some_and(|it| it < QUIET_FROM) && load.capacity > 1;
    let reserved = if is_busiest {
        load.capacity.div_ceil(8)
    } else {
        0
    };
    rivals + reserved >= load.capacity
}

fn is_shed(request: &Request, load: &Load) -> bool {
    // Among many busy lanes, the share of each is less than one command.
    let is_spared = request.quietness >= Some(QUIET_FROM) && !load.is_lane_waiting;
    request.class.is_new_work() && load.sheds_lane && !is_spared
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Request = Request {
        class: Class::Start,
        writes: true,
        needs_space: true,
        is_exempt: false,
        quietness: None,
    };
    const BUSY_START: Request = Request {
        quietness: Some(0.0),
        ..START
    };
    const QUIET_START: Request = Request {
        quietness: Some(1.0),
        ..START
    };
    const COMPLETION: Request = Request {
        class: Class::Finish,
        needs_space: false,
        ..START
    };
    const CANCELLATION: Request = Request {
        is_exempt: true,
        ..COMPLETION
    };
    const DRY_RUN: Request = Request {
        writes: false,
        needs_space: true,
        ..COMPLETION
    };
    /// The columns of the table.
    const REQUESTS: [Request; 6] = [
        START,
        BUSY_START,
        QUIET_START,
        COMPLETION,
        CANCELLATION,
        DRY_RUN,
    ];

    const IDLE: Load = Load {
        is_closed: false,
        disk: DiskSpace::Enough,
        write_debt: Duration::ZERO,
        capacity: 80,
        waiting: 0,
        waiting_new_work: 0,
        sheds_lane: false,
        is_lane_waiting: false,
    };

    fn letter(decision: Result<(), Refusal>) -> char {
        match decision {
            Ok(()) => '.',
            Err(Refusal::NotLeader) => 'L',
            Err(Refusal::DiskFull) => 'D',
            Err(Refusal::WriteRate) => 'W',
            Err(Refusal::Busy) => 'B',
            Err(other) => panic!("{other:?}"),
        }
    }

    #[test]
    #[rustfmt::skip]
    fn each_load_refuses_the_commands_of_its_row() {
        let seconds = Duration::from_secs;
        let table = [
            ("......", IDLE),
            ("LLLLLL", Load { is_closed: true, disk: DiskSpace::Full, ..IDLE }),
            ("DDD...", Load { disk: DiskSpace::Low, ..IDLE }),
            ("DDD...", Load { disk: DiskSpace::Critical, ..IDLE }),
            ("DDDDD.", Load { disk: DiskSpace::Full, write_debt: seconds(9), ..IDLE }),
            ("WW....", Load { write_debt: Duration::from_nanos(1), ..IDLE }),
            ("WW....", Load { write_debt: QUIET_OVERDRAFT, ..IDLE }),
            ("WWW...", Load { write_debt: FINISH_OVERDRAFT, ..IDLE }),
            ("WWWW.B", Load { write_debt: seconds(9), waiting: 80, ..IDLE }),
            ("......", Load { waiting: 69, ..IDLE }),
            (".B....", Load { waiting: 70, ..IDLE }),
            ("BBB...", Load { waiting: 80, waiting_new_work: 1, ..IDLE }),
            ("BBBB.B", Load { waiting: 80, ..IDLE }),
            ("......", Load { capacity: 1, ..IDLE }),
            ("BB....", Load { sheds_lane: true, ..IDLE }),
            ("BBB...", Load { sheds_lane: true, is_lane_waiting: true, ..IDLE }),
        ];
        for (expected, load) in table {
            let row = REQUESTS.map(|request| letter(decide(&request, &load)));
            assert_eq!(String::from_iter(row), expected, "{load:?}");
        }
    }
}
