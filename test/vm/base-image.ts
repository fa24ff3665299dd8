/** Builds the guest's root file system once: Debian with systemd, and the host's Node.js and npm. */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';

export const CACHE = process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
const SUITE = 'bookworm';
/**
 * The cloud kernel has NVMe and ext4 built in, so it boots without an initrd. The official build of
 * Node.js needs libatomic1.
 */
const PACKAGES =
  'linux-image-cloud-amd64,systemd,systemd-sysv,dbus,sudo,iproute2,procps,socat,libatomic1';

export interface BaseImage {
  readonly kernelPath: string;
  readonly rootPath: string;
}

async function findMirror(): Promise<string> {
  if (process.env.OMNIKV_VM_MIRROR) return process.env.OMNIKV_VM_MIRROR;
  const query = ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian'];
  const { stdout } = await execa('apt-get', query, { reject: false });
  if (stdout) return stdout.split('\n')[0]!;
  throw new Error('apt knows no Debian mirror. Run apt-get update, or set OMNIKV_VM_MIRROR.');
}

/** conda-forge's build has its own libraries, which it finds relative to the program. */
async function copyNode(prefix: string): Promise<void> {
  const source = dirname(dirname(process.execPath));
  const npm = 'lib/node_modules/npm';
  fs.copyFileSync(process.execPath, join(prefix, 'bin/node'));
  fs.cpSync(join(source, npm), join(prefix, npm), { recursive: true });
  fs.symlinkSync(`../${npm}/bin/npm-cli.js`, join(prefix, 'bin/npm'));
  const { stdout } = await execa('ldd', [process.execPath]);
  for (const [, name, path] of stdout.matchAll(/(\S+) => (\S+)/g))
    if (path!.startsWith(`${source}/bin/../lib/`))
      fs.copyFileSync(path!, join(prefix, 'lib', name!));
}

async function build(image: BaseImage, tree: string): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('debootstrap needs root to build the guest.');
  const mirror = await findMirror();
  console.log(`Building the guest in ${dirname(tree)}, which takes several minutes.`);
  // The directory becomes the guest's root, which every user must be able to enter.
  fs.chmodSync(tree, 0o755);
  await execa('debootstrap', ['--variant=minbase', `--include=${PACKAGES}`, SUITE, tree, mirror]);

  await copyNode(join(tree, 'usr'));

  const kernel = fs.readdirSync(join(tree, 'boot')).find((name) => name.startsWith('vmlinuz-'))!;
  fs.copyFileSync(join(tree, 'boot', kernel), image.kernelPath);
  for (const unused of ['boot', 'var/cache/apt'])
    fs.rmSync(join(tree, unused), { recursive: true });

  // The image gets its name when it is complete, so an interrupted build is never used.
  const incomplete = `${image.rootPath}.incomplete`;
  await execa('mke2fs', ['-qF', '-t', 'ext4', '-d', tree, incomplete, '1G']);
  fs.renameSync(incomplete, image.rootPath);
  fs.rmSync(tree, { recursive: true });
}

/** Callers must not modify the files. */
export async function baseImage(): Promise<BaseImage> {
  const hash = createHash('sha256').update(PACKAGES).digest('hex').slice(0, 8);
  const directory = join(CACHE, 'omnikv-vm', `${SUITE}-node-${process.version}-${hash}`);
  const image = { kernelPath: join(directory, 'vmlinuz'), rootPath: join(directory, 'root.img') };
  if (fs.existsSync(image.rootPath)) return image;
  fs.mkdirSync(directory, { recursive: true });
  await build(image, fs.mkdtempSync(join(directory, 'tree-')));
  return image;
}
