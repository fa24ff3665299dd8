/** The types of the server's responses. The page imports no code from the server. */

import type { DashboardUpdate } from '../../dashboard/api-types.ts';

export type {
  ActionRecord,
  ErrorResponse,
  DashboardUpdate,
  UpdateEvent,
  UpdatesResponse,
  WriterOutcome,
  WriterStatus,
} from '../../dashboard/api-types.ts';

export type ClusterOverview = DashboardUpdate['picture'];
export type NodeOverview = ClusterOverview['nodes'][number];
export type NodeSymptom = NonNullable<NodeOverview['symptoms']>[number];
export type NonMemberOverview = ClusterOverview['outsiders'][number];
export type LinkOverview = ClusterOverview['links'][number];
