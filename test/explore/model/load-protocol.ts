/**
 * Compiles the real protocol for the search, with or without a mutant of the bug bank.
 *
 * Private fields become ordinary ones (`#log` becomes `_log`), so that the search can compare states.
 * The result is one bundle outside Vitest's module system, so `npm run explore` needs only Node.
 */

import { readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { rolldown, type Plugin } from 'rolldown';

import type { OmniPaxos } from '../../../src/core/log/omnipaxos/omnipaxos.ts';
import type { requestDecided } from '../../../src/core/log/omnipaxos/roles/decided-transfer.ts';
import { applyEdits } from '../../bugbank/apply-edits.ts';
import type { Edit } from '../../bugbank/mutant.ts';

export const ROOT = resolve(import.meta.dirname, '../../..');
export const PROTOCOL_FOLDER = 'src/core/log/omnipaxos';

export interface Protocol {
  readonly OmniPaxos: typeof OmniPaxos;
  readonly requestDecided: typeof requestDecided;
  /** While `isFree` is true, `FREE_ELECTION` is in effect for all instances of this bundle. */
  readonly electionMode: { isFree: boolean };
}

/**
 * Safety must not depend on who runs for leader, so the search lets any member take over at any time
 * and ignores the election's rounds. The check that the next members have replied lately (M6)
 * depends on those rounds, and protects only progress.
 */
const FREE_ELECTION: readonly Edit[] = [
  skipped('roles/leader-election.ts', 'startRound(): void {'),
  skipped('roles/leader-election.ts', 'handleReply(from: Pid, reply: HeartbeatReply): void {'),
  skipped('reconfiguration.ts', 'current: Configuration, state: ProposerState): void {'),
];

function skipped(file: string, opening: string): Edit {
  const replace = `${opening} if (electionMode.isFree) return;`;
  return { file: `${PROTOCOL_FOLDER}/${file}`, find: opening, replace };
}

const ENTRY = `
  export { OmniPaxos } from ${JSON.stringify(join(ROOT, PROTOCOL_FOLDER, 'omnipaxos.ts'))};
  export { requestDecided } from ${JSON.stringify(join(ROOT, PROTOCOL_FOLDER, 'roles/decided-transfer.ts'))};`;

/** Throws if an edit does not match exactly one place of the protocol. The edits may use `globals`. */
export async function loadProtocol(
  mutation: readonly Edit[] = [],
  globals: Readonly<Record<string, unknown>> = {},
): Promise<Protocol> {
  const edits = [...mutation, ...FREE_ELECTION];
  const loaded = new Set<string>();
  const plugin: Plugin = {
    name: 'opened-protocol',
    resolveId: (id) => (id === 'entry' ? id : null),
    load(id) {
      if (!id.endsWith('.ts')) return id === 'entry' ? ENTRY : null;
      const path = relative(ROOT, id);
      loaded.add(path);
      const own = edits.filter(({ file }) => file === path);
      const code = applyEdits(readFileSync(id, 'utf8'), own).replaceAll(/#(?=[a-zA-Z])/g, '_');
      return { code, moduleType: 'ts' };
    },
  };
  const bundle = await rolldown({ input: 'entry', cwd: ROOT, platform: 'node', plugins: [plugin] });
  const { output } = await bundle.generate({ format: 'cjs' }).finally(() => bundle.close());
  const stray = edits.find(({ file }) => !loaded.has(file));
  if (stray !== undefined) throw new Error(`${stray.file} is not part of the protocol`);

  const protocol = { electionMode: { isFree: true } };
  const scope = { ...globals, exports: protocol, electionMode: protocol.electionMode };
  new Function(...Object.keys(scope), output[0].code)(...Object.values(scope));
  return protocol as Protocol;
}
