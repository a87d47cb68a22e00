//! A new primary exports what the old one could not.

use std::net::TcpListener;

use super::{OpenSearch, eventually};
use crate::common::orders;
use crate::standby::{await_standby, primary, standby_of, start_standby, switch_to};

#[test]
#[ignore = "needs OpenSearch"]
fn new_primary_exports_the_tail_of_a_site_whose_sink_is_down() {
    let dead = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", dead.local_addr().unwrap());
    std::thread::spawn(move || dead.incoming().for_each(drop));
    for was_reached in [true, false] {
        let (search, mut old) = (OpenSearch::start(), primary(1, 1));
        let mut new = standby_of(&old, 1, 1);
        search.configure(&mut old.places[0]);
        search.configure(&mut new.places[0]);
        let await_created = |timelines: &[u64]| {
            eventually(|| {
                let documents = search.documents();
                let records = documents.iter().map(|hit| &hit["_source"]);
                let created = records.filter(|one| {
                    one["intent"] == "ELEMENT_ACTIVATING"
                        && one["value"]["bpmnElementType"] == "PROCESS"
                });
                let mut found: Vec<_> =
                    created.filter_map(|one| one["timeline"].as_u64()).collect();
                found.sort_unstable();
                (found == timelines)
                    .then_some(())
                    .ok_or(format!("{found:?}"))
            });
        };
        if was_reached {
            let _brokers = old.start();
            orders::deploy(&old.places[0]);
            orders::create(&old.places[0], 1);
            await_created(&[1]);
        }
        old.set("ZEEBE_BROKER_EXPORTERS_OPENSEARCH_ARGS_URL", &url);
        let _old = old.start();
        orders::deploy(&old.places[0]);
        orders::create(&old.places[0], if was_reached { 2 } else { 3 });
        let _new = start_standby(&new);
        switch_to(&new);
        await_standby(&old.places[0], |status| status["role"] == "STANDBY");
        orders::create(&new.places[0], 1);
        await_created(&[1, 1, 1, 2]);
    }
}
