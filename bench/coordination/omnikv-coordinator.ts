import type { Kv } from 'omnikv/client';

import { GUARD_KEY, type Coordinator } from './coordinator.js';

export function omnikvCoordinator(kv: Kv): Coordinator {
  return {
    put: (key, value) => kv.put(key, BigInt(value)),
    writeTwo: (first, second, value) =>
      kv
        .transaction()
        .ifAbsent(GUARD_KEY)
        .put(first, BigInt(value))
        .put(second, BigInt(value))
        .commit(),
    contender: (name) => Promise.resolve(async () => await (await kv.lock(name)).release()),
    watch: async (prefix, onValue) => {
      const changes = kv.watch({ prefix });
      await changes.ready;
      void (async () => {
        for await (const change of changes)
          if (change.type === 'put') onValue(Number(change.value));
      })();
    },
    close: () => kv.close(),
  };
}
