/** The types of the server's responses. The page imports no code from the server. */

import type { Scene } from '../../core/services/dashboard/scene.ts';

export type {
  ActionRecord,
  ErrorResponse,
  Scene,
  SceneEvent,
  ScenesAnswer,
  WriterOutcome,
  WriterStatus,
} from '../../core/services/dashboard/scene.ts';

export type ClusterOverview = Scene['picture'];
export type NodeOverview = ClusterOverview['nodes'][number];
export type NodeSymptom = NonNullable<NodeOverview['symptoms']>[number];
export type NonMemberOverview = ClusterOverview['outsiders'][number];
export type LinkOverview = ClusterOverview['links'][number];
