// The console for an administrator, a reader and a task worker, in two tenants with the same ids.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { Page } from "playwright-core";
import { fitsScreen, isAccessible, picture, withPage } from "../browser/page.ts";
import { button, complete, field, rows, schema } from "../browser/user-tasks.ts";
import { api, approver, deploy, process, setCredentials } from "../browser/world.ts";

/** That of the broker's administrator `root`, and of all users here. */
const password = "clover-honey";
setCredentials("root", password);

const run = Date.now().toString(36);
const [north, south, clerks] = [`north-${run}`, `south-${run}`, `clerks-${run}`];
/** An instance with an incident in each tenant. */
const stuck = new Map<string, string>();

const review = process("review", ["Review"], "user").replace(
  "<zeebe:userTask/>",
  '<zeebe:userTask/><zeebe:formDefinition formId="review"/><zeebe:assignmentDefinition candidateGroups="=[team]"/>',
);

async function start(
  tenantId: string,
  processDefinitionId: string,
  businessId: string,
  variables = {},
) {
  const body = { tenantId, processDefinitionId, businessId, variables };
  return (await api<{ processInstanceKey: string }>("POST", "/process-instances", body))
    .processInstanceKey;
}

const activation = (tenant: string) => ({
  type: "pack",
  worker: "packer",
  timeout: 60_000,
  maxJobsToActivate: 1,
  tenantIds: [tenant],
});

before(async () => {
  await api("POST", "/groups", { groupId: clerks, name: "Clerks" });
  for (const tenantId of [north, south]) {
    await api("POST", "/tenants", { tenantId, name: tenantId });
    await api("PUT", `/tenants/${tenantId}/users/root`);
    const files = {
      "order.bpmn": process("order", ["pack"]),
      "review.bpmn": review,
      "review.form": schema("review", [field("textfield", "item")]),
      "approver.dmn": approver("approver"),
    };
    await deploy(files, tenantId);
    stuck.set(tenantId, await start(tenantId, "order", "order-1", { item: "wax" }));
    const { jobs } = await api<{ jobs: { jobKey: string }[] }>(
      "POST",
      "/jobs/activation",
      activation(tenantId),
    );
    await api("POST", `/jobs/${jobs[0]?.jobKey}/failure`, { retries: 0, errorMessage: "no boxes" });
    await start(tenantId, "review", "for-managers", { team: "managers" });
    await start(tenantId, "review", "for-clerks", { team: clerks, item: "honey" });
  }
});

async function createUser(name: string, ...memberships: string[]): Promise<string> {
  const username = `${name}-${run}`;
  await api("POST", "/users", { username, password, name, email: `${name}@example.org` });
  for (const path of memberships) await api("PUT", `/${path}/users/${username}`);
  return username;
}

const grant = (
  ownerId: string,
  resourceType: string,
  resourceId: string,
  ...permissionTypes: string[]
) =>
  api("POST", "/authorizations", {
    ownerType: "USER",
    ownerId,
    resourceType,
    resourceId,
    permissionTypes,
  });

/** Signs in. `refused` collects the requests that the API has rejected since. */
function as(username: string, path: string, use: (page: Page, refused: string[]) => Promise<void>) {
  return withPage(path, async (page) => {
    const refused: string[] = [];
    page.on("response", (response) => {
      if ([400, 403].includes(response.status())) refused.push(response.url());
    });
    await page.getByLabel("User").fill(username);
    await page.getByLabel("Password").fill(password);
    await button(page, "Sign in").click();
    await button(page, "Sign out").waitFor();
    await use(page, refused);
  });
}

const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
const sees = (page: Page, text: string | RegExp) =>
  page.getByRole("main").getByText(text).first().waitFor();
const views = (page: Page) =>
  page.getByRole("navigation", { name: "Views" }).getByRole("link").allInnerTexts();
const changes = (page: Page) =>
  page
    .getByRole("button")
    .filter({
      hasText:
        /^(Retry|Cancel|Migrate|Move|Rewind|Suspend|Edit|Add|Create|Delete|Remove|Revoke|Start an|Take|Claim|Complete task|Evaluate|Actions|Set|Send)\b/,
    })
    .allInnerTexts();

/** Fills in the fields of the open dialog, or else of the page, by their labels. */
async function fill(page: Page, values: Record<string, string | true>): Promise<void> {
  for (const [label, value] of Object.entries(values)) {
    const control = page.locator("main form").getByLabel(label, { exact: true });
    if (value === true) await control.check();
    else if (await control.evaluate((one) => one.tagName === "SELECT"))
      await control.selectOption(value);
    else await control.fill(value);
  }
}

const submit = (page: Page) => page.locator("main form [type=submit]").click();

