// Moments as people type them.

const units: Record<string, number> = {
  ms: 1,
  s: 1000,
  min: 60_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** Keeps the result within the range of `Date`. */
const SPAN_MAX = 1e15;

/** The milliseconds of a duration such as `90min`. */
export function parseDuration(text: string): number | undefined {
  const [, count, unit = ""] = text.match(/^(\d{1,11})\s*(ms|s|min|m|h|d|w)$/) ?? [];
  return count ? Number(count) * (units[unit] ?? 0) : undefined;
}

/** The inverse of `parseDuration`, in the largest unit that loses nothing. */
export function formatDuration(ms: number): string {
  const unit = ["d", "h", "min", "s"].find((one) => ms % (units[one] ?? 1) === 0) ?? "ms";
  return `${ms / (units[unit] ?? 1)}${unit}`;
}

/** Like `moment`, but `2h` is from now on. */
export function futureMoment(text: string, now: Date): Date | undefined {
  const date = moment(text, now);
  const span = parseDuration(text);
  return date && span ? new Date(now.getTime() + span) : date;
}

/** The moment that `2h` (ago), `2026-12-24` or `2026-12-24T18:00` means, in the reader's zone. */
export function moment(text: string, now: Date): Date | undefined {
  const age = parseDuration(text);
  if (age !== undefined) return age <= SPAN_MAX ? new Date(now.getTime() - age) : undefined;
  const date = text.match(
    /^(\d{4}-\d{2}-\d{2})(?:[T ](\d{2}:\d{2}(?::\d{2}(?:\.\d+)?)?)(Z|[+-]\d{2}:\d{2})?)?$/,
  );
  if (!date) return undefined;
  const found = new Date(`${date[1]}T${date[2] ?? "00:00"}${date[3] ?? ""}`);
  return Number.isNaN(found.getTime()) ? undefined : found;
}

/** A date with the reader's zone: an address means the same moment to a colleague elsewhere. */
export function withZone(text: string): string {
  const given = text.trim();
  const date = moment(given, new Date());
  if (!date || !/^\d{4}-/.test(given) || /T.*(Z|[+-]\d{2}:\d{2})$/.test(given)) return text;
  const minutes = -date.getTimezoneOffset();
  const two = (part: number) => String(Math.floor(part)).padStart(2, "0");
  const zone = `${two(Math.abs(minutes) / 60)}:${two(Math.abs(minutes) % 60)}`;
  const [day, time = "00:00"] = given.split(/[T ]/);
  return `${day}T${time}${minutes < 0 ? "-" : "+"}${zone}`;
}
