/** Runs each fault on a new cluster of each system. main.ts starts this script under slow-disk.c. */

import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { reportRows, type Row } from '../harness/rows.ts';
import { runScript } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { requireInstalled } from '../load/run.ts';
import { systemsAgainst, type MeasuredSystem } from '../systems/systems.ts';
import { withSystem } from '../systems/use-system.ts';
import { startEtcdClient, startOmnikvClient, type ClientReport } from './clients.ts';
import { FAULTS, type Fault } from './faults.ts';
import { compareOutcomes, describe, outcomeOf, type Outcome } from './outcome.ts';

/** The writes run for this long before the fault, and again after it. */
const HEALTHY_MS = 2_000;

interface Trial {
  readonly fault: Fault;
  readonly durationMs: number;
  readonly control: string;
}

async function runTrial(measured: MeasuredSystem, trial: Trial): Promise<Outcome> {
  const { fault, durationMs, control } = trial;
  const { name } = measured.system;
  const startClient = name === 'etcd' ? startEtcdClient : startOmnikvClient;
  const outcome = await withSystem(measured, 3, async (running, directory) => {
    const client = startClient(running, directory);
    try {
      await client.line();
      await sleep(HEALTHY_MS);
      const leader = await running.leader();
      if (leader === undefined) throw new Error(`${name} has no leader before the fault`);
      const all = running.nodes.map(({ osPid }) => osPid);
      const faultMs = Date.now();
      await fault.inject({ leader: leader.osPid, all, control }, durationMs);
      const healedMs = Date.now();
      await sleep(HEALTHY_MS);
      const endMs = Date.now();
      client.input.end();
      const report = JSON.parse(await client.line()) as ClientReport;
      return outcomeOf(report, { faultMs, healedMs, endMs });
    } finally {
      client.kill();
    }
  });
  say(`${fault.name}, ${name}: ${describe(outcome)}`);
  return outcome;
}

await runScript('sick', async () => {
  const only = FAULTS.map(({ name }) => name).join(',');
  const given = readArguments({ only, duration: '20', control: '' });
  const names = given.subset('only');
  const [omnikv, etcd] = systemsAgainst('etcd') as [MeasuredSystem, MeasuredSystem];
  await requireInstalled([etcd]);
  const [control = ''] = given.list('control');
  const rows: Row[] = [];
  for (const fault of FAULTS.filter(({ name }) => names.includes(name))) {
    const trial = { fault, control, durationMs: 1_000 * given.count('duration') };
    rows.push(
      compareOutcomes(fault.what, await runTrial(omnikv, trial), await runTrial(etcd, trial)),
    );
  }
  reportRows(rows, given.isJson);
});
