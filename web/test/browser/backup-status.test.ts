// How the console presents the state of backups. The answers are scripted, since the other tests
// share this broker and need its store intact.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Recovery } from "../../src/views/backups/data.ts";
import { address, healthy, withPage } from "./page.ts";

const HOUR = 3_600_000;
const now = Date.now();
const takenMs = now - 3 * HOUR;

/** A sound backup 1 that is three hours old, and perhaps a damaged backup 2 of just now. */
async function script(page: Page, status: Partial<Recovery>, isDamaged = false): Promise<void> {
  const bases = [
    ...(isDamaged ? [{ backupId: "2", timeMs: now, damaged: true }] : []),
    { backupId: "1", timeMs: takenMs, damaged: false },
  ];
  const answers = {
    all: bases.map(({ backupId, damaged }) => ({
      backupId,
      backup: { state: "COMPLETED", sound: !damaged, details: [] },
    })),
    recovery: {
      restorable: true,
      timeline: 1,
      baseBackupId: "1",
      restorePointMs: takenMs,
      ...status,
    },
    schedule: { nextBackupMs: now + HOUR },
    timelines: {
      timelines: [
        {
          timeline: 1,
          parent: null,
          cause: "INITIAL",
          relation: "CURRENT",
          beganMs: takenMs,
          branchMs: null,
        },
      ],
      backups: bases.map((base) => ({ ...base, timeline: 1, relation: "CURRENT" })),
      ranges: status.continuous ? [{ timeline: 1, fromMs: takenMs, toMs: now }] : [],
      gaps: [],
      examinedSinceMs: takenMs,
    },
  };
  const verdict = { serves: true, canLoseBroker: false, totalLossCost: "nothing" };
  await page.route("**/v2/verdict", (route) => route.fulfill({ json: verdict }));
  for (const [name, json] of Object.entries(answers)) {
    await page.route(`**/v2/backups/${name}*`, (route) => route.fulfill({ json }));
  }
}

const figure = (page: Page, name: string) => page.locator(`dt:has-text("${name}") + dd`);

test("a damaged backup is offered for repair, not for a restore", async () => {
  await withPage("/deploy", async (page) => {
    await script(page, {}, true);
    await page.goto("/backups?backup=2");
    const entry = page.locator(".timeline > li", { hasText: "Backup 2" });
    await entry.getByText("skep backup verify 2 --repair").waitFor();
    assert.match(await entry.innerText(), /Damaged/);
    await entry.getByText("skep backup delete 2").waitFor();
    assert.doesNotMatch(await entry.innerText(), /Complete|skep restore/);
    assert.match(await figure(page, "Work at risk").innerText(), /The last 3 h/);
    for (const path of ["/", "/cluster"]) {
      await page.goto(path);
      await page.getByText("Backup 2 is damaged. Run").waitFor();
    }
  });
});

test("continuous backup shows its range, and a restore that can be undone", async () => {
  await withPage("/deploy", async (page) => {
    await script(page, { continuous: true, millisecondsBehind: 0, restorePointMs: now });
    let chosen = "";
    await page.route("**/v2/backups/restore-preview*", (route) => {
      chosen = new URL(route.request().url()).searchParams.get("to") ?? "";
      const point = { timeline: 1, timeMs: Date.parse(chosen), baseBackupId: "1" };
      return route.fulfill({
        json: { ...point, appliesArchive: true, readBytes: 1, newestMs: now, notes: [] },
      });
    });
    await page.goto("/backups");
    assert.equal(await figure(page, "Work at risk").innerText(), "None");
    await page.getByText("A total loss now would cost nothing.").waitFor();
    await figure(page, "Next backup").locator("time").waitFor();
    await page.getByText("Timeline 1 is restorable from").waitFor();
    await page.getByRole("slider", { name: /current/ }).press("Shift+ArrowLeft");
    const command = await page.locator(".plan .command code").innerText();
    assert.equal(command, `skep restore cluster --timeline=1 --to=${chosen} --address ${address}`);
    await page.getByText("skep restore undo").waitFor();
    assert.doesNotMatch(await page.getByRole("main").innerText(), /data director/);
  });
});

test("a healthy verdict is withdrawn when the broker is unreachable", async () => {
  await withPage("/deploy", async (page) => {
    await script(page, {});
    await page.goto("/cluster");
    const verdict = page.locator(healthy);
    await verdict.waitFor();
    await page.route("**/v2/**", (route) => route.abort());
    await verdict.waitFor({ state: "detached" });
  });
});

test("a backup without operator credentials is reported as not taken", async () => {
  await withPage("/deploy", async (page) => {
    await script(page, {});
    await page.route("**/v2/backups/runtime", (route) =>
      route.request().method() === "POST" ? route.fulfill({ status: 401 }) : route.fallback(),
    );
    await page.goto("/backups");
    await page.getByRole("button", { name: "Take a backup" }).click();
    await page.getByRole("button", { name: "Start backup" }).click();
    await page.getByText("No backup was taken. Operator credentials").waitFor();
  });
});
