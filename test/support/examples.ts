/**
 * Compiles and runs examples as a user would: in a project of their own that has omnikv installed.
 */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../style/sources.ts';

const COMPILER_OPTIONS = '--strict --target es2023 --module nodenext --types node --skipLibCheck';
const run = promisify(execFile);

/** Creates a temporary ES module project whose omnikv is a link to this checkout. */
export function linkedProject(): string {
  const project = mkdtempSync(join(tmpdir(), 'omnikv-example-'));
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(ROOT, join(project, 'node_modules', 'omnikv'));
  for (const name of ['@types', 'zod']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name));
  }
  writeFileSync(join(project, 'package.json'), '{"type":"module"}');
  return project;
}

/**
 * Compiles all programs in one run, because the compiler takes longer to start than to compile
 * them.
 */
export class Examples {
  readonly project: string;
  private readonly count: number;

  private constructor(project: string, count: number) {
    this.project = project;
    this.count = count;
  }

  static async compile(sources: readonly string[]): Promise<Examples> {
    const project = linkedProject();
    const examples = new Examples(project, sources.length);
    const files = sources.map((source, i) => {
      writeFileSync(join(project, `example${i}.ts`), source);
      return `example${i}.ts`;
    });
    const tsc = join(ROOT, 'node_modules/typescript-native/bin/tsc');
    try {
      const args = [tsc, ...COMPILER_OPTIONS.split(' '), ...files];
      await run(process.execPath, args, { cwd: project });
    } catch (error) {
      examples.remove();
      throw new Error((error as { readonly stdout: string }).stdout);
    }
    return examples;
  }

  /** The path of the compiled program. */
  program(at: number): string {
    assert(at < this.count);
    return join(this.project, `example${at}.js`);
  }

  /**
   * Returns a program's output. It runs in `directory`, by default the project, and must exit by
   * itself.
   */
  async run(at: number, directory = this.project): Promise<string> {
    const { stdout } = await run(process.execPath, [this.program(at)], { cwd: directory });
    return stdout;
  }

  remove(): void {
    rmSync(this.project, { recursive: true, force: true });
  }
}
