import { render } from 'preact';

import { App } from './app.tsx';
import { isAddress } from './state/address.ts';
import { Server } from './state/server.ts';
import { takeToken } from './token.ts';

const token = await takeToken().catch(() => undefined);
render(<App server={new Server(token)} />, document.getElementById('page')!);

// Pasting the printed URL into an open tab changes only the fragment. The page reloads with that
// token, and returns to its address, which may be a link that it could not open before.
addEventListener('hashchange', ({ oldURL }) => {
  if (location.hash === '' || isAddress(location.hash)) return;
  const { hash } = new URL(oldURL);
  void takeToken(isAddress(hash) ? hash : '').finally(() => location.reload());
});
