// Brokers against partitions: the replicas, and those that the running change adds or removes.

import type { Broker } from "./health.ts";
import {
  type ClusterState,
  isStarting,
  type LayoutPartition,
  plannedBrokers,
  plannedSteps,
  type Step,
} from "./state.ts";

export interface Column {
  nodeId: number;
  zone: string | null;
  plan: "add" | "remove" | undefined;
  isDown: boolean;
}

export interface Cell {
  role: "leader" | "voter" | "learner" | "planned";
  isLeaving: boolean;
  /** Its broker is not reachable, or it is not running or not healthy. */
  isDown: boolean;
}

export interface Row {
  partitionId: number;
  /** What it receives. */
  takes: "messages" | "instances" | "inactive" | "planned";
  /** One for each column. */
  cells: (Cell | undefined)[];
}

export interface Grid {
  columns: Column[];
  /** Runs of columns; empty if no broker names a zone. */
  zones: { name: string | null; span: number }[];
  rows: Row[];
}

export function toGrid(state: ClusterState, brokers: Broker[]): Grid {
  const reports = new Map(brokers.map((broker) => [broker.nodeId, broker]));
  const columns = toColumns(state, reports);
  const present = new Map(state.partitions.map((one) => [one.partitionId, one]));
  const rows = [...expectedVoters(state)].map(([partitionId, expected]): Row => {
    const partition = present.get(partitionId);
    return {
      partitionId,
      takes: takes(partition),
      cells: columns.map(({ nodeId }): Cell | undefined => {
        const isExpected = expected.includes(nodeId);
        const cell = partition && presentCell(partition, nodeId, reports.get(nodeId));
        if (cell) return { ...cell, isLeaving: cell.role !== "learner" && !isExpected };
        return isExpected ? { role: "planned", isLeaving: false, isDown: false } : undefined;
      }),
    };
  });
  return { columns, zones: toZones(columns), rows };
}

function takes(partition: LayoutPartition | undefined): Row["takes"] {
  if (!partition) return "planned";
  if (!partition.isActive) return "inactive";
  return partition.takesMessages ? "messages" : "instances";
}

function toColumns(state: ClusterState, reports: Map<number, Broker>): Column[] {
  const joining = plannedBrokers(state.pendingChange, "add");
  const leaving = plannedBrokers(state.pendingChange, "remove");
  const members = state.brokers.filter((one) => one.isMember).map((one) => one.nodeId);
  const columns = [...new Set([...members, ...joining])].map(
    (nodeId): Column => ({
      nodeId,
      zone: state.brokers.find((one) => one.nodeId === nodeId)?.zone ?? null,
      plan: leaving.includes(nodeId) ? "remove" : members.includes(nodeId) ? undefined : "add",
      isDown: !reports.get(nodeId)?.isConnected,
    }),
  );
  return columns.sort(
    (a, b) =>
      Number(a.zone == null) - Number(b.zone == null) ||
      (a.zone ?? "").localeCompare(b.zone ?? "") ||
      a.nodeId - b.nodeId,
  );
}

function toZones(columns: Column[]): Grid["zones"] {
  if (columns.every(({ zone }) => zone == null)) return [];
  return [...new Set(columns.map(({ zone }) => zone))].map((name) => ({
    name,
    span: columns.filter(({ zone }) => zone === name).length,
  }));
}

/** The voters of each partition when the running change has ended. */
function expectedVoters(state: ClusterState): Map<number, number[]> {
  const voters = new Map(state.partitions.map((one) => [one.partitionId, one.voters]));
  for (const step of plannedSteps(state.pendingChange)) {
    const id = step.partitionId;
    if (id != null) voters.set(id, votersAfter(step, voters.get(id) ?? []));
  }
  return voters;
}

function votersAfter({ operation, brokers }: Step, voters: number[]): number[] {
  switch (operation) {
    case "PARTITION_JOIN":
      return [...voters, ...brokers];
    case "PARTITION_LEAVE":
      return voters.filter((voter) => !brokers.includes(voter));
    case "PARTITION_BOOTSTRAP":
    case "PARTITION_FORCE_RECONFIGURE":
      return brokers;
    default:
      return voters;
  }
}

function presentCell(
  partition: LayoutPartition,
  nodeId: number,
  report: Broker | undefined,
): Omit<Cell, "isLeaving"> | undefined {
  const isLearner = partition.learner === nodeId;
  if (!isLearner && !partition.voters.includes(nodeId)) return undefined;
  if (!report?.isConnected) return { role: isLearner ? "learner" : "voter", isDown: true };
  const replica = report.partitions.find((one) => one.partitionId === partition.partitionId);
  return {
    role: isLearner ? "learner" : replica?.role === "leader" ? "leader" : "voter",
    isDown: isStarting(partition, nodeId)
      ? replica?.health === "dead"
      : replica?.health !== "healthy",
  };
}

const ROLES = {
  leader: { symbol: "L", word: "Leader" },
  voter: { symbol: "F", word: "Follower" },
  learner: { symbol: "↓", word: "Learner" },
  planned: { symbol: "+", word: "To be added" },
};

/** A cell in words, and in at most three characters. Neither depends on colour. */
export function describeCell({ role, isLeaving, isDown }: Cell): { symbol: string; text: string } {
  const { symbol, word } = ROLES[role];
  return {
    symbol: `${symbol}${isDown ? "!" : ""}${isLeaving ? "−" : ""}`,
    text: `${word}${isDown ? ", down" : ""}${isLeaving ? ", to be removed" : ""}`,
  };
}

/** Each kind of cell that occurs, in a fixed order. */
export function legend(grid: Grid): Cell[] {
  const rank = ({ role, isLeaving, isDown }: Cell) =>
    Number(isDown) * 8 + Number(isLeaving) * 4 + Object.keys(ROLES).indexOf(role);
  const cells = grid.rows.flatMap((row) => row.cells).filter((cell) => cell !== undefined);
  const kinds = new Map(cells.map((cell) => [rank(cell), cell]));
  return [...kinds.values()].sort((a, b) => rank(a) - rank(b));
}

/** Whether the running change concerns a row. */
export function isChanging({ takes, cells }: Row): boolean {
  const changes = (cell: Cell | undefined) =>
    cell && (cell.isLeaving || cell.role === "learner" || cell.role === "planned");
  return takes === "inactive" || cells.some(changes);
}
