/** Formats numbers, times and sentences for the page. */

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

/** Turns a CLI message into a sentence, with a capital letter and a full stop. */
export function asSentence(text: string): string {
  const whole = /[.!?]$/.test(text) ? text : `${text}.`;
  return whole.charAt(0).toUpperCase() + whole.slice(1);
}

/** Formats a size in decimal units, such as `1.2 GB`. */
export function bytesText(bytes: number): string {
  return bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
}
