const WIDTH = 24;

/**
 * `share` is from 0 to 1. Without a terminal each change is a new line, so there are only ten
 * steps.
 */
export function progressBar(share: number, isTerminal: boolean): string {
  const done = Math.min(1, share || 0);
  if (!isTerminal) return `${Math.floor(done * 10) * 10}%`;
  const bar = '█'.repeat(Math.round(done * WIDTH)).padEnd(WIDTH, '░');
  return `${bar} ${Math.floor(done * 100)}%`;
}
