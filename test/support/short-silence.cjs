/**
 * A preload that lets `omnikv rescue` go on after a silence of one second instead of 30. The first test
 * of rescue-one-machine.e2e.test.ts waits out the real one.
 */

const { defineProperty } = Object;
let isShortened = false;

// The bundle exports each limit through a getter.
Object.defineProperty = (target, name, descriptor) => {
  if (name !== 'ABANDON_SILENCE_MS') return defineProperty(target, name, descriptor);
  isShortened = true;
  return defineProperty(target, name, { ...descriptor, get: () => 1_000 });
};

process.on('exit', () => {
  if (!isShortened) throw new Error('the bundle no longer exports ABANDON_SILENCE_MS by a getter');
});
