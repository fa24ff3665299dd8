/** A preload that adds OMNIKV_TEST_SHIFT_MS to the wall clock, for recorded data that would expire. */

const vm = require('node:vm');

const { now } = Date;
const shiftMs = Number(process.env.OMNIKV_TEST_SHIFT_MS);
Date.now = () => now() + shiftMs;

// omnikv takes its `Date` from a new context, so that fake timers do not affect it.
const { runInNewContext } = vm;
vm.runInNewContext = (code, ...rest) => (code === 'Date' ? Date : runInNewContext(code, ...rest));
