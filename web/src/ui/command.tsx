// A command of `skep` that acts on this cluster, ready to be copied.

import { onThisCluster } from "../command.ts";
import { Copy } from "./parts.tsx";

export function Command({ text }: { text: string }) {
  const command = onThisCluster(text);
  return (
    <p class="command">
      <code>{command}</code>
      <Copy text={command} />
    </p>
  );
}
