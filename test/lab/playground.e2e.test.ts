/** The playground of the packed package, opened from its file in a real Chromium. */

import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { execa } from 'execa';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';

import { findChromium, openBrowser, withoutBrowser } from '../../bench/browser.ts';
import { SCENES } from '../../src/lab/playground/model/scenes.ts';
import { applyEdits } from '../bugbank/apply-edits.ts';
import { MUTANTS } from '../bugbank/mutants.ts';
import { cliEnvironment } from '../support/cli.ts';
import { installInProject, packCopy, runAsUser } from '../support/installed-omnikv.ts';
import { until } from '../support/until.ts';

const PACKING_TIMEOUT_MS = 600_000;
const directory = mkdtempSync(join(tmpdir(), 'omnikv-playground-'));
let omnikv: string;
let file: string;

beforeAll(async () => {
  omnikv = await installInProject(await packCopy(join(directory, 'copy')), directory);
  file = await runAsUser(omnikv, ['playground', '--no-open'], directory);
}, PACKING_TIMEOUT_MS);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe('omnikv playground', () => {
  const run = (args: string[], variables = {}) => {
    const env = { ...cliEnvironment(), ...variables };
    return execa(omnikv, ['playground', ...args], { cwd: directory, env, extendEnv: false });
  };

  it('names one file of the package, below 400 kB', () => {
    expect(file).toContain('node_modules/omnikv/');
    expect(statSync(file).size).toBeLessThan(400_000);
  });

  it('gives the browser the URL of a copy, which replaces no file', async () => {
    const opened = join(directory, 'opened');
    writeFileSync(opened, '');
    for (const name of ['xdg-open', 'open', 'wslview']) {
      writeFileSync(join(directory, name), `#!/bin/sh\nprintf %s "$1" > '${opened}'\n`, {
        mode: 0o755,
      });
    }
    const { stdout } = await run(['a #1.html'], {
      DISPLAY: 'fake',
      PATH: `${directory}:${process.env.PATH}`,
    });
    expect(readFileSync(stdout, 'utf8')).toBe(readFileSync(file, 'utf8'));
    await until(
      () => readFileSync(opened, 'utf8') === pathToFileURL(stdout).href,
      'the URL at the opener',
    );
    await expect(run(['a #1.html', '--no-open'])).rejects.toThrow(/already\s+exists/);
  });
});

/** Runs in the page. */
async function placeOfFocus(): Promise<string> {
  await new Promise(requestAnimationFrame);
  const control = document.activeElement!;
  if (control.closest('.details') !== null) return 'in the details';
  const { left, top, right, bottom } = control.getBoundingClientRect();
  const above = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
  return control !== document.body && above?.closest('.details')
    ? 'under the details'
    : 'elsewhere';
}

/** Runs in the page. Steps through the scene, and lists the parts that are covered or out of view. */
async function findHiddenParts(): Promise<string[]> {
  const hidden: string[] = [];
  const stepCount = Number(document.querySelector<HTMLInputElement>('[type=range]')!.max);
  for (let step = 0; step <= stepCount; step++) {
    for (const part of document.querySelectorAll(
      '.node .body, .packet.flying, [role=status], .player .primary',
    )) {
      const { left, top, right, bottom } = part.getBoundingClientRect();
      const isOnTop = part.contains(
        document.elementFromPoint((left + right) / 2, (top + bottom) / 2),
      );
      if (!isOnTop || left < 0 || top < 0 || right > innerWidth || bottom > innerHeight)
        hidden.push(`step ${step}: ${part.outerHTML}`);
    }
    dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight' }));
    await Promise.resolve();
  }
  return hidden;
}

