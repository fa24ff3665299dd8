/**
 * Allocates page-aligned memory, which direct I/O requires.
 *
 * An ordinary ArrayBuffer is not aligned. WebAssembly memory is, because V8 maps it separately with
 * guard regions around it.
 */

/** Undefined if Node runs with `--jitless`. */
declare const WebAssembly:
  | {
      readonly Memory: new (pages: { readonly initial: number; readonly maximum: number }) => {
        readonly buffer: ArrayBuffer;
      };
    }
  | undefined;

const WASM_PAGE_BYTES = 65_536;

/**
 * Returns zeroed memory that uses no RAM until it is written, or undefined if it is unavailable.
 */
export function alignedMemory(bytes: number): Uint8Array | undefined {
  if (typeof WebAssembly === 'undefined') return undefined;
  const pages = Math.ceil(bytes / WASM_PAGE_BYTES);
  try {
    return new Uint8Array(new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer);
  } catch (error) {
    // WebAssembly memory reserves 8 GiB of address space, which `ulimit -v` may forbid.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
