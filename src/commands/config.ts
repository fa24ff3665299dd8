import { ClusterCommand, nodesArgument } from '../cli/base/cluster-command.js';
import { readNodeConfig } from '../cli/base/node-config-file.js';
import { renderTable, toJson, type JsonObject } from '../cli/terminal/output.js';
import {
  validateCluster,
  type Cluster,
  type ConfigReport,
} from '../core/management/cluster/index.js';
import { resolveSelectors } from '../core/management/admin/index.js';
import type { NodeConfig } from '../core/io/config/node-config.js';
import { formatEndpoint, tcpEndpoint } from '../core/base/endpoint.js';
import { OmnikvError } from '../core/base/errors.js';

export default class Config extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Show the configuration of nodes, and check it.';
  static override description =
    'Defaults are filled in. Each file is checked on its own, against the files of the other nodes, and ' +
    'against its data directory. Errors name the file, line and key.';
  static override examples = ['<%= config.bin %> config', '<%= config.bin %> config 2 --json'];
  static override args = {
    nodes: nodesArgument({ isRequired: false, meaning: 'which nodes (all)' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Config);
    const cluster = this.findCluster(flags);
    const pids = await resolveSelectors(cluster, { selectors: args.nodes ?? [], fallback: 'all' });
    const reports = (await validateCluster(cluster)).filter(({ pid }) => pids.includes(pid));
    const nodes: JsonObject[] = [];
    for (const report of reports) nodes.push(...(await this.#show(cluster, report)));
    const files = reports.map(({ pid, path, error }) => {
      return { pid, path, isValid: error === undefined, message: error?.message ?? null };
    });
    this.conclude({ clusterId: cluster.clusterId, nodes, files }, errorOf(reports));
  }

  /**
   * Prints one node's configuration. For a file that cannot be parsed, prints its path and error.
   */
  async #show(cluster: Cluster, { pid, path, error }: ConfigReport): Promise<JsonObject[]> {
    this.output.line(`# ${path}${error === undefined ? '' : ': not valid'}`);
    if (error !== undefined) this.output.prose(error.message);
    try {
      const { omniPaxos, ...server } = await readNodeConfig(cluster, pid);
      const node = { ...Object.fromEntries(Object.entries(omniPaxos)), ...server, path };
      const shown = { ...node, ...addressesOf(server) };
      const rows = Object.entries(shown).map(([name, value]) => [snakeCase(name), toText(value)]);
      for (const row of renderTable(rows)) this.output.line(row);
      return [node];
    } catch (unreadable) {
      if (unreadable instanceof OmnikvError && error !== undefined) return [];
      throw unreadable;
    }
  }
}

function errorOf(reports: readonly ConfigReport[]): OmnikvError | undefined {
  const errors = reports.flatMap(({ error }) => (error === undefined ? [] : [error]));
  const [first] = errors;
  if (first === undefined) return undefined;
  const count = `${errors.length} of ${reports.length} files`;
  const message = `${count} are not valid: ${first.message}`;
  const suggestions = [...new Set(errors.flatMap((error) => error.suggestions))];
  return new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions });
}

/** The addresses in the form in which the file has them. */
function addressesOf({ network, http }: Pick<NodeConfig, 'network' | 'http'>) {
  return {
    network:
      network &&
      `listen ${formatEndpoint(network.listen)}, advertise ${formatEndpoint(network.advertise)}`,
    http: http && `listen ${formatEndpoint(tcpEndpoint(http.host, http.port))}`,
  };
}

/** Converts a name to the spelling of the TOML files. */
function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function toText(value: unknown): string {
  if (value === undefined) return '-';
  return typeof value === 'string' ? value : toJson(value);
}
