/**
 * Standard Schema, version 1 (standardschema.dev): what zod, valibot, arktype and others have in common.
 *
 * Types only, copied as the specification asks for, so that omnikv depends on none of them.
 */

/** What zod, valibot, arktype and others call a schema. */
export interface StandardSchema<In = unknown, Out = In> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    /** Never throws for a value that does not fit. */
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

/** What became of a value that a schema has looked at. */
export type SchemaResult<Out> =
  | { readonly value: Out; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** Why a value does not fit, and where. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a schema takes. */
export type InputOf<S extends StandardSchema> = NonNullable<S['~standard']['types']>['input'];
/** What it makes of that. */
export type OutputOf<S extends StandardSchema> = NonNullable<S['~standard']['types']>['output'];
