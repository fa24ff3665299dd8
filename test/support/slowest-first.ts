import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * A fresh clone has no recorded timings, so Vitest would order files by size, and a small file that
 * runs for minutes would start last and leave the other workers idle.
 */
const SLOW = /\/(bugbank|compat|crash|manual|package|simulator)\/|\/(dev|members|page|the-job)\./;

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const slow = sorted.filter(({ moduleId }) => SLOW.test(moduleId));
    return [...slow, ...sorted.filter((file) => !slow.includes(file))];
  }
}
