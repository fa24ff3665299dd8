import { packagePath } from '../../core/base/package-path.ts';

/** Names the tutorial's page in this installation. */
export function tutorialLine(): string {
  return `Tutorial: ${packagePath('docs/start/tutorial.md')}`;
}
