/**
 * The dashboard's page in a real Chromium, with synthetic clusters: how it looks in every state,
 * theme and size, and what it sends for each user action. test/long/dashboard.test.ts uses real
 * nodes.
 *
 * OMNIKV_SCREENSHOTS names a directory for screenshots. Review them after a change of the page.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { findChromium, openBrowser, withoutBrowser } from '../../bench/browser.ts';
import type { KeyPage } from '../../src/lab/dashboard/key-listing.ts';
import type { Lab } from '../support/lab-status.ts';
import { MARKUP } from '../support/made-up-keys.ts';
import { actionOf, updateOf, tell, type Chapter } from '../support/made-up-updates.ts';
import { PageServer } from '../support/page-server.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';

const KEPT = process.env.OMNIKV_SCREENSHOTS;
const WELL: Lab = { nodes: 5, leader: 1, configurationId: 1 };
const STAR = ['1-3', '1-4', '1-5', '3-4', '3-5', '4-5'];

const STATES: Readonly<Record<string, readonly Chapter[]>> = {
  well: [
    {
      ...{ lab: WELL, seconds: 100, writesPerSecond: 12_400 },
      writers: { 1: 'done*30', 4: 'done*30' },
    },
  ],
  trouble: [
    { lab: WELL, seconds: 70, writesPerSecond: 12_400 },
    {
      lab: {
        ...{ ...WELL, isServing: false, down: [5], paused: [3], cut: ['1-3', '1>2', '2-3'] },
        ...{ unhappy: [4], faults: { '3-4': { delayMs: 50 } }, decided: { 4: 1_190 } },
      },
      seconds: 2,
      writers: { 1: 'done*20 refused unknown refused unknown*4', 4: 'done*24 unknown*2' },
    },
  ],
  constrained: [
    { lab: WELL, seconds: 40, writesPerSecond: 410 },
    { lab: { ...WELL, isServing: false, cut: [...STAR, '1-2'] }, seconds: 4 },
    {
      lab: { ...WELL, leader: 2, n: 5, oldLeaders: { 1: 4 }, cut: [...STAR, '1-2'] },
      ...{ seconds: 20, writesPerSecond: 380 },
      writers: { 1: 'done*9 unknown*9 refused*12', 4: 'done*30' },
    },
  ],
  stopped: [{ lab: { nodes: 3, down: [1, 2, 3] }, seconds: 5 }],
};

const SIZES = { desk: { width: 1366, height: 768 }, phone: { width: 390, height: 844 } };

const ACTIONS = [
  actionOf(1, ['scenario', 'quorum-loss']),
  actionOf(2, ['pause', '3']),
  actionOf(3, ['cut', '2>1']),
  actionOf(4, ['crash', '5']),
  actionOf(5, ['leader', 'move', '3'], { state: 'failed', answer: 'node 3 is paused' }),
];

function stringPage(text: string, facts: Partial<KeyPage> = {}): KeyPage {
  const preview = (of: string) =>
    ({ kind: 'text', text: of, isTruncated: false, sizeBytes: of.length }) as const;
  const sizes = { length: text.length, sizeBytes: text.length };
  const content = { name: preview('a'), elements: [[preview(text)]] };
  return {
    db: 0,
    key: 'a',
    type: 'string',
    ttlMs: undefined,
    isFirst: true,
    next: undefined,
    jobNotes: undefined,
    ...sizes,
    ...content,
    ...facts,
  };
}

/** Lists labels that overlap other labels or nodes, or that overflow the drawing. */
function misplaced(): readonly string[] {
  const drawn = Array.from(document.querySelectorAll('.graph text, .graph .body'));
  const seen = drawn.filter((element) => element.getBoundingClientRect().width > 0);
  const boxes = seen.map((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    // Use the square inside a circle, and ignore the padding of a line of text.
    const inset = element.matches('.body') ? (right - left) * 0.15 : 2;
    const group = element.closest('[data-node], [data-link]');
    const what = element.textContent || 'a node';
    return { what, group, left, right, top: top + inset, bottom: bottom - inset };
  });
  const field = document.querySelector('.field')!.getBoundingClientRect();
  const found = boxes.flatMap((one, index) => {
    const isOut = one.left < field.left || one.right > field.right || one.bottom > field.bottom;
    const others = boxes.slice(index + 1).filter((other) => {
      const isApart = one.right <= other.left || other.right <= one.left;
      return (
        one.group !== other.group && !isApart && one.top < other.bottom && other.top < one.bottom
      );
    });
    const texts = others.map((other) => `"${one.what}" on "${other.what}"`);
    return isOut || one.top < field.top ? [...texts, `"${one.what}" sticks out`] : texts;
  });
  const isWide = document.documentElement.scrollWidth > document.documentElement.clientWidth;
  return isWide ? [...found, 'the page is wider than the screen'] : found;
}

