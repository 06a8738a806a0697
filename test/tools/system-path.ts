/** The folders in which tests look for daemons, and from which they start them, whatever the user's PATH is. */
import { existsSync } from 'node:fs'

const folders = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']

export const systemPath = folders.join(':')

export function findSystemProgram(program: string): string | null {
  return folders.map((folder) => `${folder}/${program}`).find((path) => existsSync(path)) ?? null
}

/** The user's own folders keep their priority. */
export function appendSystemPath(path: string): string {
  return [...new Set([...path.split(':').filter(Boolean), ...folders])].join(':')
}
