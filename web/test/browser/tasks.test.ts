import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { exported, fitsScreen, isAccessible, picture, tabTo, withPage } from "./page.ts";
import {
  button,
  complete,
  deployTask,
  field,
  hasFocus,
  newId,
  rows,
  schema,
  taskOf,
  variablesOf,
} from "./user-tasks.ts";
import { api, deploy, process, start, takeJobs } from "./world.ts";

const note = [field("textfield", "note")];
const NATIVE = "<zeebe:userTask/>";
const SCHEDULED =
  '<zeebe:assignmentDefinition candidateGroups="=[group]"/><zeebe:taskSchedule dueDate="=due"/>';
const BOBS = '<zeebe:assignmentDefinition assignee="bob"/>';

async function signIn(page: Page, name: string): Promise<void> {
  await page.getByLabel("Username").fill(name);
  await page.keyboard.press("Tab");
}

/** Waits until the rows are those of these business ids. */
const lists = (page: Page, ...ids: string[]) =>
  page.waitForFunction(
    (expected) =>
      document
        .querySelector(".inbox")
        ?.textContent?.match(/LN-\d+/g)
        ?.join() === expected,
    ids.join(),
  );

test("a task is claimed, unassigned and completed by keyboard", async () => {
  const id = newId();
  await deploy({ "approval.bpmn": process(id, ["approve"], "user") });
  const instance = await start(id, { amount: 250 });
  await withPage(`/tasks?process=${id}`, async (page) => {
    await signIn(page, "ada");
    await tabTo(page, rows(page));
    await page.keyboard.press("Enter");
    await page.getByText('"amount": 250').waitFor();
    await hasFocus(page.getByLabel(/Variables to set/));
    await page.keyboard.press("Control+A");
    await page.keyboard.type('{"approved": true}');
    await page.keyboard.press("Shift+Tab");
    await page.keyboard.press("Enter");
    await page.getByText("Assigned to me").nth(1).waitFor();
    await button(page, "Unassign").press("Enter");
    await button(page, "Claim").press("Control+Enter");
    await page.getByText("Select a task").waitFor();
  });
  const { state, assignee } = await taskOf(instance);
  assert.deepEqual([state, assignee], ["COMPLETED", "ada"]);
  assert.equal((await variablesOf(instance)).approved, "true");
});

test("the keyboard leads from task to task, and drafts are kept", async () => {
  const id = await deployTask(note);
  const instances = await Promise.all(Array.from({ length: 60 }, () => start(id)));
  await withPage(`/tasks?process=${id}`, async (page) => {
    const input = page.getByLabel("note");
    const opens = async (key: string) => {
      const before = page.url();
      await page.keyboard.press(key);
      await page.waitForURL((url) => url.href !== before);
      await hasFocus(input);
    };
    await page.getByRole("heading", { name: "Tasks 60" }).waitFor();
    await signIn(page, "ann");
    await tabTo(page, rows(page).first());
    await page.keyboard.press("End");
    await rows(page).nth(59).waitFor();
    await page.keyboard.press("ArrowDown");
    await opens("Enter");
    const first = page.url();
    await page.keyboard.type("half done");
    await rows(page).nth(50).getByText("Draft").waitFor();
    await opens("Alt+ArrowDown");
    assert.equal(await input.inputValue(), "");
    const second = page.url();
    await page.keyboard.type("kept");
    await opens("Alt+ArrowUp");
    await opens("Control+Enter");
    assert.equal(page.url(), second);
    await page.getByRole("heading", { name: "Tasks 59" }).waitFor();
    await page.keyboard.press("Escape");
    await hasFocus(rows(page).nth(50));

    await page.goto(second);
    assert.equal(await input.inputValue(), "kept");
    await button(page, "Discard draft").click();
    await hasFocus(input);
    assert.equal(await input.inputValue(), "");
    await page.goto(first);
    await page.locator(".assignee", { hasText: "Completed by ann" }).locator("time").waitFor();
    assert.equal(await input.inputValue(), "half done");
    assert.ok(!(await input.isEditable()));
  });
  // Other tests expect their tasks among the first rows.
  const filter = { processInstanceKey: { $in: instances } };
  await api("POST", "/process-instances/cancellation", { filter });
});

