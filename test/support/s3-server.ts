/** An S3 server on loopback or on a test host. It is SeaweedFS, whose program `weed` must be on the PATH. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { execa, type ResultPromise } from 'execa';
import { onTestFinished, vi } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import type { Host } from './hosts.ts';
import { until } from './until.ts';

export const S3_KEYS = { accessKey: 'test-access-key', secretKey: 'test-secret-key' };
export const BUCKET = 'acme-backups';
/** No other test uses this loopback address, so none can take a port during a restart. */
const HOST = '127.0.0.75';
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
  `-${part}.port`,
  `-${part}.port.grpc`,
]);

/** Until `vi.unstubAllEnvs`, this process and its children reach only `endpoint`, with the test's keys and no proxy. */
export function useS3Endpoint(endpoint: string): void {
  for (const name of Object.keys(process.env))
    if (/^(?:AWS|OMNIKV_S3)_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  const variables = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: S3_KEYS.accessKey,
    AWS_SECRET_ACCESS_KEY: S3_KEYS.secretKey,
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
}

async function requireWeed(): Promise<void> {
  await execa('weed', ['version']).catch((cause: unknown) => {
    throw new Error("this test needs SeaweedFS's program weed on the PATH", { cause });
  });
}

function writeIdentities(directory: string): void {
  const identities = [{ name: 'test', credentials: [S3_KEYS], actions: ['Admin'] }];
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
}

function weedArguments(host: string, ports: readonly number[], directory: string): string[] {
  return [
    '-logtostderr',
    'server',
    ...PORT_FLAGS.map((flag, at) => `${flag}=${ports[at]}`),
    `-ip=${host}`,
    `-ip.bind=${host}`,
    `-dir=${directory}`,
    '-master.telemetry=false',
    '-master.peers=none',
    '-master.volumeSizeLimitMB=256',
    '-volume.max=32',
    '-filer.localSocket=filer.sock',
    '-s3',
    '-s3.config=s3.json',
    '-s3.localSocket=s3.sock',
    '-s3.port.iceberg=0',
  ];
}

const CREATE_BUCKET = `
const s3 = require('node:module').createRequire(process.argv[1])('@aws-sdk/client-s3');
const client = new s3.S3Client({ endpoint: process.env.AWS_ENDPOINT_URL, forcePathStyle: true });
const Bucket = '${BUCKET}';
client.send(new s3.CreateBucketCommand({ Bucket })).catch(() => undefined)
  .then(() => client.send(new s3.PutObjectCommand({ Bucket, Key: 'ready', Body: 'yes' })));`;

/** Starts a server on a test host. Until the test ends, the programs of all hosts use it. */
export async function startS3OnHost(host: Host): Promise<void> {
  await requireWeed();
  const ports = PORT_FLAGS.map((_, at) => 8_333 + at);
  useS3Endpoint(`http://${host.address}:${ports[0]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  writeIdentities(host.disk);
  const { child } = host.spawn(['weed', ...weedArguments(host.address, ports, host.directory)]);
  for (const stream of [child.stdout, child.stderr]) stream?.resume();
  const command = [process.execPath, '-e', CREATE_BUCKET, import.meta.filename];
  const isReady = async () => {
    const end = child.exitCode ?? child.signalCode;
    if (end !== null) throw new Error(`weed has exited (${end})`);
    return (await host.exec(command)).status === 0;
  };
  await until(isReady, 'SeaweedFS to start', 180_000);
}

export class S3Server {
  readonly endpoint: string;
  readonly client: S3Client;
  readonly #ports: readonly number[];
  readonly #directory = mkdtempSync(join(tmpdir(), 'omnikv-s3-'));
  #process: ResultPromise | undefined;

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.endpoint = `http://${HOST}:${ports[0]}`;
    useS3Endpoint(this.endpoint);
    this.client = new S3Client({ endpoint: this.endpoint, forcePathStyle: true });
    writeIdentities(this.#directory);
  }

  static async create(): Promise<S3Server> {
    await requireWeed();
    return new S3Server(await freePorts(PORT_FLAGS.length));
  }

  /** Resolves when `BUCKET` accepts objects. The data of an earlier run stays. */
  async start(): Promise<void> {
    const options = { cwd: this.#directory, reject: false, stdio: 'ignore' } as const;
    this.#process = execa('weed', weedArguments(HOST, this.#ports, this.#directory), options);
    await until(async () => {
      await this.client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => undefined);
      const put = new PutObjectCommand({ Bucket: BUCKET, Key: 'ready', Body: 'yes' });
      return await this.client.send(put).catch(() => undefined);
    }, 'SeaweedFS to start');
  }

  async kill(): Promise<void> {
    this.#process?.kill('SIGKILL');
    await this.#process;
  }

  async dispose(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
    vi.unstubAllEnvs();
  }
}
