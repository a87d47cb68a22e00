// The page says how new its data is, and that nobody tells it any more.

import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { withPage } from "./page.ts";

test("the page says when its data is old, or nobody answers", async () => {
  let stream: ServerResponse | undefined;
  const server = createServer((_, answer) => {
    stream = answer;
    answer.writeHead(200, { "Content-Type": "text/event-stream" });
    answer.write('event: behind\ndata: {"behindMs": 65000}\n\n');
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  try {
    await withPage("/instances", async (page) => {
      const status = page.getByRole("status");
      await status.getByText("Live").waitFor();
      // The page asks the broker for changes, and this server answers.
      await page.route("**/v2/changes", (route) =>
        route.continue({ url: `http://127.0.0.1:${port}/v2/changes` }),
      );
      await page.reload();
      await status.getByText("Data is 1 min 5 s old").waitFor();
      stream?.write('event: change\ndata: {"behindMs": 0}\n\n');
      await status.getByText("Live").waitFor();
      server.close();
      server.closeAllConnections();
      await status.getByText("Not connected").waitFor();
    });
  } finally {
    server.close();
    server.closeAllConnections();
  }
});

test("a partition without a leader is announced, and its follower is healthy", async () => {
  await withPage("/", async (page) => {
    const partitions = [
      { partitionId: 1, role: "follower", health: "healthy", takesCommands: false },
    ];
    const brokers = [{ nodeId: 0, isConnected: true, partitions }];
    await page.route("**/v2/topology", (route) =>
      route.fulfill({ json: { partitionsCount: 2, brokers } }),
    );
    await page.route("**/v2/brokers", (route) => route.fulfill({ json: { items: brokers } }));
    await page.getByRole("status").getByText("No leader").waitFor();
    await page.getByText("No leader for partitions 1, 2.").getByRole("link").click();
    await page.getByRole("cell", { name: "Healthy" }).waitFor();
  });
});
