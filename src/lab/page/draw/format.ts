/** Formats numbers, times and sentences for the page. */

export { formatBytes as bytesText } from '../../../core/base/text.ts';

const COUNT = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

/** Formats 12400 as `12,400`. */
export function countText(count: number): string {
  return COUNT.format(count);
}

/** Formats a Unix time as local time, such as `16:04:23`. */
export function timeText(atMs: number): string {
  const at = new Date(atMs);
  return [at.getHours(), at.getMinutes(), at.getSeconds()]
    .map((part) => String(part).padStart(2, '0'))
    .join(':');
}

/** Formats a Unix time as local date and time, such as `2025-03-09 16:04:23`. */
export function dateTimeText(atMs: number): string {
  const at = new Date(atMs);
  const [month, day] = [at.getMonth() + 1, at.getDate()].map((part) =>
    String(part).padStart(2, '0'),
  );
  return `${at.getFullYear()}-${month!}-${day!} ${timeText(atMs)}`;
}

/** Turns a CLI message into a sentence, with a capital letter and a full stop. */
export function asSentence(text: string): string {
  const whole = /[.!?]$/.test(text) ? text : `${text}.`;
  return whole.charAt(0).toUpperCase() + whole.slice(1);
}

/** Formats a remaining time in at most two units, such as `4 min 59 s`. Rounds up to a second. */
export function countdownText(remainingMs: number): string {
  const seconds = Math.max(Math.ceil(remainingMs / 1_000), 0);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  if (hours < 24) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Formats a number of log entries, such as `1 entry` or `1,204 entries`. */
export function entriesText(count: number): string {
  return `${countText(count)} ${count === 1 ? 'entry' : 'entries'}`;
}

/** Formats a rate or a duration, with a decimal only below 10. */
export function numberText(value: number): string {
  return value < 10 ? String(Number(value.toFixed(1))) : countText(value);
}

export function millisecondsText(durationMs: number): string {
  return `${numberText(durationMs)} ms`;
}
