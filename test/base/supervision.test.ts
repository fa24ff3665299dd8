import { describe, expect, it } from 'vitest';

import { describeError, ERROR_IDS, type ErrorId } from '../../src/core/base/errors.js';
import {
  fitSuggestions,
  fitText,
  SUPERVISORS,
  type Supervision,
} from '../../src/core/base/supervision.js';

const SYSTEMD: Supervision = { supervisor: 'systemd', name: 'omnikv', hasMembers: false, pid: 2 };
const POD: Supervision = { supervisor: 'kubernetes', name: 'kv-1', hasMembers: true, pid: 2 };

function adviceFor(code: ErrorId, way: Supervision, text = describeError(code).next): string {
  return fitText(fitSuggestions({ code, suggestions: [text] }, way).join(' '), way);
}

describe('advice for a node under omnikv run', () => {
  it.each(SUPERVISORS)('never starts a process beside the supervisor: %s', (supervisor) => {
    const harmful =
      /omnikv (?:start|recover|restart|member replace)\b(?! --check)|OMNIKV_NODE_OPTIONS/;
    for (const hasMembers of [false, true]) {
      const texts = ERROR_IDS.map((id) => adviceFor(id, { ...SYSTEMD, supervisor, hasMembers }));
      expect(texts.filter((text) => harmful.test(text))).toEqual([]);
    }
  });

  it.each([
    ['omnikv recover 2', 'sudo systemctl start omnikv', 'kubectl delete pod kv-1'],
    ['omnikv stop', 'sudo systemctl stop omnikv', 'kubectl scale statefulset kv --replicas=0'],
    ['omnikv start redis', 'omnikv start redis', 'omnikv start redis'],
    ['omnikv status', 'omnikv status', 'omnikv status'],
  ])('turns "%s" into the command of the supervisor', (text, ...fitted) => {
    expect([SYSTEMD, POD].map((way) => fitText(text, way))).toEqual(fitted);
  });

  it('names the namespace and the release of a pod', () => {
    const pod = { ...POD, namespace: 'shop' };
    expect(adviceFor('OMNIKV_DATA_MISSING', pod)).toContain('kubectl -n shop delete pvc data-kv-1');
    expect(fitText('omnikv restart --rolling', pod)).toMatch(
      /^helm upgrade -n shop kv .*update-pods.sh shop kv\)$/,
    );
  });

  it('replaces lost data by an invitation, or with --members by an empty volume', () => {
    const damaged = 'Replace this node with a new one. The other nodes have its data.';
    expect(adviceFor('OMNIKV_CORRUPT_DATA', SYSTEMD, damaged)).toContain('invite node --replace 2');
    expect(adviceFor('OMNIKV_DATA_MISSING', POD)).toMatch(
      /^If the directory was moved .* kubectl delete pvc data-kv-1 /,
    );
  });
});
