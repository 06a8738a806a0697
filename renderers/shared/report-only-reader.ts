import type { ImportReader } from '../renderer.ts'

/**
 * Creates the reader for a service that cannot be imported yet. The import reports these files and leaves them
 * unchanged.
 */
export function createReportOnlyReader(...paths: readonly string[]): () => Promise<ImportReader> {
  return () => Promise.resolve({ paths, service: () => ({ service: null }) })
}
