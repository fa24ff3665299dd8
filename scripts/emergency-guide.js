/**
 * Writes the commands of the emergency pages from the actions that `omnikv why` prints. A line
 * `<!-- commands: NAME -->` in a page marks each block. With --check, it only fails if a page is
 * out of date. `npm run docs:commands` builds the package and then runs this script.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { restoreOfSurvivor } from '../build/src/cli/views/lost-hosts.js';
import { omnikv, renderLines } from '../build/src/core/base/advice/index.js';
import { inRoot } from './build/files.js';

const PAGES = ['docs/operate/emergency.md', 'docs/operate/kubernetes-emergency.md'];
const BLOCK = /^(?:<!-- commands: (.*) -->\n\n)?```.*\n[^]*?^```$/gm;

const HOME = '/var/lib/omnikv';
const UNIT = { supervisor: 'systemd', name: 'omnikv', hasMembers: false, user: 'omnikv' };
const ADMIN = { ...UNIT, home: HOME, cluster: ['--dir', HOME] };
const pod = (name) => ({ supervisor: 'kubernetes', name, namespace: 'shop', hasMembers: true });

const addressOf = (host) => ['--listen', '[::]:16664', '--advertise', host];
const hostOf = (host) => ({ host, addressFlags: addressOf(host) });
const podHostOf = (ordinal) => hostOf(`jobs-${ordinal}.jobs.shop.svc:16664`);
const joinOf = (host, replaces) => ({ kind: 'joinHost', ...hostOf(host), replaces });

function ofSurvivor({ addressFlags }, otherHosts, path, isEncrypted) {
  const archive = path && { location: { path, isEncrypted }, isAccessible: true };
  return restoreOfSurvivor({ directory: '.', addressFlags, archive, copiedPids: [], otherHosts });
}

function ofBackup({ addressFlags }, otherHosts, source, needsVariables = false) {
  const authority = ['--keep-authority', { saved: 'tls' }, '--replace-cluster', '--keep-clients'];
  const words = [...source, '--nodes', '1', ...addressFlags, '--keep-users', ...authority];
  return { kind: 'restore', survivor: 'none', words, needsVariables, otherHosts };
}

/** Each line has the name of its host as its prompt. */
function on(host, ...actions) {
  return renderLines(actions, ADMIN).map((line) => `${line.host ?? host}$ ${line.text}`);
}

function inPod(name, action) {
  return renderLines([action], pod(name)).map(({ text }) => text);
}

const [DB1, BACKUP_FILE] = [hostOf('db1'), [{ saved: 'monday.omnikv.gz' }]];
const [SHOP, JOBS] = ['s3://acme-backups/shop', 's3://acme-backups/jobs'];
const ARCHIVER = '/var/lib/omnikv-backup';

const BLOCKS = {
  undo: on('backup', omnikv`undo ${ARCHIVER}/archive --dir ${ARCHIVER} --save ${ARCHIVER}`),
  'undo in a pod': inPod(
    'jobs-backup-0',
    omnikv`undo ${JOBS} --key-file /etc/omnikv/backup.key --save /tmp`,
  ),
  'one lost host': on('db1', joinOf('db4', 2)),
  'lost half': on('db3', omnikv`member abandon 1 2`),
  'lost majority': on('db1', ofSurvivor(DB1, [])),
  'lost majority with an archive': on('db1', ofSurvivor(DB1, [], SHOP, true)),
  'lost cluster': on('db1', ofBackup(DB1, [], BACKUP_FILE)),
  'lost cluster with an archive': on(
    'db1',
    ofBackup(DB1, [], [SHOP, '--key-file', { saved: 'backup.key' }], true),
  ),
  'lost majority of pods': inPod(
    'jobs-1',
    ofSurvivor(podHostOf(1), [0, 2].map(podHostOf), JOBS, true),
  ),
  'lost cluster of pods': inPod(
    'jobs-0',
    ofBackup(podHostOf(0), [1, 2].map(podHostOf), BACKUP_FILE),
  ),
  theft: [
    ...on('db1', omnikv`member remove db3`, omnikv`authority rotate`),
    // A client's host has no unit, and its credential belongs to the application's user.
    ...renderLines([omnikv`authority renew`], { supervisor: 'shell' }).map(
      ({ text }) => `app$ ${text}`,
    ),
    ...on('db1', omnikv`authority switch`, omnikv`authority finish`),
    ...on('db1', omnikv`access password shop --second`, omnikv`access revoke shop --password old`),
    ...on('db1', joinOf('db4')),
  ],
  intrusion: on('db1', {
    kind: 'restore',
    survivor: 'thisHost',
    words: [...BACKUP_FILE, '--force', '--nodes', '1', ...DB1.addressFlags],
    needsVariables: false,
    otherHosts: [],
  }),
  rebuilding: on('db1', joinOf('db2')),
};

for (const path of PAGES) {
  const written = readFileSync(inRoot(path), 'utf8');
  const page = written.replaceAll(BLOCK, (block, name) => {
    if (BLOCKS[name] === undefined)
      throw new Error(`${path} has a block without actions:\n${block}`);
    return [`<!-- commands: ${name} -->`, '', '```text', ...BLOCKS[name], '```'].join('\n');
  });
  if (!process.argv.includes('--check')) writeFileSync(inRoot(path), page);
  else if (written !== page) {
    process.stderr.write(`${path} is out of date; run npm run docs:commands\n`);
    process.exitCode = 1;
  }
}
