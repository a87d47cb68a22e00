// References to documents in variables.

import { member } from "./values.ts";

export interface DocumentReference {
  documentId: string;
  storeId?: string;
  contentHash?: string;
  metadata?: { fileName?: string };
}

/** The address at which a document is downloaded. */
export function documentAddress({ documentId, storeId, contentHash }: DocumentReference): string {
  const query = new URLSearchParams({
    ...(storeId && { storeId }),
    ...(contentHash && { contentHash }),
  });
  return `${location.origin}/v2/documents/${encodeURIComponent(documentId)}?${query}`;
}

/** All references in a value, at any depth. */
export function documentsIn(value: unknown): DocumentReference[] {
  if (typeof value !== "object" || value === null) return [];
  const isReference =
    member(value, "camunda.document.type") === "camunda" &&
    typeof member(value, "documentId") === "string";
  return isReference ? [value as DocumentReference] : Object.values(value).flatMap(documentsIn);
}
