/** A feature adds a setting to a node's file with one row, and without a change of the core. */

import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, expectTypeOf, it } from 'vitest';

import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { replaceFile } from '../../../src/core/base/platform/replace-file.ts';
import { ClusterLayout } from '../../../src/core/config/cluster-layout.ts';
import {
  settingOf,
  type FeatureSetting,
  type FeatureWithSettings,
} from '../../../src/core/config/feature-setting.ts';
import { loadNodeConfig, type NodeConfig } from '../../../src/core/config/node-config.ts';
import { listNodeSettings } from '../../../src/core/config/node-settings.ts';
import { renderNodeFile } from '../../../src/core/config/templates.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { NODE_FEATURES } from '../../../src/features/node.ts';
import { OmniPaxosConfig } from '../../../src/omnipaxos-config.ts';
import { MemoryFileSystem } from '../../support/memory-file-system.ts';

const CUPS: FeatureSetting<number> = {
  name: 'coffeeCups',
  table: 'coffee',
  key: 'cups',
  rule: (rules) => rules.whole(1, 12),
  defaultValue: 2,
  comment: ['How many cups the node brews.'],
};
const KEEPS_BEANS: FeatureSetting<boolean> = {
  name: 'keepsBeans',
  table: 'storage',
  key: 'keep_beans',
  rule: (rules) => rules.SWITCH,
  defaultValue: true,
  comment: ['Whether the node keeps its beans.'],
};
const COFFEE = [{ settings: [CUPS, KEEPS_BEANS] }];
const HEAD = 'configuration_id = 1\npid = 1\npeers = []\n';

function fileWith(text: string, features: readonly FeatureWithSettings[] = COFFEE) {
  const fileSystem = new MemoryFileSystem();
  for (const path of ['/kv', '/kv/config']) fileSystem.makeDirectory(path);
  const layout = new ClusterLayout({ directory: '/kv', fileSystem });
  replaceFile(fileSystem, layout.nodeConfigFile(1), text);
  return { fileSystem, layout, features, pid: 1 };
}

const load = (text: string, features?: readonly FeatureWithSettings[]) =>
  loadNodeConfig(fileWith(text, features));
const render = (features: readonly FeatureWithSettings[], like?: NodeConfig) =>
  renderNodeFile({ fileSystem: nodeFileSystem, features, pid: 1, pids: [1], like });

describe('the settings of a made-up feature', () => {
  it('appear in a new file, in a table of their own or at the end of an existing one', () => {
    expect(render(COFFEE)).toContain(
      '\n\n# Whether the node keeps its beans.\n# keep_beans = true\n\n' +
        '[coffee]\n# How many cups the node brews.\n# cups = 2\n\n[network]\n',
    );
    expect(render([])).not.toMatch(/coffee|beans/);
  });

  it('have a typed value, which is the default unless the file sets another', () => {
    const cups = settingOf(load(render(COFFEE)), CUPS);
    expectTypeOf(cups).toEqualTypeOf<number>();
    expect(cups).toBe(2);
    const config = load(`${HEAD}[coffee]\ncups = 5\n[storage]\nkeep_beans = false`);
    expect([settingOf(config, CUPS), settingOf(config, KEEPS_BEANS)]).toEqual([5, false]);
  });

  it.each([
    ['[coffee]\ncups = 13', 'node1.toml:5: cups is 13; allowed: a whole number from 1 to 12'],
    ['[coffee]\ncup = 1', 'node1.toml:5: unknown key coffee.cup; did you mean cups?'],
    ['[storage]\ncups = 1', 'node1.toml:5: cups does not belong in [storage]; put it in [coffee]'],
  ])('are validated: %j', (text, message) => {
    expect(() => load(HEAD + text)).toThrow(message);
  });

  it('are unknown without the feature', () => {
    expect(() => load(`${HEAD}[coffee]\ncups = 5`, [])).toThrow('unknown key coffee');
  });

  it('change the digest only if the file sets them', () => {
    const { digest } = load(HEAD, []);
    expect(load(HEAD).digest).toBe(digest);
    expect(load(`${HEAD}[storage]\nkeep_beans = true`).digest).toBe(digest);
    expect(load(`${HEAD}[storage]\nkeep_beans = false`).digest).not.toBe(digest);
    expect(load(`${HEAD}[coffee]\ncups = 5`).digest).not.toBe(digest);
  });

  it('are listed for omnikv config, with their defaults', () => {
    expect(listNodeSettings(fileWith(`${HEAD}[coffee]\ncups = 5`))).toEqual(
      expect.arrayContaining([
        { table: 'coffee', key: 'cups', value: 5 },
        { table: 'storage', key: 'keep_beans', value: true },
      ]),
    );
  });

  it('are copied to the file of a new member', () => {
    const text = render(COFFEE, load(`${HEAD}[coffee]\ncups = 5`));
    expect(text).toContain('\ncups = 5\n');
    expect(text).toContain('\n# keep_beans = true\n');
  });
});

describe("the settings of omnikv's features", () => {
  it('are the same for a node as for the commands', () => {
    const settingsOf = (features: readonly FeatureWithSettings[]) =>
      features.flatMap(({ settings = [] }) => settings);
    expect(new Set(settingsOf(NODE_FEATURES))).toEqual(new Set(settingsOf(CLUSTER_FEATURES)));
  });

  it('are all known to OmniPaxosConfig.withToml', () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'omnikv-settings-'));
    const path = join(directory.path, 'node1.toml');
    writeFileSync(path, render(CLUSTER_FEATURES).replaceAll(/^# ([a-z_]+ = )/gm, '$1'));
    expect(OmniPaxosConfig.withToml(path).pid).toBe(1);
  });

  it('have the digest that release 0.11.0 computes, or status would report a changed file', () => {
    const text =
      `${HEAD}[storage]\nkeep_for_undo_ms = 5\n[redis]\nwork_limit = 50000000\n` +
      '[http]\nlisten = "127.0.0.1:1"\nqueue_names = true\n';
    expect(load(text, NODE_FEATURES).digest).toBe('c3366926');
    expect(load(text, CLUSTER_FEATURES).digest).toBe('c3366926');
  });
});
