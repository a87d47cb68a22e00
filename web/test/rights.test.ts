import assert from "node:assert/strict";
import { test } from "node:test";
import { mayBatch, mayOnTask, setReadOnly, setRights } from "../src/access/rights.ts";
import { inTenant } from "../src/access/tenant.ts";
import { mayOpen, startView } from "../src/access/views.ts";
import { offeredMenu, tabsAt } from "../src/menu.ts";
import { pathOf, user } from "../src/views/identity/kinds.ts";

/** Each grant is `TYPE PERMISSION ID`, or has `@PROPERTY` in place of the id. */
function granted(...texts: string[]): void {
  const grants = texts.map((text) => {
    const [resourceType = "", permissionType = "", id = ""] = text.split(" ");
    const isProperty = id.startsWith("@");
    return {
      resourceType,
      permissionType,
      resourceIds: isProperty ? [] : [id],
      resourcePropertyNames: isProperty ? [id.slice(1)] : [],
    };
  });
  setRights({ username: "eva", groups: ["clerks"], roles: [], tenants: null, grants });
}

test("a batch operation needs its own permission and that of its items", () => {
  const item = "PROCESS_DEFINITION UPDATE_PROCESS_INSTANCE order";
  granted(item);
  assert.deepEqual([mayBatch("retry"), mayBatch("set")], [false, true]);
  granted(item, "BATCH CREATE_BATCH_OPERATION_RESOLVE_INCIDENT *");
  assert.deepEqual(
    [mayBatch("retry", "order"), mayBatch("retry", "loan"), mayBatch("migrate")],
    [true, false, false],
  );
  granted(item, "BATCH CREATE *");
  assert.deepEqual([mayBatch("migrate"), mayBatch("cancel")], [true, false]);
});

test("task actions follow the process, the key or a property", () => {
  const task = {
    userTaskKey: "7",
    processDefinitionId: "order",
    assignee: null,
    candidateUsers: ["eva"],
    candidateGroups: ["managers"],
  };
  for (const [grant, expected] of [
    ["USER_TASK CLAIM @candidateUsers", "CLAIM"],
    ["USER_TASK UPDATE @candidateGroups", ""],
    ["USER_TASK UPDATE @assignee", ""],
    ["USER_TASK COMPLETE 7", "COMPLETE"],
    ["PROCESS_DEFINITION UPDATE_USER_TASK order", "CLAIM,COMPLETE,UPDATE"],
  ] as const) {
    granted(grant);
    const actions = (["CLAIM", "COMPLETE", "UPDATE"] as const).filter((one) =>
      mayOnTask(one, task),
    );
    assert.equal(actions.join(), expected, grant);
    assert.ok(!mayOnTask("COMPLETE", { ...task, isJobBased: true }));
  }
});

test("a view needs its component and its content", () => {
  granted("BACKUP READ *");
  assert.equal(startView(), undefined);
  granted("BACKUP READ *", "COMPONENT ACCESS operate");
  assert.equal(startView(), "backups");
  granted("COMPONENT ACCESS identity");
  assert.ok(mayOpen("identity"));
});

test("a batch operation by filter is limited to the tenant", () => {
  const body = { filter: { state: "ACTIVE" } };
  for (const kind of [
    "incident-resolution",
    "cancellation?dryRun=true",
    "migration",
    "modification",
    "suspension",
    "resumption",
  ]) {
    assert.deepEqual(inTenant("north", `/process-instances/${kind}`, body), {
      filter: { tenantId: "north", state: "ACTIVE" },
    });
  }
  assert.equal(inTenant("north", "/process-instances/7/cancellation", body), body);
  assert.equal(inTenant(undefined, "/process-instances/search", body), body);
});

test("an id cannot redirect a request to another object", () => {
  assert.equal(pathOf(user, "a/b?c"), "/users/a%2Fb%3Fc");
  assert.throws(() => pathOf(user, ".."), /not a valid user ID/);
});

test("a standby offers reads but no commands, whatever the caller's rights", (context) => {
  context.after(() => setReadOnly(false));
  const task = {
    userTaskKey: "1",
    processDefinitionId: "order",
    assignee: "eva",
    candidateUsers: [],
    candidateGroups: [],
  };
  granted("USER_TASK COMPLETE @assignee");
  assert.ok(mayOnTask("COMPLETE", task));
  setReadOnly(true);
  assert.ok(!mayOnTask("COMPLETE", task));
  setRights({ username: null, groups: [], roles: [], tenants: null, grants: null });
  assert.ok(!mayBatch("cancel") && !mayOpen("deploy"));
  assert.ok(["instances", "tasks", "decisions", "identity"].every(mayOpen));
});

test("a menu entry leads to its first permitted page, and has the others as tabs", () => {
  const targets = () =>
    offeredMenu().flatMap(([, entries]) => entries.map((entry) => entry.pages[0]?.href));
  const tabs = (path: string, query = "") =>
    tabsAt({ path: path.split("/"), query: new URLSearchParams(query) })?.tabs;
  granted("COMPONENT ACCESS operate", "RESOURCE CREATE *", "CLUSTER_VARIABLE READ *");
  assert.deepEqual(targets(), ["/deploy", "/variables"]);
  assert.equal(tabs("variables"), undefined);
  setRights({ username: null, groups: [], roles: [], tenants: null, grants: null });
  assert.equal(targets().length, 11);
  assert.deepEqual(tabs("messages", "key=B7&state=EXPIRED"), {
    Workers: "/workers",
    Messages: "/messages?key=B7",
    Subscriptions: "/messages/subscriptions?key=B7",
    Timers: "/timers",
  });
  assert.deepEqual([tabs("messages/7"), tabs("workers", "type=pay")], [undefined, undefined]);
});
