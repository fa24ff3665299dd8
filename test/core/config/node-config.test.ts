/** The files of a cluster directory: what init renders, what a node reads from it. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import { readClusterConfig } from '../../../src/core/config/cluster-config.ts';
import { ClusterLayout } from '../../../src/core/config/cluster-layout.ts';
import { nextNetwork, parseNetwork } from '../../../src/core/config/network-config.ts';
import { loadNodeConfig, type NodeConfig } from '../../../src/core/config/node-config.ts';
import { OmniPaxosConfig } from '../../../src/omnipaxos-config.ts';
import type { PlacementFlags } from '../../../src/core/config/placement.ts';
import { renderClusterFile, renderNodeFile } from '../../../src/core/config/templates.ts';
import { nodeFileSystem as fileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

const features = CLUSTER_FEATURES;
let directory: string;
let layout: ClusterLayout;

beforeEach(() => {
  directory = testDirectory();
  mkdirSync(join(directory, 'config'));
  layout = new ClusterLayout({ directory, fileSystem });
});

function writeNode(text: string): void {
  writeFileSync(layout.nodeConfigFile(2), text);
}

function load(): NodeConfig {
  return loadNodeConfig({ fileSystem, features, layout, pid: 2 });
}

const fieldsOf = (config: NodeConfig['omniPaxos']) => Object.assign({}, config);

const rendered = () => renderNodeFile({ fileSystem, features, pid: 2, pids: [1, 2, 3] });

describe('config/nodeN.toml', () => {
  it('Z4: begins with the four keys of the seed, and loads as it is rendered', () => {
    writeNode(rendered());
    const lines = rendered().split('\n');
    const keys = lines.filter((line) => /^[a-z_]+ =/.test(line)).map((line) => line.split(' ')[0]);
    expect(keys).toEqual(['configuration_id', 'pid', 'peers', 'logger_file_path']);
    const config = load();
    expect(config.omniPaxos.pid).toBe(2);
    expect(config.omniPaxos.peers).toEqual([1, 3]);
    expect(config.tickMs).toBe(10);
    expect(config.segmentBytes).toBe(8 * 1024 * 1024);
    expect(config.sync).toBe('always');
    expect(config.loggerFile).toBe(join(directory, 'logs/node2.log'));
    expect(OmniPaxosConfig.withToml(layout.nodeConfigFile(2)).pid).toBe(2);
  });

  it('turns off count_downtime, passes that on to a new node, and rejects other values', () => {
    const withValue = (value: string) =>
      rendered().replace('# count_downtime = true', `count_downtime = ${value}`);
    writeNode(withValue('false'));
    const like = load();
    expect(like.countsDowntime).toBe(false);
    expect(renderNodeFile({ fileSystem, features, pid: 4, pids: [4], like })).toMatch(
      /^count_downtime = false/m,
    );
    writeNode(withValue('"no"'));
    expect(load).toThrow(/count_downtime.*true or false/);
  });

  it('keeps the zone and the priority of a new node, and takes an empty zone for none', () => {
    const placement = { zone: 'eu-central-1a', leaderPriority: 7 };
    writeNode(renderNodeFile({ fileSystem, features, pid: 2, pids: [1, 2, 3], placement }));
    expect(load()).toMatchObject({ zone: 'eu-central-1a', omniPaxos: { leaderPriority: 7 } });
    writeNode(rendered());
    const { digest } = load();
    writeNode(rendered().replace('# zone = "fra"', 'zone = ""'));
    expect(load()).toMatchObject({ zone: undefined, digest });
  });

  it.each(['two words', '-fra', 'a\\u001b[2J', 'x'.repeat(64)])('rejects the zone %s', (zone) => {
    writeNode(rendered().replace('# zone = "fra"', `zone = "${zone}"`));
    expect(load).toThrow(/zone.*at most 63 letters/);
  });

  it('lets the flags of run replace the zone and the priority, without a change of the digest', () => {
    writeNode(rendered().replace('# zone = "fra"', 'zone = "fra"'));
    const { digest } = load();
    const placed = (placement: PlacementFlags) => {
      const config = loadNodeConfig({ fileSystem, features, layout, pid: 2, placement });
      expect(config.digest).toBe(digest);
      return [config.zone, config.omniPaxos.leaderPriority];
    };
    expect(placed({ leaderPriority: 3 })).toEqual(['fra', 3]);
    expect(placed({ leaderZone: 'fra' })).toEqual(['fra', 100]);
    expect(placed({ leaderZone: 'fra', leaderPriority: 3 })).toEqual(['fra', 3]);
    expect(placed({ zone: 'ams', leaderZone: 'fra', leaderPriority: 3 })).toEqual(['ams', 0]);
  });

  it('every commented-out key is valid, and shows its default if it has one', () => {
    writeNode(rendered());
    const before = load();
    const all = rendered().replaceAll(/^# ([a-z_]+ = )/gm, '$1');
    expect(all).not.toBe(rendered());
    writeNode(all);
    const after = load();
    const { flexibleQuorum, ...rest } = fieldsOf(after.omniPaxos);
    expect(flexibleQuorum).toEqual({ readQuorumSize: 2, writeQuorumSize: 2 });
    expect({ ...rest, flexibleQuorum: undefined }).toEqual(fieldsOf(before.omniPaxos));
    expect([after.tickMs, after.segmentBytes, after.sync]).toEqual([
      before.tickMs,
      before.segmentBytes,
      before.sync,
    ]);
  });

  it('opens a port only if listen is set, and reads back the addresses that it was given', () => {
    writeNode(rendered());
    const local = load();
    const network = nextNetwork([
      undefined,
      parseNetwork('[::]:7001', 'db1'),
      parseNetwork('a:7000', undefined),
    ]);
    writeNode(renderNodeFile({ fileSystem, features, pid: 2, pids: [1, 2, 3], network }));
    expect([local.network, load().network]).toEqual([
      undefined,
      parseNetwork('[::]:7002', 'db1:7002'),
    ]);
    expect(load().digest).not.toBe(local.digest);
  });

  it.each([
    ['listen = "0.0.0.0"', 'listen names every interface, so advertise must name'],
    ['listen = "db1:0"', 'listen is invalid: the port must be'],
    ['listen = 16664', 'listen is 16664; allowed: "HOST"'],
    ['advertise = "db1"', 'advertise needs listen'],
    ['advertise = "[::]"\nlisten = "db1"', 'advertise names every interface'],
  ])('rejects %j under [network], and names the line', (setting, problem) => {
    writeNode(`configuration_id = 1\npid = 2\npeers = []\n[network]\n${setting}\n`);
    expect(load).toThrow(`config/node2.toml:5: ${problem}`);
  });

  it('keeps listen under [http] apart from listen under [network]', () => {
    const head = 'configuration_id = 1\npid = 2\npeers = []\n[network]\nlisten = "db1:7"\n[http]\n';
    writeNode(`${head}listen = "[::1]:80"\n`);
    expect(load()).toMatchObject({
      network: { listen: { port: 7 } },
      http: { host: '::1', port: 80 },
    });
    for (const value of ['"db1:80"', '80']) {
      writeNode(`${head}listen = ${value}\n`);
      expect(load).toThrow(
        `config/node2.toml:7: listen is ${value}; allowed: an IP address and a port`,
      );
    }
  });

  it('can be rendered with storage settings instead of their defaults', () => {
    const storage = { sync: 'never', segmentBytes: 256 * 1024 } as const;
    writeNode(renderNodeFile({ fileSystem, features, pid: 2, pids: [1, 2, 3], storage }));
    expect(load()).toMatchObject(storage);
    writeNode(rendered());
    expect(load()).toMatchObject({ sync: 'always', segmentBytes: 8 * 1024 * 1024 });
  });

  it('has a digest that changes with a value, but not with comments, defaults or order', () => {
    writeNode(rendered());
    const { digest } = load();
    expect(digest).toMatch(/^[0-9a-f]{8}$/);
    writeNode(rendered().replace('[1, 3]', '[3, 1] # both').replace('# batch_size', 'batch_size'));
    expect(load().digest).toBe(digest);
    writeNode(rendered().replace('# batch_size = 1', 'batch_size = 2'));
    expect(load().digest).not.toBe(digest);
    writeNode(rendered().replace('# sync = "always"', 'sync = "never"'));
    expect(load().digest).not.toBe(digest);
  });

  it('refuses the file of another node, naming the line', () => {
    writeNode(rendered().replace('pid = 2', 'pid = 1').replace('[1, 3]', '[2, 3]'));
    expect(load).toThrow(/^config\/node2\.toml:\d+: pid is 1, but this file belongs to node 2/);
  });

  it('says which file is missing', () => {
    expect(load).toThrow('config/node2.toml does not exist');
  });
});

describe('logger_file_path', () => {
  const resolve = (loggerFilePath: string) => {
    writeNode(rendered().replace('logs/node2.log', loggerFilePath));
    return load().loggerFile;
  };

  it('Z8: names a file, or a directory for node<pid>.log if it is one or ends in /', () => {
    expect(resolve('logs/a.log')).toBe(join(directory, 'logs/a.log'));
    expect(resolve('logs/')).toBe(join(directory, 'logs/node2.log'));
    expect(resolve('config')).toBe(join(directory, 'config/node2.log'));
    expect(resolve('/var/log/x')).toBe('/var/log/x');
  });
});

describe('config/cluster.toml', () => {
  const read = (text: string) => {
    writeFileSync(layout.clusterFile, text);
    return readClusterConfig({ fileSystem, path: layout.clusterFile });
  };
  const clusterId = '0123456789abcdef0123456789abcdef';

  it('reads what init renders', () => {
    const text = renderClusterFile({ fileSystem, clusterId });
    expect(read(text)).toEqual({ format: 1, clusterId });
    expect(read(`format=1 # x\r\ncluster_id='${clusterId}'`).clusterId).toBe(clusterId);
  });

  const wrong: readonly [string, RegExp][] = [
    [`format = 1\ncluster_id = "0123"`, /cluster\.toml:2: cluster_id must be 32 hex digits/],
    [`format = 1\n`, /cluster_id is missing/],
    [`format = 1\nformat = 1`, /cluster\.toml:2: format is given twice/],
    [`format = 1\nname = "x"`, /cluster\.toml:2: unknown key name/],
    [`format = one`, /cluster\.toml:1: "format = one" is not "key = value"/],
    [`__proto__ = "x"`, /cluster\.toml:1: unknown key __proto__/],
    [`format = 2\ncluster_id = "${clusterId}"`, /format is 2; this omnikv knows format 1/],
  ];
  for (const [text, message] of wrong) {
    it(`refuses ${JSON.stringify(text.slice(0, 40))}`, () => {
      expect(() => read(text)).toThrow(message);
    });
  }
});

describe('the layout of a cluster directory', () => {
  it('finds the pids by their files, sparse and large ones too', () => {
    for (const name of ['node7.toml', 'node4294967295.toml', 'node01.toml', 'nodex.toml']) {
      writeFileSync(join(directory, 'config', name), '');
    }
    writeFileSync(join(directory, 'config', 'node4294967296.toml'), '');
    expect(layout.pids()).toEqual([7, 4294967295]);
  });

  it('counts a node that lost its file, as it may go on running, but none that was never started', () => {
    writeFileSync(join(directory, 'config', 'node1.toml'), '');
    for (const name of ['data/node1', 'data/node2', 'data/node3', 'data/node4.old', 'logs']) {
      mkdirSync(join(directory, name), { recursive: true });
    }
    for (const name of ['node2.log', 'node4.log', 'node5.log']) {
      writeFileSync(join(directory, 'logs', name), '');
    }
    expect(layout.pids()).toEqual([1, 2]);
  });

  it('N2: keeps sockets in run/ if every path fits, and otherwise where run/sockets points', () => {
    expect(layout.socketPath(1)).toBe(join(directory, 'run/node1.sock'));
    const deep = join(directory, 'é'.repeat(50));
    const far = new ClusterLayout({ directory: deep, fileSystem });
    expect(() => far.socketPath(1)).toThrow(/have not been started/);
    mkdirSync(far.runDirectory, { recursive: true });
    writeFileSync(far.socketPointerFile, '/tmp/short\n');
    expect(far.socketPath(1)).toBe('/tmp/short/node1.sock');
    expect(readFileSync(far.socketPointerFile, 'utf8')).toBe('/tmp/short\n');
  });
});