async function confirm(page: Page): Promise<void> {
  await submit(page);
  await page.getByRole("dialog").waitFor({ state: "hidden" });
}

async function dialog(page: Page, opener: string, values: Record<string, string | true> = {}) {
  await button(page, opener).click();
  await page.getByRole("dialog").waitFor();
  await fill(page, values);
  await confirm(page);
}

async function checkLayout(page: Page, name: string): Promise<void> {
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    await picture(page, `access-${name}-${width}`);
    await fitsScreen(page);
  }
  await isAccessible(page);
}

test("an administrator grants, explains and revokes access", async () => {
  const [user, group, role, tenant, rule] = [
    `eva.${run}@example.org`,
    `support-${run}`,
    `canceller-${run}`,
    `west-${run}`,
    `staff-${run}`,
  ];
  await as("root", "/identity", async (page) => {
    const open = async (tab: string) => {
      await link(page, "Identity").click();
      await link(page, tab).click();
    };
    await button(page, "Create user").click();
    await fill(page, {
      Username: "no spaces",
      Name: "<b>Eva</b>",
      Password: password,
      "Repeat password": "other",
    });
    await submit(page);
    await sees(page, "The passwords do not match.");
    await fill(page, { "Repeat password": password });
    await submit(page);
    await page
      .getByRole("alert")
      .getByText(/username/)
      .waitFor();
    await fill(page, { Username: user });
    await confirm(page);
    await dialog(page, "Edit", { Email: "eva@example.org" });
    await sees(page, "eva@example.org");
    await sees(page, "<b>Eva</b>");
    await api("GET", "/authentication/me", undefined, `${user}:${password}`);

    await open("Groups");
    await dialog(page, "Create group", { "Group ID": group, Name: "Support" });
    await dialog(page, "Add member", { Username: user });
    await open("Tenants");
    await dialog(page, "Create tenant", { "Tenant ID": tenant, Name: "West" });
    await dialog(page, "Add member", { Type: "Group", "Group ID": group });
    await open("Mapping rules");
    await dialog(page, "Create mapping rule", {
      "Mapping rule ID": rule,
      Name: "Staff",
      "Claim name": "department",
      "Claim value": run,
    });
    await button(page, "Delete").waitFor();
    await open("Roles");
    await dialog(page, "Create role", { "Role ID": role, Name: "Canceller" });
    await dialog(page, "Add member", { Type: "Group", "Group ID": group });
    await button(page, "Create authorization").click();
    await fill(page, { "Resource ID": "order", READ_PROCESS_INSTANCE: true });
    await checkLayout(page, "authorization");
    await confirm(page);
    await page.getByRole("table").getByRole("button", { name: "Edit" }).click();
    await fill(page, { CANCEL_PROCESS_INSTANCE: true });
    await confirm(page);
    await checkLayout(page, "role");

    await link(page, group).click();
    await link(page, user).click();
    await dialog(page, "Add membership", { Type: "Role", "Role ID": "rpa" });
    await link(page, "rpa").waitFor();
    await link(page, tenant).waitFor();
    await picture(page, "access-user");
    await link(page, "Check access").click();
    await fill(page, {
      Permission: "CANCEL_PROCESS_INSTANCE",
      "Resource ID": "order",
      "Tenant ID": tenant,
    });
    await submit(page);
    await sees(page, /^Allowed$/);
    await sees(page, `user ${user} → group ${group} → role ${role}`);
    await checkLayout(page, "explain");
    const explanation = page.url();
    await link(page, role).click();
    await dialog(page, "Revoke");
    await sees(page, "No direct authorizations.");
    await dialog(page, `Remove ${group}`);
    await sees(page, "are direct members.");
    await dialog(page, "Delete");
    await link(page, "admin").waitFor();
    assert.equal(await link(page, role).count(), 0);
    await page.getByLabel("Role ID").fill("task-");
    await link(page, "admin").waitFor({ state: "hidden" });
    await link(page, "task-worker").click();
    await sees(page, "Tasks of a candidate group");
    assert.deepEqual(await changes(page), ["Add member"]);
    await page.goto(explanation);
    await sees(page, /^Denied$/);
    await picture(page, "access-denied");
  });
});

