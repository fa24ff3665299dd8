/** The token gets an archiver its credential, and takes no other client's away (N61). */

import { expect, it } from 'vitest';

import { archiverName, SMOKE_TEST_OFFER } from '../../../../src/features/hosts/founding/index.ts';
import { EnrollingMember } from '../../../support/enrolling-member.ts';

const NAME = archiverName('s3://acme/shop');

it('leaves one credential and one invitation, however often an archiver is killed before it redeems', async () => {
  const member = new EnrollingMember();
  const other = archiverName('s3://acme/other');
  member.log.redeem(await member.ask(other));
  for (let attempt = 0; attempt < 300; attempt++) {
    const id = await member.ask(NAME);
    if (attempt % 3 === 2) expect(member.log.redeem(id).kind).toBe('redeemed');
  }
  const { grants, invitations } = member.log.state;
  expect(grants.map(({ name, role }) => `${role} ${name}`)).toEqual([
    `admin ${other}`,
    `admin ${NAME}`,
  ]);
  expect(invitations).toHaveLength(2);
});

it('lets the smoke test write only below its prefix', async () => {
  const member = new EnrollingMember();
  member.log.redeem(await member.ask(SMOKE_TEST_OFFER.name));
  expect(member.log.state.grants).toMatchObject([{ role: 'writer', prefix: 'omnikv-smoke-test/' }]);
});

it.each(['ada', 'archiver-', 'archiver-nightly', `${NAME}0`])(
  'keeps the credential %s',
  async (name) => {
    const member = new EnrollingMember();
    member.log.redeem(member.log.invite({ role: 'admin', name, prefix: '' }));
    const { state } = member.log;
    await expect(member.ask(name)).rejects.toMatchObject({ code: 'OMNIKV_NOT_ALLOWED' });
    expect(member.log.state).toBe(state);
  },
);

it("keeps a Redis user that has the archiver's name", async () => {
  const member = new EnrollingMember();
  member.addUser(NAME);
  await expect(member.ask(NAME)).rejects.toThrow('a Redis user has the name');
  expect(member.log.state.users).toHaveLength(1);
});
