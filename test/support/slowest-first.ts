import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * A fresh clone has no recorded timings, so Vitest would order files by size, and a small file that
 * runs for minutes would start last and leave the other workers idle.
 */
const SLOW = [
  /\/test\/(bugbank|crash|lab\/simulator)\//,
  /\/(cluster\/nodes|compat\/programs|gateway\/faults|system\/the-job|wire\/requests\.e2e)\./,
  /\/replicate\.system\./,
  /\/test\/e2e\/(examples|guides|hosts|members|packaging|page|test-runners|testing|upgrade)\./,
];

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const slow = sorted.filter(({ moduleId }) => SLOW.some((path) => path.test(moduleId)));
    return [...slow, ...sorted.filter((file) => !slow.includes(file))];
  }
}
