import { render } from 'preact';

import { App, REFUSED } from './app.js';
import { Header } from './draw/header.js';
import { Server } from './state/server.js';
import { takeToken } from './token.js';

const root = document.getElementById('page')!;
const token = await takeToken().catch(() => undefined);
if (token === undefined) render(<Header directory="" health="away" sentence={REFUSED} />, root);
else render(<App server={new Server(token)} />, root);
// Pasting the printed URL into an open tab changes only the fragment, so reload to use its token.
addEventListener('hashchange', () => location.reload());
