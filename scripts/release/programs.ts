/** Finds or installs the programs that the release check and other scripts need. */

import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { execa } from 'execa';

const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'omnikv-programs');
/** Root's home is closed to other users, who run PostgreSQL. */
const UNPRIVILEGED_CACHE = process.getuid?.() === 0 ? '/var/cache/omnikv-programs' : CACHE;

/** Each program comes from a package of Debian or of conda-forge, unless it is `manual`. */
interface Program {
  readonly debian?: string;
  readonly conda?: string;
  /** What the user must install, because neither source has a recent enough version. */
  readonly manual?: string;
  /** The program's name on the PATH. */
  readonly command?: string;
  /** A shell command that succeeds if the program is usable. */
  readonly check?: string;
  /** The folder for a conda package. */
  readonly cache?: string;
}

const PROGRAMS: Readonly<Record<string, Program>> = {
  age: { debian: 'age' },
  aws: { conda: 'awscli=2.36' },
  cc: { debian: 'build-essential' },
  chromium: { debian: 'chromium' },
  debootstrap: { debian: 'debootstrap' },
  go: { manual: 'Go 1.27 or later', check: 'go -C test/redis-clients/go list -m' },
  haproxy: { debian: 'haproxy' },
  helm: { conda: 'kubernetes-helm=4.2' },
  ip: { debian: 'iproute2' },
  'mkfs.btrfs': { debian: 'btrfs-progs' },
  'mkfs.ext4': { debian: 'e2fsprogs' },
  'mkfs.xfs': { debian: 'xfsprogs' },
  mvn: {
    manual: 'Maven 3.10 and Java 25',
    check: 'mvn --quiet --file test/support/maven/pom.xml validate',
  },
  nft: { debian: 'nftables' },
  // The packages contain this program, and conda-forge's build needs libraries that other hosts lack.
  node: {
    manual: 'Node.js 26 from nodejs.org',
    check: `node --version | grep ^v26 && node -p process.config.variables.node_shared | grep false`,
  },
  openssl: { debian: 'openssl' },
  postgres: {
    conda: 'postgresql=18',
    cache: UNPRIVILEGED_CACHE,
    check: 'postgres --version | grep -F ") 18."',
  },
  promtool: { debian: 'prometheus' },
  'python3-redis': { debian: 'python3-redis', check: '/usr/bin/python3 -c "import redis"' },
  'qemu-system-x86_64': { debian: 'qemu-system-x86' },
  rclone: { conda: 'rclone=1.73' },
  'redis-server': { debian: 'redis-server' },
  'redis-server-7.0': {
    debian: 'redis-server',
    check: 'type -ap redis-server | xargs -I{} env {} --version | grep -F v=7.0.',
  },
  'redis-server-7.2': {
    conda: 'redis-server=7.2',
    command: 'redis-server',
    check: 'type -ap redis-server | xargs -I{} env {} --version | grep -F v=7.2.',
  },
  'redis-server-7.4': {
    conda: 'redis-server=7.4',
    command: 'redis-server',
    check: 'type -ap redis-server | xargs -I{} env {} --version | grep -F v=7.4.',
  },
  'redis-server-8': {
    conda: 'redis-server=8.8',
    command: 'redis-server',
    check: 'type -ap redis-server | xargs -I{} env {} --version | grep -F v=8.8.',
  },
  laravel: {
    debian: 'php-cli php-redis php-illuminate-queue php-illuminate-redis',
    check: `php -r 'require "Illuminate/Queue/autoload.php"; require "Illuminate/Redis/autoload.php"; new Redis();'`,
  },
  sidekiq: { debian: 'ruby-sidekiq' },
  strace: { debian: 'strace' },
  traefik: { conda: 'traefik=3.7' },
  'valkey-server': { conda: 'valkey-server=9.1' },
  weed: { conda: 'seaweedfs=4.18' },
};

const attempt = execa({ reject: false, stdio: ['ignore', 2, 2] });

/** Only the program itself is linked here, so that the rest of its package hides nothing on the PATH. */
const linkFolder = (name: string): string => join(CACHE, `${name}.bin`);

async function install(name: string): Promise<void> {
  const { debian, conda, command = name, cache = CACHE } = PROGRAMS[name]!;
  if (conda !== undefined) {
    const prefix = join(cache, name);
    await attempt`micromamba create --yes --quiet --prefix ${prefix} --channel conda-forge ${conda}`;
    mkdirSync(linkFolder(name), { recursive: true });
    rmSync(join(linkFolder(name), command), { force: true });
    symlinkSync(join(prefix, 'bin', command), join(linkFolder(name), command));
  } else if (debian !== undefined && process.getuid?.() === 0) {
    const apt = attempt({ env: { DEBIAN_FRONTEND: 'noninteractive' } });
    await apt`apt-get update -qq`;
    await apt`apt-get install -y -qq --no-install-recommends ${debian.split(' ')}`;
  }
}

/** Returns a PATH with the programs, and advice for each one that could not be installed. */
export async function providePrograms(
  names: readonly string[],
): Promise<{ path: string; missing: string[] }> {
  let path = process.env.PATH ?? '';
  const missing = [];
  for (const name of names) {
    const { debian, conda, manual, check = `command -v ${name}` } = PROGRAMS[name]!;
    if (conda !== undefined) path = linkFolder(name) + delimiter + path;
    const options = { reject: false, env: { PATH: path } };
    const isMissing = async () => (await execa('bash', ['-c', check], options)).failed;
    if (await isMissing()) await install(name);
    if (!(await isMissing())) continue;
    const source = conda === undefined ? `Debian's ${debian}` : `conda-forge's ${conda}`;
    missing.push(`${name} is missing. Install ${manual ?? source}, and put it on the PATH.`);
  }
  return { path, missing };
}
