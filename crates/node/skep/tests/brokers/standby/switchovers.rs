//! Switchovers under load from an unmodified client, behind HAProxy with the guide's configuration.
//!
//! The client checks that nothing is lost or doubled: `tests/clients/pyzeebe_switchovers.py`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};

use super::{is_active, primary, standby_of, start_standby, switch_to};
use crate::common::cluster::Cluster;
use crate::common::orders::deploy;
use crate::common::{Place, repository};

/// A process that is killed when dropped.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts HAProxy at the addresses of `clients`. Only the addresses of its configuration change.
fn start_proxy(clients: &Place, sites: &[Cluster; 2]) -> Process {
    let grpc = |place: &Place| place.variable("ZEEBE_ADDRESS").to_owned();
    let rest = |place: &Place| format!("127.0.0.1:{}", place.variable("SERVER_PORT"));
    let mut text = fs::read_to_string(repository().join("deploy/standby/haproxy.cfg")).unwrap();
    let mut replace = |from: &str, to: String| {
        assert!(text.contains(from), "{from}");
        text = text.replace(from, &to);
    };
    replace("bind :26500", format!("bind {}", grpc(clients)));
    replace("bind :8080", format!("bind {}", rest(clients)));
    for (first, site) in [10, 20].into_iter().zip(sites) {
        for (host, place) in (first..first + 3).zip(site.places.iter().cycle()) {
            let check = place.variable("MANAGEMENT_SERVER_PORT");
            replace(&format!("192.0.2.{host}:26500"), grpc(place));
            replace(
                &format!("192.0.2.{host}:8080 port 9600"),
                format!("{} port {check}", rest(place)),
            );
        }
    }
    assert!(!text.contains("192.0.2."), "{text}");
    fs::write(clients.directory.path().join("haproxy.cfg"), text).unwrap();
    let mut haproxy = clients.command(&in_repository(".tools/bin/haproxy"));
    // Without -n it allocates memory for as many connections as it may open files.
    let haproxy = haproxy.args(["-db", "-n", "200", "-f", "haproxy.cfg"]);
    Process(haproxy.spawn().expect("./test installs HAProxy"))
}

fn in_repository(path: &str) -> String {
    repository().join(path).to_str().unwrap().to_owned()
}

#[test]
#[ignore = "needs HAProxy and pyzeebe, which ./test extended installs"]
fn switchovers_behind_a_proxy_lose_and_double_nothing() {
    let rounds = std::env::var("SKEP_SWITCHOVERS").map_or(3, |it| it.parse().unwrap());
    let east = primary(3, 2);
    let west = standby_of(&east, 1, 2);
    let mut sites = [east, west];
    let mut clients = Place::without_store(1);
    for place in sites
        .iter_mut()
        .flat_map(|site| &mut site.places)
        .chain([&mut clients])
    {
        place.serve_rest();
    }
    let _east = sites[0].start();
    deploy(&sites[0].places[0]);
    let _west = start_standby(&sites[1]);
    let _proxy = start_proxy(&clients, &sites);

    let mut python = clients.command(&in_repository(".tools/venv/bin/python"));
    python.arg(in_repository("tests/clients/pyzeebe_switchovers.py"));
    let mut client = Process(
        python
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap(),
    );
    let mut input = client.0.stdin.take().unwrap();
    let mut output = BufReader::new(client.0.stdout.take().unwrap()).lines();
    let mut response = || output.next().expect("the client has failed").unwrap();
    for round in 0..=rounds {
        let (active, other) = (&sites[round % 2], &sites[1 - round % 2]);
        if round > 0 {
            switch_to(active);
        }
        assert!(!other.places.iter().any(is_active), "both sites are active");
        writeln!(input).unwrap();
        println!("after {round} switchovers: {}", response());
    }
    drop(input);
    let verdict = response();
    println!("{verdict}");
    assert!(verdict.starts_with("verified"), "{verdict}");
}
