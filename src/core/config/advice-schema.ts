/** Validates advice that another process has stored, so that its reader can word it for the user. */

import * as z from 'zod/mini';

import { PLAIN_ACTIONS, type Advice } from '../base/advice/index.ts';

const ON_NODES = [
  ...(['start', 'recover', 'stop', 'restart'] as const),
  ...(['replaceNode', 'replaceLostData', 'showLogs', 'verifyFiles'] as const),
];

/** The actions that an error can carry. A reader shows the stored text instead of any other. */
const ACTION = z.union([
  z.object({
    kind: z.literal('command'),
    words: z.array(z.string()),
    isElsewhere: z.optional(z.boolean()),
  }),
  z.object({ kind: z.literal('launch'), words: z.array(z.string()) }),
  z.object({ kind: z.enum(ON_NODES), pids: z.array(z.int()) }),
  z.object({ kind: z.enum(PLAIN_ACTIONS) }),
  z.object({ kind: z.literal('restoreArchive'), location: z.string() }),
  z.object({ kind: z.literal('makePrivate'), path: z.string() }),
  z.object({ kind: z.literal('ignoreSuccessor'), clusterId: z.string() }),
]);

export const ADVICE: z.ZodMiniType<Advice> = z.union([
  z.string(),
  ACTION,
  z.object({ kind: z.literal('sentence'), parts: z.array(z.union([z.string(), ACTION])) }),
]);