/** Lists the nodes and the selection's actions that are covered or outside the window. */
function outOfReach(): readonly string[] {
  const parts = document.querySelectorAll('.graph .body, .selection .buttons button');
  return Array.from(parts).flatMap((part) => {
    const { left, right, top, bottom } = part.getBoundingClientRect();
    const hit = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
    return (part.closest('.field') ?? part).contains(hit) ? [] : [part.outerHTML];
  });
}

/** Without a GPU, the dots that travel along the links keep a core busy. */
function pauseDots(): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync('.flow { animation-play-state: paused !important }');
  document.adoptedStyleSheets = [sheet];
}

it('the page is at most 64 KiB, and loads no external resources', () => {
  const files = ['index.html', 'page.css', 'page.js', 'icon.svg'];
  const texts = files.map((name) =>
    readFileSync(new URL(`../../dist/page/${name}`, import.meta.url)),
  );
  const bytes = texts.reduce((sum, text) => sum + gzipSync(text).length, 0);
  expect(bytes).toBeLessThan(64 * 1024);
  const addresses = texts.flatMap((text) => String(text).match(/https?:\/\/[^\s"'`)]+/g) ?? []);
  expect(addresses.filter((address) => !address.startsWith('http://www.w3.org/'))).toEqual([]);
});

describe.skipIf(findChromium() === undefined)(`the page in a browser${withoutBrowser()}`, () => {
  const server = new PageServer();
  let browser: Browser;
  /** The tests share one tab, because opening one costs more than most of them do. */
  let page: Page;
  let address: string;
  const complaints: string[] = [];

  beforeAll(async () => {
    address = `${await server.listen()}/#secret`;
    browser = await openBrowser();
    page = await browser.newPage();
    page.on('pageerror', ({ message }) => complaints.push(message));
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    if (!IS_WHOLE_SWEEP) await page.addInitScript(pauseDots);
  });
  afterAll(async () => {
    await browser.close();
    await server.close();
  });
  beforeEach(async () => {
    await page.goto('about:blank');
    await page.mouse.move(0, 0);
    complaints.length = 0;
    server.done.length = 0;
    server.deeds = [];
    server.isUnavailable = false;
    server.hint = undefined;
    server.isReadOnly = false;
  });

  async function open(reducedMotion: 'reduce' | 'no-preference' = 'no-preference'): Promise<void> {
    await page.setViewportSize(SIZES.desk);
    await page.emulateMedia({ reducedMotion, colorScheme: 'light' });
    await page.goto(address);
    await page.locator('.graph').waitFor();
  }

  it.each(Object.entries(STATES))('looks right: %s', async (name, chapters) => {
    server.updates = tell(chapters);
    server.deeds = name === 'stopped' ? [] : ACTIONS;
    await open();
    for (const size of ['desk', 'phone'] as const) {
      await page.setViewportSize(SIZES[size]);
      await soon(() => page.evaluate(misplaced)).toEqual([]);
      for (const colorScheme of ['light', 'dark'] as const) {
        await keep(page, `${name}-${size}-${colorScheme}`, colorScheme);
      }
    }
    expect(complaints).toEqual([]);
  });

  it('no labels overlap, whatever the number of nodes and the width', async () => {
    // With reduced motion, numbers replace the moving dots.
    await open('reduce');
    for (const nodes of IS_WHOLE_SWEEP ? [1, 3, 5, 7, 9] : [3, 9]) {
      const lab = { nodes, leader: nodes, decided: { 2: 1_180 }, cut: nodes > 3 ? ['1-2'] : [] };
      server.updates = [updateOf(lab, { writesPerSecond: 12_400 })];
      await page.reload();
      await page.locator(`[data-node="${nodes}"]`).waitFor();
      for (const width of [1366, 390, 320]) {
        await page.setViewportSize({ width, height: 768 });
        await soon(() => page.evaluate(misplaced), `${nodes} nodes, ${width} px`).toEqual([]);
        await keep(page, `nodes-${nodes}-${width}`);
      }
    }
  });

  it('a click selects, a drawn line cuts links, and each action sends one command', async () => {
    server.updates = tell([{ lab: { ...WELL, cut: ['1-2'] }, seconds: 70 }]);
    await open();
    const middle = async (selector: string) => {
      const box = (await page.locator(selector).boundingBox())!;
      return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
    };
    await page.mouse.click(...at(await middle('[data-node="4"] .body')));
    await page.getByRole('button', { name: 'Crash' }).click();
    await page.mouse.click(...at(await middle('[data-link="3-4"] line')));
    await page.getByRole('button', { name: 'Cut 4 → 3' }).click();
    // Around node 1, whose link with node 2 is cut already.
    const one = await middle('[data-node="1"] .body');
    await page.mouse.move(one.x - 200, one.y + 70);
    await page.mouse.down();
    await page.mouse.move(one.x, one.y + 70, { steps: 3 });
    await page.mouse.move(one.x + 200, one.y + 70, { steps: 3 });
    await soon(() => page.locator('.message').textContent()).toBe('omnikv cut 1-3 1-4 1-5');
    await page.mouse.up();
    await page.getByRole('button', { name: 'Heal', exact: true }).click();
    await soon(() => server.done).toEqual(['crash 4', 'cut 4>3', 'cut 1-3 1-4 1-5', 'heal']);
    expect(await page.locator('.actions code').allTextContents()).toContain("omnikv cut '4>3'");
    expect(complaints).toEqual([]);
  });

  it('everything works by keyboard alone, and past states are read-only', async () => {
    server.updates = tell([{ lab: WELL, seconds: 70 }]);
    await open();
    const press = async (...keys: readonly string[]) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    // Skip the theme button and the three links of the view switch.
    await press(
      'Tab',
      'Tab',
      'Tab',
      'Tab',
      'Tab',
      'ArrowRight',
      'ArrowRight',
      'p',
      'i',
      'L',
      'x',
      'h',
    );
    await press('End', 'c', 'Enter', 'Enter');
    const done = [
      'pause 3',
      'cut 3-others',
      'leader move 3',
      'crash 3',
      'heal',
      'cut 4-5',
      'cut 4-5',
    ];
    await soon(() => server.done).toEqual(done);
    await press(',', 'x');
    await soon(() => page.locator('.sentence').textContent()).toMatch(/^\d\d:04:29: All well/);
    expect(await page.getByRole('button', { name: 'Heal', exact: true }).isDisabled()).toBe(true);
    await press('.');
    await soon(() => page.locator('.sentence').textContent()).toMatch(/^All well/);
    expect(server.done).toEqual(done);
  });

  it('no key injects a fault until the user has selected a node', async () => {
    server.updates = [updateOf({ ...WELL, cut: ['1-2'] })];
    await open();
    await page.getByText('Nothing is selected').waitFor();
    for (const key of ['x', 'p', 'i', 'h']) await page.keyboard.press(key);
    await soon(() => server.done).toEqual(['heal']);
  });

  it('writers start at two nodes, and move to the selected one', async () => {
    server.updates = [updateOf(WELL)];
    await open();
    const card = page.locator('.writers');
    await card.getByRole('combobox').nth(1).selectOption('3');
    await card.getByRole('button', { name: 'Start' }).click();
    await soon(() => server.done).toEqual(['/api/writers {"nodes":[1,3]}']);
  });

  it.each([false, true])(
    'the timeline needs no scrolling on a laptop (tour: %s)',
    async (isDemo) => {
      server.updates = tell(STATES.trouble!);
      server.isDemo = isDemo;
      await open();
      server.isDemo = false;
      // The second height is what a browser's toolbars leave of such a screen.
      for (const height of [768, 640]) {
        await page.setViewportSize({ width: 1366, height });
        const box = (await page.locator('.time-line').boundingBox())!;
        expect(box.y + box.height).toBeLessThanOrEqual(height);
        await soon(() => page.evaluate(misplaced)).toEqual([]);
      }
    },
  );

  it('offers no action if the dashboard is read-only', async () => {
    server.updates = [updateOf(WELL)];
    server.isReadOnly = true;
    await open();
    await page.getByText('This dashboard is read-only.').waitFor();
    await page.locator('[data-item="1"]').focus();
    await page.getByRole('heading', { name: 'Node 1' }).waitFor();
    expect(await page.locator('aside button:enabled, .bar .buttons button:enabled').count()).toBe(
      0,
    );
    expect(await page.locator('.nodes li').count()).toBe(5);
  });

  it('the key browser shows keys as text, filters, pages, and reports an outage', async () => {
    server.updates = [updateOf(WELL)];
    await open();
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    const keys = page.locator('.keys tbody th');
    await soon(() => keys.allTextContents()).toContain(MARKUP);
    expect(await keys.allTextContents()).toContain('report\\u202efdp.exe');
    expect(await page.locator('img').count()).toBe(0);
    for (const size of ['phone', 'desk'] as const) {
      await page.setViewportSize(SIZES[size]);
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(
        SIZES[size].width,
      );
      for (const theme of ['light', 'dark'] as const)
        await keep(page, `keys-${size}-${theme}`, theme);
    }
    await page.getByRole('button', { name: 'Next', exact: true }).click();
    const redisFrom = { db: 2, cursor: 0, skip: 3 };
    await soon(() => server.keyQuery).toEqual({ prefix: '', after: MARKUP, redisFrom });
    await page.getByLabel('Database', { exact: true }).selectOption('0');
    await soon(() => server.keyQuery).toEqual({ prefix: '', redisDb: 0 });
    await page.getByLabel('Database', { exact: true }).selectOption('');
    // These letters inject faults in the cluster's view.
    await page.locator('.keys').press('x');
    await page.getByLabel('Filter by prefix').pressSequentially('xp');
    await soon(() => server.keyQuery).toEqual({ prefix: 'xp' });
    expect([server.done, complaints]).toEqual([[], []]);
    server.isUnavailable = true;
    await page.getByText('The cluster cannot answer: no quorum.').waitFor();
    server.isUnavailable = false;
    await page.locator('.problem').waitFor({ state: 'detached' });
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.locator('[data-item="1"]').focus();
    await page.getByLabel('TTL in seconds').fill('30');
    await page.getByRole('button', { name: 'Put' }).click();
    await soon(() => server.done).toEqual(['put greeting hello --only-node 1 --ttl 30s']);
  });

  it('on several hosts, nodes carry the names of their hosts, and a fault needs a confirmation', async () => {
    const update = updateOf(WELL);
    const nodes = update.picture.nodes.map((node) => ({
      ...node,
      isRemote: node.pid > 1,
      address: `db-${node.pid}.example.com:7000`,
    }));
    server.updates = [{ ...update, picture: { ...update.picture, nodes } }];
    await open();
    expect(await page.locator('.graph [data-node="2"]').textContent()).toContain('db-2');
    for (const size of ['phone', 'desk'] as const) {
      await page.setViewportSize(SIZES[size]);
      await soon(() => page.evaluate(misplaced)).toEqual([]);
      await keep(page, `hosts-${size}`);
    }
    await page.locator('[data-item="1"]').focus();
    page.once('dialog', (dialog) => void dialog.dismiss());
    await page.getByRole('button', { name: 'Crash' }).click();
    page.once('dialog', (dialog) => void dialog.accept());
    await page.getByRole('button', { name: 'Pause' }).click();
    await soon(() => server.done).toEqual(['pause 1']);
  });

  it('the token is removed from the address, and without one the page says what to open', async () => {
    server.updates = [updateOf(WELL)];
    await open();
    expect(page.url()).not.toContain('secret');
    const other = await browser.newPage();
    await other.goto(address.replace('secret', ''));
    await soon(() => other.locator('.sentence').textContent()).toContain('no valid access token');
    await other.close();
  });

  it('a single-use code opens the page in a browser that has no token', async () => {
    server.updates = [updateOf(WELL)];
    const other = await browser.newPage();
    await other.goto(address.replace('secret', 'code=once'));
    await other.locator('.graph').waitFor();
    expect(other.url()).not.toContain('code');
    await other.close();
  });

  it.each([
    ['keys', '.browser'],
    ['kyes', '.graph'],
    ['%', '.graph'],
  ])('the mistyped address #%s does not replace the token', async (typed, shown) => {
    server.updates = [updateOf(WELL)];
    await open();
    await Promise.all([page.waitForEvent('load'), page.evaluate(`location.hash = '${typed}'`)]);
    await page.locator(shown).waitFor();
    expect(await page.evaluate(() => sessionStorage.getItem('omnikv.token'))).toBe('secret');
  });

  it('an opened key recovers from an outage, whose advice has line breaks, and follows its value', async () => {
    server.updates = [updateOf(WELL)];
    server.opened = stringPage('old');
    server.isUnavailable = true;
    server.hint = 'To see why: omnikv why\nTo recover: omnikv recover';
    await open();
    await page.evaluate("location.hash = '#/keys?key=a'");
    await soon(() => page.locator('.pane .problem').innerText()).toMatch(
      /omnikv why\nTo recover: omnikv recover$/,
    );
    server.isUnavailable = false;
    await soon(() => page.locator('.pane ol').textContent()).toBe('old');
    expect(await page.locator('.pane .problem').count()).toBe(0);
    server.opened = stringPage('new');
    await soon(() => page.locator('.pane ol').textContent()).toBe('new');
  });

  it('a large key follows its value, and returns to page 1 if its page is gone', async () => {
    server.updates = [updateOf(WELL)];
    server.opened = stringPage('one', { sizeBytes: 1e6, next: '3' });
    await open();
    await page.evaluate("location.hash = '#/keys?key=a'");
    const pane = () => page.locator('.pane').textContent();
    await soon(pane).toMatch(/one.*Page 1/);
    server.opened = stringPage('two', { sizeBytes: 1e6, isFirst: false, next: '6' });
    await Promise.all([
      page.waitForRequest((request) => request.postData()?.includes('"cursorOf"') === true),
      page.locator('.pane').getByRole('button', { name: 'Next' }).click(),
    ]);
    await soon(pane).toMatch(/two.*Page 2/);
    server.opened = stringPage('new');
    await soon(pane).toMatch(/new.*Page 1/);
  });

  it('a huge element shows how often it is read, and is read again on a click and when it expires', async () => {
    const huge = (text: string, ttlMs?: number) => {
      const elements = [[{ kind: 'text', text, isTruncated: false, sizeBytes: 2 ** 29 }] as const];
      return stringPage(text, { elements, ttlMs });
    };
    server.updates = [updateOf(WELL)];
    server.opened = huge('old');
    await open();
    await page.getByRole('link', { name: 'Keys', exact: true }).click();
    const link = page.locator('.keys .opener').first();
    await link.click();
    await soon(() => page.locator('.pane').textContent()).toMatch(
      /read every 17 min 4 s.*old.*read at \d\d:\d\d:\d\d/,
    );
    server.opened = huge('new', 1);
    await link.click();
    await soon(() => page.locator('.pane ol').textContent()).toBe('new');
    server.opened = null;
    await page.getByText('This key does not exist').waitFor();
  });

  it('on a phone, a tap on a node or a link brings its actions into view', async () => {
    server.updates = [updateOf(WELL)];
    await open();
    await page.setViewportSize({ width: 390, height: 720 });
    await soon(() => page.evaluate(misplaced)).toEqual([]);
    for (const [item, title] of [
      ['[data-node="3"] .body', 'Node 3'],
      ['[data-link="3-4"] line', 'Link 3-4'],
    ] as const) {
      const { x, y, width, height } = (await page.locator(item).boundingBox())!;
      await page.mouse.click(x + width / 2, y + height / 2);
      await page.getByRole('heading', { name: title }).waitFor();
      expect(await page.evaluate(outOfReach)).toEqual([]);
      await keep(page, `tapped-${title.replace(' ', '-')}`);
    }
  });

  it('a tap presses no action that appears under the finger', async () => {
    server.updates = [updateOf(WELL)];
    const phone = await browser.newPage({ viewport: { width: 390, height: 520 }, hasTouch: true });
    await phone.goto(address);
    const node = phone.locator('[data-node="3"] .body');
    await node.tap();
    await phone.getByRole('button', { name: 'Stall disk' }).tap();
    await soon(() => server.done).toEqual(['disk 3 --stall']);
    expect(await phone.evaluate(outOfReach), 'the actions cover the node').not.toEqual([]);
    await phone.close();
  });

  it('a double click acts once, and a result belongs to the node that gave it', async () => {
    server.updates = [updateOf(WELL)];
    await open();
    await page.locator('[data-item="2"]').focus();
    await page.getByRole('button', { name: 'Crash' }).dblclick();
    await page.getByRole('button', { name: 'Get' }).click();
    await soon(() => page.locator('.key-form output').textContent()).toBe('(empty value)');
    expect(server.done).toEqual(['crash 2', 'get greeting --only-node 2']);
    await page.locator('[data-item="3"]').focus();
    await soon(() => page.locator('.key-form output').textContent()).toBe('');
  });

  it('three nodes offer no scenario that cannot happen, and a relay does not hide its cut', async () => {
    const lab = { nodes: 3, leader: 1 };
    server.updates = tell([
      { lab, seconds: 2 },
      { lab: { ...lab, cut: ['1-3'] }, seconds: 1 },
      { lab: { ...lab, cut: ['1-3'], relays: { 3: 2 } }, seconds: 2 },
    ]);
    await open();
    expect(await page.getByRole('button', { name: 'Lagging node must lead' }).isDisabled()).toBe(
      true,
    );
    await soon(() => page.locator('.reason').textContent()).toMatch(/Link 1-3 cut; node 3 serves/);
  });
});

function at({ x, y }: { readonly x: number; readonly y: number }): [x: number, y: number] {
  return [x, y];
}

/** Polls for the value, for as long as the machine needs. */
function soon<A>(ask: () => A, message = '') {
  return expect.poll(ask, { timeout: 30_000, message });
}

async function keep(
  page: Page,
  name: string,
  colorScheme: 'light' | 'dark' = 'light',
): Promise<void> {
  if (KEPT === undefined) return;
  await page.emulateMedia({ colorScheme });
  const path = join(KEPT, `${name}.png`);
  // Disable transitions, so that the screenshot shows the final colours.
  await page.screenshot({ path, fullPage: name.includes('phone'), animations: 'disabled' });
}