test("commands and batch operations stay in the selected tenant", async () => {
  const model = process("ship", ["load"]);
  await deploy({ "ship.bpmn": model }, north);
  const other = await start(north, "ship", "ship-1");
  await as("root", `/deploy?tenant=${north}`, async (page, refused) => {
    await page.getByLabel("Tenant").selectOption(south);
    await page
      .locator("input[type=file]")
      .setInputFiles({ name: "ship.bpmn", mimeType: "text/xml", buffer: Buffer.from(model) });
    await button(page, `Deploy 1 file to ${south}`).click();
    await button(page, "Start an instance").click();
    await page.waitForURL(`**/instances/*?tenant=${south}`);
    await page.goto("/decisions/approver");
    await button(page, "Evaluate").click();
    await sees(page, "Matched rules");
    await page.goto("/instances?process=ship");
    await button(page, "Actions").click();
    await button(page, "Cancel instances…").click();
    await button(page, "Cancel 1 instance").click();
    await page.locator("h1").getByText("Completed").waitFor();
    // A link to an operation or an instance selects its tenant.
    await page.goto(page.url().replace(south, north));
    await page.waitForURL(`**?tenant=${south}`);
    await page.goto(`/instances/${other}`);
    await page.waitForURL(`**?tenant=${north}`);
    await button(page, "Cancel instance").waitFor();
    assert.deepEqual(refused, []);
  });
});

test("home names a worker that lacks a permission", async () => {
  const worker = await createUser("packer", `tenants/${south}`);
  await start(south, "order", "order-2");
  await api(
    "POST",
    "/jobs/activation",
    { ...activation(south), requestTimeout: -1 },
    `${worker}:${password}`,
  );
  await as("root", `/?tenant=${south}`, async (page) => {
    await sees(page, "1 instance is stuck");
    await sees(page, "Open incidents in other tenants");
    const explain = page.getByRole("row", { name: worker }).getByRole("link", { name: "Explain" });
    await explain.waitFor();
    await checkLayout(page, "home");
    await explain.click();
    await sees(page, /^Denied$/);
  });
});

test("a reader is offered no change, and follows grants and revocations", async () => {
  const reader = await createUser("reader", "roles/readonly-admin", `tenants/${north}`);
  await as(reader, `/?tenant=${south}`, async (page, refused) => {
    await sees(page, `You are not a member of the tenant ${south}.`);
    await page.getByLabel("Tenant").selectOption(north);
    await sees(page, "1 instance is stuck");
    await link(page, "Models").click();
    await page.getByRole("heading", { name: "Processes" }).waitFor();
    assert.equal(await link(page, "Deploy").count(), 0);
    await link(page, "Tasks").click();
    await rows(page).first().click();
    await sees(page, "read-only");
    assert.deepEqual(await changes(page), []);
    for (const [path, text] of [
      ["/incidents", "no boxes"],
      ["/instances?process=order", "order-1"],
      ["/processes/order?heat=count", "XML of"],
      ["/decisions/approver", "a manager"],
      ["/workers?type=pack", "packer"],
      ["/messages", "No messages yet."],
      ["/forms/review", "Preview"],
      ["/variables", "No cluster variables yet."],
      ["/search?q=boxes", "no boxes"],
      ["/backups", "There is no backup yet."],
      ["/identity/authorizations", "* (all)"],
      [`/identity/tenants/${north}`, reader],
      [`/instances/${stuck.get(north)}`, "wax"],
    ] as const) {
      await page.goto(path);
      await sees(page, text);
      await picture(page, `access-reader${path.replace(/\W/g, "-").slice(0, 14)}`);
      assert.deepEqual(await changes(page), [], path);
    }
    assert.deepEqual(refused, []);

    await grant(reader, "PROCESS_DEFINITION", "review", "UPDATE_PROCESS_INSTANCE");
    await grant(reader, "PROCESS_DEFINITION", "order", "CANCEL_PROCESS_INSTANCE");
    await button(page, "Cancel instance").waitFor();
    assert.deepEqual(await changes(page), ["Cancel instance"]);
    // The view stays open, but this instance must disappear.
    await grant(reader, "COMPONENT", "operate", "ACCESS");
    await grant(reader, "PROCESS_DEFINITION", "review", "READ_PROCESS_INSTANCE");
    await api("DELETE", `/roles/readonly-admin/users/${reader}`);
    await page.getByText("wax").waitFor({ state: "hidden" });
    await page.getByRole("heading", { name: `Instance ${stuck.get(north)}` }).waitFor();
    await api("DELETE", `/users/${reader}`);
    await page.getByLabel("Password").waitFor();
  });
});

