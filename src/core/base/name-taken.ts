import { OmnikvError } from './errors.ts';

/** The error for another program's file at a path that a cluster needs (S15). */
export function nameTaken(path: string): OmnikvError {
  const message = `${path} does not belong to omnikv, which needs that name`;
  return new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
    suggestions: ['Give the cluster a directory of its own with --dir, or move that file away.'],
  });
}
