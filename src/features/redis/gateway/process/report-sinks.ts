/** The ways in which a gateway's reports reach the nodes. */

import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';

import type { ClusterLayout } from '../../../../core/config/cluster-layout.ts';
import { Digest } from '../../../../core/store/kv/digest.ts';
import type { ClientTraffic } from '../../../../core/store/wire/client-traffic.ts';
import type { GatewayReport } from '../../../../core/store/wire/node-status.ts';
import type { Client } from '../../../../core/client/index.ts';

/** Never rejects, because a lost report is no reason to stop serving. Undefined announces a stop. */
export type ReportSink = (report: GatewayReport | undefined) => Promise<void>;

const DEADLINE_MS = 1_000;
/** A dead member must not delay the gateway's exit for long. */
const STOP_DEADLINE_MS = 300;
/**
 * Every report has this size and overwrites the last one in place. It therefore needs no free space
 * on the disk, and causes no flush that would compete with the node's log.
 */
const REPORT_BYTES = 1_024;

/** Reports to the nodes of the gateway's own directory. */
export function fileSink(layout: ClusterLayout): ReportSink {
  const options = { flag: constants.O_WRONLY | constants.O_CREAT, mode: 0o600 };
  return async (report) => {
    if (report === undefined) return;
    const text = JSON.stringify(report).padEnd(REPORT_BYTES);
    await writeFile(layout.redisReportFile, text, options).catch(() => undefined);
  };
}

/** Reports to every member. A gateway that restarts at the same socket replaces its old report. */
export function clusterSink(client: Client, socket: string, stopping: AbortSignal): ReportSink {
  const host = hostname();
  const place = placeOf(socket);
  let pids: readonly number[] = [];
  return async (report) => {
    const options =
      report === undefined
        ? { deadlineMs: STOP_DEADLINE_MS }
        : { deadlineMs: DEADLINE_MS, signal: stopping };
    if (report !== undefined) {
      const known = await client.send({ kind: 'members' }, options).catch(() => undefined);
      pids = known?.members.map(({ pid }) => pid) ?? pids;
    }
    const request = { kind: 'gatewayReport', notice: { host, place, report } } as const;
    const tell = async (node: number): Promise<void> => {
      await client.send(request, { ...options, node });
      if (report?.assertionFailureCount === undefined) return;
      const notice = { host, place, failureCount: report.assertionFailureCount };
      await client.send({ kind: 'gatewayAssertions', notice }, { ...options, node });
    };
    await Promise.allSettled(pids.map(tell));
  };
}

/**
 * Follows each report with the busiest clients, unless the gateway stays idle. They are not part of the
 * report, because only some credentials may see them (G90). One node is enough, because
 * `top` and the dashboard ask all.
 */
export function withTraffic(
  sink: ReportSink,
  { client, socket, signal }: { client: Client; socket: string; signal: AbortSignal },
  measure: (ownHost: string) => readonly ClientTraffic[],
): ReportSink {
  const host = hostname();
  const gateway = `${host}/${placeOf(socket)}`;
  let wasIdle = true;
  return async (report) => {
    await sink(report);
    if (report === undefined) return;
    const clients = measure(host);
    const isIdle = clients.length === 0;
    if (isIdle && wasIdle) return;
    wasIdle = isIdle;
    const request = { kind: 'gatewayConnections', notice: { gateway, clients } } as const;
    client.send(request, { deadlineMs: DEADLINE_MS, signal }).catch(() => undefined);
  };
}

function placeOf(socket: string): string {
  return new Digest().bytes(Buffer.from(socket)).hex().slice(0, 8);
}
