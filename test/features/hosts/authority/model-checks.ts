/** The invariants of a rotation, checked against the disks and processes of the model. */

import { ok } from 'node:assert';

import type { AccessState } from '../../../../src/core/store/kv/model/access.ts';
import { presentedIn } from '../../../../src/core/store/kv/model/authority.ts';
import { isRetired } from '../../../../src/features/hosts/authority/issuer-gate.ts';
import type { ModelHost } from './model-host.ts';
import {
  authorityNumber,
  authorityOfKey,
  CLUSTER_ID,
  keyOf,
  LAYOUT,
  namesIn,
  type End,
  type ModelNode,
} from './model-node.ts';

export interface ModelClient extends End {
  readonly serial: number;
}

const nameOfId = (id: string): string => authorityNumber(Number(id)).name;

export class ModelChecks {
  readonly #phaseIdx = new Map<ModelHost, number>();
  readonly #dropped = new Map<ModelHost, Set<string>>();
  readonly #former: { readonly pid: number; readonly laterId: string }[] = [];

  /** `laterId` is that of an authority which is created after the node has left. */
  left(pid: number, laterId: string): void {
    this.#former.push({ pid, laterId });
  }

  check(state: AccessState, nodes: readonly ModelNode[]): void {
    for (const node of nodes) {
      checkDirectory(node);
      this.#checkProgress(state, node.host);
      checkConfirmation(state, node);
      for (const other of nodes) checkConnection(node, other);
      for (const { pid, laterId } of this.#former.slice(-2)) {
        const caller = { clusterId: CLUSTER_ID, role: 'node', pid, serial: 0 } as const;
        const key = node.process?.keys.handle(laterId, { identity: caller });
        ok(key === undefined, `N44: former node ${pid} gets a new key`);
      }
    }
  }

  #checkProgress(state: AccessState, host: ModelHost): void {
    const idx = Number(/"idx":(\d+)/.exec(host.readSynced('/tls/phase.json') ?? '')?.[1] ?? 0);
    ok(idx >= (this.#phaseIdx.get(host) ?? 0), 'N39: the files went back to an earlier phase');
    this.#phaseIdx.set(host, idx);
    const dropped = this.#dropped.get(host) ?? new Set();
    this.#dropped.set(host, dropped);
    const trusted = namesIn(host.readSynced(LAYOUT.authorityFile));
    for (const name of state.authority?.retired.map(nameOfId) ?? []) {
      if (trusted.includes(name)) ok(!dropped.has(name), `N39: ${name} is trusted again`);
      else dropped.add(name);
    }
  }
}

function checkDirectory({ pid, host, stored }: ModelNode): void {
  const { issuer = 'nothing', trusted } = stored;
  ok(trusted.includes(issuer), `N40, N42: node ${pid} could not start, with "${issuer}"`);
  const signer = authorityOfKey(host.read(LAYOUT.authorityKeyFile) ?? '').name;
  ok(trusted.includes(signer), `N40: the key of node ${pid} has no certificate`);
}

function checkConfirmation({ authority }: AccessState, node: ModelNode): void {
  const { phase, confirmed = [], retired = [] } = authority ?? {};
  if (phase === undefined || !confirmed.includes(node.pid)) return;
  for (const { issuer } of endsOf(node))
    ok(issuer === presentedIn(phase).name, `N38: node ${node.pid} counts, and presents ${issuer}`);
  const hasRetiredKey = retired.some((id) => node.host.texts().includes(keyOf({ id })));
  ok(!hasRetiredKey, `node ${node.pid} has confirmed, and keeps a retired key`);
}

/** A node may restart at any time, so its files must pass as well as its process. */
function endsOf({ stored, process }: ModelNode): readonly End[] {
  return process === undefined ? [stored] : [stored, process.credentials];
}

function checkConnection(caller: ModelNode, callee: ModelNode): void {
  const phase = callee.process?.keeper.phase;
  for (const { issuer } of endsOf(caller)) {
    const identity = { clusterId: CLUSTER_ID, role: 'node', serial: 0, issuer } as const;
    const isTrusted = endsOf(callee).every(({ trusted }) => trusted.includes(issuer!));
    ok(
      isTrusted && !(phase && isRetired(identity, phase)),
      `N37: node ${callee.pid} rejects node ${caller.pid}, which presents ${issuer}`,
    );
  }
}

/** Without `switch --force`, no phase locks out a client that has a credential. */
export function checkClient({ authority }: AccessState, client: ModelClient): void {
  const phase = authority?.phase;
  if (phase === undefined) return;
  const { serial, issuer, trusted } = client;
  const identity = { clusterId: CLUSTER_ID, role: 'reader', serial, issuer } as const;
  ok(!isRetired(identity, phase), `N41: client ${serial} is locked out with ${issuer}`);
  ok(trusted.includes(presentedIn(phase).name), `N41: client ${serial} rejects the nodes`);
}
