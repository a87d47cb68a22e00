// Strict parsers for typed numbers, dates and times.

/** The decimal separator of the browser's language. */
export const DECIMAL = (0.5).toLocaleString().includes(",") ? "," : ".";

const NUMBERS = {
  ".": /^([+-]?)(\d*|[1-9]\d{0,2}(?:[,\s'’]\d{3})+)(?:\.(\d*))?(e[+-]?\d\d?)?$/i,
  ",": /^([+-]?)(\d*|[1-9]\d{0,2}(?:[.\s'’]\d{3})+)(?:,(\d*))?(e[+-]?\d\d?)?$/i,
};

/** The JSON of a typed number, unless it is invalid or ambiguous. `decimal` is the locale's. */
export function parseNumber(text: string, decimal: "." | ","): string | undefined {
  const [local, foreign] = [NUMBERS[decimal], NUMBERS[decimal === "." ? "," : "."]].map(
    (format) => {
      const [, sign, whole = "", fraction, exponent = ""] = format.exec(text.trim()) ?? [];
      if (!whole && !fraction) return undefined;
      const digits = whole.replace(/\D/g, "").replace(/^0+/, "") || "0";
      return `${sign === "-" ? "-" : ""}${digits}${fraction ? `.${fraction}` : ""}${exponent}`;
    },
  );
  const isAmbiguous = local && foreign && local !== foreign && !text.includes(decimal);
  const json = local ?? foreign;
  return isAmbiguous || !Number.isFinite(Number(json)) ? undefined : json;
}

/** An ISO date, or a date in a format of flatpickr such as `d/m/Y`, if that day exists. */
export function parseDate(text: string, format: string): Date | undefined {
  const typed = text.trim();
  const pattern = /^\d{4}-/.test(typed) ? "Y-m-d" : format;
  // Other separators suggest another order: 1.2.2030 is not January 2.
  const shape = (date: string) => date.replace(/\d+|[Ymndj]/g, "0").replace(/\s|\.$|\p{Cf}/gu, "");
  if (shape(typed) !== shape(pattern)) return undefined;
  const order = pattern.replace(/[^Ymndj]/g, "");
  const part = (token: RegExp) => Number(typed.match(/\d+/g)?.[order.search(token)]);
  const [year, month, day] = [part(/Y/), part(/[mn]/) - 1, part(/[dj]/)];
  const date = new Date(year, month, day);
  const exists = date.getFullYear() === year && date.getMonth() === month && date.getDate() === day;
  return exists && year >= 1000 && year <= 9999 ? date : undefined;
}

/** The minutes since midnight of `15:30` or `3:30 PM`. On a 12-hour clock, `3:30` is ambiguous. */
export function parseTime(text: string, is24Hour: boolean): number | undefined {
  const [, hours, minutes, half] =
    /^(\d\d?)(?:[:.]([0-5]\d)(?::00)?)?\s*(am|pm)?$/.exec(text.trim().toLowerCase()) ?? [];
  const [hour, minute] = [Number(hours), Number(minutes ?? 0)];
  if (half) {
    if (hour < 1 || hour > 12) return undefined;
    return ((hour % 12) + (half === "pm" ? 12 : 0)) * 60 + minute;
  }
  return minutes && hour < 24 && (is24Hour || hours?.length === 2) ? hour * 60 + minute : undefined;
}
