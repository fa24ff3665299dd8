/**
 * `data/nodeN/successors.json` says whether a node has retired, which successors it ignores (D48), and
 * which members it has abandoned (N65).
 */

import * as z from 'zod/mini';

import { OmnikvError } from '../../../core/base/errors.ts';
import { parseJson } from '../../../core/base/json.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';

const FILE = z.object({
  /** The restored cluster that the node met, or that a peer reported. */
  retiredFor: z.optional(z.object({ clusterId: z.string(), address: z.string() })),
  /** The ids that an operator has given to `--ignore-successor`. */
  ignored: z.array(z.string()),
  /** `issuer` names the authority of this node's certificate at the Unix time `atMs`. */
  abandoned: z.optional(
    z.array(
      z.object({ pid: z.number(), address: z.string(), issuer: z.string(), atMs: z.number() }),
    ),
  ),
});

export type StoredSuccessors = z.infer<typeof FILE>;

export function encodeSuccessorsFile(stored: StoredSuccessors): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify(stored)}\n`);
}

/** Throws OMNIKV_CORRUPT_DATA for an invalid file, because the node may have retired. */
export function readSuccessorsFile(fileSystem: FileSystem, path: string): StoredSuccessors {
  if (fileSystem.status(path) === undefined) return { ignored: [] };
  const parsed = FILE.safeParse(parseJson(fileSystem.readFile(path)));
  if (parsed.success) return parsed.data;
  throw new OmnikvError(
    'OMNIKV_CORRUPT_DATA',
    `${path} is damaged, and the node may have retired`,
    {
      suggestions: ['If no restored cluster has replaced this one, remove that file.'],
    },
  );
}
