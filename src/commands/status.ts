/**
 * omnikv status: shows the state of the nodes, the leader and the links.
 *
 * It exits with 0 if healthy, 3 if degraded, 69 without a quorum and 1 if states differ, and prints
 * the result in every case.
 */

import { boolean } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { drawCluster, hasOddLink } from '../cli/views/draw-cluster.js';
import { durationFlag, timeoutFlag } from '../cli/base/flags.js';
import { diskFaultLines, renderFaults } from '../cli/views/render-faults.js';
import {
  detailTable,
  faultsBeyondMatrix,
  healthError,
  loopDelays,
  statusNotes,
  usageLines,
} from '../cli/views/render-status.js';
import { placementLines, roundTripTable } from '../cli/views/render-placement.js';
import { workloadLines } from '../cli/views/render-workload.js';
import { archiveLines, collectOverview, statusToJson } from '../core/management/admin/index.js';
import { renderGatewayStatus } from '../cli/redis-gateway.js';
import { dataDirectoryOf } from '../core/management/cluster/index.js';

export default class Status extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Show who leads, how far each node is, and what is wrong.';
  static override description =
    'Exit status: 0 healthy, 3 degraded (a leader, some nodes down, cut off, stalled or out of disk space), 69 no quorum, 1 states differ. ' +
    'If a link is faulty, the matrix of links follows: rows send, columns receive. ' +
    '`omnikv explain LAG` explains a word of the table; `omnikv top` keeps the view updated.';
  static override examples = [
    '<%= config.bin %> status',
    '<%= config.bin %> status --json --timeout 1s',
    '<%= config.bin %> status --detail',
  ];
  static override flags = {
    timeout: timeoutFlag(),
    detail: boolean({ description: 'also all links and round trips, processes, versions, disks' }),
    watch: boolean({ hidden: true }),
    interval: durationFlag({ hidden: true, dependsOn: ['watch'] }),
    for: durationFlag({ hidden: true, dependsOn: ['watch'] }),
  };

  async run(): Promise<void> {
    // `status --watch` is the deprecated name of `top`.
    if (this.argv.includes('--watch')) {
      await this.config.runCommand('top', this.argv);
      return;
    }
    const { flags } = await this.parse(Status);
    const cluster = this.reachCluster(flags);
    const { status, overview } = await this.step('asking the nodes', async () => {
      return await collectOverview(cluster, { timeoutMs: flags.timeout });
    });
    const faults = renderFaults(faultsBeyondMatrix(status), Date.now());
    const lines = [
      ...drawCluster(overview, {
        ...this.output.drawing,
        hasLinks: flags.detail || hasOddLink(overview),
      }),
      ...faults.map((fault) => `link ${fault}`),
      ...diskFaultLines(status.diskFaults ?? [], Date.now()).map(
        (line) => `injected into the ${line}`,
      ),
      ...workloadLines(overview, this.output.drawing.columns),
      ...usageLines(status, flags.detail),
    ];
    for (const line of lines) this.output.line(this.output.fit(line));
    const paragraphs = [...placementLines(status, overview), ...archiveLines(status)];
    for (const line of paragraphs) this.output.paragraph(this.output.fit(line));
    const details = flags.detail
      ? ['', ...detailTable(status), ...loopDelays(status), ...roundTripTable(status)]
      : [];
    for (const line of details) this.output.line(this.output.fit(line));
    const gateway = await renderGatewayStatus(this.output, cluster, overview.gateways);
    for (const note of statusNotes(status)) this.output.note(note);
    this.conclude(
      { ...statusToJson(status), ...gateway },
      healthError(status, dataDirectoryOf(cluster)),
    );
  }
}
