import { describe, expect, it } from 'vitest';

import {
  advice,
  elsewhere,
  forNode,
  omnikv,
  recoverNodes,
  renderAdvice,
  showLogs,
  stopNodes,
  SUPERVISORS,
  UPGRADE_NODES,
  type SupervisedAudience,
} from '../../../src/core/base/advice/index.ts';
import { adviceFor, adviceOf, ERROR_IDS, OmnikvError } from '../../../src/core/base/errors.ts';

const SYSTEMD: SupervisedAudience = {
  supervisor: 'systemd',
  name: 'omnikv',
  hasMembers: false,
  pid: 2,
};
const POD: SupervisedAudience = {
  supervisor: 'kubernetes',
  name: 'kv-1',
  hasMembers: true,
  pid: 2,
};
const CONTAINER: SupervisedAudience = { ...POD, supervisor: 'container', containerId: 'c0ffee' };

describe('a command', () => {
  it('keeps each value within one word, and spreads an array', () => {
    const command = omnikv`put ${'a b'} x${1}y ${''} ${['--ttl', '3 s']} ${[]} --json`;
    expect(command.words).toEqual(['put', 'a b', 'x1y', '', '--ttl', '3 s', '--json']);
    expect(renderAdvice(command)).toBe("omnikv put 'a b' x1y '' --ttl '3 s' --json");
  });

  it('puts an argument that looks like a flag after two dashes', () => {
    expect(renderAdvice(omnikv`put ${'-k'} 1 --ttl 3s`)).toBe('omnikv put --ttl 3s -- -k 1');
    expect(renderAdvice(omnikv`lock ${'-k'} -- COMMAND`)).toBe('omnikv lock -- -k COMMAND');
    expect(renderAdvice(omnikv`put KEY ${'-'}`)).toBe('omnikv put KEY -');
  });

  it('says that it needs a host with a node if the cluster was named by a URL', () => {
    const audience = { supervisor: 'shell', cluster: ['--url', 'omnikv://db1'] } as const;
    expect(renderAdvice(omnikv`status`, audience)).toBe('omnikv --url omnikv://db1 status');
    expect(renderAdvice(recoverNodes(2), audience)).toBe("on a node's host: omnikv recover 2");
  });
});

describe('an error', () => {
  it('gives programs its suggestions as strings, and keeps the actions out of sight', () => {
    const next = advice`Run ${recoverNodes(2)}.`;
    const error = new OmnikvError('OMNIKV_NODE_DOWN', 'x', { suggestions: [next] });
    expect(error.suggestions).toEqual(['Run omnikv recover 2']);
    expect(Object.keys(error)).toEqual(['name', 'code', 'exit', 'suggestions']);
    expect(adviceOf(error)).toEqual([next]);
  });
});

describe('advice for a node under omnikv run', () => {
  it.each(SUPERVISORS)('never starts a process beside the supervisor: %s', (supervisor) => {
    const harmful =
      /omnikv (?:start|recover|restart|member replace)\b(?! --check)|OMNIKV_NODE_OPTIONS/;
    for (const hasMembers of [false, true]) {
      const audience = { ...SYSTEMD, supervisor, hasMembers };
      const texts = ERROR_IDS.map((id) => renderAdvice(adviceFor(id), audience));
      expect(texts.filter((text) => harmful.test(text))).toEqual([]);
    }
  });

  it.each([
    [
      recoverNodes(2),
      'sudo systemctl start omnikv',
      'docker start c0ffee',
      'kubectl delete pod kv-1',
    ],
    [
      recoverNodes(3),
      'on the host of node 3: sudo systemctl start omnikv',
      'on the host of node 3: docker start CONTAINER',
      'for the pod of node 3: kubectl delete pod POD',
    ],
    [
      stopNodes(),
      'sudo systemctl stop omnikv',
      'docker stop c0ffee',
      'for all nodes, because a StatefulSet cannot stop just one: kubectl scale statefulset kv --replicas=0',
    ],
    [showLogs(2), 'omnikv logs 2', 'docker logs c0ffee', 'kubectl logs kv-1'],
    [
      omnikv`status`,
      'omnikv status',
      'docker exec c0ffee omnikv status',
      'kubectl exec kv-1 -- omnikv status',
    ],
    [elsewhere(omnikv`status`), 'omnikv status', 'omnikv status', 'omnikv status'],
  ])('words %j for the supervisor', (action, ...texts) => {
    expect([SYSTEMD, CONTAINER, POD].map((audience) => renderAdvice(action, audience))).toEqual(
      texts,
    );
  });

  it('names the user and the directory for an admin who is logged in as another user', () => {
    const admin = { ...SYSTEMD, user: 'omnikv', cluster: ['--dir', '/var/lib/omnikv'] } as const;
    expect(renderAdvice(omnikv`why`, admin)).toBe(
      'sudo -u omnikv omnikv --dir /var/lib/omnikv why',
    );
  });

  it("assumes the unit's user on another node's host, but not on a client's", () => {
    const admin = { ...SYSTEMD, user: 'omnikv', home: '/var/lib/omnikv' };
    const commands = [omnikv`why`, omnikv`authority renew`, omnikv`join INVITATION --redis`];
    expect(commands.map((command) => renderAdvice(elsewhere(command), admin))).toEqual([
      'sudo -iu omnikv omnikv why',
      'omnikv authority renew',
      'omnikv join INVITATION --redis',
    ]);
  });

  it('runs no command in the container of a node that has exited', () => {
    const texts = [CONTAINER, POD].map((audience) =>
      renderAdvice(omnikv`config`, { ...audience, hasExited: true }),
    );
    expect(texts).toEqual([
      expect.stringMatching(/^docker run --rm --volumes-from c0ffee .* omnikv config$/),
      expect.stringMatching(
        /^kubectl debug kv-1 .* exec rescue -- omnikv config; .* pod rescue; }$/,
      ),
    ]);
  });

  it('names the namespace and the release of a pod', () => {
    const pod = { ...POD, namespace: 'shop' };
    expect(renderAdvice(adviceFor('OMNIKV_DATA_MISSING'), pod)).toContain(
      'kubectl -n shop delete pvc data-kv-1',
    );
    expect(renderAdvice(UPGRADE_NODES, pod)).toMatch(
      /^helm upgrade -n shop kv .*IMAGE\n.*update-pods.sh shop kv$/,
    );
  });

  it("never deletes a pod's own volume for the lost data of another node", () => {
    expect(renderAdvice(forNode(adviceFor('OMNIKV_DATA_MISSING'), 3), POD)).not.toContain('kv-1');
  });

  it('replaces lost data by an invitation, or with --members by an empty volume', () => {
    expect(renderAdvice(adviceFor('OMNIKV_CORRUPT_DATA'), SYSTEMD)).toContain(
      'invite node --replace 2',
    );
    expect(renderAdvice(adviceFor('OMNIKV_DATA_MISSING'), POD)).toMatch(
      /^If the directory was moved .* kubectl delete pvc data-kv-1 /,
    );
  });
});
