/** The name of the runtime that imitates Node.js for this process, if one does. */
export function otherRuntime(): string | undefined {
  if (process.versions.bun !== undefined) return 'Bun';
  return process.versions.deno === undefined ? undefined : 'Deno';
}
