/**
 * How a feature adds a setting to `config/nodeN.toml`. The feature declares one row, and lists it
 * under `settings` in both its `NodeFeature` and its `ClusterFeature`. The row is all that `init`, the
 * validation, the digest and `omnikv config` need. The feature reads the value with `settingOf`.
 */

import type * as Rules from '../base/settings/setting.ts';

type Scalar = boolean | number | string;

export interface FeatureSetting<Value extends Scalar = Scalar> {
  /** The value's name in `omnikv config --json` and in the digest. It must be unique. */
  readonly name: string;
  /** The TOML table, which may be one of the core's or a new one. */
  readonly table: string;
  readonly key: string;
  /** The rules are an argument because they load zod, which `get` and `put` must not do. */
  readonly rule: (rules: typeof Rules) => Rules.ValueRule<Value>;
  readonly defaultValue: Value;
  /** The lines that explain the setting in a new file, without their `#`. */
  readonly comment: readonly string[];
}

/** The part of a `NodeFeature` or a `ClusterFeature` that concerns a node's file. */
export interface FeatureWithSettings {
  readonly settings?: readonly FeatureSetting[];
}

/** A `NodeConfig`, which this file cannot import without a cycle. */
interface LoadedConfig {
  readonly digest: string;
}

/** Returns the value in a `NodeConfig`, or undefined if the node's file leaves the default. */
export function givenValueOf<Value extends Scalar>(
  config: LoadedConfig,
  setting: FeatureSetting<Value>,
): Value | undefined {
  return Reflect.get(config, setting.name) as Value | undefined;
}

/** Returns the value in a `NodeConfig`, or else the default. */
export function settingOf<Value extends Scalar>(
  config: LoadedConfig,
  setting: FeatureSetting<Value>,
): Value {
  return givenValueOf(config, setting) ?? setting.defaultValue;
}
