/** Turns the npm package and the running Node.js into a .tar.gz and a .deb. Nothing is downloaded. */

import {
  chmodSync,
  copyFileSync,
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { execa } from 'execa';

import { NODE_COMPONENT, NODE_VERSION } from './node-runtime.ts';

const HOME = 'usr/lib/omnikv';
const UNITS = ['omnikv', 'omnikv-redis', 'omnikv-backup'];
const MAINTAINER_SCRIPTS = ['preinst', 'postinst', 'prerm', 'postrm'];
const NEEDRESTART = 'etc/needrestart/conf.d/omnikv.conf';
const DEBIAN_ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', ppc64: 'ppc64el' };
/** The libraries are those that the builds of nodejs.org link to, and passwd has useradd. */
const DEPENDS = 'libc6 (>= 2.28), libstdc++6, libgcc-s1, libatomic1, passwd';
const COPYRIGHT = `omnikv is under the Apache License 2.0: /${HOME}/LICENSE
The licences of its bundled libraries: /${HOME}/dist/LICENCES.txt
The licence of Node.js: /${HOME}/node/LICENSE
`;

export interface PackageOptions {
  /** The file that `npm pack` has written. */
  readonly npmTarball: string;
  readonly nodeLicence: string | undefined;
  readonly outputDirectory: string;
  /** The level of gzip, from 0 to 9. Default: 6. */
  readonly compression?: number;
}

export interface Packages {
  readonly tarball: string;
  /** Undefined if `dpkg-deb` is not installed. */
  readonly deb: string | undefined;
  /** The text of the SBOM, which both packages have as dist/sbom.cdx.json. */
  readonly sbom: string;
}

interface Manifest {
  readonly version: string;
  readonly description: string;
}

export async function canBuildDeb(): Promise<boolean> {
  return !(await execa({ reject: false })`dpkg-deb --version`).failed;
}

export async function buildPackages(options: PackageOptions): Promise<Packages> {
  const { outputDirectory, compression = 6 } = options;
  mkdirSync(outputDirectory, { recursive: true });
  // A file gets its name only when it is complete, so the scratch is on the same file system.
  const scratch = mkdtempSync(join(outputDirectory, '.package-'));
  const [root, incomplete] = [join(scratch, 'root'), join(scratch, 'incomplete')];
  const complete = (name: string): string => {
    renameSync(incomplete, join(outputDirectory, name));
    return join(outputDirectory, name);
  };
  try {
    const home = join(root, HOME);
    await fillHome(home, options);
    const sbom = addNodeToSbom(join(home, 'dist/sbom.cdx.json'));
    const manifest = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8')) as Manifest;
    await writeTarball(home, incomplete, compression);
    const tarball = complete(`omnikv-${manifest.version}-linux-${process.arch}.tar.gz`);
    if (!(await canBuildDeb())) return { tarball, deb: undefined, sbom };

    const architecture = DEBIAN_ARCHITECTURES[process.arch] ?? process.arch;
    await addDebianFiles(root, manifest, architecture);
    await normalizeModes(root);
    // Every dpkg reads gzip. Debian 11 cannot read zstd, and xz takes much longer to write.
    await execa`dpkg-deb --root-owner-group -Zgzip -z${compression} --build ${root} ${incomplete}`;
    return { tarball, deb: complete(`omnikv_${manifest.version}_${architecture}.deb`), sbom };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function copy(from: string, to: string, mode = 0o644): void {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
  chmodSync(to, mode);
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Every user must be able to read the files, whatever the builder's umask and directory are. */
async function normalizeModes(directory: string): Promise<void> {
  await execa`chmod -R u+w,go=rX,ug-s ${directory}`;
}

async function fillHome(home: string, { npmTarball, nodeLicence }: PackageOptions): Promise<void> {
  mkdirSync(home, { recursive: true });
  // npm gives every file the same time in every release, so rsync would miss a changed file.
  await execa`tar -xzf ${npmTarball} --touch --no-same-owner --strip-components=1 -C ${home}`;
  copy(join(home, 'deploy/launcher.sh'), join(home, 'omnikv'), 0o755);
  copy(process.execPath, join(home, 'node/node'), 0o755);
  if (nodeLicence !== undefined) copy(nodeLicence, join(home, 'node/LICENSE'));
}

function addNodeToSbom(path: string): string {
  const sbom = JSON.parse(readFileSync(path, 'utf8')) as { components: object[] };
  sbom.components.push(NODE_COMPONENT);
  const text = `${JSON.stringify(sbom, undefined, 2)}\n`;
  writeFileSync(path, text);
  return text;
}

async function writeTarball(home: string, file: string, level: number): Promise<void> {
  await normalizeModes(home);
  const flags = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const tar = execa({ buffer: { stdout: false } })`tar -c ${flags} -C ${dirname(home)} omnikv`;
  const gzip = createGzip({ level, chunkSize: 1 << 20 });
  await Promise.all([tar, pipeline(tar.stdout, gzip, createWriteStream(file))]);
}

async function addDebianFiles(root: string, manifest: Manifest, architecture: string) {
  const deploy = (name: string) => join(root, HOME, 'deploy', name);
  for (const unit of UNITS)
    copy(deploy(`${unit}.service`), join(root, `usr/lib/systemd/system/${unit}.service`));
  copy(deploy('debian/needrestart.conf'), join(root, NEEDRESTART));
  write(join(root, 'usr/share/doc/omnikv/copyright'), COPYRIGHT);
  mkdirSync(join(root, 'usr/bin'));
  symlinkSync('../lib/omnikv/omnikv', join(root, 'usr/bin/omnikv'));

  const { stdout: usage } = await execa`du -sk --apparent-size ${root}`;
  const fields = {
    Package: 'omnikv',
    // The same release with a newer Node.js is an upgrade, and a tilde sorts a prerelease first.
    Version: `${manifest.version.replace('-', '~')}+node${NODE_VERSION}`,
    Architecture: architecture,
    Maintainer: 'omnikv',
    'Installed-Size': Number.parseInt(usage, 10),
    Depends: DEPENDS,
    Section: 'database',
    Priority: 'optional',
    Description: `replicated key-value store, with its own Node.js\n ${manifest.description}`,
  };
  const control = Object.entries(fields).map(([name, value]) => `${name}: ${value}\n`);
  write(join(root, 'DEBIAN/control'), control.join(''));
  write(join(root, 'DEBIAN/conffiles'), `/${NEEDRESTART}\n`);
  for (const name of MAINTAINER_SCRIPTS)
    copy(deploy(`debian/${name}`), join(root, 'DEBIAN', name), 0o755);
}
