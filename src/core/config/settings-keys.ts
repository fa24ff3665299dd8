/** The keys of the gateway's and the archiver's settings, for code that must not load the TOML parser. */

export const REDIS_KEYS = [
  'port',
  'password_file',
  'no_password',
  'listen',
  'advertise',
  'names',
  'tls',
  'certificate_file',
  'key_file',
  'master_name',
  'cluster_mode',
  'http',
] as const;

export const BACKUP_KEYS = [
  'location',
  'key_file',
  'credentials_file',
  'variables',
  'keep',
  'interval',
  'max_size',
  'append_only',
  'origin',
] as const;
