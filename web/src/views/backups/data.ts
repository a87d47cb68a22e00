// Backups and the recovery status, as the REST API reports them.

import { isReadOnly, may } from "../../access/rights.ts";
import { call, Problem } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";

export interface Part {
  partitionId: number;
  state: string;
  failureReason: string | null;
  createdAt: string | null;
  lastUpdatedAt: string | null;
  brokerId: number | null;
}

export interface Backup {
  backupId: string;
  state: string;
  failureReason: string | null;
  lastVerifiedAt: string | null;
  sound: boolean | null;
  indexDamaged: boolean | null;
  storedBytes: number | null;
  newBytes: number | null;
  details: Part[];
}

export interface Recovery {
  continuous: boolean;
  restorable: boolean;
  timeline: number | null;
  restorePointMs: number | null;
  baseBackupId: string | null;
  millisecondsBehind: number | null;
  needsBackup: boolean;
  problem: string | null;
}

/** Milliseconds between checks on Home and Cluster. Each costs requests to the backup store. */
const EVERY = 30_000;

/** All backups, base backups too, the newest first. */
export async function listBackups(signal: AbortSignal): Promise<Backup[]> {
  type Listed = { backupId: string; backup: Omit<Backup, "backupId"> };
  const all = await call<Listed[]>("GET", "/backups/all", { signal });
  return all.map(({ backupId, backup }) => ({ ...backup, backupId }));
}

export function recoveryStatus(signal: AbortSignal): Promise<Recovery> {
  return call("GET", "/backups/recovery", { signal });
}

/** Sends a command that may need the credentials of an operator. `refused` begins that error. */
export async function asOperator(path: string, body: object, refused: string): Promise<void> {
  try {
    await call("POST", path, { body, staysOnPage: true });
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 401) throw error;
    throw new Error(`${refused} Operator credentials (those of the management API) are required.`);
  }
}

export const repairCommand = (id: string) => `skep backup verify ${id} --repair`;

const IF_UNREPAIRABLE =
  "If the repair finds no copy, take a new backup and delete the damaged one.";

/** The status's problem, and damage to other backups. */
export function backupProblems(
  status: Pick<Recovery, "problem" | "restorable" | "needsBackup"> | undefined,
  backups: Pick<Backup, "backupId" | "sound" | "indexDamaged">[],
): string[] {
  const problem = status?.problem;
  const found = problem ? [`${problem.replace(/\.$/, "")}.`] : [];
  // If no new backup would help, the cause is the store itself.
  if (problem && !status.restorable && !status.needsBackup) {
    found.push("Run 'skep backup check-store' with a broker's configuration to find the cause.");
  }
  const [first, ...others] = backups
    .filter((backup) => backup.sound === false || backup.indexDamaged)
    .filter((backup) => !problem?.includes(repairCommand(backup.backupId)));
  if (!first) return problem?.includes("--repair") ? [...found, IF_UNREPAIRABLE] : found;
  const part = first.sound === false ? "Backup" : "The search index in backup";
  const verb = others.length > 0 ? `and ${others.length} more are` : "is";
  const id = first.backupId;
  return [...found, `${part} ${id} ${verb} damaged. Run '${repairCommand(id)}'.`, IF_UNREPAIRABLE];
}

/** The current backup problems; undefined until they are known. */
export function useBackupProblems(): string[] | undefined {
  // A standby takes no backups; its banner has its problems.
  const isPermitted = may("BACKUP", "READ", "*") && !isReadOnly();
  const { data, error } = useLoaded(
    async (signal) => {
      if (!isPermitted) return [];
      const status = await recoveryStatus(signal);
      // The list would only time out if the store is down.
      return backupProblems(
        status,
        status.problem && !status.restorable ? [] : await listBackups(signal),
      );
    },
    [isPermitted],
    { live: false, every: EVERY },
  );
  if (!error) return data;
  const isDisabled = error instanceof Problem && [403, 404].includes(error.status);
  return isDisabled ? [] : [`The backup status is unknown. ${error.message}`];
}
