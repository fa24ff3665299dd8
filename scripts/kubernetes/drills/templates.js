/** The chart's output, as the API server judges it. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { execa } from 'execa';

import { inRoot } from '../../build/files.js';
import { CHART, derivedFiles, IMAGE, render } from '../manifests.js';
import { Release } from '../release.js';

/** These checks need only Helm. */
async function* renderedFiles() {
  await execa('helm', ['lint', '--strict', CHART, `--set=image=${IMAGE},secret=a`]);
  for (const [path, text] of Object.entries(await derivedFiles()))
    assert.equal(
      readFileSync(inRoot(path), 'utf8'),
      text,
      `${path} is stale: npm run generate -- manifests`,
    );
  yield 'helm lint passes, and the plain manifests are the output of the chart';

  for (const replicas of [1, 3, 5]) {
    const nodes = await render('a', [`replicas=${replicas}`], ['--show-only=templates/nodes.yaml']);
    assert.equal(/^ {2}unhealthyPodEvictionPolicy: AlwaysAllow$/m.test(nodes), replicas === 1);
  }
  yield 'only the budget of a single node lets its unready pod be evicted at any time';
}

export async function* templates() {
  yield* renderedFiles();

  const others = [
    ['replicas=1', 'leaderZone=fra', 'imagePullSecrets[0].name=registry', 'env.A=b'],
    [
      'replicas=3',
      'pod.labels.team=a',
      'pod.annotations.a=b',
      'pod.nodeSelector.disk=ssd',
      'clusterMode=true',
    ],
    [
      'replicas=5',
      'pod.tolerations[0].operator=Exists',
      'storageClass=fast',
      'memory=2Gi',
      'cpu=2',
    ],
  ];
  const archives = [
    [],
    ['archive.storage=5Gi'],
    [
      'archive.url=s3://a/b',
      'archive.secret=a',
      'archive.keySecret=b',
      'archive.extraArgs={--append-only}',
      'archive.serviceAccount=c',
    ],
  ];
  const outputs = [];
  for (const [t, tls] of ['tls.enabled=true', 'tls.enabled=false', 'tls.secret=a'].entries()) {
    for (const [s, spread] of ['machines', 'zones', 'none'].entries()) {
      for (const [a, archive] of archives.entries()) {
        const values = [tls, `spread=${spread}`, ...archive, ...others[(t + s + a) % 3]];
        outputs.push(await render(`r${t}${s}${a}`, values, ['--namespace=templates']));
      }
    }
  }
  const longest = ['a'.repeat(45), ['archive.storage=5Gi']];
  outputs.push(await render(...longest));
  assert.equal(await render(...longest), outputs.at(-1));
  const release = await Release.create('omnikv', 'templates');
  const tryOut = (input) =>
    release.type('kubectl apply --warnings-as-errors --validate=strict --dry-run=server -f -', {
      input,
    });
  // The API server rejects the test's pod unless its account exists.
  const documents = outputs.flatMap((text) => text.split(/^---$/m));
  const accounts = documents.filter((text) => /^kind: ServiceAccount$/m.test(text));
  await release.type('kubectl create --filename=-', { input: accounts.join('\n---\n') });
  for (const text of [
    outputs.join('\n'),
    ...['sidecar', 'backup-s3'].map((name) =>
      readFileSync(inRoot(`deploy/kubernetes-${name}.yaml`), 'utf8'),
    ),
  ])
    await tryOut(text);
  const privileged = outputs[0].replace('runAsNonRoot: true', 'runAsNonRoot: false');
  await assert.rejects(tryOut(privileged), /PodSecurity/);
  await assert.rejects(tryOut(outputs[0].replace('fsGroup:', 'fsGruop:')), /fsGruop/);
  yield `${outputs.length} combinations of values meet the restricted pod security standard`;

  for (const [name, values, message] of [
    ['a', ['image='], /set image/],
    ['a', ['secret='], /set secret/],
    ['a', ['replicas=2'], /replicas/],
    ['a', ['archive.uri=s3://a'], /uri/],
    ['a', ['archive.url=s3://a', 'archive.storage=1Gi'], /not both/],
    ['a', ['archive.secret=a'], /archive.url/],
    ['a', ['tls.enabled=false', 'tls.secret=a'], /tls.enabled is false/],
    ['a', ['pod.labels.app\\.kubernetes\\.io/name=b'], /pod.labels cannot/],
    ['a'.repeat(46), [], /at most 45/],
    ['a.b', [], /at most 45/],
  ]) {
    await assert.rejects(render(name, values), ({ stderr }) => message.test(stderr));
  }
  yield 'wrong values are rejected';

  const meshed = ['pod.annotations.linkerd\\.io/inject=enabled'];
  const jobs = await render('a', meshed, ['--show-only=templates/update.yaml']);
  assert.match(jobs, /linkerd.io\/inject: disabled[^]*sidecar.istio.io\/inject: "false"/);
  assert.doesNotMatch(jobs, /inject: enabled/);
  yield "the update Job opts out of a mesh's proxy, whatever the values say";
  await release.close();
}