test("filters, order and export cover both kinds of tasks", async () => {
  const id = await deployTask(note, NATIVE + SCHEDULED);
  await start(id, { group: "credit", due: null }, "LN-1");
  await start(id, { group: "legal", due: "2099-01-02T00:00:00Z" }, "LN-2");
  await deployTask(note, SCHEDULED, id);
  await start(id, { group: "credit", due: "2099-01-03T00:00:00+01:00[Europe/Berlin]" }, "LN-3");
  await start(id, { group: "legal", due: "2001-01-01T00:00:00Z" }, "LN-24");
  await withPage("/tasks", async (page) => {
    await page.getByLabel("Process", { exact: true }).selectOption(id);
    await page.getByLabel("Sort by").selectOption("Due date");
    await lists(page, "LN-24", "LN-2", "LN-3", "LN-1");
    await rows(page).first().getByText("Overdue").waitFor();
    await page.getByLabel("Candidate group").fill("credit");
    await lists(page, "LN-3", "LN-1");
    assert.deepEqual((await exported(page, /CSV/)).match(/LN-\d+/g), ["LN-3", "LN-1"]);
    await page.getByLabel("Candidate group").fill("");
    await page.getByLabel("Text").fill("ln-2");
    await lists(page, "LN-24", "LN-2");
    await page.getByLabel("Text").fill("REDI");
    await lists(page, "LN-3", "LN-1");
    await rows(page).getByText("group: credit").nth(1).waitFor();
    await page.getByLabel("Variables to show").fill("due");
    await rows(page).last().getByText("due: –").waitFor();
  });
});

test("another user's task is read-only until it is taken over", async () => {
  const id = await deployTask([...note, { type: "button", label: "Send" }], NATIVE + BOBS);
  const instance = await start(id);
  await withPage(`/tasks?process=${id}`, async (page) => {
    await signIn(page, "ann");
    await rows(page).click();
    assert.ok(!(await page.getByLabel("note").isEditable()));
    await button(page, "Send").click();
    await page.keyboard.press("Control+Enter");
    await button(page, "Take over").click();
    await page.getByRole("dialog").getByRole("button", { name: "Take over" }).click();
    await page.getByLabel("note").fill("too early");
    await page.locator(".top input").press("Control+Enter");
    await page.getByLabel("note").fill("final");
    await button(page, "Send").click();
    await page.getByText("Select a task").waitFor();
  });
  assert.equal((await taskOf(instance)).assignee, "ann");
  assert.equal((await variablesOf(instance)).note, '"final"');
});

test("a task is rescheduled and handed over, and shows its history", async () => {
  const id = await deployTask(note, NATIVE + SCHEDULED);
  const { userTaskKey } = await taskOf(
    await start(id, { group: "a", due: "2099-01-02T00:00:00Z" }),
  );
  await withPage(`/tasks?process=${id}`, async (page) => {
    await page.route(
      "**/form",
      (route) =>
        page
          .getByText("Loading the form…")
          .waitFor()
          .then(() => route.continue()),
      { times: 1 },
    );
    await rows(page).click();
    await page.getByLabel("note").fill("kept");
    await button(page, "Diagram").click();
    await page.locator('.is-running[data-element-id="Review"]').waitFor();
    await button(page, "Form").click();
    assert.equal(await page.getByLabel("note").inputValue(), "kept");
    await button(page, "Edit").click();
    await page.getByLabel("Due date").fill("");
    await page.getByLabel("Follow-up date").fill("2098-07-01T12:00");
    await page.getByLabel("Priority, from").fill("0");
    await button(page, "Save").click();
    await button(page, "Assign").click();
    await page.getByLabel("New assignee").fill("eve");
    await page.keyboard.press("Enter");
    await page.getByText("Assigned to eve: Review").waitFor();
    await rows(page).click();
    await button(page, "History").click();
    assert.match(
      await page.getByLabel("History").innerText(),
      /Created.*Updated.*Assigned to eve/s,
    );
  });
  const task = await api<Record<string, unknown>>("GET", `/user-tasks/${userTaskKey}`);
  assert.deepEqual(
    [task.assignee, task.dueDate, task.followUpDate, task.priority],
    ["eve", null, "2098-07-01T10:00:00.000Z", 0],
  );
});

