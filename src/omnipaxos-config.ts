/**
 * The package's `OmniPaxosConfig`. The log knows only the protocol's settings, so this subclass
 * adds those of a store node, which lets `withToml` read and check a file that `omnikv init` wrote.
 */

import { nodeFileSystem } from './core/base/platform/node/node-file-system.ts';
import { serverFields } from './core/config/server-settings.ts';
import { readConfigFile } from './core/log/config/config-file.ts';
import { throwAdvised } from './core/log/library/library-advice.ts';
import { OmniPaxosConfig as LogConfig } from './core/log/library/omnipaxos.ts';
import { QUEUE_SETTINGS } from './features/queues/settings.ts';
import { REDIS_SETTINGS } from './features/redis/settings.ts';

/** `CLUSTER_FEATURES` has the same settings, but would load much else into a user's program. */
const FEATURES = [{ settings: REDIS_SETTINGS }, { settings: QUEUE_SETTINGS }];

/**
 * The configuration of one server: validated, and never changed afterwards.
 *
 * ```ts
 * const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [2, 3] });
 * const omniPaxos = config.build(new MemoryStorage<string>());
 * ```
 */
// eslint-disable-next-line eslint-js/no-restricted-syntax -- Only the static method differs.
export class OmniPaxosConfig extends LogConfig {
  /**
   * Reads a TOML file in the flat layout of omnipaxos 0.1 or the nested one of 0.2, which has
   * `[cluster_config]` and `[server_config]`. A relative path is resolved against the working
   * directory.
   */
  static override withToml(path: string): OmniPaxosConfig {
    try {
      const file = readConfigFile({ fileSystem: nodeFileSystem, path }, serverFields(FEATURES));
      return new OmniPaxosConfig(file.options);
    } catch (error) {
      throwAdvised(error);
    }
  }
}
