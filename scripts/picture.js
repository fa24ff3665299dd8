/**
 * Records the dashboard while this script injects faults into a real cluster of five nodes.
 * docs/dashboard.svg is an animation of the page's graph, and docs/dashboard.png is a screenshot.
 *
 * npm run docs:picture (needs Chromium)
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { openBrowser } from '../bench/browser.ts';

const inRoot = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const VIEW = { width: 1366, height: 768 };
const [MARGIN, TITLE, LINE, LINE_LENGTH] = [20, 72, 22, 92];
const [READING_MS, MOVING_MS] = [3_600, 900];

function wrapped(text) {
  const lines = [''];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`.trim();
    if (longer.length > LINE_LENGTH) lines.push(word);
    else lines[lines.length - 1] = longer;
  }
  return lines;
}

/** Runs in the browser, and returns the graph, the status sentence and the graph's CSS rules. */
function takeFrame() {
  const graph = document.querySelector('.graph');
  const parts = [graph, ...graph.querySelectorAll('*')];
  const rules = [...document.styleSheets[0].cssRules].filter((rule) => {
    if (rule.type === CSSRule.KEYFRAMES_RULE) return true;
    if (rule.type !== CSSRule.STYLE_RULE) return false;
    return rule.selectorText === ':root' || parts.some((part) => part.matches(rule.selectorText));
  });
  const { width, height } = graph.getBoundingClientRect();
  return {
    width,
    height,
    drawing: new XMLSerializer().serializeToString(graph),
    sentence: document.querySelector('.sentence').textContent,
    rules: rules.map(({ cssText }) => cssText),
  };
}

/** Follows the tour of `omnikv demo`: a crash, a cut link, a lost quorum and the repair. */
async function record(page) {
  const frames = [];
  const take = async (holdMs) => frames.push({ holdMs, ...(await page.evaluate(takeFrame)) });
  const press = async (name) => await page.locator('.tour').getByRole('button', { name }).click();
  const goOn = async () => {
    await page.locator('.tour').getByRole('button', { name: 'Next' }).waitFor();
    // Wait until the leader's star has finished moving, and all nodes know the new leader.
    await sleep(1_500);
    await take(READING_MS);
    await press('Next');
  };
  await page.locator('.pill.serving').waitFor();
  await page.locator('.graph').waitFor();
  await sleep(2_000);
  await take(READING_MS);
  await press(/^Crash/);
  await goOn();
  const link = (await page.locator('.tour .primary').textContent()).replace('Cut ', '');
  await drawAcross(page, link, take);
  await goOn();
  await press('Lose the quorum');
  await goOn();
  await page.screenshot({ path: inRoot('docs/dashboard.png') });
  await press('Heal and recover');
  await page.locator('.tour').getByRole('button', { name: 'Done' }).waitFor();
  await sleep(1_500);
  await take(READING_MS);
  return frames;
}

/** Cuts a link by dragging across it near its first node, where no other link passes. */
async function drawAcross(page, link, take) {
  const at = async (pid) => {
    const box = await page.locator(`.graph [data-node="${pid}"] .body`).boundingBox();
    return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
  };
  const [a, b] = await Promise.all(link.split('-').map(at));
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const [dx, dy] = [(b.x - a.x) / length, (b.y - a.y) / length];
  const middle = { x: a.x + dx * 75, y: a.y + dy * 75 };
  const point = (side) => [middle.x - dy * side, middle.y + dx * side];
  await page.mouse.move(...point(-22));
  await page.mouse.down();
  for (const side of [0, 22]) {
    await page.mouse.move(...point(side), { steps: 4 });
    await take(MOVING_MS);
  }
  await page.mouse.up();
}

function toSvg(frames) {
  const totalMs = frames.reduce((sum, { holdMs }) => sum + holdMs, 0);
  const { width, height } = frames[0];
  const percent = (ms) => `${((ms / totalMs) * 100).toFixed(2)}%`;
  let atMs = 0;
  const shown = frames.map(({ holdMs }, i) => {
    const [from, to] = [percent(atMs), percent(atMs + holdMs)];
    atMs += holdMs;
    const before = i === 0 ? '' : '0%{visibility:hidden}';
    return `@keyframes f${i}{${before}${from}{visibility:visible}${to}{visibility:hidden}}#f${i}{animation:f${i} ${totalMs}ms step-end infinite}`;
  });
  const rules = [...new Set(frames.flatMap((frame) => frame.rules))];
  const groups = frames.map(({ drawing, sentence }, i) => {
    const lines = wrapped(sentence).map((line, at) => {
      return `<text class="said" x="${MARGIN}" y="${32 + at * LINE}">${line.replaceAll('&', '&amp;')}</text>`;
    });
    return `<g class="frame" id="f${i}">${lines.join('')}<g transform="translate(0 ${TITLE})">${drawing}</g></g>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height + TITLE}" role="img">
<title>omnikv dashboard: the leader is killed, a link and then nearly all links are cut, and writes go on</title>
<style>
${rules.join('\n')}
text { font-family: system-ui, 'Segoe UI', Roboto, 'Noto Sans', sans-serif }
.ground { fill: var(--surface); stroke: var(--border) }
.said { fill: var(--text); font-size: 15px }
.frame { visibility: hidden }
${shown.join('\n')}
@media (prefers-reduced-motion: reduce) { * { animation: none !important } #f0 { visibility: visible } }
</style>
<rect class="ground" x="0.5" y="0.5" width="${width - 1}" height="${height + TITLE - 1}" rx="12"/>
${groups.join('\n')}
</svg>
`;
}

const demo = spawn(process.execPath, [inRoot('bin/run.js'), 'demo', '--no-open'], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
const browser = await openBrowser();
try {
  const [url] = await once(createInterface(demo.stdout), 'line');
  const page = await browser.newPage({ viewport: VIEW });
  page.setDefaultTimeout(90_000);
  await page.goto(url);
  const frames = await record(page);
  for (const { sentence } of frames) process.stdout.write(`  ${sentence}\n`);
  await writeFile(inRoot('docs/dashboard.svg'), toSvg(frames));
} finally {
  await browser.close();
  demo.kill('SIGINT');
}
