/** The types of the server's responses. The page imports no code from the server. */

import type { Scene } from '../../dashboard/scene.ts';

export type {
  ActionRecord,
  ErrorResponse,
  Scene,
  SceneEvent,
  ScenesAnswer,
  WriterOutcome,
  WriterStatus,
} from '../../dashboard/scene.ts';

export type ClusterOverview = Scene['picture'];
export type NodeOverview = ClusterOverview['nodes'][number];
export type NodeSymptom = NonNullable<NodeOverview['symptoms']>[number];
export type NonMemberOverview = ClusterOverview['outsiders'][number];
export type LinkOverview = ClusterOverview['links'][number];
