// Keeps a local copy of all keys under config/, and prints it whenever it changes. Run it in a cluster
// directory, and then try `omnikv put config/mode fast`. Ctrl-C ends it.

import { connect } from 'omnikv/client';

const kv = await connect();
const stop = new AbortController();
process.once('SIGINT', () => stop.abort());

const config = new Map();
let isSynced = false;
for await (const change of kv.space('config/').watch({ isFromState: true, signal: stop.signal })) {
  if (change.type === 'reset') {
    config.clear();
    isSynced = false;
  } else if (change.type === 'synced') isSynced = true;
  else if (change.type === 'put') config.set(change.key, String(change.value));
  else config.delete(change.key);
  if (isSynced) console.log(JSON.stringify(Object.fromEntries(config)));
}
await kv.close();