test("a task worker has only an inbox with their own tasks", async () => {
  const clerk = await createUser("clerk", `groups/${clerks}`, `tenants/${north}`);
  await as(clerk, "/", async (page, refused) => {
    await sees(page, "Access denied");
    assert.deepEqual(await views(page), []);
    await api("PUT", `/roles/task-worker/groups/${clerks}`);
    await rows(page).first().waitFor();
    assert.deepEqual(await views(page), ["Tasks"]);
    assert.equal(await page.getByRole("search").count(), 0);
    await page.getByLabel("Tenant").selectOption("<default>");
    await link(page, north).click();
    await rows(page).getByText("for-clerks").click();
    assert.equal(await rows(page).count(), 1);
    await button(page, "Claim").click();
    await page.locator(".assignee").getByText("Assigned to me").waitFor();
    for (const name of ["Unassign", "Assign", "Edit", "Diagram"])
      assert.equal(await button(page, name).count(), 0);
    await page.getByLabel("Text").fill("HONE");
    await page.waitForURL(/q=HONE/);
    await rows(page).getByText("item: honey").waitFor();
    await button(page, "History").click();
    await sees(page, `Assigned to ${clerk} by ${clerk}`);
    await button(page, "Form").click();
    assert.equal(await page.locator('a[href^="/instances"]').count(), 0);
    assert.equal(await page.getByLabel("item").inputValue(), "honey");
    await checkLayout(page, "inbox");
    await page.getByLabel("item").fill("mead");
    assert.equal(await complete(page), '{"variables":{"item":"mead"}}');
    await page.goto("/backups");
    await link(page, "Show my permissions").click();
    await sees(page, "Tasks of a candidate group");
    await fill(page, { "Resource type": "COMPONENT", "Resource ID": "tasklist" });
    await submit(page);
    await sees(page, `group ${clerks} → role task-worker`);
    await picture(page, "access-own");
    assert.deepEqual(refused, []);
  });
});

test("a task worker starts only the permitted processes, from the inbox", async () => {
  const starter = `starter-${run}`;
  await api("POST", "/users", { username: starter, password });
  await api("PUT", `/roles/task-worker/users/${starter}`);
  await api("PUT", `/tenants/${north}/users/${starter}`);
  await grant(starter, "PROCESS_DEFINITION", "*", "READ_PROCESS_DEFINITION");
  await grant(starter, "PROCESS_DEFINITION", "order", "CREATE_PROCESS_INSTANCE");
  await as(starter, `/tasks?tenant=${north}`, async (page, refused) => {
    await link(page, "Start a process").click();
    await link(page, "order").waitFor();
    assert.equal(await link(page, "review").count(), 0);
    await link(page, "order").click();
    await page.waitForURL(`**/tasks/start/order?tenant=${north}`);
    await button(page, "Start an instance").click();
    await sees(page, /^Started instance/);
    assert.deepEqual(refused, []);
  });
});

test("account: a new password keeps only this session", async () => {
  const user = await createUser("pat");
  await as(user, "/", async (page) => {
    await link(page, user).click();
    await button(page, "Change password").click();
    const save = async (current: string, repeated: string) => {
      await page.getByLabel("Current password").fill(current);
      await page.getByLabel("New password", { exact: true }).fill("linden");
      await page.getByLabel("Repeat new password").fill(repeated);
      await button(page, "Save").click();
    };
    await save(password, "lime");
    await sees(page, "do not match");
    await save("heather", "linden");
    await sees(page, "current password is wrong");
    await isAccessible(page);
    await picture(page, "change-password");
    // The new cookie arrives only after a background request has failed with the old one.
    await page.route("**/me/password", async (route) => {
      const request = route.request();
      const refusal = page.waitForResponse((response) => response.status() === 401);
      const headers = await request.allHeaders();
      const answer = await fetch(request.url(), {
        method: "PUT",
        headers,
        body: request.postData(),
      });
      await refusal;
      await route.fulfill({ status: answer.status, headers: Object.fromEntries(answer.headers) });
    });
    await save(password, "linden");
    await sees(page, "Password changed.");
    await page.reload();
    await button(page, "Change password").waitFor();
    await assert.rejects(api("GET", "/topology", undefined, `${user}:${password}`), /401/);
  });
});

test("account: signing out opens the provider's logout page", () =>
  as("root", "/", async (page) => {
    await page.route("**/sign-out", (route) => route.fulfill({ status: 502 }));
    await button(page, "Sign out").click();
    await page.getByText("You are still signed in").waitFor();
    await page.route("**/sign-out", (route) => route.fulfill({ json: { url: "/identity/me" } }));
    await button(page, "Sign out").click();
    await button(page, "Change password").waitFor();
  }));

test("a page with incomplete history says so", () =>
  as("root", "/instances", async (page) => {
    const headers = { "Skep-History-Incomplete": "true" };
    const json = { items: [], page: { totalItems: 0, hasMoreTotalItems: true } };
    await page.route("**/process-instances/search", (route) => route.fulfill({ json, headers }));
    await page.reload();
    const notice = page.getByText("The history is incomplete");
    await notice.waitFor();
    await page.unrouteAll({ behavior: "wait" });
    await page.getByRole("link", { name: "Expressions" }).click();
    await notice.waitFor({ state: "detached" });
  }));
