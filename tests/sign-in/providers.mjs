// The manual's recipes against an independent OpenID provider, behind nginx with its defaults.
import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import test from "node:test";
import { Client, ME, basic, browser, cluster, recipe, repository, site } from "./support.mjs";

const { default: Provider } = await import(`${repository}.tools/oidc/node_modules/oidc-provider/lib/index.js`);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const RESOURCE = "urn:skep";
const groups = (count) => Array.from({ length: count }, () => randomUUID());

// The claims of access tokens. Keycloak's cookie fits only if compressed, and Entra's not even then.
const SHAPES = {
  Keycloak: {
    audience: "skep",
    user: (name, roles) => ({ preferred_username: name, realm_access: { roles }, groups: groups(35) }),
    client: { client_id: "worker", preferred_username: "service-account-worker" },
  },
  "Entra ID": {
    audience: "skep",
    refreshes: true,
    user: (name, roles) => ({ preferred_username: name, azp: "skep", roles, groups: groups(200) }),
    client: { azp: "worker", roles: ["skep-user"] },
  },
  Auth0: {
    audience: "https://skep.example.com/api",
    refreshes: true,
    user: (name, permissions) => ({ sub: `auth0|${name}`, permissions }),
    client: { sub: "worker@clients" },
  },
};

/** Starts a provider. What it does follows the fields of the result. */
async function provider(t, product) {
  const state = { ...SHAPES[product], account: "ada", seconds: 600, logins: 0, logouts: 0 };
  const server = http.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  state.issuer = `http://127.0.0.1:${server.address().port}${product === "Auth0" ? "/" : ""}`;
  const jwt = (_, { accountId }, { payload }) => {
    delete payload.client_id;
    Object.assign(payload, accountId ? state.user(accountId, accountId === "ada" ? ["skep-admin"] : []) : state.client);
  };
  const oidc = new Provider(state.issuer, {
    clients: [
      { client_id: "skep", grant_types: ["authorization_code", "refresh_token"], redirect_uris: [`${site}/sso-callback`] },
      { client_id: "worker", grant_types: ["client_credentials"], redirect_uris: [], response_types: [] },
    ].map((client) => ({ ...client, client_secret: "honey", post_logout_redirect_uris: [`${site}/post-logout`] })),
    jwks: { keys: [key] },
    cookies: { keys: [randomUUID()] },
    extraParams: ["audience"],
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
    issueRefreshToken: () => Boolean(state.refreshes),
    rotateRefreshToken: true,
    formats: { customizers: { jwt } },
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        defaultResource: (ctx, client) =>
          product !== "Auth0" || client.clientId === "worker" || ctx.oidc.params.audience ? RESOURCE : undefined,
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "", audience: state.audience, accessTokenTTL: state.seconds, accessTokenFormat: "jwt" }),
      },
    },
  });
  oidc.on("end_session.success", () => state.logouts++);
  const answer = oidc.callback();
  server.on("request", async (request, response) => {
    if (state.hasNewSecret) Object.assign(request.headers, basic("skep:expired"));
    if (!request.url.startsWith("/interaction/")) return answer(request, response);
    state.logins++;
    const accountId = state.account;
    const grant = new oidc.Grant({ accountId, clientId: "skep" });
    grant.addOIDCScope("openid profile offline_access");
    const result = accountId
      ? { login: { accountId }, consent: { grantId: await grant.save() } }
      : { error: "access_denied", error_description: "not assigned" };
    await oidc.interactionFinished(request, response, result);
  });
  return state;
}

for (const product of Object.keys(SHAPES)) {
  test(product, async (t) => {
    const idp = await provider(t, product);
    const log = await cluster(t, recipe(product), {
      APP_ID: "skep",
      WORKER_APP_ID: "worker",
      CLIENT_SECRET: "honey",
      CAMUNDA_SECURITY_AUTHENTICATION_OIDC_ISSUERURI: idp.issuer,
      CAMUNDA_SECURITY_AUTHENTICATION_OIDC_REDIRECTURI: `${site}/sso-callback`,
    });
    const signIn = async (change, page = "/incidents") => {
      Object.assign(idp, change);
      const person = browser();
      assert.equal(await person.visit("/sign-in/start?then=/incidents"), page);
      return person;
    };
    const role = { roleId: "clerk", name: "Clerk" };

    const ada = await signIn({});
    const me = (await ada.expect(200, ME)).json;
    assert.deepEqual([me.username, me.roles], [product === "Auth0" ? "auth0|ada" : "ada", ["admin"]]);
    await ada.expect(201, "/v2/roles", role);
    await ada.expect(204, `/v2/roles/clerk/users/${encodeURIComponent(me.username)}`, undefined, "PUT");
    // Auth0's recipe keeps the provider's session.
    const { json: logout } = await ada.expect(product === "Auth0" ? 204 : 200, "/sign-out", {});
    await ada.expect(401, ME);
    if (logout) {
      const [, action, xsrf] = (await ada.expect(200, logout.url)).text.match(/action="(.*?)".*?value="(.*?)"/s);
      const confirmed = await ada.expect(303, action, new URLSearchParams({ xsrf, logout: "yes" }));
      assert.equal(await ada.visit(confirmed.headers.location), "/sign-in");
      assert.equal(idp.logouts, 1);
    }
    assert.equal(await ada.visit("/sign-in/start"), "/");
    assert.equal(idp.logins, 2);

    const form = new URLSearchParams({ grant_type: "client_credentials" });
    const token = await new Client(basic("worker:honey")).expect(200, new URL("/token", idp.issuer), form);
    const worker = new Client({ authorization: `Bearer ${token.json.access_token}` });
    await worker.expect(200, "/v2/messages/publication", { name: "paid", correlationKey: "1" });
    await worker.expect(403, "/v2/roles", role);

    if (idp.refreshes) {
      // Such a token is renewed at once, and the provider accepts each refresh token once.
      const person = await signIn({ seconds: 5 });
      assert.ok((await person.expect(200, ME)).headers["set-cookie"]);
      idp.seconds = 600;
      assert.ok((await person.expect(200, ME)).headers["set-cookie"]);
      assert.ok(!(await person.expect(200, ME)).headers["set-cookie"]);
    }

    if (product === "Entra ID") {
      await signIn({ account: "bob" }, "/sign-in?failed=token");
      await log.has(/required claims.*roles=skep-admin/);
    } else {
      await (await signIn({ account: "bob" })).expect(403, "/v2/roles", role);
    }
    await signIn({ account: undefined }, "/sign-in?failed=refused");
    await log.has(/access_denied \(not assigned\)/);
    await signIn({ account: "ada", audience: "account" }, "/sign-in?failed=token");
    await log.has(/its aud is "account"/);
    await signIn({ hasNewSecret: true }, "/sign-in?failed=refused");
    await log.has(/invalid_client \(client authentication failed\)/);
    assert.doesNotMatch(log.text, /honey|eyJ|too large/);
  });
}
