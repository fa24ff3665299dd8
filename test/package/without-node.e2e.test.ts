/**
 * The packages of `npm run package`. An ordinary user runs the tarball, with only omnikv on the PATH.
 * The drills in scripts/kubernetes/ install the .deb.
 */

import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { isPortableNode } from '../../scripts/package/node-runtime.ts';
import { ROOT } from '../style/sources.ts';

const NODE_MAJOR = Number.parseInt(process.versions.node, 10);
const LICENCE = 'Node.js is licensed for use as follows:\n';
const NOBODY = 65_534;
const USER = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
const PATIENT = ['--timeout', '90s'];

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'omnikv-')));
const home = join(directory, 'my tools/omnikv');
const [bin, work] = [join(directory, 'my bin'), join(directory, 'work')];
const asUser = execa({
  ...USER,
  cwd: work,
  env: { PATH: bin, HOME: work, TMPDIR: work },
  extendEnv: false,
});
let deb: string | undefined;

/** Writes the two files of a Node.js distribution that the script reads, and returns the licence's path. */
function writeDistribution(major: number, text = LICENCE): string {
  const root = mkdtempSync(join(directory, 'node-'));
  mkdirSync(join(root, 'include/node'), { recursive: true });
  writeFileSync(join(root, 'include/node/node_version.h'), `#define NODE_MAJOR_VERSION ${major}\n`);
  writeFileSync(join(root, 'LICENSE'), text);
  return join(root, 'LICENSE');
}

/** The guide's umask must not reach the files. Compression would take longer than all tests together. */
function runPackage(output: string, licence: string) {
  const flags = ['--out', output, '--node-licence', licence, '--compression', '0'];
  const script = ['umask 077 && exec "$@"', 'sh', process.execPath, 'scripts/package/main.ts'];
  return execa({ cwd: ROOT, reject: false })`sh -c ${script} ${flags}`;
}

afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe.skipIf(!isPortableNode())('npm run package', () => {
  beforeAll(async () => {
    const result = await runPackage(join(directory, 'out'), writeDistribution(NODE_MAJOR));
    expect(result.exitCode, result.stderr).toBe(0);
    const [tarball, second] = result.stdout.split('\n');
    deb = second;
    for (const path of [join(home, '..'), bin, work]) mkdirSync(path);
    chmodSync(directory, 0o755);
    if (USER !== undefined) chownSync(work, NOBODY, NOBODY);
    await execa`tar -xpf ${tarball!} -C ${join(home, '..')}`;
    // A relative link leads to an absolute one.
    symlinkSync(join(home, 'omnikv'), join(directory, 'current'));
    symlinkSync('../current', join(bin, 'omnikv'));
  }, 600_000);

  it("runs the design card's line without an installed Node.js", async () => {
    await asUser`omnikv init --nodes 3`;
    onTestFinished(async () => void (await asUser`omnikv stop ${PATIENT}`));
    await asUser`omnikv start ${PATIENT}`;
    await asUser`omnikv put key 5 ${PATIENT}`;
    await asUser`omnikv crash 2 ${PATIENT}`;
    await asUser`omnikv recover 2 ${PATIENT}`;
    expect((await asUser`omnikv get key ${PATIENT}`).stdout).toBe('5');
    const { osPid } = JSON.parse(readFileSync(join(work, 'run/node2.json'), 'utf8')) as {
      osPid: number;
    };
    expect(realpathSync(`/proc/${osPid}/exe`)).toBe(join(home, 'node/node'));
  });

  it('serves a Lua script with dev, and passes on the status of its command', async () => {
    const script = 'echo "$REDIS_URL"; read -r _; exit 7';
    const dev = asUser({ reject: false })`omnikv dev -- /bin/sh -c ${script}`;
    onTestFinished(async () => void (dev.stdin.end(), await dev));
    const [url] = (await Promise.race([
      once(createInterface(dev.stdout), 'line'),
      dev.then(({ stderr }) => expect.fail(stderr)),
    ])) as [string];
    const redis = new Redis(url);
    const sum = "redis.call('set', KEYS[1], 40); return redis.call('incrby', KEYS[1], ARGV[1])";
    expect(await redis.eval(sum, 1, 'answer', 2).finally(() => redis.disconnect())).toBe(42);
    dev.stdin.end();
    expect((await dev).exitCode).toBe(7);
  });

  it('includes all licences, the bytecode for its Node.js, and an SBOM that names it', () => {
    const read = (path: string) => readFileSync(join(home, path), 'utf8');
    expect(read('LICENSE')).toContain('Apache License');
    expect(read('dist/LICENCES.txt')).toMatch(/^@oclif\/core /m);
    expect(read('node/LICENSE')).toBe(LICENCE);
    const bytecode = `dist/short-path.cjs.${process.version}-${process.arch}.cache`;
    expect(existsSync(join(home, bytecode))).toBe(true);
    const { components } = JSON.parse(read('dist/sbom.cdx.json')) as { components: object[] };
    const node = { name: 'node', version: process.versions.node };
    expect(components).toContainEqual(expect.objectContaining(node));
  });

  it.skipIf(!existsSync('/usr/bin/dpkg-deb'))(
    'builds a .deb of root that owns no path with data, keys or settings',
    async () => {
      const { stdout: lines } = await execa({ lines: true })`dpkg-deb --contents ${deb!}`;
      expect(lines.filter((line) => !/^(?:l\S+|[-d]rw.r-.r-.) root\/root /.test(line))).toEqual([]);
      const files = lines.filter((line) => !/^d| \.\/usr\/lib\/omnikv\//.test(line));
      expect(files.map((line) => line.slice(line.indexOf(' ./') + 2)).sort()).toEqual([
        '/etc/needrestart/conf.d/omnikv.conf',
        '/usr/bin/omnikv -> ../lib/omnikv/omnikv',
        '/usr/lib/systemd/system/omnikv-backup.service',
        '/usr/lib/systemd/system/omnikv-redis.service',
        '/usr/lib/systemd/system/omnikv.service',
        '/usr/share/doc/omnikv/copyright',
      ]);
      expect(lines.filter((line) => / \.\/(?:var|etc\/(?:omnikv|default))/.test(line))).toEqual([]);
    },
  );

  it.each([
    [`belongs to Node.js ${NODE_MAJOR - 2}`, NODE_MAJOR - 2, LICENCE],
    ['is not the licence of Node.js', NODE_MAJOR, 'MIT License\n'],
  ])('builds nothing with a file that %s', async (flaw, major, text) => {
    const output = join(directory, 'refused');
    const { exitCode, stderr } = await runPackage(output, writeDistribution(major, text));
    expect(stderr).toContain(flaw);
    expect([exitCode, existsSync(output)]).toEqual([1, false]);
  });
});
