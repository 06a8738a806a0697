/** Records everything that any code in the process writes to its output streams. */
import type { OutputToScanForSecrets } from '../lib/secrets/leaks.ts'

/** The subset of process.stdout that the recorder needs. */
export interface RecordableOutputStream {
  write(chunk: string | Uint8Array, ...rest: unknown[]): boolean
}

/**
 * Matches the "::add-mask::" commands that register a secret with the GitHub Actions runner. The runner removes these
 * lines from the log.
 */
const addMaskCommand = /^::add-mask::.*$/gm

/** Starts recording the streams, which are keyed by display name. Returns a function that gives the output so far. */
export function startRecordingProcessOutput(
  streams: Readonly<Record<string, RecordableOutputStream>>,
): () => readonly OutputToScanForSecrets[] {
  const recordings = Object.entries(streams).map(([name, stream]) => {
    const chunks: Uint8Array[] = []
    const write = stream.write.bind(stream)
    stream.write = (chunk, ...rest) => {
      chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk)
      return write(chunk, ...rest)
    }
    return { name, text: () => Buffer.concat(chunks).toString('utf8').replaceAll(addMaskCommand, '') }
  })
  return () => recordings.map(({ name, text }) => ({ name, text: text() }))
}
