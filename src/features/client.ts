/**
 * The part of `CLUSTER_FEATURES` that a program needs which only reads and writes keys. The short path of
 * `get` and `put` and `omnikv/client` load this list, so it must stay small, and load no library.
 */

import type { ClusterFeature } from '../core/cluster/directory/cluster-handle.ts';
import { readCredentials } from './hosts/certificates/credentials.ts';

export const CLIENT_FEATURES: readonly ClusterFeature[] = [{ readCredentials }];
