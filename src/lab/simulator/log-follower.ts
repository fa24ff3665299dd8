/**
 * Reads the decided log as an archive does, which also makes the leaders stamp their writes (Y1).
 *
 * Invariant 41: a page holds the decided entries from the requested index on, and its end is never
 * below an entry that was decided before the request. An archive would take that for a rollback.
 * Every node also serves the compacted entries that it has to keep, and never an undecided one (Y2, D45).
 */

import type { ServerReplyBody } from '../../core/store/wire/client-messages.ts';
import { unpackEntries } from '../../core/store/wire/packed-entries.ts';
import type { Prng } from './base/prng.ts';
import { areBytesEqual } from './invariants/entry-bytes.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import type { World } from './world.ts';

const POLL_US = 20_000;
const DEADLINE_MS = 1_000;

type Page = Extract<ServerReplyBody, { kind: 'decidedLog' }>;

/** Asks a random node again and again, until `untilUs`. Only a leader answers with a page. */
export function followLog(world: World, prng: Prng, untilUs: number): void {
  let nextIdx = 0;
  /** The first stamp is below this index. */
  let stampedIdx = Infinity;
  const poll = (id: number): void => {
    const node = world.node(prng.pick(world.pids));
    const [fromIdx, floorIdx] = [nextIdx, world.invariants.decided.length];
    const reply = (_id: number, answer: ServerReplyBody): void => {
      if (answer.kind !== 'decidedLog') return;
      const endIdx = checkPage(world, answer, { fromIdx, floorIdx });
      stampedIdx = Math.min(stampedIdx, answer.decidedIdx);
      nextIdx = Math.max(nextIdx, endIdx, answer.compactedIdx);
    };
    const body = { kind: 'decidedLog', fromIdx } as const;
    const request = { id, deadlineMs: DEADLINE_MS, body, commandBytes: undefined };
    if (node.state === 'running') node.handle((replica) => replica.submit({ reply }, request));
    if (node.state === 'running' && nextIdx > 0) readOldPage(world, node, prng, stampedIdx);
    if (world.queue.nowUs < untilUs) world.queue.after(POLL_US, () => poll(id + 1));
  };
  world.queue.after(Math.round(prng.fraction() * untilUs * 0.5), () => poll(1));
}

/** Asks for a random range, as an archiver does that has been away. */
function readOldPage(world: World, node: SimulatedNode, prng: Prng, stampedIdx: number): void {
  const fromIdx = Math.floor(prng.fraction() * node.consensus.getCompactedIdx());
  const reply = (_id: number, answer: ServerReplyBody): void => {
    if (answer.kind !== 'decidedLog') return;
    if (checkPage(world, answer, { fromIdx, floorIdx: 0 }) > fromIdx) {
      if (fromIdx > 0) world.marks.hit('compacted log read for an archive');
    } else if (fromIdx >= Math.max(stampedIdx, node.keepsFromIdx)) {
      throw new InvariantViolation(41, `node ${node.pid} has not kept entry ${fromIdx}`);
    }
  };
  const body = { kind: 'logPage', fromIdx, toIdx: fromIdx + prng.pick([1, 10, 1_000]) } as const;
  const request = { id: 0, deadlineMs: DEADLINE_MS, body, commandBytes: undefined };
  node.handle((replica) => replica.submit({ reply }, request));
}

/** Returns the index after the page's last entry. */
export function checkPage(
  { invariants, marks }: World,
  page: Page,
  { fromIdx, floorIdx }: { readonly fromIdx: number; readonly floorIdx: number },
): number {
  const fail = (what: string): never => {
    throw new InvariantViolation(41, `the page from index ${fromIdx} ${what}`);
  };
  const unpacked = unpackEntries(page.entries);
  const entries = unpacked.ok ? unpacked.value : fail('cannot be decoded');
  if (page.decidedIdx < floorIdx) fail(`ends the log at ${page.decidedIdx}, below ${floorIdx}`);
  const isAvailable = page.compactedIdx <= fromIdx && fromIdx < page.decidedIdx;
  if (isAvailable !== entries.length > 0) fail(`has ${entries.length} entries`);
  entries.forEach((entry, at) => {
    if (!areBytesEqual(entry, invariants.decided[fromIdx + at])) fail(`differs at entry ${at}`);
  });
  if (isAvailable) marks.hit('log read for an archive');
  return fromIdx + entries.length;
}
