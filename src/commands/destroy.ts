/**
 * omnikv destroy: stops a cluster and removes the files that omnikv created. It never prompts, and
 * requires --yes instead.
 */

import { resolve } from 'node:path';

import { boolean } from '@oclif/core/flags';
import { omnikv } from '../core/base/advice/index.js';
import { checkDirectoryFlag, ClusterCommand } from '../cli/base/cluster-command.js';
import { checkStoppedArchive } from '../cli/backup/stopped-archive.js';
import {
  destroyCluster,
  finishDestroy,
  type DestroyReport,
} from '../core/management/cluster/index.js';
import { hostsOf, nodesWithHosts } from '../core/management/admin/index.js';
import { OmnikvError } from '../core/base/errors.js';
import { workingDirectory } from '../core/io/platform/surroundings.js';

export default class Destroy extends ClusterCommand {
  static override summary = 'Stop the cluster and remove it with all its data.';
  static override examples = [
    '<%= config.bin %> destroy --yes',
    '<%= config.bin %> destroy --yes --dir lab',
  ];
  static override flags = { yes: boolean({ description: 'confirm that all data is removed' }) };

  async run(): Promise<void> {
    const { flags } = await this.parse(Destroy);
    checkDirectoryFlag(flags);
    const named = resolve(flags.dir ?? workingDirectory());
    const finished =
      flags.yes && this.clusterName(flags).url === undefined
        ? await finishDestroy(named)
        : undefined;
    if (finished !== undefined) {
      this.#render(named, finished);
      return;
    }
    const cluster = this.findCluster(flags);
    const directory = cluster.layout.directory;
    const { network, pids } = cluster;
    if (!flags.yes) {
      const hosts = hostsOf(cluster);
      const what = hosts.size === 0 ? 'the cluster' : nodesWithHosts(pids, hosts);
      throw new OmnikvError(
        'OMNIKV_USAGE',
        `destroy would stop ${what} in ${directory} and remove all its data; say --yes`,
        { suggestions: [omnikv`destroy --yes`] },
      );
    }
    const listed = pids.filter((pid) => network.addressOf(pid) !== undefined);
    const stillMembers = network.remotePids.length > 0 ? listed : [];
    if (stillMembers.length > 0)
      this.output.note(`destroying ${nodesWithHosts(pids, hostsOf(cluster))}`);
    const report = await this.step('destroying the cluster', async (onStep) => {
      return await destroyCluster(cluster, {
        onStep,
        isArchiveComplete: async (archiver, stopped) =>
          (await checkStoppedArchive(cluster, archiver, stopped)).kind === 'complete',
      });
    });
    if (stillMembers.length > 0) {
      const remove = `member remove ${stillMembers.join(',')}`;
      this.output.note(
        `any nodes on other hosts keep running; if they still count this one, run ${remove} there`,
      );
    }
    this.#render(directory, report);
  }

  #render(directory: string, report: DestroyReport): void {
    for (const path of report.keptPaths) this.output.note(`kept, not made by omnikv: ${path}`);
    for (const path of report.setAsidePaths) {
      this.output.note(`kept, moved aside earlier: ${path}; remove it if you do not need it`);
    }
    this.output.line(`removed the cluster in ${directory}`);
    if (report.archive !== undefined) {
      const { location, isComplete } = report.archive;
      this.output.line(
        `kept its archive${isComplete ? '' : ', which may lack the last writes'}: ${location}`,
      );
    }
    this.output.success({ directory, ...report });
  }
}
