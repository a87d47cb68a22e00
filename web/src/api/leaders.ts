// The partitions without a leader. Searches still answer for them, with what was last replicated.

import { call } from "./client.ts";

interface Topology {
  partitionsCount: number;
  brokers: { partitions: { partitionId: number; role: string }[] }[];
}

export async function leaderlessPartitions(signal: AbortSignal): Promise<number[]> {
  const topology = await call<Topology>("GET", "/topology", { signal, staysOnPage: true });
  const leaders = topology.brokers
    .flatMap(({ partitions }) => partitions)
    .filter(({ role }) => role === "leader");
  const all = Array.from({ length: topology.partitionsCount }, (_, index) => index + 1);
  return all.filter((id) => !leaders.some(({ partitionId }) => partitionId === id));
}
