//! Deployed processes, decisions and forms, which every partition has.

use super::{NIL, Value, Zeebe, encode, field, list, plain};

/// A version of a process.
#[derive(Debug, Clone, Copy)]
pub struct Process {
    /// Its key.
    pub key: i64,
    /// Its id.
    pub id: &'static str,
    /// Its version.
    pub version: i64,
    /// Its tenant.
    pub tenant: &'static str,
}

/// Stands for the MD5 digest of a resource.
fn digest(resource: &str) -> Vec<u8> {
    let checksum = crc32c::crc32c(resource.as_bytes());
    checksum.to_be_bytes().repeat(4)
}

impl Zeebe {
    /// Assigns the next key and version of an id.
    fn next_version(&mut self, table: i64, id: &str) -> (i64, i64) {
        let key = self.next_key(1);
        let latest = self.latest.entry((table, self.tenant, id.to_owned()));
        let latest = latest.or_default();
        *latest = (latest.0 + 1, key);
        (key, latest.0)
    }

    fn count_versions(&mut self, row: Vec<u8>, highest: i64) {
        let versions =
            record! {self.minor; nextValue: highest, [3] knownVersions: list(1..=highest)};
        self.everywhere(row, encode(&versions));
    }

    /// Deploys the next version of a process as `<id>.bpmn`. Its start events are not opened.
    pub fn deploy(&mut self, id: &'static str, xml: &str) -> Process {
        let deployment = self.next_key(1);
        let (key, version) = self.next_version(58, id);
        let (tenant, of) = (self.tenant, self.in_key(self.tenant));
        let process = encode(&record! {self.minor;
            version: version, key: key, bpmnProcessId: id, resourceName: format!("{id}.bpmn"),
            resource: xml.as_bytes(), [3] state: "ACTIVE", [3] tenantId: tenant,
            [6] deploymentKey: deployment, [6] versionTag: "",
        });
        self.everywhere(key!(self.moved(3, 58), of, key), process.clone());
        self.everywhere(key!(self.moved(4, 59), of, id, version), process);
        let digest = encode(&record! {self.minor; digest: digest(xml)});
        self.everywhere(key!(self.moved(5, 60), of, id), digest);
        self.count_versions(key!(self.moved(2, 57), of, id), version);
        if self.minor >= 6 {
            self.everywhere(key!(82, of, id, deployment), plain(key!(0, of, key)));
        }
        Process {
            key,
            id,
            version,
            tenant,
        }
    }

    /// Deletes a version, which is possible from 8.3 on. Its number stays assigned.
    pub fn delete(&mut self, process: Process) {
        let (tenant, id) = (process.tenant, process.id);
        self.remove_all(&key!(58, tenant, process.key));
        self.remove_all(&key!(59, tenant, id, process.version));
        self.remove_all(&key!(60, tenant, id));
        self.change(&key!(57, tenant, id), |versions| {
            if let Value::Array(known) = field(versions, "knownVersions") {
                known.retain(|it| it.as_i64() != Some(process.version));
            }
        });
    }

    /// Sets the state of a version, with the field that came with `DRAINING`.
    pub fn set_process_state(&mut self, process: Process, state: &str) {
        self.change(&key!(58, process.tenant, process.key), |record| {
            *field(record, "state") = state.into();
            *field(record, "deleteHistory") = false.into();
        });
    }

    /// Deploys a graph with one decision as `<graph>.dmn`, and returns the decision's key. Their
    /// names equal their ids.
    pub fn deploy_decision(&mut self, graph: &str, id: &str, xml: &str) -> i64 {
        let deployment = self.next_key(1);
        let (graph_key, graph_version) = self.next_version(62, graph);
        let (key, version) = self.next_version(61, id);
        let (tenant, of) = (self.tenant, self.in_key(self.tenant));
        let requirements = record! {self.minor;
            decisionRequirementsId: graph, decisionRequirementsName: graph,
            decisionRequirementsVersion: graph_version, decisionRequirementsKey: graph_key,
            resourceName: format!("{graph}.dmn"), checksum: digest(xml), resource: xml.as_bytes(),
            [3] tenantId: tenant,
        };
        let decision = record! {self.minor;
            decisionId: id, decisionName: id, version: version, decisionKey: key,
            decisionRequirementsId: graph, decisionRequirementsKey: graph_key, [3] tenantId: tenant,
            [6] deploymentKey: deployment, [6] versionTag: "",
        };
        let (to_decision, to_graph) = (plain(key!(0, of, key)), plain(key!(0, of, graph_key)));
        self.everywhere(key!(self.moved(43, 61), of, key), encode(&decision));
        let row = key!(self.moved(44, 62), of, graph_key);
        self.everywhere(row, encode(&requirements));
        self.everywhere(key!(self.moved(45, 63), of, id), to_decision.clone());
        self.everywhere(key!(self.moved(46, 64), of, graph), to_graph.clone());
        let row = key!(self.moved(47, 65), of, graph_key, of, key);
        self.everywhere(row, NIL.to_vec());
        if self.minor >= 2 {
            let row = key!(self.moved(48, 66), of, id, version as u32);
            self.everywhere(row, to_decision.clone());
            let row = key!(self.moved(49, 67), of, graph, graph_version as u32);
            self.everywhere(row, to_graph);
        }
        if self.minor >= 6 {
            self.everywhere(key!(83, of, id, deployment), to_decision);
        }
        key
    }

    /// Deploys a form as `<id>.form`, which is possible from 8.3 on, and returns its key.
    pub fn deploy_form(&mut self, id: &str, json: &str) -> i64 {
        let deployment = self.next_key(1);
        let (key, version) = self.next_version(68, id);
        let tenant = self.tenant;
        let form = encode(&record! {self.minor;
            formId: id, version: version, formKey: key, resourceName: format!("{id}.form"),
            resource: json.as_bytes(), checksum: digest(json), tenantId: tenant,
            [6] deploymentKey: deployment, [6] versionTag: "",
        });
        self.everywhere(key!(68, tenant, key), form.clone());
        self.everywhere(key!(70, tenant, id, version), form);
        self.count_versions(key!(69, tenant, id), version);
        if self.minor >= 6 {
            let row = key!(84, tenant, id, deployment);
            self.everywhere(row, plain(key!(0, tenant, key)));
        }
        key
    }
}
