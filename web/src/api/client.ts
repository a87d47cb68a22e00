// Asks the REST API, as any client does.

import { inTenant, selectedTenant } from "../access/tenant.ts";
import { read, write } from "../json.ts";
import { noteChange } from "../live.ts";
import { go } from "../router.ts";

/** A request that was refused, in the API's words. */
export class Problem extends Error {
  readonly status: number;
  readonly title: string;

  constructor(status: number, title: string, detail: string) {
    super(detail || title);
    this.status = status;
    this.title = title;
  }
}

/** Whether a search is refused for lack of an index, or until a rolling upgrade is complete. */
export const isUnavailable = (error: unknown) =>
  error instanceof Problem && [403, 404, 503].includes(error.status);

/** Dispatches `incomplete` for each response that lacks history after a restore. */
export const responses = new EventTarget();

/** A page of a search. */
export interface Page<T> {
  items: T[];
  page: {
    totalItems: number;
    hasMoreTotalItems: boolean;
    startCursor: string | null;
    endCursor: string | null;
  };
}

/** What a search asks for. */
export interface Search {
  filter?: Record<string, unknown>;
  sort?: { field: string; order?: "ASC" | "DESC" }[];
  page?: { limit?: number; from?: number; after?: string; before?: string };
}

interface Options {
  body?: unknown;
  signal?: AbortSignal | undefined;
  /** Whoever makes many changes notes them at the end, so that the page does not load for each. */
  isOneOfMany?: boolean;
  /** Status 401 is left to the caller, instead of opening the sign-in page. */
  staysOnPage?: boolean;
  /** It is the change that `replaceSession` waits for. */
  replacesSession?: boolean;
}

/** Sends a request to a path below `/v2`, and gives the JSON of its answer. */
export async function call<T>(method: string, path: string, options: Options = {}): Promise<T> {
  const response = await send(method, path, options);
  const text = await response.text();
  return (text ? JSON.parse(text) : undefined) as T;
}

/** Like `call`, but numbers keep all their digits; see `read`. */
export async function callExactly<T>(method: string, path: string, options: Options): Promise<T> {
  return read(await (await send(method, path, options)).text()) as T;
}

/** The latest request that replaces the session cookie. */
let replacement = { done: Promise.resolve(), isPending: false };

/** Holds back the requests that get status 401 during `change`, and repeats them afterwards. */
export function replaceSession(change: Promise<void>): Promise<void> {
  const finish = () => {
    replacement = { ...replacement, isPending: false };
  };
  replacement = { done: change.then(finish, finish), isPending: true };
  return change;
}

/** Like `call`, for answers that are no JSON. */
export async function callForText(path: string, signal?: AbortSignal): Promise<string> {
  return (await send("GET", path, { signal })).text();
}

/** Searches at a path such as `/process-instances`. */
export function search<T>(path: string, query: Search, signal?: AbortSignal): Promise<Page<T>> {
  return call("POST", `${path}/search`, { body: query, signal });
}

/** A number, or a part of it if counting on would take long. */
export interface Total {
  count: number;
  isMore: boolean;
}

/** The number of things that a filter finds. */
export async function count(
  path: string,
  filter: Record<string, unknown>,
  signal?: AbortSignal,
): Promise<Total> {
  const { page } = await search(path, { filter, page: { limit: 0 } }, signal);
  return { count: page.totalItems, isMore: page.hasMoreTotalItems };
}

/** Whether a request only asks, and changes nothing. */
function isQuestion(method: string, path: string): boolean {
  const plain = path.replace(/\?.*/, "");
  return (
    method === "GET" ||
    /\/(search|explanation|statistics\/.*|expression\/evaluation)$/.test(plain) ||
    /dryRun=true/.test(path)
  );
}

async function send(method: string, path: string, options: Options): Promise<Response> {
  // The server takes changes from a signed-in browser only with this header, which no other site
  // can send.
  const headers = new Headers({ "X-Skep-Request": "1", Accept: "*/*" });
  const isForm = options.body instanceof FormData;
  if (options.body !== undefined && !isForm) headers.set("Content-Type", "application/json");
  const request: RequestInit = { method, headers };
  if (options.signal) request.signal = options.signal;
  if (options.body !== undefined) {
    const body = inTenant(selectedTenant(), path, options.body);
    request.body = body instanceof FormData ? body : write(body);
  }
  const before = replacement;
  const response = await fetch(`/v2${path}`, request).catch((error: unknown) => {
    if (error instanceof DOMException) throw error;
    throw new Problem(0, "Not reachable", "The broker does not answer. Is it running?");
  });
  if (response.headers.has("Skep-History-Incomplete")) {
    responses.dispatchEvent(new Event("incomplete"));
  }
  if (response.ok) {
    if (!options.isOneOfMany && !isQuestion(method, path)) noteChange();
    return response;
  }
  const overlaps = before.isPending || before !== replacement;
  if (response.status === 401 && overlaps && !options.replacesSession) {
    await replacement.done;
    return send(method, path, options);
  }
  if (
    response.status === 401 &&
    !options.staysOnPage &&
    !location.pathname.startsWith("/sign-in")
  ) {
    const then = location.pathname + location.search;
    go(`/sign-in?then=${encodeURIComponent(then)}`, { replace: true });
  }
  const problem = await response.json().catch(() => ({}));
  throw new Problem(
    response.status,
    String(problem.title ?? response.statusText),
    String(problem.detail ?? ""),
  );
}