describe.skipIf(findChromium() === undefined)(`the playground${withoutBrowser()}`, () => {
  let browser: Browser;
  let page: Page;
  /** Errors, violations of the content security policy, and requests other than for the page. */
  const incidents: string[] = [];

  beforeAll(async () => {
    browser = await openBrowser();
    page = await browser.newPage({ reducedMotion: 'reduce' });
    page.setDefaultTimeout(0);
    page.on('pageerror', (error) => incidents.push(error.message));
    page.on('console', (message) => incidents.push(message.text()));
    page.on('request', (request) => {
      if (!request.isNavigationRequest() || !request.url().startsWith('file:'))
        incidents.push(request.url());
    });
  });
  afterEach(() => expect(incidents.splice(0)).toEqual([]));
  afterAll(() => browser.close());

  async function open(fragment: string, path = file): Promise<void> {
    await page.goto('about:blank');
    await page.goto(pathToFileURL(path).href + fragment);
    await page.locator('.graph').waitFor();
  }
  async function press(key: string, count = 1): Promise<void> {
    for (let done = 0; done < count; done++) await page.keyboard.press(key);
  }
  const button = (name: string) => page.getByRole('button', { name }).first();
  const sentence = () => page.getByRole('status').textContent();
  const stores = () => page.getByLabel('Store').allTextContents();
  const shown = () => page.locator('.graph, .servers, .packets, [role=status]').allTextContents();

  it.each([
    ['election', 1, ['key=5', 'key=5', 'key=5']],
    ['crash', 1, ['key=5', 'key=5', 'key=5']],
    ['overwrite', 3, ['key=new', 'key=new', 'key=new']],
    ['survival', 2, ['', 'key=5', 'key=5']],
    ['quorum-loss', 3, ['key=5', 'key=5', 'key=5', 'key=5', 'key=5']],
    ['constrained', 3, ['key=5', 'key=6', 'key=6', 'key=6', 'key=6']],
    ['chained', 1, ['key=5', 'key=5', 'key=5']],
  ])('plays the scene %s to its outcome', async (id, leader, expected) => {
    await open('');
    await page.getByLabel('Scene').selectOption(id);
    await press('ArrowRight', Number(await page.getByRole('slider').getAttribute('max')));
    expect(await page.locator('.guide h2').textContent()).toBe('What happened');
    expect(await stores()).toEqual(expected);
    expect(await page.locator('h3').allTextContents()).toContain(`Server ${leader} leader`);
    expect(await page.locator('.pill').textContent()).toContain('Agreement holds');
  });

  it('explains a message or a server that is clicked, and the scene goes on', async () => {
    await open('#election/20');
    const before = await shown();
    const details = page.getByLabel('Details');
    await button('Inspect Accepted').click();
    expect(await details.textContent()).toMatch(/Accepted from 2 to 1.*acceptedIdx1 The length/);
    await page.locator('[data-node="3"] .body').click();
    expect(await details.textContent()).toMatch(/Server 3: follower.*A crash would lose key=5/);
    await press('Escape');
    expect([await details.count(), await shown()]).toEqual([0, before]);
  });

  it('takes one step for an arrow key on any control but a text field', async () => {
    await open('#crash');
    for (const control of await page
      .locator('select, [type=range], [type=checkbox], .player button')
      .all()) {
      await control.press('ArrowRight');
      await press('ArrowRight');
      expect(await page.getByRole('slider').inputValue()).toBe('2');
      await press('ArrowLeft', 2);
    }
    await page.getByPlaceholder('key').press('ArrowRight');
    const controls = await page.locator('select, [type=range]').all();
    expect(await Promise.all(controls.map((each) => each.inputValue()))).toEqual([
      'crash',
      '1',
      '0',
      '1',
    ]);
  });

  it.each([
    [390, 664],
    [1366, 657],
  ])('keeps the action of every step in view at %i by %i', async (width, height) => {
    const small = await browser.newPage({
      viewport: { width, height },
      hasTouch: width < 500,
      reducedMotion: 'reduce',
    });
    small.setDefaultTimeout(0);
    for (const { id } of SCENES) {
      await small.goto('about:blank');
      await small.goto(`${pathToFileURL(file).href}#${id}`);
      await small.locator('.graph').waitFor();
      expect(await small.evaluate(findHiddenParts), id).toEqual([]);
    }
    await small.close();
  });

  it.each([
    [390, 664],
    [1366, 657],
  ])('lets Tab reach the details, and no button under them, at %i by %i', async (width, height) => {
    const small = await browser.newPage({ viewport: { width, height }, reducedMotion: 'reduce' });
    small.setDefaultTimeout(0);
    await small.goto(`${pathToFileURL(file).href}#election/20`);
    for (const key of ['Tab', 'Shift+Tab']) {
      await small.getByRole('button', { name: 'Inspect Accepted' }).first().press('Enter');
      await small.getByLabel('Details').waitFor();
      const places: string[] = [];
      for (let count = 0; count < 40; count++) {
        await small.keyboard.press(key);
        places.push(await small.evaluate(placeOfFocus));
      }
      expect(places).not.toContain('under the details');
      if (key === 'Tab') expect(places).toContain('in the details');
      await small.keyboard.press('Escape');
    }
    await small.close();
  });

  it('leads from the last scene to the tutorial', async () => {
    await open('#chained');
    await page.locator('.chapter').last().click();
    const url = new URL((await page.getByRole('link').getAttribute('href'))!, page.url());
    expect(readFileSync(fileURLToPath(url), 'utf8')).toContain('OmniPaxos');
  });

  it('plays by itself, and pauses at the end of the scene', async () => {
    await open('#election/23');
    await page.getByLabel('Speed').selectOption('8');
    await button('Play').click();
    await button('Next scene').waitFor();
    await button('Play').waitFor();
    expect(await sentence()).toContain('The scene is over');
  });

  it('plays on a capital P, and offers Play again when nothing more can happen', async () => {
    await open('#free-3/14');
    await page.getByLabel('Speed').selectOption('8');
    await press('P');
    await page.getByText('nothing changes until you act').waitFor();
    await button('Play').waitFor();
  });

  it('acts once on a double click, and keeps the focus at a dropped message', async () => {
    await open('#quorum-loss/put:1:a:1');
    const rows = () =>
      page.locator('.packets li').evaluateAll((all) => all.map((row) => row.className));
    await page.getByRole('button', { name: 'Drop' }).nth(2).dblclick();
    expect(await rows()).toEqual(['flying', 'flying', 'lost', 'flying']);
    expect(await page.locator('.packets li:focus').textContent()).toContain('1 → 4');
    await press('Tab');
    await press('Enter');
    await page.getByRole('button', { name: 'Drop' }).first().dblclick();
    await button('Crash').dblclick();
    expect(await sentence()).toContain('crashes');
    await button('Next').dblclick();
    await page.waitForURL(/put:1:a:1\/drop:\d+\/hold:\d+\/drop:\d+\/crash:1\/2$/);
  });

  it('takes every action by keyboard, and gives the same state after Back and from its link', async () => {
    await open('#election/16');
    const before = await shown();
    const actions = {
      Hold: 'is held up',
      Release: 'moves on',
      Drop: 'is dropped',
      'Cut link 2-3': 'is cut',
      'Heal link 2-3': 'is healed',
      'Stall disk': 'can no longer sync',
      Put: 'writes x=1',
      Crash: 'loses key=5 and x=1',
      'Resume disk': 'can sync',
      Recover: 'restarts',
      Lead: 'ballot 2@1',
    };
    for (const [name, text] of Object.entries(actions)) {
      await button(name).press('Enter');
      expect(await sentence()).toContain(text);
    }
    await press('ArrowRight', 5);
    const after = await shown();
    await page.waitForURL(/lead:1\/5$/);
    const { hash } = new URL(page.url());
    await press('ArrowLeft', Object.keys(actions).length + 5);
    expect(await shown()).toEqual(before);
    await open(hash);
    expect(await shown()).toEqual(after);
  });

  it('writes its address only once for a burst of steps, because Safari limits that', async () => {
    await open('#constrained');
    await page.evaluate(async () => {
      const replace = history.replaceState.bind(history);
      history.replaceState = (_state, title, url) => replace(history.state + 1, title, url);
      for (let count = 0; count < 50; count++) {
        dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight' }));
        await Promise.resolve();
      }
    });
    await page.waitForURL(/constrained\/50$/);
    expect(await page.evaluate(() => history.state)).toBe(1);
  });

  it('names the state of each entry in words, and moves nothing with reduced motion', async () => {
    await open('#crash/stall:3/put:1:a:1/4');
    await press('ArrowRight');
    expect(await page.evaluate(() => document.getAnimations().length)).toBe(0);
    const logs = await page.getByLabel('Log').allTextContents();
    expect(logs).toEqual(['a=1 decided', 'a=1 durable', 'a=1 written']);
  });

  it('shows keys as text, within the width of a phone', async () => {
    const key = '<img src=x onerror=f()>';
    await page.setViewportSize({ width: 360, height: 740 });
    await open(`#quorum-loss/put:2:${encodeURIComponent(key)}:%E2%80%AEa/30`);
    expect((await stores())[4]).toBe(`${key}=\\u202ea`);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);
  });

  it.each([
    ['has a broken % escape', '#election/put:1:a:%'],
    ['more than 100000 characters', `#election${'/1'.repeat(60_000)}`],
  ])('explains a bad link, and stays usable: %s', async (text, fragment) => {
    await open(fragment);
    expect(await page.getByRole('alert').textContent()).toContain(text);
    await button('Next').click();
    expect(await sentence()).toContain('becomes a candidate');
  });

  it('reports broken agreement if a follower confirms an entry before it is durable', async () => {
    const { edits } = MUTANTS.find(({ id }) => id === 2)!;
    const transform = (code: string, path: string) =>
      applyEdits(
        code,
        edits.filter((edit) => path.endsWith(edit.file)),
      );
    const builder = join(import.meta.dirname, '../../scripts/build/playground.js');
    const { buildPlayground } = await import(builder);
    const mutant = join(directory, 'mutant.html');
    writeFileSync(mutant, await buildPlayground([{ name: 'mutant', transform }]));

    const run = '#crash/stall:2/stall:3/put:1:a:1/10';
    await open(run);
    expect(await page.locator('.pill').textContent()).toContain('Agreement holds');
    await open(run, mutant);
    expect(await page.locator('.pill').textContent()).toContain('Agreement is broken');
    expect(await page.getByRole('alert').textContent()).toContain('no majority has on disk');
  });
});
