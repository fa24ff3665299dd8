/** How each system opens a browser. */

import { expect, it } from 'vitest';
import { browserOpeners } from '../../../../src/core/base/platform/system.ts';

it("a browser is opened with the system's opener, and only if there is a display", () => {
  expect(browserOpeners({}, 'darwin')).toEqual(['open']);
  expect(browserOpeners({ DISPLAY: ':0' }, 'linux')).toEqual(['xdg-open']);
  expect(browserOpeners({ WAYLAND_DISPLAY: 'wayland-0' }, 'freebsd')).toEqual(['xdg-open']);
  expect(browserOpeners({ WSL_DISTRO_NAME: 'Debian' }, 'linux')).toEqual(['wslview']);
  expect(browserOpeners({ DISPLAY: '' }, 'linux')).toEqual([]);
});
