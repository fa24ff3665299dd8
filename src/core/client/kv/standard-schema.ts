/**
 * The types of Standard Schema, version 1 (standardschema.dev), the common interface of zod,
 * valibot, arktype and others.
 *
 * They are copied, as the specification recommends, so that omnikv depends on none of them.
 */

/** A schema from any library that implements Standard Schema. */
export interface StandardSchema<In = unknown, Out = In> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    /** Reports an invalid value through `issues` instead of throwing. */
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

/** The result of validation: the output value, or a list of issues. */
export type SchemaResult<Out> =
  | { readonly value: Out; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One validation error, with the path to the invalid part of the value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The type that a schema accepts. */
export type InputOf<S extends StandardSchema> = NonNullable<S['~standard']['types']>['input'];
/** The type that a schema produces. */
export type OutputOf<S extends StandardSchema> = NonNullable<S['~standard']['types']>['output'];
