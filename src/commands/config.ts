import { ClusterCommand, nodesArgument, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import {
  companionsOf,
  describeCompanions,
  chooseProcesses,
  namedProcesses,
} from '../cli/extension/companions.ts';
import { readNodeConfig } from '../cli/base/node-config-file.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { hasSetting, settingLines, sharedSettings } from '../cli/views/render-config.ts';
import { checkNodeFiles, type Cluster, type ConfigReport } from '../core/cluster/index.ts';
import { isBackupConfigured } from '../features/backup/cluster/archiver-record.ts';
import { isGatewayConfigured } from '../features/redis/cluster/gateway-record.ts';
import { requireValidGateway } from '../features/redis/cluster/gateway-process.ts';
import type { Setting, SettingValue } from '../core/config/node-settings.ts';
import { formatEndpoint, tcpEndpoint } from '../core/base/endpoint.ts';
import { adviceOf, OmnikvError } from '../core/base/errors.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

type FileReport = Omit<ConfigReport, 'pid'>;

interface NodeFile {
  readonly json: JsonObject;
  readonly settings: readonly Setting[];
}

const COMPANIONS = companionsOf(COMMAND_FEATURES);

export default class Config extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Show and check the configuration of nodes and the gateway.';
  static override description =
    'The settings that all nodes share come first, and their defaults are filled in. Each file is checked on its own, against the files of the other nodes, and ' +
    'against its data directory. The files that config/redis.toml and config/backup.toml name are checked too.';
  static override examples = ['<%= config.bin %> config', '<%= config.bin %> config 2 --json'];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'which nodes (all)',
      others: describeCompanions(COMPANIONS),
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Config);
    const context = this.contextOf(flags);
    const choice = chooseProcesses(
      COMPANIONS,
      context,
      namedProcesses(COMPANIONS, context, args.nodes),
    );
    const reports = choice.hasNodes ? await this.#validate(flags, choice.selectors) : [];
    const cluster = context.findDirectory();
    const nodes = await this.#showNodes(cluster, reports);
    const files = reports.map((report) => ({ pid: report.pid, ...fileToJson(report) }));
    const hasGateway = choice.of('redis') !== 'no' && isGatewayConfigured(cluster);
    if (choice.of('redis') === 'named' && !hasGateway)
      this.output.note('there is no config/redis.toml');
    const gateway = hasGateway ? await this.#showGateway(cluster) : undefined;
    const hasBackup = choice.of('backup') !== 'no' && isBackupConfigured(cluster);
    const backup = hasBackup ? await this.#showBackup(cluster) : undefined;
    this.conclude(
      {
        clusterId: cluster.clusterId,
        nodes,
        files,
        ...(gateway && { redis: fileToJson(gateway) }),
        ...(backup && { backup: fileToJson(backup) }),
      },
      errorOf([...reports, gateway, backup].flatMap((report) => report ?? [])),
    );
  }

  async #validate(flags: DirectoryFlags, selectors: readonly string[]): Promise<ConfigReport[]> {
    const cluster = this.findCluster(flags);
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'all' });
    return (await checkNodeFiles(cluster)).filter(({ pid }) => pids.includes(pid));
  }

  #showGateway(cluster: Cluster): Promise<FileReport> {
    return this.#showSettings(cluster.layout.redisConfigFile, async () => {
      const config = await requireValidGateway(cluster);
      const { port, passwordFile, noPassword } = config;
      if (port !== undefined && passwordFile === undefined && noPassword !== true)
        this.output.note(`port ${port} needs OMNIKV_REDIS_PASSWORD when the gateway starts`);
      const { http } = config;
      return {
        ...config,
        ...(http && { http: formatEndpoint(tcpEndpoint(http.host, http.port)) }),
      };
    });
  }

  async #showBackup(cluster: Cluster): Promise<FileReport> {
    const { requireValidBackup } = await import('../features/backup/cli/backup-settings.ts');
    return await this.#showSettings(cluster.layout.backupConfigFile, () =>
      requireValidBackup(cluster),
    );
  }

  async #showSettings(path: string, read: () => Promise<object>): Promise<FileReport> {
    try {
      const config = await read();
      this.output.line(`# ${path}`);
      const entries = Object.entries(config) as [string, SettingValue | undefined][];
      this.#print(entries.map(([name, value]) => ({ table: '', key: snakeCase(name), value })));
      return { path, error: undefined };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      this.output.line(`# ${path}: not valid`);
      this.output.prose(error.message);
      return { path, error };
    }
  }

  /** For a file that cannot be parsed, this prints only its path and its error. */
  async #showNodes(cluster: Cluster, reports: readonly ConfigReport[]): Promise<JsonObject[]> {
    const files = await Promise.all(reports.map((report) => readNodeFile(cluster, report)));
    const parsed = files.filter((file) => file !== undefined);
    const shared = sharedSettings(parsed.map(({ settings }) => settings));
    const pids = reports.filter((_, at) => files[at] !== undefined).map(({ pid }) => pid);
    if (shared.length > 0) this.output.line(`# shared by nodes ${pids.join(', ')}`);
    this.#print(shared);
    for (const [at, { path, error }] of reports.entries()) {
      this.output.line(`# ${path}${error === undefined ? '' : ': not valid'}`);
      if (error !== undefined) this.output.prose(error.message);
      this.#print(files[at]?.settings.filter((setting) => !hasSetting(shared, setting)) ?? []);
    }
    return parsed.map(({ json }) => json);
  }

  #print(settings: readonly Setting[]): void {
    for (const line of settingLines(settings)) this.output.line(line);
  }
}

/** Returns undefined for an invalid file that cannot be parsed. */
async function readNodeFile(
  cluster: Cluster,
  { pid, path, error }: ConfigReport,
): Promise<NodeFile | undefined> {
  const { listNodeSettings } = await import('../core/config/node-settings.ts');
  try {
    const { omniPaxos, ...server } = await readNodeConfig(cluster, pid);
    return {
      json: { ...Object.fromEntries(Object.entries(omniPaxos)), ...server, path },
      settings: listNodeSettings({ ...cluster, pid }),
    };
  } catch (unreadable) {
    if (unreadable instanceof OmnikvError && error !== undefined) return undefined;
    throw unreadable;
  }
}

function fileToJson({ path, error }: FileReport): JsonObject {
  return { path, isValid: error === undefined, message: error?.message ?? null };
}

function errorOf(reports: readonly FileReport[]): OmnikvError | undefined {
  const errors = reports.flatMap(({ error }) => (error === undefined ? [] : [error]));
  const [first] = errors;
  if (first === undefined) return undefined;
  const count = `${errors.length} of ${reports.length} files`;
  const message = `${count} are not valid: ${first.message}`;
  const suggestions = [...new Set(errors.flatMap((error) => adviceOf(error)))];
  return new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions });
}

/** Converts a name to the spelling of the TOML files. */
function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
