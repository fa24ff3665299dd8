/** The package `debug` has no types. These are the parts that `bucket-network.ts` uses. */
declare module 'debug' {
  const debug: {
    enabled(namespace: string): boolean;
    enable(namespaces: string): void;
    /** Returns the namespaces that were enabled. */
    disable(): string;
  };
  export default debug;
}
