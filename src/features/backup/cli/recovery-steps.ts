/** Words the steps of a recovery, which `why` and `rescue` print and list in their JSON. */

import {
  renderAdvice,
  renderLines,
  type Action,
  type Advice,
  type Audience,
  type HostAddress,
  type Line,
} from '../../../core/base/advice/index.ts';
import { formatEndpoint, readTcpEndpoint } from '../../../core/base/endpoint.ts';
import { printable } from '../../../core/base/text.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { defaultListen } from '../../hosts/founding/index.ts';

export interface RecoveryStep {
  readonly text: Advice;
  readonly actions?: readonly Action[];
}

export interface RenderedStep {
  readonly text: string;
  readonly commands?: readonly string[];
}

/** A step is split wherever its commands move to another host or user, so that each part names both. */
export function renderSteps(steps: readonly RecoveryStep[], audience: Audience): RenderedStep[] {
  return steps.flatMap(({ text, actions = [] }) => {
    const parts: { text: string; commands?: string[] }[] = [{ text: renderAdvice(text, audience) }];
    let current: string | undefined;
    for (const line of renderLines(actions, audience)) {
      const place = capitalized(placeOf(line, audience));
      const heading = `${place}, ${userOf(line, audience)}:`;
      if (line.isProse === true) parts.push({ text: `${place}: ${line.text}.` });
      else if (heading === current) parts.at(-1)!.commands!.push(line.text);
      else if (parts.length > 1 || current !== undefined)
        parts.push({ text: heading, commands: [line.text] });
      else parts[0] = { text: `${parts[0]!.text} ${heading}`, commands: [line.text] };
      current = line.isProse === true ? undefined : heading;
    }
    return parts;
  });
}

/** Empty unless the text is an address. */
export function hostAt(address: string, zone?: string): HostAddress[] {
  const endpoint = readTcpEndpoint(address);
  if (typeof endpoint === 'string') return [];
  const listen = formatEndpoint(defaultListen(endpoint));
  return [
    {
      host: endpoint.host,
      addressFlags: [
        '--listen',
        listen,
        '--advertise',
        address,
        ...(zone === undefined ? [] : ['--zone', zone]),
      ],
    },
  ];
}

/** Lets new hosts join with the addresses and zones of former members. */
export function joinAgain(
  members: readonly { readonly address: string; readonly zone?: string | undefined }[],
  areGone = false,
): Action {
  return {
    kind: 'joinAgain',
    hosts: members.flatMap(({ address, zone }) => hostAt(address, zone)),
    areGone,
  };
}

export function printSteps(output: Output, steps: readonly RenderedStep[]): void {
  for (const { text, commands = [] } of steps) {
    output.line('');
    output.prose(printable(text));
    // A wrapped command could not be pasted.
    for (const command of commands) output.line(`  ${command}`);
  }
}

function placeOf({ place }: Line, { supervisor }: Audience): string {
  if (place !== undefined) return place;
  if (supervisor === 'kubernetes') return 'outside the pods';
  return supervisor === 'container' ? 'on the host of this container' : 'on this host';
}

function userOf({ needsSudo, isForClient, place }: Line, { supervisor }: Audience): string {
  if (isForClient === true) return 'as its user and in its directory';
  if (needsSudo === true) return 'as a user who may use sudo';
  if (supervisor === 'kubernetes') return 'as a user who may manage them with kubectl';
  if (supervisor === 'container') return 'as a user who may use docker';
  return `as the node's user${place === undefined ? '' : ' and in its cluster directory'}`;
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
