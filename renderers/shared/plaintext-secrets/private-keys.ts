/** Finds the private keys that can be recognised by their form. */
import type { Candidate } from './settings.ts'

/** PEM (RFC 7468), OpenSSH, OpenPGP (RFC 9580), ssh.com and OpenVPN. */
const armorHeader = /-{4,5} ?BEGIN (?:[A-Z\d ]{0,30}PRIVATE KEY(?: BLOCK)?|OpenVPN [\w -]{1,30}) ?-{4,5}/g

/** The first group is the secret part. */
const keyPatterns = [
  /\b(AGE-(?:SECRET-KEY|PLUGIN)-[A-Z\d-]{20,})/dg,
  // PuTTY.
  /\bPrivate-Lines: \d+\s+((?:[A-Za-z\d+/=]+\s+)*?[A-Za-z\d+/=]+)(?=\s+Private-|\s*$)/dg,
  // ZeroTier's identity.secret.
  /\b[\da-f]{10}:0:[\da-f]{128}:([\da-f]{128})/dg,
]

/** "-----BEGIN" in base64, as in a kubeconfig or a Kubernetes Secret. */
const encodedArmor = /LS0tLS1CRUdJT[A-Za-z\d+/]{35,}=*/g

export function findPrivateKeys(text: string): readonly Candidate[] {
  const spans: (readonly [number, number])[] = []
  for (const header of text.matchAll(armorHeader)) {
    const bodyStart = header.index + header[0].length
    const nextHeader = text.indexOf('-BEGIN ', bodyStart)
    const length = measureArmoredKey(text.slice(bodyStart, nextHeader === -1 ? undefined : nextHeader))
    if (length > 0) spans.push([header.index, bodyStart + length])
  }

  for (const pattern of keyPatterns) for (const { indices } of text.matchAll(pattern)) spans.push(indices![1]!)
  for (const { 0: encoded, index } of text.matchAll(encodedArmor))
    if (atob(encoded.slice(0, 48)).includes('PRIVATE')) spans.push([index, index + encoded.length])
  return spans.map(([start, end]) => ({ start, end, name: 'key' }))
}

/** Returns 0 if no key follows the header, as in a script that searches for it or a template that fills it in. */
function measureArmoredKey(rest: string): number {
  const footer = /-{4,5} ?END [\w -]{1,50}?-{4,5}/.exec(rest)
  const body = rest.slice(0, footer?.index ?? 0)
  const hasData = /[A-Za-z\d+/]{40}/.test(body) || (/^(?:\s|\\[nr])[^{}$<]*$/.test(body) && /\w/.test(body))
  if (footer !== null && hasData) return footer.index + footer[0].length
  return /^(?:(?:\s|\\[nr])+[A-Za-z\d+/=]{8,}(?=[\r\n\\"']|$))+/.exec(rest)?.[0].length ?? 0
}
