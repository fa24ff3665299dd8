import { resolve } from 'node:path';

import { boolean, string } from '@oclif/core/flags';
import { localDirectoryOf } from '../core/cluster/directory/find-cluster.ts';
import { ClusterCommand, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { portFlag } from '../cli/base/flags.ts';
import { gatewayConfigOf } from '../features/redis/cli/gateway-config.ts';
import { gatewayFlags } from '../features/redis/cli/gateway-flags.ts';
import { describeAddress } from '../features/redis/cli/redis-gateway.ts';
import { forgetGateways } from '../features/redis/admin/forget-gateways.ts';
import {
  isGatewayConfigured,
  type GatewayAddress,
} from '../features/redis/cluster/gateway-record.ts';
import { workingDirectory } from '../core/base/platform/surroundings.ts';
import { runGateway } from '../features/redis/gateway/index.ts';

export default class Redis extends ClusterCommand {
  static override summary = 'Serve Redis clients in the foreground.';
  static override description =
    'Listens on run/redis.sock, which only this user can open, and keeps its connections while the ' +
    'cluster elects a new leader. --port needs a password, from --password-file or OMNIKV_REDIS_PASSWORD. ' +
    '--listen serves other hosts, whose clients always have to log in. ' +
    'Ctrl-C and SIGTERM answer the commands in progress, and exit with 0.';
  static override examples = [
    '<%= config.bin %> redis',
    '<%= config.bin %> redis --port 6379 --password-file redis.password',
  ];
  static override flags = {
    port: portFlag({ description: 'also listen on this port of 127.0.0.1' }),
    ...gatewayFlags(''),
    http: string({
      description: 'serve /metrics, /livez and /readyz here',
      helpValue: 'HOST:PORT',
    }),
    socket: string({ description: 'listen here instead of on run/redis.sock', helpValue: 'PATH' }),
    forget: boolean({
      description: 'serve nothing, but end the alerts about the gateways that are gone',
      exclusive: ['port', 'listen', 'http', 'socket'],
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Redis);
    if (flags.forget) {
      await this.#forget(flags);
      return;
    }
    const { output, interruption } = this;
    const absolute = (path: string | undefined) => path && resolve(workingDirectory(), path);
    // Without a listener, SIGUSR1 would open a debugger port to every user of the machine.
    process.on('SIGUSR1', () => undefined);
    interruption.begin();
    let served: GatewayAddress | undefined;
    await runGateway(this.reachCluster(flags), {
      flags: gatewayConfigOf(flags, ''),
      socket: absolute(flags.socket),
      signal: interruption.signal,
      onReady(address) {
        served = address;
        output.line(`serving Redis clients at ${describeAddress(address)}`);
        output.streamItem({ socket: address.socket, port: address.port ?? null, url: address.url });
        output.note('Ctrl-C stops the gateway; the cluster keeps running');
      },
      onReloadable: (reload) => interruption.reloadOnHangUp(reload),
      onWarning: (text) => output.note(text),
    }).finally(() => interruption.end());
    output.success({
      socket: served?.socket ?? null,
      port: served?.port ?? null,
      url: served?.url,
    });
  }

  async #forget(flags: DirectoryFlags): Promise<void> {
    const cluster = this.reachCluster(flags);
    await this.step('telling the cluster', async () => {
      const client = await cluster.connect();
      await forgetGateways(client).finally(() => client.close());
    });
    this.output.line('the cluster expects only the Redis gateways that still run');
    const directory = localDirectoryOf(cluster);
    if (directory !== undefined && isGatewayConfigured(directory))
      this.output.note(
        'to give up the gateway of this directory too, stop it and remove config/redis.toml',
      );
    this.output.success({ forgotten: true });
  }
}
