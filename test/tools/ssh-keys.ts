import { createHash } from 'node:crypto'

/** A well-formed public key that nobody can log in with. The same name gives the same key. */
export function publicKeyOf(name: string, comment = name): string {
  const header = Buffer.from('\0\0\0\x0bssh-ed25519\0\0\0 ')
  const data = Buffer.concat([header, createHash('sha256').update(name).digest()])
  return `ssh-ed25519 ${data.toString('base64')} ${comment}`
}
