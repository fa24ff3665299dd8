/**
 * What the page knows of a cluster: the types of the server's answers. There is no code behind them,
 * as the page takes in none of the server's.
 */

import type { Scene } from '#dist/core/dashboard/scene.js';

export type {
  Deed,
  ErrorAnswer,
  Scene,
  SceneEvent,
  ScenesAnswer,
  WriterOutcome,
  WriterPicture,
} from '#dist/core/dashboard/scene.js';

export type ClusterPicture = Scene['picture'];
export type NodePicture = ClusterPicture['nodes'][number];
export type OutsiderPicture = ClusterPicture['outsiders'][number];
export type LinkPicture = ClusterPicture['links'][number];
