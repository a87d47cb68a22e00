//! The in-place restore without partitions, which is cheap enough for many seeds. It adds competing
//! operators, cancellations, discards, skewed clocks, mixed releases, and crashes during a start.

use skep_data_dir::Incarnation;

use crate::in_place::{Brokers, Data, SETTLED_MS_MAX, violation};
use crate::random::Random;
use crate::settings::Plant;
use crate::violation::Check;
use crate::world::BEGIN_MS;

/// The time with faults.
const FAULTY_MS: i64 = 900_000;

/// The mean time between two requests for a restore or an undo.
const REQUEST_MS: i64 = 10_000;

/// Data that consists only of its number.
struct Numbered {
    cuts: i64,
    random: Random,
}

impl Data for Numbered {
    fn wanted_cut(&mut self, _: usize) -> Check<Option<i64>> {
        self.cuts += 1;
        Ok(Some(self.cuts))
    }

    fn life_at(&mut self, _: usize, _: &str, cut: i64) -> Check<Option<usize>> {
        Ok(self.random.chance(970).then_some(cut as usize))
    }

    fn incarnation(&self, life: usize) -> Incarnation {
        Incarnation((life as u128).to_be_bytes())
    }

    fn serve(&mut self, _: usize, _: usize) -> Check {
        Ok(())
    }

    fn crash(&mut self, _: usize, _: usize) -> Check {
        Ok(())
    }

    fn arrive(&mut self, _: &Brokers, _: usize, _: usize) {}
}

/// Runs a seed of the protocol alone. Returns the number of committed restores.
pub fn restore_in_place(seed: u64, plant: Option<Plant>) -> Check<usize> {
    let mut random = Random::new(seed ^ 0xf0c5);
    let count = *random.pick(&[1, 2, 3, 3, 3, 3, 5]);
    let mut brokers = Brokers::new(count, seed, plant, BEGIN_MS, REQUEST_MS);
    let skew_ms = *random.pick(&[0, 600_000]);
    for broker in &mut brokers.all {
        broker.clock_ahead_ms = random.between(-skew_ms, skew_ms);
    }
    let is_mixed = count > 1 && random.chance(50);
    if is_mixed {
        brokers.all[0].release = "earlier";
    }
    let mut data = Numbered { cuts: 0, random };
    disturb(&mut brokers, &mut data)?;
    while !(brokers.is_calm && brokers.is_settled()) {
        if brokers.now > BEGIN_MS + FAULTY_MS + SETTLED_MS_MAX {
            return Err(brokers.unsettled());
        }
        brokers.step(&mut data)?;
        brokers.is_calm = brokers.now > BEGIN_MS + FAULTY_MS;
    }
    if is_mixed && !brokers.committed.is_empty() {
        return Err(violation("mixed releases have restored".to_owned()));
    }
    Ok(brokers.committed.len())
}

fn disturb(brokers: &mut Brokers, _: &mut dyn Data) -> Check {
    let node = brokers.any();
    brokers.start(node);
    if brokers.fault(8) {
        brokers.stop(node);
    } else if brokers.fault(20) {
        brokers.request();
        brokers.request();
    } else if brokers.fault(10) {
        brokers.ask(node, |it| async move { it.cancel_anywhere().await });
    } else if brokers.fault(20)
        && let Some(id) = brokers.all[node].kept.keys().next_back().cloned()
    {
        brokers.ask(node, |it| async move { it.discard_previous(&id).await });
    }
    let lag = brokers.random.wait(1_000);
    brokers.after(lag, Box::new(disturb));
    Ok(())
}