test("a task that was reassigned unnoticed is not completed", async () => {
  const instance = await start(await deployTask(note, NATIVE + BOBS));
  const { userTaskKey } = await taskOf(instance);
  await withPage("/tasks", async (page) => {
    await signIn(page, "bob");
    await page.route("**/v2/changes", (route) => route.abort());
    await page.goto(`/tasks/${userTaskKey}`);
    await page.getByLabel("note").waitFor();
    await api("POST", `/user-tasks/${userTaskKey}/assignment`, { assignee: "eve" });
    await button(page, "Complete task").click();
    await page.getByText("it is now assigned to eve").waitFor();
  });
  assert.equal((await taskOf(instance)).state, "CREATED");
});

test("a task that waits for a listener says so and is read-only", async () => {
  const id = newId();
  const events = ["creating", "assigning", "updating", "completing", "canceling"];
  const listeners = events.map(
    (event) => `<zeebe:taskListener eventType="${event}" type="${id}"/>`,
  );
  await deployTask(
    note,
    `${NATIVE}<zeebe:taskListeners>${listeners.join("")}</zeebe:taskListeners>`,
    id,
  );
  const instance = await start(id);
  await withPage(`/tasks?process=${id}`, async (page) => {
    const release = async (event: string, body = {}) => {
      await page.getByText(`waiting for its ${event} listener`).waitFor();
      await rows(page).getByText("Waiting for listener").waitFor();
      assert.equal(
        await page.getByRole("button", { name: /^(Complete task|Claim|Unassign)$/ }).count(),
        0,
      );
      await api("POST", `/jobs/${(await takeJobs(id))[0]?.jobKey}/completion`, body);
    };
    await signIn(page, "ann");
    await rows(page).click();
    await release("creating");
    await page.getByLabel("note").fill("kept");
    await button(page, "Claim").click();
    await release("assigning");
    const path = `/user-tasks/${(await taskOf(instance)).userTaskKey}`;
    await Promise.all([api("PATCH", path, { changeset: { priority: 60 } }), release("updating")]);
    await page.locator(".fjs-input:not([readonly])").press("Control+Enter");
    await release("completing", {
      result: { type: "userTask", denied: true, deniedReason: "Too short" },
    });
    await page.getByRole("alert").getByText("Too short").waitFor();
    await button(page, "Complete task").waitFor();
    assert.equal(await page.getByLabel("note").inputValue(), "kept");
    await Promise.all([
      api("POST", `/process-instances/${instance}/cancellation`, {}),
      release("canceling"),
    ]);
    await page.locator(".assignee", { hasText: "Cancelled" }).waitFor();
  });
});

test("a task of a suspended instance waits until it is resumed", async () => {
  const id = await deployTask(note);
  const instance = await start(id);
  await api("POST", `/process-instances/${instance}/suspension`, {});
  const { userTaskKey } = await taskOf(instance);
  await assert.rejects(api("POST", `/user-tasks/${userTaskKey}/completion`, {}), /suspended/);
  await withPage(`/tasks?process=${id}`, async (page) => {
    await rows(page).getByText("Suspended").click();
    assert.ok(!(await page.getByLabel("note").isEditable()));
    await api("POST", `/process-instances/${instance}/resumption`, {});
    await page.getByLabel("note").fill("resumed");
    await complete(page);
  });
});

test("job-based tasks are completed with embedded and deployed forms", async () => {
  const id = newId();
  const local = '<zeebe:ioMapping><zeebe:input source="=2 + 3" target="level"/></zeebe:ioMapping>';
  const components = [{ type: "text", text: "Level {{level}} in {{city}}" }, ...note];
  const embedded = process(id, ["Review"], "user")
    .replace(NATIVE, `<zeebe:formDefinition formKey="camunda-forms:bpmn:inline"/>${local}`)
    .replace(
      "<bpmn:startEvent",
      `<bpmn:extensionElements><zeebe:userTaskForm id="inline">${schema(id, components)}</zeebe:userTaskForm></bpmn:extensionElements>$&`,
    );
  await deploy({ "embedded.bpmn": embedded });
  const first = await start(id, { level: 1, city: "Ulm" }, "LN-1");
  await deployTask(components, BOBS, id);
  await withPage(`/tasks?process=${id}`, async (page) => {
    await rows(page).click();
    await page.getByText("Level 5 in Ulm").waitFor();
    await page.getByLabel("note").fill("done");
    await complete(page);
    assert.equal((await variablesOf(first)).note, '"done"');
    await start(id, { level: 1, city: "Bonn" }, "LN-2");
    await lists(page, "LN-2");
    await rows(page).click();
    await page.getByText("Level 1 in Bonn").waitFor();
    await button(page, "Take over").click();
    await page.getByRole("dialog").getByRole("button", { name: "Take over" }).click();
    await page.getByLabel("note").fill("also done");
    await complete(page);
    await button(page, "Completed").click();
    await lists(page, "LN-2", "LN-1");
  });
});

