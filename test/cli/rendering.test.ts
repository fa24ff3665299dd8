/**
 * Status, reports, progress and log lines, as people and programs read them.
 */

import { findingLines, textOfLine } from '../../src/cli/views/render-findings.ts';
import { SHELL } from '../../src/core/base/advice/index.ts';
import { findingsOf } from '../../src/features/monitor/findings/findings.ts';
import { statusToJson } from '../../src/features/monitor/findings/status-json.ts';
import type { ClusterStatus, NodeView } from '../../src/core/admin/index.ts';
import { appendFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { decidedIdxOf, gatherLog } from '../../src/cli/views/log-contents.ts';
import { LogTail } from '../../src/cli/views/log-tail.ts';
import { runStep } from '../../src/cli/terminal/progress.ts';
import { logLineToText, parseLogLine, sortByTime } from '../../src/cli/views/render-log-line.ts';
import { renderRecover, renderStop } from '../../src/cli/views/render-report.ts';
import {
  detailTable,
  healthError,
  statusNotes,
} from '../../src/features/monitor/cli/render-status.ts';
import { toOmnikvError } from '../../src/cli/base/to-omnikv-error.ts';
import type { InspectedItem } from '../../src/core/log/storage/index.ts';
import { toFailure } from '../../src/core/node/server/fatal.ts';
import { ioError } from '../../src/core/log/storage/format/storage-errors.ts';
import { labStatus, type Lab } from '../support/lab-status.ts';
import { memoryOutput } from '../support/memory-output.ts';
import { suiteDirectory } from '../support/temporary-directory.ts';

const HEALTHY: Lab = { nodes: 3, leader: 1 };

/** The status of a healthy cluster, with a change to one node. */
function withNode(pid: number, change: Partial<NodeView>): ClusterStatus {
  const status = labStatus(HEALTHY);
  const nodes = status.nodes.map((node) => (node.pid === pid ? { ...node, ...change } : node));
  return { ...status, nodes };
}

function errorOf(status: ClusterStatus) {
  return healthError(status, findingsOf(status), '/lost/data');
}

function notesOf(status: ClusterStatus): string[] {
  return statusNotes(status, findingsOf(status))
    .flatMap((note) => findingLines(note, SHELL))
    .map(textOfLine);
}

describe('status', () => {
  it('says under --detail which process each node is, and how long it has run', () => {
    const says = { 1: { disk: undefined } };
    expect(detailTable(labStatus({ nodes: 2, leader: 1, n: 2, down: [2], says }))).toEqual([
      'NODE  PROCESS  UPTIME  RELEASE  BALLOT      DISK',
      '1     1001     61 s    0.1.0    c1.n2.p0@1  -',
      '2     -        -       0.1.0    -           -',
    ]);
  });

  it('has every field in JSON, also for a node that is down', () => {
    const { nodes } = statusToJson(labStatus({ ...HEALTHY, down: [3] }));
    const [first, , third] = nodes as Record<string, unknown>[];
    expect(Object.keys(first ?? {})).toEqual(Object.keys(third ?? {}));
    expect(third).toMatchObject({ pid: 3, osPid: null, state: 'down', role: null, links: {} });
  });

  it('suggests the command for a lost disk if there is nothing to recover (P10)', () => {
    const status = labStatus({ ...HEALTHY, down: [3], withoutData: [3] });
    expect(errorOf(status)?.suggestions).toEqual(['omnikv member replace 3']);
    const lostMost = labStatus({ nodes: 3, down: [2, 3], withoutData: [2, 3] });
    expect(errorOf(lostMost)?.suggestions.slice(1)).toEqual(['omnikv rescue']);
    expect(notesOf(status)).toEqual(['node 3: data/node3 is gone']);
  });

  it('exits with 0 if healthy, 3 if degraded and 69 without a quorum, and suggests a command', () => {
    expect(errorOf(labStatus(HEALTHY))).toBeUndefined();
    const degraded = errorOf(labStatus({ ...HEALTHY, down: [3] }));
    expect(degraded).toMatchObject({ exit: 3, suggestions: ['omnikv recover 3'] });
    const stopped = errorOf(labStatus({ nodes: 3, down: [1, 2, 3] }));
    expect(stopped).toMatchObject({ exit: 69, suggestions: ['omnikv start'] });
  });

  it('suggests a remedy that fits the diagnosis when there is no leader', () => {
    const next = (lab: Lab) => errorOf(labStatus(lab))?.suggestions;
    const apart = ['1-2', '1-3', '2-3'];
    expect(next({ nodes: 3, leader: 1, isServing: false, cut: apart })).toEqual([
      'omnikv heal',
      'omnikv why',
    ]);
    expect(next({ nodes: 3, paused: [1, 2] })).toEqual(['omnikv resume 1,2', 'omnikv why']);
    expect(next({ nodes: 3, down: [1, 2] })).toEqual(['omnikv recover 1,2', 'omnikv why']);
    // The others elect a leader without any help.
    expect(next({ nodes: 3, down: [1] })).toEqual(['omnikv wait --for leader']);
    expect(next({ nodes: 3, cut: ['1-2', '1-3'] })).toEqual(['omnikv wait --for leader']);
  });

  it('suggests the restart that applies a changed configuration', () => {
    expect(notesOf(withNode(2, { isConfigChanged: true })).join()).toContain('omnikv restart 2');
    expect(notesOf(withNode(1, { isDataOpenToAll: true }))).toEqual([
      expect.stringMatching(/^node 1: the disk keeps no permissions/),
    ]);
  });
});

describe('reports', () => {
  it('say from where and how far a node recovered', () => {
    const memory = memoryOutput();
    renderRecover(memory.output, {
      nodes: [
        { pid: 2, osPid: 5, outcome: 'recovered', fromIdx: 842, toIdx: 855, tornBytes: 96 },
        { pid: 3, osPid: 6, outcome: 'alreadyRunning', fromIdx: 855, toIdx: 855, tornBytes: 0 },
      ],
      leader: 1,
      runningCount: 3,
      nodeCount: 3,
      hasQuorum: true,
      note: undefined,
    });
    expect(memory.stdout()).toBe(
      'node 2 recovered: 842 entries from its disk, 13 from the others\n' +
        'node 1 leads; 3 of 3 nodes running\n',
    );
    expect(memory.stderr()).toBe(
      'node 2 cut a torn write of 96 bytes from its log and kept a copy\n' +
        'node 3 is already running (process 6)\n',
    );
  });

  it('put notes into the envelope under --json', () => {
    const memory = memoryOutput({ isJson: true });
    renderStop(memory.output, { nodes: [{ pid: 2, outcome: 'alreadyDown' }] });
    expect(JSON.parse(memory.stdout())).toEqual({
      ok: true,
      nodes: [{ pid: 2, outcome: 'alreadyDown' }],
      notes: ['node 2 was already down'],
    });
  });
});

describe('progress', () => {
  it('is silent for work under half a second, and under --json', async () => {
    for (const isJson of [false, true]) {
      const memory = memoryOutput({ isJson });
      expect(await runStep(memory.output, 'working', async () => await Promise.resolve(7))).toBe(7);
      expect(memory.stderr()).toBe('');
    }
  });

  it('is plain lines without a terminal, and a spinner with a final mark on one', async () => {
    vi.useFakeTimers();
    try {
      for (const isTerminal of [false, true]) {
        const memory = memoryOutput({ isTerminal, environment: { NO_COLOR: '1' } });
        const work = runStep(memory.output, 'working', async (tell) => {
          tell('half way');
          await new Promise((resolve) => setTimeout(resolve, 700));
          throw new Error('no');
        });
        const ended = expect(work).rejects.toThrow('no');
        await vi.advanceTimersByTimeAsync(800);
        await ended;
        expect(memory.stderr()).toMatch(/✗ working \(/);
        expect(memory.stderr()).toContain('half way');
        expect(memory.stderr().includes('⠋')).toBe(isTerminal);
        expect(memory.stdout()).toBe('');
      }
    } finally {
      vi.useRealTimers();
    }
  });
});

describe('logs', () => {
  const directory = suiteDirectory();

  it('are read from the end, followed, and followed over a rotation', () => {
    const path = join(directory, 'node1.log');
    const tail = new LogTail(path);
    expect(tail.readLast(5)).toEqual([]);
    const lines = Array.from({ length: 20_000 }, (_, index) => `line ${index}`);
    writeFileSync(path, `${lines.join('\n')}\nhalf`);
    const second = new LogTail(path);
    expect(second.readLast(2)).toEqual(['line 19998', 'line 19999']);
    appendFileSync(path, ' done\nnext\n');
    expect(second.readNew()).toEqual(['half done', 'next']);
    expect(second.readNew()).toEqual([]);
    appendFileSync(path, 'last\n');
    renameSync(path, `${path}.1`);
    writeFileSync(path, 'after\n');
    expect(second.readNew()).toEqual(['last', 'after']);
    expect(new LogTail(path).readLast(3)).toEqual(['next', 'last', 'after']);
  });

  it('are shown with time, node, level, event and fields; other lines as they are', () => {
    const text =
      '{"time":"2026-01-01T12:00:00.123Z","level":"info","event":"up","pid":2,"at":"a b"}';
    expect(logLineToText(parseLogLine(2, text))).toBe('12:00:00.123 node2 info  up at="a b"');
    expect(logLineToText(parseLogLine(2, 'no \u001b[31mJSON'))).toBe('node2 no \\x1b[31mJSON');
  });

  it('keeps a stack trace after the line that its node wrote before it', () => {
    const texts = [
      '{"time":"1"}',
      '{"time":"3"}',
      'Error: crashed',
      '{"time":"2"}',
      '{"time":"4"}',
    ];
    const lines = texts.map((text, at) => parseLogLine(at < 3 ? 1 : 2, text));
    expect(sortByTime(lines)).toEqual([0, 3, 1, 2, 4].map((at) => lines[at]));
  });
});

describe('entries', () => {
  it("trusts a node's decided index only for the log of the ballot that it has promised", () => {
    const acceptedRound = { configurationId: 1, n: 2, priority: 0, pid: 1 };
    const state = { acceptedRound, decidedIdx: 3, acceptedIdx: 5 } as never;
    expect(decidedIdxOf(state, { promise: 'c1.n2.p0@1', decidedIdx: 9 })).toBe(5);
    expect(decidedIdxOf(state, { promise: 'c1.n3.p0@2', decidedIdx: 9 })).toBe(3);
    expect(decidedIdxOf(state, undefined)).toBe(3);
  });

  it('shows the final log, in which a later append replaces the entries after its prefix', () => {
    const bytes = (text: string): Uint8Array => Buffer.from(text);
    const batch = (fromIdx: number, ...entries: string[]) =>
      ({
        kind: 'record',
        record: {
          kind: 'batch',
          operations: [{ kind: 'appendOnPrefix', fromIdx, entries: entries.map(bytes) }],
        },
        state: undefined,
      }) as unknown as InspectedItem;
    const items = [batch(0, 'a', 'b', 'c'), batch(1, 'x'), batch(2, 'y', 'z')];
    const shown = (fromIdx: number, toIdx: number): string[] =>
      gatherLog(items, { fromIdx, toIdx }).entries.map(
        (entry) => `${entry.index}${Buffer.from(entry.bytes).toString()}`,
      );
    expect(shown(0, 99)).toEqual(['0a', '1x', '2y', '3z']);
    expect(shown(1, 3)).toEqual(['1x', '2y']);
  });
});

describe('an error', () => {
  it('that is unexpected is reported as internal, without a stack trace', () => {
    const error = toOmnikvError(new TypeError('x is not a function'));
    expect(error).toMatchObject({ code: 'OMNIKV_INTERNAL', exit: 1 });
    expect(error.message).toBe('TypeError: x is not a function');
  });

  it('from the operating system is an I/O error', () => {
    const thrown = Object.assign(new Error('EACCES: permission denied'), { syscall: 'open' });
    expect(toOmnikvError(thrown)).toMatchObject({ code: 'OMNIKV_IO', exit: 74 });
  });

  it.each([
    ['EMFILE', 'ulimit -n'],
    ['EACCES', 'permissions'],
    ['EISDIR', 'is a directory'],
    ['EIO', 'disk'],
    ['ENOSPC', 'Free space'],
  ])('%s comes with specific advice', (code, advice) => {
    const thrown = Object.assign(new Error(code), { code, syscall: 'open' });
    const told = [
      toOmnikvError(thrown),
      toFailure(thrown),
      ioError('data/node1', 'cannot read', thrown),
    ];
    for (const error of told) {
      expect(error).toMatchObject({ suggestions: [expect.stringContaining(advice)] });
    }
  });

  it('for a removed working directory is not reported as a disk error', () => {
    const thrown = Object.assign(new Error('ENOENT'), { code: 'ENOENT', syscall: 'uv_cwd' });
    expect(toOmnikvError(thrown)).toMatchObject({ code: 'OMNIKV_USAGE', exit: 64 });
  });
});
