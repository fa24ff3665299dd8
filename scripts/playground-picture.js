/**
 * Takes docs/playground.png from the built page. If OMNIKV_SCREENSHOTS names a directory, the last
 * chapter of every scene is also saved there, in both themes and two widths.
 */

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openBrowser } from '../bench/browser.ts';
import { inRoot } from './build/files.js';

const SIZES = { wide: { width: 1366, height: 657 }, narrow: { width: 390, height: 664 } };
const KEPT = process.env.OMNIKV_SCREENSHOTS;

async function saveScenes(page) {
  for (const option of await page.getByRole('option', { name: /^Scene/ }).all()) {
    const [id] = await page.getByLabel('Scene').selectOption(await option.getAttribute('value'));
    await page.locator('.chapter').nth(-2).click();
    for (const [width, size] of Object.entries(SIZES)) {
      await page.setViewportSize(size);
      for (const colorScheme of ['light', 'dark']) {
        await page.emulateMedia({ colorScheme });
        await page.screenshot({
          path: join(KEPT, `${id}-${width}-${colorScheme}.png`),
          fullPage: true,
        });
      }
    }
  }
}

const browser = await openBrowser();
try {
  const page = await browser.newPage({ viewport: SIZES.wide, reducedMotion: 'reduce' });
  await page.goto(`${pathToFileURL(inRoot('dist/playground.html'))}#overwrite/26`);
  await page.locator('.packet.flying', { hasText: 'NotAccepted' }).waitFor();
  await page.screenshot({ path: inRoot('docs/playground.png') });
  if (KEPT !== undefined) await saveScenes(page);
} finally {
  await browser.close();
}