test("on a phone, the task takes the place of the list", async () => {
  const id = await deployTask(note);
  await start(id, {}, "L".repeat(100));
  const use = async (page: Page) => {
    await rows(page).waitFor();
    await fitsScreen(page);
    await isAccessible(page);
    await rows(page).click();
    await page.getByLabel("note").waitFor();
    assert.ok(await rows(page).isHidden());
    const box = await page.getByLabel("note").boundingBox();
    assert.ok(box && box.y < 700);
    await picture(page, "task-phone");
    await fitsScreen(page);
    await isAccessible(page);
    await complete(page);
    await page.getByText("No tasks match the filter").waitFor();
  };
  await withPage(`/tasks?process=${id}`, use, { width: 390, colours: "dark" });
});

test("the next task ignores a repeated completion, and gets early typing", async () => {
  const id = await deployTask(note);
  for (const name of ["LN-1", "LN-2", "LN-3"]) await start(id, {}, name);
  await withPage(`/tasks?process=${id}`, async (page) => {
    const input = page.getByLabel("note");
    // The guard never expires, however slow the machine is.
    await page.evaluate(() => {
      const schedule = window.setTimeout;
      const setTimeout = (run: () => void, delay: number) => delay === 1000 || schedule(run, delay);
      Object.assign(window, { setTimeout });
    });
    await rows(page).first().click();
    await input.press("Control+Enter");
    await page.getByText("Completed: Review").getByRole("link", { name: "LN-1" }).waitFor();
    await hasFocus(input);
    await page.keyboard.press("Control+Enter");
    await button(page, "Complete task").click({ force: true });
    await input.fill("second");
    await page.route(
      "**/completion",
      (route) => page.keyboard.type("a/b c").then(() => route.continue()),
      { times: 1 },
    );
    assert.equal(await complete(page), '{"variables":{"note":"second"}}');
    await page.getByRole("heading", { name: "Tasks 1", exact: true }).waitFor();
    await hasFocus(input);
    assert.equal(await complete(page), '{"variables":{"note":"a/b c"}}');
  });
});

test("a draft belongs to its user and ends at sign-out", async () => {
  const { userTaskKey } = await taskOf(await start(await deployTask(note)));
  await withPage("/tasks", async (page) => {
    const noteOf = async (username: string) => {
      await page.goto("about:blank");
      await page.route("**/authentication/me", (route) =>
        route.fulfill({ json: { username, canLogout: true, groups: [], roles: [] } }),
      );
      await page.goto(`/tasks/${userTaskKey}`);
      return page.getByLabel("note").inputValue();
    };
    await noteOf("ann");
    await page.getByLabel("note").fill("private");
    assert.equal(await noteOf("bob"), "");
    assert.equal(await noteOf("ann"), "private");
    await page.route("**/sign-in", (route) =>
      route.fulfill({ contentType: "text/html", body: "" }),
    );
    await page.route("**/sign-out", (route) => route.fulfill({ status: 204 }));
    await button(page, "Sign out").click();
    await page.waitForURL("**/sign-in");
    assert.equal(await noteOf("ann"), "");
    await complete(page);
  });
});

test("a completed task that is open again returns to the inbox", async () => {
  const id = await deployTask(note);
  await start(id, {}, "LN-1");
  await withPage(`/tasks?process=${id}`, async (page) => {
    await rows(page).click();
    await page.getByLabel("note").waitFor();
    // As after a restore, the broker does not know of the acknowledged completion.
    await page.route("**/completion", (route) => route.fulfill({ status: 204 }));
    await complete(page);
    await page.getByText("Select a task").waitFor();
    await start(id, {}, "LN-2");
    await rows(page).getByText("LN-2").waitFor();
    await rows(page).getByText("LN-1").waitFor();
  });
});
