/** Builds the playground as one HTML file, whose content security policy forbids every request. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { build } from 'rolldown';

import { inRoot, writeOutput } from './files.js';
import { licenceOf } from './licences.js';

const read = (path) => readFileSync(inRoot(path), 'utf8');

/** Returns the page. A test passes a plugin that plants a bug in the protocol. */
export async function buildPlayground(plugins = []) {
  const { output } = await build({
    cwd: inRoot(),
    input: 'src/lab/playground/main.tsx',
    platform: 'browser',
    tsconfig: inRoot('tsconfig.page.json'),
    plugins,
    treeshake: { moduleSideEffects: false },
    write: false,
    output: { codeSplitting: false, minify: true },
  });
  // Either sequence would change where the HTML parser ends the script.
  const script = output[0].code.replace(/<(?=\/script|!--)/gi, '\\x3C');
  const hash = createHash('sha256').update(script).digest('base64');
  const policy = `default-src 'none'; script-src 'sha256-${hash}'; style-src 'unsafe-inline'; img-src data:`;
  const { version, license } = JSON.parse(read('package.json'));
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<title>OmniPaxos playground</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(read('src/lab/page/icon.svg'))}">
<style>${read('src/lab/page/page.css')}${read('src/lab/playground/playground.css')}</style>
</head>
<body>
<div id="playground"></div>
<noscript>The playground needs JavaScript.</noscript>
<script type="module">${script}</script>
<!-- omnikv ${version}, ${license}. This file includes ${licenceOf(inRoot('node_modules/preact'))}-->
</body>
</html>
`;
}

export async function writePlayground() {
  writeOutput('dist/playground.html', await buildPlayground());
}
