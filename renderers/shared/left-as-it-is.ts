import type { Reader } from '../renderer.ts'

/** The reader of a service that nobody can read back yet: an import names these files, and they stay as they are. */
export function leftAsItIs(...paths: readonly string[]): () => Promise<Reader> {
  return () => Promise.resolve({ paths, service: () => ({ service: null }) })
}
