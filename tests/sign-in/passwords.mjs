// Stored users behind nginx, configured as the manual recommends.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import { Client, ME, basic, browser, cluster, recipe, site, until } from "./support.mjs";

test("passwords", async (t) => {
  const variables = { ADMIN_PASSWORD: "honey-1", SERVER_TRUSTEDPROXIES: "127.0.0.1" };
  const log = await cluster(t, recipe("Passwords"), variables, recipe("Reverse proxies"));
  const [ada, bob] = [browser(), browser()];
  await until("the users", async () => (await new Client(basic("ada:honey-1")).send(ME)).status !== 503);
  await ada.expect(204, "/sign-in", { username: "ada", password: "honey-1" });

  await t.test("a new password and a deletion end a session", async () => {
    await ada.expect(201, "/v2/users", { username: "bob", password: "honey-2" });
    await bob.expect(204, "/sign-in", { username: "bob", password: "honey-2" });
    await ada.expect(200, "/v2/users/bob", { name: "Bob" }, "PUT");
    await bob.expect(200, ME);
    await bob.expect(403, "/v2/users", { username: "eve", password: "honey-2" });
    await ada.expect(200, "/v2/users/bob", { password: "honey-3" }, "PUT");
    await bob.expect(401, ME);
    await new Client(basic("bob:honey-2")).expect(401, ME);
    await bob.expect(204, "/sign-in", { username: "bob", password: "honey-3" });
    await ada.expect(204, "/v2/users/bob", undefined, "DELETE");
    await bob.expect(401, ME);
    await ada.expect(201, "/v2/users", { username: "bob", password: "honey-3" });
    await bob.expect(401, ME);
    await new Client(basic("bob:honey-3")).expect(200, ME);
  });

  await t.test("a user without permissions changes its own password", async () => {
    await ada.expect(201, "/v2/users", { username: "cy", password: "honey-4" });
    const [here, elsewhere] = [browser(), browser()];
    for (const one of [here, elsewhere]) await one.expect(204, "/sign-in", { username: "cy", password: "honey-4" });
    const change = (status, currentPassword, newPassword) =>
      here.expect(status, `${ME}/password`, { currentPassword, newPassword }, "PUT");
    await change(403, "honey-0", "honey-5");
    await change(400, "honey-4", "");
    await change(204, "honey-4", "honey-5");
    await here.expect(200, ME);
    await elsewhere.expect(401, ME);
    await new Client(basic("cy:honey-4")).expect(401, ME);

    const command = ["identity", "change-password", "--rest", site, "--username", "cy", "--password", "honey-5"];
    execFileSync(process.env.SKEP, command, { input: "honey-6\n" });
    await here.expect(401, ME);
    await new Client(basic("cy:honey-6")).expect(200, ME);
    const filter = { actorId: "cy", entityType: "USER", operationType: "UPDATE" };
    const audited = async () => (await ada.expect(200, "/v2/audit-logs/search", { filter })).json.items;
    await until("two audit entries", async () => (await audited()).length === 2);
  });

  await t.test("a worker with an old password locks nobody out", async () => {
    for (let round = 0; round < 20; round++) await new Client(basic("bob:old"), "127.0.0.2").expect(401, ME);
    await new Client(basic("ada:honey-1"), "127.0.0.2").expect(200, ME);
  });

  await t.test("wrong passwords are counted for each client of the proxy", async () => {
    let round = 0;
    const wrong = () => new Client({ ...basic(`bob:${round++}`), "x-forwarded-for": `192.0.2.${round % 250}` }, "127.0.0.3");
    const burst = () => Promise.all(Array.from({ length: 12 }, () => wrong().send(ME)));
    await until("429", async () => (await burst()).some(({ status }) => status === 429));
    for (const password of "abc") await new Client(basic(`bob:${password}`), "127.0.0.4").expect(401, ME);
    await new Client(basic("ada:honey-1"), "127.0.0.4").expect(200, ME);
  });

  await t.test("wrong current passwords count as failed logins", async () => {
    let round = 0;
    const client = new Client(basic("cy:honey-6"), "127.0.0.5");
    const wrong = () => client.send(`${ME}/password`, { currentPassword: `${round++}`, newPassword: "x" }, "PUT");
    const burst = () => Promise.all(Array.from({ length: 12 }, wrong));
    await until("429", async () => (await burst()).some(({ status }) => status === 429));
  });
  assert.doesNotMatch(log.text, /honey|argon2/);
});
