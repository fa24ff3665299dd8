/** The value contains something that is not data. */
export class NotData extends Error {
  /** The property accesses that lead to the offending value, such as `.users[3].onChange`. */
  path = '';

  /** `root` names the whole value. */
  describe(root: string): string {
    const path = this.path.length > 200 ? `${this.path.slice(0, 200)}...` : this.path;
    return `${root}${path} is ${this.message}`;
  }
}

/** The access that leads from an object to its child at `key`, as a part of `NotData.path`. */
export function stepOf(key: unknown): string {
  if (typeof key === 'number' || typeof key === 'bigint') return `[${key}]`;
  if (typeof key === 'symbol') return `[${key.toString()}]`;
  if (typeof key !== 'string') return '[key]';
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
