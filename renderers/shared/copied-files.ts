/** Files that reach their hosts as others have written them. */
import type { CopiedFile } from './model/lab.ts'

/** The content decides, because a checkout on Windows or an upload to GitHub loses git's executable bit. */
export function isExecutable(content: CopiedFile): boolean {
  if (typeof content === 'string') return content.startsWith('#!')
  const start = Buffer.from(content.base64.slice(0, 8), 'base64').toString('latin1')
  return start.startsWith('#!') || start.startsWith('\u007FELF')
}
