/**
 * The settings of a node's process: their keys, their TOML tables and their allowed values. They
 * share `config/nodeN.toml` with the protocol's settings, and work with both of its layouts.
 */

import * as z from 'zod/mini';

import { MAX_KEEP_FOR_UNDO_MS, MAX_SEGMENT_BYTES, MIN_SEGMENT_BYTES } from '../base/limits.ts';
import * as rules from '../base/settings/setting.ts';
import { ALLOWED_ZONE, isZoneName } from '../base/zones.ts';
import {
  fieldsOf,
  PROTOCOL_FIELDS,
  tablesOf,
  type NodeSettings,
} from '../log/config/config-fields.ts';
import type { ServerFields } from '../log/config/config-file.ts';
import { problemsOf, schemaOf } from '../log/config/config-schema.ts';
import type { FeatureSetting, FeatureWithSettings } from './feature-setting.ts';
import { ALLOWED_HTTP_ADDRESS, parseHttpAddress } from './http-address.ts';
import { readNetwork } from './network-config.ts';

export interface ServerOptions {
  readonly tickMs?: number | undefined;
  readonly countDowntime?: boolean | undefined;
  readonly segmentBytes?: number | undefined;
  readonly sync?: 'always' | 'never' | undefined;
  readonly keepForArchiveBytes?: number | undefined;
  readonly keepForUndoMs?: number | undefined;
  readonly keepForUndoBytes?: number | undefined;
  readonly allowNetworkDisk?: boolean | undefined;
  readonly httpListen?: string | undefined;
  readonly listen?: string | undefined;
  readonly advertise?: string | undefined;
  readonly zone?: string | undefined;
}

const { SWITCH, textWhere, whole } = rules;
const BYTES = whole(0, undefined, 'bytes');
/** `checkNetwork` checks `listen` and `advertise` together. */
const ADDRESS = textWhere('"HOST", "HOST:PORT" or "[IPV6]:PORT"');

function serverKey(table: string, key: string) {
  return { key, flat: [table], nested: [table] };
}

const SERVER_SETTINGS: NodeSettings<ServerOptions> = {
  tickMs: { ...serverKey('timing', 'tick_ms'), ...whole(1, 60_000, 'milliseconds') },
  countDowntime: { ...serverKey('timing', 'count_downtime'), ...SWITCH },
  segmentBytes: {
    ...serverKey('storage', 'segment_bytes'),
    schema: z.int().check(z.gte(MIN_SEGMENT_BYTES), z.lte(MAX_SEGMENT_BYTES), z.multipleOf(8)),
    allowed: `a multiple of 8 from ${MIN_SEGMENT_BYTES} to ${MAX_SEGMENT_BYTES}`,
  },
  sync: {
    ...serverKey('storage', 'sync'),
    schema: z.enum(['always', 'never']),
    allowed: '"always" or "never"',
  },
  allowNetworkDisk: { ...serverKey('storage', 'allow_network_disk'), ...SWITCH },
  keepForArchiveBytes: { ...serverKey('storage', 'keep_for_archive_bytes'), ...BYTES },
  keepForUndoMs: { ...serverKey('storage', 'keep_for_undo_ms'), ...whole(0, MAX_KEEP_FOR_UNDO_MS) },
  keepForUndoBytes: { ...serverKey('storage', 'keep_for_undo_bytes'), ...BYTES },
  listen: { ...serverKey('network', 'listen'), ...ADDRESS },
  advertise: { ...serverKey('network', 'advertise'), ...ADDRESS },
  zone: {
    ...serverKey('network', 'zone'),
    ...textWhere(`${ALLOWED_ZONE}, or "" for none`, (text) => text === '' || isZoneName(text)),
  },
  httpListen: {
    ...serverKey('http', 'listen'),
    ...textWhere(ALLOWED_HTTP_ADDRESS, (text) => parseHttpAddress(text) !== undefined),
  },
};

/**
 * Returns the features' settings, with those in the core's tables first. A digest depends on this
 * order, so the lists of features must otherwise keep theirs.
 */
export function settingsOfFeatures(
  features: readonly FeatureWithSettings[],
): readonly FeatureSetting[] {
  const coreTables = tablesOf([...PROTOCOL_FIELDS, ...fieldsOf(SERVER_SETTINGS)], 'flat');
  const rankOf = ({ table }: FeatureSetting) => (coreTables.includes(table) ? 0 : 1);
  return features.flatMap(({ settings = [] }) => settings).sort((a, b) => rankOf(a) - rankOf(b));
}

/** The option of a feature's setting is its `name`. */
export function serverFields(features: readonly FeatureWithSettings[]): ServerFields {
  const rows: NodeSettings<ServerOptions> = {
    ...SERVER_SETTINGS,
    ...Object.fromEntries(
      settingsOfFeatures(features).map((setting) => [
        setting.name,
        { ...serverKey(setting.table, setting.key), ...setting.rule(rules) },
      ]),
    ),
  };
  const schema = schemaOf(rows).check(z.superRefine(checkNetwork));
  return { fields: fieldsOf(rows), check: (options) => problemsOf(schema, options) };
}

function checkNetwork({ listen, advertise }: ServerOptions, context: z.core.$RefinementCtx): void {
  if (listen !== undefined) {
    const result = readNetwork(listen, advertise);
    if (!('reason' in result)) return;
    context.addIssue({ code: 'custom', path: [result.key], message: result.reason });
  } else if (advertise !== undefined) {
    context.addIssue({ code: 'custom', path: ['advertise'], message: 'needs listen to be set' });
  }
}
