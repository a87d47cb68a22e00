import { test } from "node:test";
import { changing, reports } from "../layouts.ts";
import { isAccessible, picture, tabTo, withPage } from "./page.ts";

test("a change is drawn, and the page works without the layout", async () => {
  await withPage("/deploy", async (page) => {
    let answer = { status: 200, json: changing as unknown };
    await page.route("**/v2/cluster-state", (route) => route.fulfill(answer));
    await page.route("**/v2/brokers", (route) =>
      route.fulfill({ json: { items: reports(changing) } }),
    );
    await page.goto("/cluster");
    const placement = page.getByRole("region", { name: "Placement" });
    const name = "1 Instances, messages Follower, to be removed Learner Leader";
    await placement.getByRole("row", { name }).waitFor();
    await page.locator("[aria-current=step]").getByText("300 MB of 1.2 GB received").waitFor();
    await page.getByText("skep cluster scale --add 6").waitFor();
    await picture(page, "placement");
    await isAccessible(page);
    await tabTo(page, placement.getByRole("button", { name: "Broker 5" }));
    await page.keyboard.press("Enter");
    await page.locator("h2:focus", { hasText: "Broker 5" }).waitFor();

    answer = { status: 503, json: { title: "UNAVAILABLE", detail: "An earlier release" } };
    await placement.waitFor({ state: "detached" });
    await page.getByRole("region", { name: "Broker 0" }).getByText("leader").waitFor();
    await page.getByText("An earlier release").waitFor({ state: "detached" });
  });
});

test("the placement of a real broker is drawn", async () => {
  await withPage("/cluster", async (page) => {
    const placement = page.getByRole("region", { name: "Placement" });
    await placement.getByRole("row", { name: "1 Instances, messages Leader" }).waitFor();
  });
});
