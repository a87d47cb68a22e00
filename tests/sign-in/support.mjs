// A broker behind nginx, and a client that keeps cookies as a browser does.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

export const repository = fileURLToPath(new URL("../../", import.meta.url));
export const site = `http://127.0.0.1:${process.env.PROXY_PORT}`;
const upstream = `http://127.0.0.1:${process.env.SERVER_PORT}`;
const manual = fs.readFileSync(`${repository}docs/guides/sign-in.md`, "utf8");

/** The first block of code below a heading of the manual. */
export const recipe = (heading) => manual.split(`# ${heading}\n`)[1].match(/```\w[^\n]*\n(.*?)```/s)[1];

export async function until(what, holds) {
  for (const end = Date.now() + 120_000; !(await holds()); await pause(20)) {
    assert.ok(Date.now() < end, `waiting for ${what}`);
  }
}

function start(t, program, args, variables) {
  const env = { ...process.env, ...variables };
  const child = spawn(program, args, { env, stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  t.after(() => (child.kill("SIGKILL"), ended));
  return child;
}

/** Starts a new broker behind nginx, by default with nginx's defaults. Returns its log. */
export async function cluster(t, yaml, variables, location = `location / { proxy_pass ${upstream}; }`) {
  const directory = fs.mkdtempSync(`${process.cwd()}/node-`);
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  fs.writeFileSync(`${directory}/skep.yaml`, yaml);
  fs.writeFileSync(
    `${directory}/nginx.conf`,
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
     http { access_log off; ${temporary.map((name) => `${name}_temp_path ${name};`).join(" ")}
       server { listen ${new URL(site).host}; ${location.replace("http://127.0.0.1:8080", upstream)} } }`,
  );
  const nginx = start(t, `${repository}.tools/bin/nginx`, ["-e", "stderr", "-p", directory, "-c", "nginx.conf"]);
  const broker = start(t, process.env.SKEP, ["broker", "--config", `${directory}/skep.yaml`], {
    ZEEBE_BROKER_DATA_DIRECTORY: `${directory}/data`,
    ...variables,
  });
  const log = { text: "", has: (pattern) => until(pattern, () => pattern.test(log.text)) };
  broker.stdout.on("data", (chunk) => ((log.text += chunk), process.stderr.write(chunk)));
  await until("the broker", () => {
    assert.deepEqual([broker.exitCode, nginx.exitCode], [null, null]);
    return log.text.includes("the broker is running") && new Client().send("/v2/license").catch(() => false);
  });
  return log;
}

export class Client {
  jars = {};

  constructor(headers = {}, localAddress = undefined) {
    Object.assign(this, { headers, localAddress });
  }

  async send(address, body, method = body ? "POST" : "GET") {
    const url = new URL(address, site);
    const jar = (this.jars[url.origin] ??= new Map());
    const isForm = body instanceof URLSearchParams;
    const headers = {
      ...this.headers,
      cookie: [...jar].map((pair) => pair.join("=")).join("; "),
      "content-type": isForm ? "application/x-www-form-urlencoded" : "application/json",
    };
    const request = http.request(url, { method, headers, agent: false, localAddress: this.localAddress });
    const [response] = await once(request.end(isForm ? `${body}` : JSON.stringify(body)), "response");
    for (const line of response.headers["set-cookie"] ?? []) {
      const [, name, value] = line.match(/^([^=]+)=([^;]*)/);
      value ? jar.set(name, value) : jar.delete(name);
    }
    const text = Buffer.concat(await response.toArray()).toString();
    const json = response.headers["content-type"]?.includes("json") ? JSON.parse(text) : undefined;
    return { status: response.statusCode, headers: response.headers, url, text, json };
  }

  async expect(status, ...request) {
    const answer = await this.send(...request);
    assert.equal(answer.status, status, `${request[0]}: ${answer.text}`);
    return answer;
  }

  /** Follows redirects; returns the last path. */
  async visit(address) {
    const { status, headers, url, text } = await this.send(address);
    if (headers.location) return this.visit(new URL(headers.location, url));
    assert.equal(status, 200, `${url}: ${text}`);
    return url.pathname + url.search;
  }
}

export const browser = () => new Client({ origin: site, "sec-fetch-site": "same-origin", "x-skep-request": "1" });
export const basic = (credentials) => ({ authorization: `Basic ${btoa(credentials)}` });
export const ME = "/v2/authentication/me";
