// The steps of a change in plain words, and its progress.

import { bytes } from "../../ui/bytes.ts";
import type { Change, Step } from "./state.ts";

/** How many steps a long list shows before the current one, and in all. */
const EXCERPT = { before: 2, length: 8 };

export function describeStep(step: Step): string {
  const { partitionId: id, partitionCount: count } = step;
  const brokers = `${step.brokers.length === 1 ? "broker" : "brokers"} ${step.brokers.join(", ")}`;
  switch (step.operation) {
    case "BROKER_ADD":
      return `Add ${brokers}`;
    case "BROKER_REMOVE":
      return `Remove ${brokers}`;
    case "BROKER_FORCE_REMOVE":
      return `Remove ${brokers} by force`;
    case "PARTITION_JOIN": {
      const size = step.bytes == null ? "" : ` (${bytes(step.bytes)})`;
      return `Copy partition ${id} to ${brokers}${size}`;
    }
    case "PARTITION_LEAVE":
      return `Remove partition ${id} from ${brokers}`;
    case "PARTITION_RECONFIGURE_PRIORITY":
      return `Give ${brokers} leader priority ${step.priority} for partition ${id}`;
    case "PARTITION_FORCE_RECONFIGURE":
      return `Force partition ${id} to continue on ${brokers}`;
    case "PARTITION_BOOTSTRAP":
      return `Create partition ${id} on ${brokers}`;
    case "START_PARTITION_SCALE_UP":
      return "Start copying definitions and identity to the new partitions";
    case "AWAIT_REDISTRIBUTION":
      return "Wait until the new partitions have all definitions";
    case "UPDATE_ROUTING_STATE":
      return `Create new instances on all ${count} partitions`;
    default:
      return step.operation;
  }
}

export interface ListedStep {
  /** From 1. */
  number: number;
  text: string;
  status: "done" | "running" | "pending" | "cancelled";
}

/** All steps, or those around the current one. */
export function listSteps(change: Change, isComplete: boolean): ListedStep[] {
  const current = change.completedSteps;
  const later = change.isCancelled ? "cancelled" : "pending";
  const all = change.steps.map(
    (step, index): ListedStep => ({
      number: index + 1,
      text: describeStep(step),
      status: index < current ? "done" : index === current ? "running" : later,
    }),
  );
  if (isComplete) return all;
  const first = Math.max(0, Math.min(current - EXCERPT.before, all.length - EXCERPT.length));
  return all.slice(first, first + EXCERPT.length);
}

export interface Transfer {
  text: string;
  /** From 0 to 1, if both numbers are known. */
  share: number | undefined;
}

/** How far the moving replica is; undefined if none moves, or nothing is known. */
export function transfer(change: Change): Transfer | undefined {
  const step = change.steps[change.completedSteps];
  const received = change.receivedBytes;
  if (step?.operation !== "PARTITION_JOIN" || received == null) return undefined;
  // The size is that at the time of the plan; the partition may have grown since.
  if (!step.bytes || received > step.bytes) {
    return { text: `${bytes(received)} received`, share: undefined };
  }
  const text = `${bytes(received)} of ${bytes(step.bytes)} received`;
  return { text, share: received / step.bytes };
}
