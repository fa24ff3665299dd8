// Login sessions that end when they are not used. Run it in a cluster directory:
//
//   node session-store.mjs

import { randomUUID } from 'node:crypto';
import { connect } from 'omnikv/client';

const kv = await connect({ deadlineMs: 60_000 });
const sessions = kv.space('session/', { json: true });

async function logIn(user, idleMs) {
  const id = randomUUID();
  await sessions.put(id, { user, idleMs }, { ttlMs: idleMs, ifAbsent: true });
  return id;
}

/** Returns the session's user, and extends the session. */
async function authenticate(id) {
  const session = await sessions.get(id);
  const isAlive = session !== undefined && (await sessions.touch(id, session.idleMs));
  return isAlive ? session.user : undefined;
}

const endings = sessions.watch();
const ada = await logIn('ada', 30 * 60_000);
const guest = await logIn('guest', 2_000);
for await (const change of endings) {
  if (change.key === guest && change.type === 'delete' && change.isExpired) break;
}
console.log(`first session: ${await authenticate(ada)}`);
console.log(`second session: ${(await authenticate(guest)) ?? 'expired'}`);
await sessions.delete(ada);
await kv.close();
