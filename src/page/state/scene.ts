/**
 * What the page knows of a cluster: the types of the server's answers. There is no code behind them,
 * as the page takes in none of the server's.
 */

import type { Scene } from '../../core/dashboard/scene.js';

export type {
  Deed,
  ErrorAnswer,
  Scene,
  SceneEvent,
  ScenesAnswer,
  WriterOutcome,
  WriterPicture,
} from '../../core/dashboard/scene.js';

export type ClusterOverview = Scene['picture'];
export type NodeOverview = ClusterOverview['nodes'][number];
export type NonMemberOverview = ClusterOverview['outsiders'][number];
export type LinkOverview = ClusterOverview['links'][number];
