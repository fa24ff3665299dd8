/** The environment variables through which a bucket is reached. */

export type Variables = Readonly<Record<string, string>>;

const VARIABLE = /^(?:(?:AWS|OMNIKV_S3)_\w+|(?:HTTPS?|NO)_PROXY|(?:https?|no)_proxy)$/;

export const PATH_VARIABLES: readonly string[] = [
  'AWS_CA_BUNDLE',
  'AWS_CONFIG_FILE',
  'AWS_SHARED_CREDENTIALS_FILE',
];

/** The first one that is set counts. */
export const ENDPOINT_VARIABLES: readonly string[] = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'];

/** These say where the bucket is and how it is used. None is secret, so a configuration may hold them. */
export const PLAIN_VARIABLES: readonly string[] = [
  ...ENDPOINT_VARIABLES,
  'AWS_REGION',
  'AWS_DEFAULT_REGION',
  'AWS_PROFILE',
  'AWS_EC2_METADATA_DISABLED',
  'OMNIKV_S3_ADDRESSING',
  'OMNIKV_S3_SSE',
  'OMNIKV_S3_SSE_KMS_KEY_ID',
  ...PATH_VARIABLES,
];

export function endpointIn(variables: Partial<Variables> = {}): string | undefined {
  return ENDPOINT_VARIABLES.map((name) => variables[name]).find(Boolean);
}

export function isBucketVariable(name: string): boolean {
  return VARIABLE.test(name);
}

/** Other lines are ignored, so that the output of `env` or a unit's file can be passed as it is. */
export function bucketVariablesIn(text: string): Variables | undefined {
  const variables = text.split('\n').flatMap((line) => {
    const [, name = '', value = ''] = /^(?:export +)?(\w+)=(.*)$/.exec(line.trim()) ?? [];
    return isBucketVariable(name) ? [[name, unquoted(value)] as const] : [];
  });
  return variables.length === 0 ? undefined : Object.fromEntries(variables);
}

function unquoted(value: string): string {
  return /^(['"])(.*)\1$/.exec(value)?.[2] ?? value;
}
