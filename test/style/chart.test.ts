/** The chart agrees with the files that it repeats. `npm run check:kubernetes` checks the rest with Helm. */

import { expect, it } from 'vitest';

import { readRoot, sourceFiles } from './sources.ts';

it('the chart has the current alerts (npm run generate -- manifests)', () => {
  expect(readRoot('deploy/helm/files/alerts.yaml')).toBe(readRoot('deploy/alerts.yaml'));
});

it('the chart, the manifests and the guide have the version of the package', () => {
  const { version } = JSON.parse(readRoot('package.json')) as { version: string };
  expect(readRoot('deploy/helm/Chart.yaml')).toContain(
    `version: ${version}\nappVersion: ${version}\n`,
  );
  const tags = sourceFiles(['deploy', 'docs'], ['.yaml', '.md']).flatMap(({ path, text }) =>
    (text.match(/(?<=example\/omnikv:)[\d.]+/g) ?? []).map((tag) => ({ path, tag })),
  );
  expect(tags).toContainEqual({ path: 'deploy/kubernetes.yaml', tag: version });
  expect(tags.filter(({ tag }) => tag !== version)).toEqual([]);
});

it('the rendered budget of three nodes protects an unready pod too', () => {
  const documents = readRoot('deploy/kubernetes.yaml').split(/^---$/m);
  const budget = documents.find((text) => /^kind: PodDisruptionBudget$/m.test(text));
  expect(budget).toMatch(/^ {2}maxUnavailable: 1$/m);
  expect(budget).not.toContain('AlwaysAllow');
});

it('the image follows the security releases of the Node.js that the release check runs', () => {
  const versions = readRoot('deploy/Dockerfile').match(/(?<=^FROM node:)\S+/gm);
  const [, series] = /\bnode: {\s+manual: 'Node\.js (\d+)/.exec(
    readRoot('scripts/release/programs.ts'),
  )!;
  expect(versions).toEqual(Array(2).fill(`${series}-slim`));
});
