/** What a reader of the manual puts in place of its placeholders. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'

const hex = (length: number) => randomBytes(length / 2).toString('hex')

function generateSshKey(): string {
  const { publicKey } = generateKeyPairSync('ed25519')
  const raw = publicKey.export({ type: 'spki', format: 'der' }).subarray(-32)
  return Buffer.concat([Buffer.from('\0\0\0\vssh-ed25519\0\0\0 '), raw]).toString('base64')
}

/** Reserved by RFC 9476. `check` refuses a certificate for a name that ends in ".test". */
const ownDomain = 'my-lab.alt'

/** Replaces the keys, IDs, checksums, names and public addresses in an example for the LAN lab. */
export function useOwnValues(example: string): string {
  return example
    .replaceAll(/\bAAAAC3NzaC1lZDI1NTE5[\w+/]+/g, generateSshKey)
    .replaceAll(/(?<=publicKey: )[\w+/]{43}=/g, () => randomBytes(32).toString('base64'))
    .replaceAll(/\b0{64,}\b/g, (zeros) => hex(zeros.length))
    .replaceAll(/(?<=^id: )[\da-f]{16}\b|(?<=\[|- )[\da-f]{10}\b/gm, (id) => `c${hex(id.length).slice(1)}`)
    .replace(/^Replace this file with .*/, '-----BEGIN PGP PUBLIC KEY BLOCK-----')
    .replaceAll(/\bexample\.(?:com|net|org)\b/g, ownDomain)
    .replaceAll(/\b(?:198\.51\.100|203\.0\.113|192\.0\.2)\./g, '198.18.0.')
}
