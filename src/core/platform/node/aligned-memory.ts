/**
 * Memory that begins at a page boundary, which direct I/O needs.
 *
 * An ArrayBuffer does not: it begins 16 bytes after a page boundary, or anywhere. The memory of a
 * WebAssembly module does, as V8 maps it separately to guard its ends.
 */

/** Absent if Node runs without a compiler (`--jitless`). */
declare const WebAssembly:
  | {
      readonly Memory: new (pages: { readonly initial: number; readonly maximum: number }) => {
        readonly buffer: ArrayBuffer;
      };
    }
  | undefined;

const WASM_PAGE_BYTES = 65_536;

/**
 * Zeros that take no memory until they are written. Undefined if the machine has no such memory.
 */
export function alignedMemory(bytes: number): Uint8Array | undefined {
  if (typeof WebAssembly === 'undefined') return undefined;
  const pages = Math.ceil(bytes / WASM_PAGE_BYTES);
  try {
    return new Uint8Array(new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer);
  } catch (error) {
    // It reserves 8 GiB of address space, which `ulimit -v` may forbid.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
