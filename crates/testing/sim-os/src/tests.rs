use std::hash::{BuildHasher, RandomState};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread::{self, sleep};
use std::time::{Instant, UNIX_EPOCH};

use super::*;

const DAY: Duration = Duration::from_secs(86_400);

fn simulate<T: Send + 'static>(seed: u64, main: fn() -> T) -> T {
    let simulation = thread::spawn(move || {
        enter(seed, || ());
        main()
    });
    simulation.join().expect("the simulation succeeds")
}

#[test]
fn timeouts_expire_in_virtual_time() {
    simulate(1, || {
        let (start, (sender, receiver)) = (Instant::now(), channel());
        thread::spawn(move || {
            sleep(2 * DAY);
            sender.send(())
        });
        assert_eq!(receiver.recv_timeout(DAY), Err(RecvTimeoutError::Timeout));
        assert_eq!(receiver.recv_timeout(9 * DAY), Ok(()));
        assert_eq!(start.elapsed().as_secs(), 2 * DAY.as_secs());
    });
}

#[test]
fn the_seed_determines_order_and_random_numbers() {
    let race = || {
        let (sender, receiver) = channel();
        for (id, sender) in vec![sender; 10].into_iter().enumerate() {
            thread::spawn(move || sender.send((id, RandomState::new().hash_one(0))));
        }
        receiver.iter().collect::<(Vec<_>, Vec<_>)>()
    };
    assert_eq!(simulate(1, race), simulate(1, race));
    assert_ne!(simulate(1, race).0, simulate(2, race).0);
}

#[test]
fn a_killed_process_stops_and_loses_its_locks() {
    simulate(1, || {
        let open = || std::fs::File::open("/proc/self/exe").expect("the program exists");
        let (sender, receiver) = channel();
        let process = Process::spawn(move || {
            let file = open();
            while sender.send(file.try_lock().is_ok()).is_ok() {
                sleep(DAY);
            }
        });
        assert_eq!(receiver.recv(), Ok(true));
        assert!(open().try_lock().is_err());
        process.kill();
        assert!(open().try_lock().is_ok());
        assert_eq!(
            receiver.recv_timeout(9 * DAY),
            Err(RecvTimeoutError::Timeout)
        );
    });
}

#[test]
fn a_process_has_its_own_clock_and_can_be_suspended() {
    simulate(1, || {
        let (sender, receiver) = channel();
        let report = move || {
            sender
                .send(UNIX_EPOCH.elapsed().ok())
                .expect("the test waits")
        };
        Process::spawn(report).set_skew(-5_000);
        suspend_others(true);
        assert!(receiver.recv_timeout(DAY).is_err());
        suspend_others(false);
        let skewed = receiver.recv().ok().flatten().expect("it has run");
        assert_eq!((true_time() - skewed).as_secs(), 5);
    });
}
