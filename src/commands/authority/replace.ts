import { resolve } from 'node:path';
import { Readable } from 'node:stream';

import { boolean, string } from '@oclif/core/flags';
import { advice, again, omnikv } from '../../core/base/advice/index.ts';
import { rotationTimeoutFlag } from '../../features/hosts/cli/authority-command.ts';
import { hidePath } from '../../cli/base/publish-guard.ts';
import { usageError } from '../../cli/base/to-omnikv-error.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { ask, canAsk } from '../../cli/terminal/ask.ts';
import {
  authorityToJson,
  describeFinish,
  describeLockouts,
  noteFinished,
  noteVerifiedGateways,
  verifiedGateways,
} from '../../features/hosts/cli/render-authority.ts';
import { noteRetiringAfterSwitch } from '../../features/hosts/cli/render-retiring.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { workingDirectory } from '../../core/base/platform/surroundings.ts';
import type { PublicAuthority } from '../../core/store/kv/model/authority.ts';
import { collectStatus } from '../../core/admin/index.ts';
import { readRetiring } from '../../features/hosts/admin/retiring.ts';
import {
  readAuthorityOverview,
  type StepReport,
} from '../../features/hosts/admin/rotate-authority.ts';
import { replaceAuthority } from '../../features/hosts/admin/replace-authority.ts';
import {
  readOwnAuthority,
  requireFreeForCopy,
} from '../../features/hosts/cluster/authority-copy.ts';
import { saveAuthority } from '../../features/hosts/certificates/index.ts';
import type { LocalCluster } from '../../core/cluster/index.ts';
import { writeOutput } from '../../core/files/index.ts';
import type { Client } from '../../core/client/index.ts';

interface Choices {
  /** Undefined for standard output. */
  readonly directory: string | undefined;
  readonly yes: boolean;
  readonly force: boolean;
  readonly timeout: number;
}

export default class AuthorityReplace extends StoreCommand {
  static override summary = 'Rotate the authority in one command, and save the new tls/.';
  static override description =
    "Run it on a node's host. It creates the new authority, saves it, and waits until gateways and " +
    'archivers have renewed their credentials. It then names the clients that would be locked out, ' +
    'and asks before it retires the old key. If it stops, repeat it, which continues the rotation.';
  static override examples = [
    '<%= config.bin %> authority replace --save new-tls --yes',
    '<%= config.bin %> authority replace --save - --yes',
  ];
  static override flags = {
    save: string({
      description: 'a new directory for ca.pem and ca.key; - writes both to standard output',
      helpValue: 'DIR',
      required: true,
    }),
    yes: boolean({ description: 'do not ask' }),
    force: boolean({
      description: 'lock out the clients that are not ready for the new authority',
    }),
    timeout: rotationTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(AuthorityReplace);
    const { output } = this;
    const directory = this.#directoryOf(flags.save);
    const cluster = this.findCluster(flags);
    // Each step can be repeated, so Ctrl-C may end the process at once, also at a question.
    const client = await this.openReader(flags);
    try {
      const { phase } = await readAuthorityOverview(client);
      if (directory !== undefined) requireFreeForCopy(directory, phase, cluster);
      const report = await this.#replace(client, cluster, { ...flags, directory });
      const line = 'the authority is replaced: no node trusts the old one or has its key';
      if (directory === undefined) output.note(line);
      else output.line(line);
      const revoked = noteFinished(output, report);
      output.note('keep the new copy of tls/ away from the nodes, and destroy the earlier one');
      const fields = { outcome: 'replaced', savedTo: directory ?? null, revoked };
      output.success({ ...fields, ...authorityToJson(report.after) });
    } finally {
      client.close();
    }
  }

  #replace(client: Client, cluster: LocalCluster, flags: Choices): Promise<StepReport> {
    const { output } = this;
    let gateways: readonly number[] = [];
    return replaceAuthority(client, {
      timeoutMs: flags.timeout,
      isForced: flags.force,
      // A progress line would overwrite the questions.
      onStep: (step) => output.note(step),
      save: async (next) => {
        await this.#save(cluster, next, flags.directory);
        // A command that stops for a credential must have named the Redis clients too.
        gateways = verifiedGateways(await collectStatus(cluster));
        noteVerifiedGateways(output, gateways);
      },
      confirmSwitch: async (overview, hasBegun) => {
        const facts = describeLockouts(overview, gateways.length > 0);
        for (const fact of facts) output.note(fact);
        if (flags.yes && hasBegun && gateways.length > 0 && !flags.force) throw lacksTrust();
        if (flags.yes || (facts.length === 0 && canAsk(output))) return;
        await this.#confirm('Switch to the new authority?', 'nothing was switched');
      },
      confirmFinish: async (overview) => {
        if (overview.isInherited) noteRetiringAfterSwitch(output, await readRetiring(client));
        for (const fact of describeFinish(overview)) output.note(fact);
        if (flags.yes) return;
        const question = 'Check your applications. Retire the old authority for good?';
        await this.#confirm(question, 'the old authority is not retired', true);
      },
    });
  }

  /** Returns undefined for standard output. */
  #directoryOf(save: string): string | undefined {
    if (save === '') throw usageError('authority replace', '--save is empty: it names a directory');
    if (save !== '-') return resolve(workingDirectory(), save);
    if (!this.output.isJson && !this.output.isTerminal) return undefined;
    const problem = '--save - writes a private key, so it needs a file or a pipe, and no --json';
    throw usageError('authority replace', problem);
  }

  async #save(cluster: LocalCluster, next: PublicAuthority, directory: string | undefined) {
    const authority = readOwnAuthority(cluster, next);
    if (directory === undefined) {
      const text = Buffer.from(authority.certificate + authority.privateKey);
      await writeOutput('-', Readable.from([text]), { isBinary: false });
      return;
    }
    saveAuthority(directory, authority);
    this.output.note(`saved the new authority in ${directory}`);
    await hidePath(this.output, resolve(directory, 'ca.key'));
  }

  async #confirm(question: string, outcome: string, isSwitched = false): Promise<void> {
    const back = isSwitched ? [advice`If a client fails: ${omnikv`authority switch --back`}`] : [];
    if (!canAsk(this.output)) {
      throw new OmnikvError('OMNIKV_USAGE', `there is no terminal to ask on, so ${outcome}`, {
        suggestions: [advice`To complete the rotation: ${again({ yes: true })}`, ...back],
      });
    }
    if (await ask(`${question} [y/N] `)) return;
    throw new OmnikvError('OMNIKV_INTERRUPTED', `the answer was not yes, so ${outcome}`, {
      suggestions: [advice`To continue the rotation: ${again()}`, ...back],
    });
  }
}

/** No Redis client can have a file that this very command has created, whatever `--yes` says. */
function lacksTrust(): OmnikvError {
  const message = 'the rotation stays open, because no Redis client has the new tls/ca.pem yet';
  return new OmnikvError('OMNIKV_ROTATION_PENDING', message, {
    suggestions: [advice`Give them that file, if there are any. Then continue: ${again()}`],
  });
}
