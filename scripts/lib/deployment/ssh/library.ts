import { createRequire } from 'node:module'

/** Loaded when the first host has been dialled, and not before: its sshd takes about as long to start, and does so meanwhile. */
export function ssh2(): typeof import('ssh2') {
  return createRequire(import.meta.url)('ssh2') as typeof import('ssh2')
}
