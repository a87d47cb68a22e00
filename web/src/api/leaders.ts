// The partitions without a leader. Searches still answer for them, with what was last replicated.

import { call } from "./client.ts";

interface Topology {
  partitionsCount: number;
  replicationFactor: number;
  brokers: { partitions: { partitionId: number; role: string }[] }[];
}

export const topology = (signal: AbortSignal) =>
  call<Topology>("GET", "/topology", { signal, staysOnPage: true });

export const leaderlessPartitions = async (signal: AbortSignal) =>
  leaderlessIn(await topology(signal));

export function leaderlessIn(topology: Topology): number[] {
  const leaders = topology.brokers
    .flatMap(({ partitions }) => partitions)
    .filter(({ role }) => role === "leader");
  const all = Array.from({ length: topology.partitionsCount }, (_, index) => index + 1);
  return all.filter((id) => !leaders.some(({ partitionId }) => partitionId === id));
}
