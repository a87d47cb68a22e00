// Uploads the files that were chosen in a form.

import { selectedTenant } from "../access/tenant.ts";
import { call } from "../api/client.ts";
import type { DocumentReference } from "./documents.ts";
import { mapStrings, type Variables } from "./values.ts";

/** A second attempt to submit a form does not store its files again. */
const uploaded = new WeakMap<File, DocumentReference>();

/** Replaces the value of each file picker, a key of `files`, by a list of document references. */
export async function withDocuments(
  variables: Variables,
  files: ReadonlyMap<string, File[]> = new Map(),
): Promise<Variables> {
  const text = JSON.stringify(variables);
  for (const [key, chosen] of files) {
    if (!text.includes(JSON.stringify(key))) continue;
    for (const file of chosen) {
      if (!uploaded.has(file)) uploaded.set(file, await upload(file));
    }
  }
  return mapStrings(
    variables,
    (key) => files.get(key)?.map((file) => uploaded.get(file)) ?? key,
  ) as Variables;
}

async function upload(file: File): Promise<DocumentReference> {
  const body = new FormData();
  // Browsers percent-encode quotes in the file name of a part.
  body.append("metadata", JSON.stringify({ fileName: file.name }));
  body.append("file", file);
  const tenantId = selectedTenant();
  const query = tenantId ? `?${new URLSearchParams({ tenantId })}` : "";
  try {
    return await call("POST", `/documents${query}`, { body, isOneOfMany: true });
  } catch (cause) {
    throw new Error(
      `${file.name} could not be uploaded, so the form was not submitted. ${(cause as Error).message}`,
      { cause },
    );
  }
}
