// Filters agree with the counts that link to them, and with each other.

import { test } from "node:test";
import { chain, deployModel, task } from "./models.ts";
import { withPage } from "./page.ts";
import { api, start, takeJobs } from "./world.ts";

test("elements, states and texts select the expected instances", async () => {
  const id = `forked-${Date.now()}`;
  const [a, b] = [`${id}-a`, `${id}-b`];
  await deployModel(id, task(a), task(b), chain("start", a), chain("start", b));
  const keys: string[] = [];
  for (const name of ["Jörg Müller", "Sean O'Brien", "LN-1", "LN-10"])
    keys.push(await start(id, { customer: { name } }));
  for (const [at, type] of [a, b].entries()) {
    const job = (await takeJobs(type, 4)).find((one) => one.processInstanceKey === keys[at]);
    await api("POST", `/jobs/${job?.jobKey}/failure`, { retries: 0, errorMessage: "down" });
  }
  await api("POST", `/process-instances/${keys[2]}/cancellation`, {});
  await withPage(`/processes/${id}`, async (page) => {
    await page
      .getByRole("row", { name: `${a} 2 1 0` })
      .getByRole("link", { name: "2" })
      .click();
    await page.getByText("All 2").waitFor();
    for (const [query, expected] of [
      [`element=${a}&state=running&state=cancelled&state=stuck`, "All 3"],
      ["text=MÜLLER", "1 result"],
      ["text=O'Brien", "1 result"],
      ["text=LN-1", "1 result"],
    ] as const) {
      await page.goto(`/instances?process=${id}&${query}`);
      await page.getByText(expected).waitFor();
    }
    await page.setViewportSize({ width: 390, height: 844 });
    await page.getByLabel("Sort by").selectOption({ label: "Started ↑" });
    await page.waitForURL(/sort=startDate/);
  });
});

test("a condition on a hidden variable is explained", async () => {
  const id = `concealed-${Date.now()}`;
  await deployModel(id, task("conceal"), chain("start", "conceal"));
  await start(id, { hiddenAccount: { iban: "DE5" } });
  await withPage("/instances", async (page) => {
    for (const view of ["instances?variable", "incidents?variable", "search?q"]) {
      await page.goto(`/${view}=hiddenaccount.iban!=DE5`);
      await page.getByText("The variable hiddenAccount is hidden").waitFor();
    }
  });
});
