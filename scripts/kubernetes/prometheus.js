/** A real Prometheus that scrapes a release under its job name, and evaluates the chart's rules. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';
import { until } from './lab.js';
import { render } from './manifests.js';

const ADDRESS = '127.0.0.1:9090';

async function get(path, parameters = {}) {
  const url = `http://${ADDRESS}/api/v1/${path}?${new URLSearchParams(parameters)}`;
  const { data, error } = await (await fetch(url)).json();
  assert.equal(error, undefined);
  return data;
}

/** No Prometheus Operator runs, so the job and the rules are taken from the rendered resources. */
export async function startPrometheus(release) {
  const { name, namespace, directory } = release;
  const flags = [`--namespace=${namespace}`, '--show-only=templates/monitoring.yaml'];
  const output = await render(name, ['monitoring.enabled=true'], flags);
  const job = /replacement: (.*)/.exec(output)[1];
  const rules = output.slice(output.indexOf('  groups:')).replaceAll(/^ {2}/gm, '');
  const targets = await release.ofNodes(({ status }) => `${status.podIP}:16680`);
  const config = {
    global: { scrape_interval: '2s', evaluation_interval: '5s' },
    rule_files: ['rules.yaml'],
    scrape_configs: [
      { job_name: job, static_configs: [{ targets }] },
      // The rules of this release must ignore another cluster that is down.
      { job_name: 'omnikv/other', static_configs: [{ targets: ['127.0.0.1:1'] }] },
    ],
  };
  writeFileSync(join(directory, 'rules.yaml'), rules);
  writeFileSync(join(directory, 'prometheus.json'), JSON.stringify(config));
  const words = ['--config.file=prometheus.json', `--web.listen-address=${ADDRESS}`];
  const server = execa('prometheus', words, { cwd: directory, reject: false, stdio: 'ignore' });
  return {
    /** Waits until each query of the Grafana dashboard returns a number, and returns their count. */
    async checkDashboard() {
      const { panels } = JSON.parse(readFileSync(inRoot('deploy/grafana.json'), 'utf8'));
      const expressions = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
      for (const expression of expressions) {
        const query = expression.replaceAll('$job', job).replaceAll('$__rate_interval', '5m');
        await until(query, async () => {
          const { result } = await get('query', { query });
          return result.some(({ value }) => Number.isFinite(Number(value[1])));
        });
      }
      assert.deepEqual(await get('label/job/values', { 'match[]': 'omnikv_info' }), [job]);
      return expressions.length;
    },
    /** Waits until an alert is pending or firing, and checks that none is about another job. */
    async checkAlert(alertname) {
      const labelsOf = async () => (await get('alerts')).alerts.map(({ labels }) => labels);
      await until(alertname, async () =>
        (await labelsOf()).some((each) => each.alertname === alertname),
      );
      assert.deepEqual(
        (await labelsOf()).filter((each) => each.job !== job),
        [],
      );
      const all = (await get('rules')).groups.flatMap((group) => group.rules);
      assert.deepEqual(
        all.filter(({ health }) => health !== 'ok'),
        [],
      );
    },
    stop: () => server.kill('SIGKILL'),
  };
}
