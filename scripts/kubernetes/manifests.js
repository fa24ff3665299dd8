/** The files of deploy/ that are derived from the chart, or copied into it. */

import { readFileSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';

export const CHART = inRoot('deploy/helm');

const { version } = JSON.parse(readFileSync(inRoot('package.json'), 'utf8'));
export const IMAGE = `registry.example/omnikv:${version}`;

/** The archivers of earlier releases have this policy, which cannot be changed. */
const ORDERED = 'archive.podManagementPolicy=OrderedReady';

const MANIFESTS = {
  'deploy/kubernetes.yaml': {
    template: 'nodes.yaml',
    values: [],
    header: `Three omnikv nodes. Set the image below, and see docs/operate/kubernetes.md.

  omnikv token | kubectl create secret generic omnikv --from-file=token=/dev/stdin
  kubectl apply -f deploy/kubernetes.yaml`,
  },
  'deploy/kubernetes-backup.yaml': {
    template: 'archiver.yaml',
    values: [ORDERED, 'archive.storage=50Gi'],
    header: `Keeps an archive of the cluster in deploy/kubernetes.yaml in a volume. Set the image and the
size of the volume below.`,
  },
  'deploy/kubernetes-backup-s3.yaml': {
    template: 'archiver.yaml',
    values: [
      ORDERED,
      'archive.url=s3://BUCKET/omnikv',
      'archive.secret=omnikv-backup-bucket',
      'archive.keySecret=omnikv-backup-key',
    ],
    header: `Keeps an encrypted archive of the cluster in deploy/kubernetes.yaml in a bucket. Set the image
and the bucket below, and create the Secrets as docs/operate/kubernetes.md says.`,
  },
};

/** Runs `helm template` with these `--set` values. Helm contacts no cluster for that. */
export async function render(release, values, flags = []) {
  const sets = [`image=${IMAGE}`, `secret=${release}`, ...values].map((each) => `--set=${each}`);
  const words = ['template', release, CHART, '--kube-version=1.34.0', ...sets, ...flags];
  return (await execa('helm', words, { env: { KUBECONFIG: '/dev/null' } })).stdout;
}

/** Returns the text that each derived file should have, by its path from the root. */
export async function derivedFiles() {
  // A chart cannot read a file outside its own folder.
  const files = {
    'deploy/helm/files/alerts.yaml': readFileSync(inRoot('deploy/alerts.yaml'), 'utf8'),
  };
  for (const [path, { template, values, header }] of Object.entries(MANIFESTS)) {
    const output = await render('omnikv', values, [`--show-only=templates/${template}`]);
    const comment = `${header}\n\nThis file is output of the chart in deploy/helm. To write it: npm run generate -- manifests`;
    const body = output.replaceAll(/^# Source: .*\n/gm, '').replaceAll(/\n+(?=\n---\n)/g, '');
    files[path] = `${comment.replaceAll(/^/gm, '# ').replaceAll(/ $/gm, '')}\n${body.trimEnd()}\n`;
  }
  return files;
}
