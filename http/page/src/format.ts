import type { Named } from "./api/types";

export function bytes(amount: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; amount >= 1024 && unit + 1 < units.length; ++unit) amount /= 1024;
  return `${Number(amount.toFixed(amount < 10 && unit > 0 ? 1 : 0))}\u00a0${units[unit]}`;
}

/** Formats millionths of a CPU as a number of CPUs. */
export function cpus(amount: number): string {
  return String(Number((amount / 1e6).toFixed(amount < 1e4 ? 3 : amount < 1e7 ? 2 : 0)));
}

export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Pass Math.ceil for an upper bound. */
export function duration(ms: number, round = Math.round): string {
  const seconds = Math.max(0, round(ms / 1000));
  if (seconds < 90) return `${seconds}\u00a0s`;
  if (seconds < 2 * 3_600) return `${round(seconds / 60)}\u00a0min`;
  return seconds < 2 * 86_400 ? `${round(seconds / 3_600)}\u00a0h` : `${round(seconds / 86_400)}\u00a0days`;
}

/** The API uses the year 1 or 1970 for a time that is not set. */
export function isSet(time: string | undefined): time is string {
  return Date.parse(time ?? "") > 0;
}

export function ago(time: string | undefined): string {
  return isSet(time) ? `${duration(Date.now() - Date.parse(time))} ago` : "Never";
}

/** Formats a time as "2027-03-02 14:05:09" in the browser's time zone. */
export function dateTime(time: string | number): string {
  const moment = new Date(time);
  return new Date(moment.getTime() - moment.getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace("T", " ");
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function nameOf(object: Named): string {
  return object.project === "default" ? object.name : `${object.project}/${object.name}`;
}

/** Parses "PROJECT/NAME". */
export function parseName(text: string): Named {
  const [project = "", ...name] = text.split("/");
  return { project, name: name.join("/") };
}

export function subjectOf(instances: Named[]): string {
  return instances.length === 1 && instances[0] ? nameOf(instances[0]) : plural(instances.length, "instance");
}

export function listOf(names: string[], shownMax = 20): string {
  return names.slice(0, shownMax).join(", ") + (names.length > shownMax ? ` and ${names.length - shownMax} more` : "");
}

export function sum<T>(items: T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
