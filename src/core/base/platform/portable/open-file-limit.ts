/**
 * The limit on open files, from Node's diagnostic report. It is cached, as a report takes
 * milliseconds.
 */

let known: number | undefined;

export function reportOpenFileLimit(): number {
  known ??= readReport();
  return known;
}

function readReport(): number {
  const report = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft: unknown } };
  };
  const limit = Number(report.userLimits?.open_files?.soft);
  return Number.isInteger(limit) ? limit : Number.POSITIVE_INFINITY;
}
