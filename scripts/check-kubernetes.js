/**
 * Runs the chart and the plain manifests against a real control plane, with real omnikv processes.
 *
 * npm run check:kubernetes [-- DRILL...]
 *
 * The script needs root and a build. It runs itself again in new network, mount and process
 * namespaces, so nothing that it starts can reach the machine's network or outlive it.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

import { buildOldRelease, DRILLS, runDrills } from './kubernetes/drills.js';
import { providePrograms } from './release/programs.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const PROGRAMS = [
  'etcd',
  'helm',
  'ip',
  'kubectl',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'openssl',
  'promtool',
  'weed',
];
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

function exit(status, lines) {
  process.stderr.write(`${lines.join('\n')}\n`);
  process.exit(status);
}

const known = Object.keys(DRILLS);
const names = process.argv.length > 2 ? process.argv.slice(2) : known;
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) exit(USAGE, [`${unknown} is no drill. The drills: ${known.join(', ')}`]);

if (process.pid === 1 && process.env.OMNIKV_DRILL_DIRECTORY !== undefined) {
  // When process 1 exits, the kernel kills all others in its namespace.
  process.exit((await runDrills(names, process.env.OMNIKV_DRILL_DIRECTORY)) ? 0 : 1);
}

if (process.getuid?.() !== 0) exit(UNAVAILABLE, ['The drills need root on Linux.']);
const { path, missing } = await providePrograms(PROGRAMS);
if (missing.length > 0) exit(UNAVAILABLE, missing);
buildOldRelease();
const directory = mkdtempSync(join(tmpdir(), 'omnikv-kubernetes-'));
const { XDG_CACHE_HOME, HOME } = process.env;
const { failed } = await execa(
  'unshare',
  [...NAMESPACES, process.execPath, import.meta.filename, ...names],
  {
    env: {
      PATH: path,
      HOME,
      XDG_CACHE_HOME,
      OMNIKV_DRILL_DIRECTORY: directory,
      AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
    },
    extendEnv: false,
    stdio: 'inherit',
    reject: false,
    // unshare ignores SIGTERM while it waits for its child.
    killSignal: 'SIGKILL',
  },
);
if (failed) exit(1, [`The logs are in ${directory}/logs.`]);
rmSync(directory, { recursive: true });
