/**
 * Conformance with the reference's configuration test: T5.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { OmniPaxosConfig } from '../../../../../src/core/log/library/omnipaxos.ts';
import { MemoryStorage } from '../../../../../src/core/log/storage/index.ts';
import { suiteDirectory } from '../../../../support/temporary-directory.ts';

const SILENT = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };

const NESTED = `
[cluster_config]
configuration_id = 1
nodes = [1, 2, 3, 4, 5]
flexible_quorum = { read_quorum_size = 4, write_quorum_size = 2 }

[server_config]
pid = 1
election_tick_timeout = 10
resend_message_tick_timeout = 100
flush_batch_tick_timeout = 200
buffer_size = 10000
batch_size = 2
logger_file_path = "logs/paxos_1.log"
leader_priority = 2
`;

const FLAT = `
configuration_id = 1
pid = 1
peers = [2, 3, 4, 5]
election_tick_timeout = 10
resend_message_tick_timeout = 100
flush_batch_tick_timeout = 200
buffer_size = 10000
batch_size = 2
logger_file_path = "logs/paxos_1.log"
leader_priority = 2
flexible_quorum = { read_quorum_size = 4, write_quorum_size = 2 }
`;

const directory = suiteDirectory();

test.each([
  { layout: 'nested', toml: NESTED },
  { layout: 'flat', toml: FLAT },
])(
  'T5: every field of the $layout file is loaded, and the instance is built',
  ({ layout, toml }) => {
    const path = join(directory, `${layout}.toml`);
    writeFileSync(path, toml);
    const config = OmniPaxosConfig.withToml(path);
    expect(config).toMatchObject({
      configurationId: 1,
      pid: 1,
      peers: [2, 3, 4, 5],
      flexibleQuorum: { readQuorumSize: 4, writeQuorumSize: 2 },
      electionTickTimeout: 10,
      resendMessageTickTimeout: 100,
      flushBatchTickTimeout: 200,
      bufferSize: 10_000,
      batchSize: 2,
      loggerFilePath: 'logs/paxos_1.log',
      leaderPriority: 2,
    });
    // With a logger, the server does not create the file at logger_file_path.
    expect(config.build(new MemoryStorage<string>(), { logger: SILENT }).status().pid).toBe(1);
  },
);
