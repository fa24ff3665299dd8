/**
 * Writes the commands of the emergency pages from the actions that `omnikv why` prints. A line
 * `<!-- commands: NAME -->` in a page marks each block. With --check, it only fails if a page is
 * out of date. `npm run generate -- commands` builds the package and then runs this script.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { kubectl, scale, waitForPod } from '../src/core/base/advice/command-lines.ts';
import { omnikv, renderLines } from '../src/core/base/advice/index.ts';
import { inRoot } from './build/files.js';

/** Each page, with the heading from which all its blocks are generated. */
const PAGES = [
  ['docs/operate/emergency.md', '# '],
  ['docs/operate/kubernetes.md', '## Emergencies\n'],
];
const BLOCK = /^(?:<!-- commands: (.*) -->\n\n)?```.*\n[^]*?^```$/gm;

const HOME = '/var/lib/omnikv';
const UNIT = { supervisor: 'systemd', name: 'omnikv', hasMembers: false, user: 'omnikv' };
const ADMIN = { ...UNIT, home: HOME, cluster: ['--dir', HOME] };
const pod = (name) => ({ supervisor: 'kubernetes', name, namespace: 'shop', hasMembers: true });

const addressOf = (host) => ['--listen', '[::]:16664', '--advertise', host];
const hostOf = (host) => ({ host, addressFlags: addressOf(host) });
const podHostOf = (ordinal) => hostOf(`jobs-${ordinal}.jobs.shop.svc:16664`);
const joinOf = (host, replaces) => ({ kind: 'joinHost', ...hostOf(host), replaces });

/** Each line has the name of its host as its prompt. */
function on(host, ...actions) {
  return renderLines(actions, ADMIN).map((line) => `${line.host ?? host}$ ${line.text}`);
}

function inPod(name, action) {
  return renderLines([action], pod(name)).map(({ text }) => text);
}

/** Pipes files into a command on db1, so that they are never stored there. */
function throughSsh(files, action) {
  return `admin$ cat ${files} | ssh db1 ${renderLines([action], ADMIN)[0].text}`;
}

function intoPod(name, files, action) {
  return `cat ${files} | ${inPod(name, action)[0]}`;
}

/** A single pod without data waits for the others, so it founds no cluster before the rescue. */
function lostPods() {
  const [first, pods] = [pod('jobs-0'), ['jobs-0', 'jobs-1', 'jobs-2']];
  const isRunning = waitForPod(first, 'jobs-0', 'jsonpath={.status.phase}=Running', '5m');
  const rescue = omnikv`rescue ${JOBS} --advertise ${podHostOf(0).host} --stdin --yes`;
  const others = { kind: 'joinAgain', hosts: [1, 2].map(podHostOf), areGone: true };
  return [
    scale(first, 0),
    kubectl(first, 'delete', 'pod', ...pods, '--force', '--ignore-not-found'),
    kubectl(first, 'delete', 'pvc', ...pods.map((name) => `data-${name}`)),
    scale(first, 1),
    `${waitForPod(first, 'jobs-0', 'create')} && ${isRunning}`,
    `${intoPod('jobs-0', `${AUTHORITY} ${SECRETS}`, rescue)} && ${inPod('jobs-0', others)[0]}`,
  ];
}

const [AUTHORITY, SECRETS] = ['tls/ca.pem tls/ca.key', 'backup.key bucket.env'];
const [SHOP, JOBS] = ['s3://acme-backups/shop', 's3://acme-backups/jobs'];
const ARCHIVER = '/var/lib/omnikv-backup';

const BLOCKS = {
  undo: on('backup', omnikv`undo ${ARCHIVER}/archive --dir ${ARCHIVER} --save ${ARCHIVER}`),
  'undo from the pods': inPod('jobs-0', omnikv`undo`),
  'undo in a pod': inPod('jobs-0', {
    kind: 'undo',
    path: JOBS,
    isEncrypted: true,
    host: 'jobs-backup-0',
  }),
  'one lost host': on('db1', joinOf('db4', 2)),
  rescue: on('db1', omnikv`rescue`),
  'rescue through ssh': [throughSsh(SECRETS, omnikv`rescue --stdin --yes`)],
  'lost cluster': [
    throughSsh(`${AUTHORITY} ${SECRETS}`, omnikv`rescue ${SHOP} --advertise db1 --stdin --yes`),
    ...on('db1', { kind: 'startNewNode' }),
  ],
  'lost majority of pods': [
    ...inPod('jobs-1', omnikv`rescue`),
    ...inPod('jobs-1', { kind: 'joinAgain', hosts: [0, 2].map(podHostOf) }),
  ],
  'rescue of pods with secrets': [intoPod('jobs-1', SECRETS, omnikv`rescue --stdin --yes`)],
  'lost cluster of pods': lostPods(),
  theft: [
    ...on('db1', omnikv`member remove db3`, omnikv`authority replace --save new-tls`),
    ...on('db1', omnikv`access password shop --second`, omnikv`access revoke shop --password old`),
    ...on('db1', joinOf('db4')),
  ],
  intrusion: [
    ...on('db1', { kind: 'stop', pids: [] }),
    `${on('db1', omnikv`restore - --force --nodes 1 ${addressOf('db1')}`)[0]} < monday.omnikv.gz`,
    ...on('db1', { kind: 'start', pids: [] }),
  ],
  rebuilding: on('db1', joinOf('db2')),
};

for (const [path, heading] of PAGES) {
  const written = readFileSync(inRoot(path), 'utf8');
  const start = written.indexOf(heading);
  const page = written.replaceAll(BLOCK, (block, name, offset) => {
    if (offset < start) return block;
    if (BLOCKS[name] === undefined)
      throw new Error(`${path} has a block without actions:\n${block}`);
    return [`<!-- commands: ${name} -->`, '', '```text', ...BLOCKS[name], '```'].join('\n');
  });
  if (!process.argv.includes('--check')) writeFileSync(inRoot(path), page);
  else if (written !== page) {
    process.stderr.write(`${path} is out of date; run npm run generate -- commands\n`);
    process.exitCode = 1;
  }
}
