/** Finds the values that a user has copied from the manual or from lab/, and has not replaced. */
import { labFile, listNodes, type Finding, type Host, type Lab, type LabPath } from '../../../../renderers/renderer.ts'
import { asMap, isRecord, unique } from '../../../../renderers/shared/collections.ts'
import { acceptableErrorFinding, errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { asFoundFolder } from '../../../../renderers/shared/model/lab.ts'
import { findContainingSubnet, isPrivateAddress, parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import type { LabDefinition } from '../definition.ts'
import type { DefinitionFile } from '../file-kind.ts'
import type { LabSourceFile } from '../read-sources.ts'
import { parseYaml } from '../yaml/parse-yaml.ts'
import { patchYaml } from '../yaml/patch-yaml.ts'

/** A value that nobody has a reason to keep. */
interface Placeholder {
  readonly pattern: RegExp
  readonly message: string
  readonly help: string
  /** Set if the pattern is too short to be searched for everywhere. */
  readonly file?: string
}

/** test/docs/placeholders.test.ts fails if the manual prints a key that is missing here. */
const placeholders: readonly Placeholder[] = [
  {
    pattern: /AAAAC3NzaC1lZDI1NTE5AAAAIILqIGw1n1L6fCjJlrypRL7BiHbuuxxrMEdGaOZ65wTX/,
    message: 'this is the SSH key from the manual, so whoever has its private key could log in',
    help: 'replace it with your own public key, such as the line in ~/.ssh/id_ed25519.pub',
  },
  {
    pattern: /ZXhhbXBsZSBvbmx5OiB1c2UgeW91ciBvd24ga2V5ISE=/,
    message: 'this is the WireGuard key from the manual, which none of your devices has',
    help: 'replace it with the output of  wg pubkey <FILE  for the private key of the device',
  },
  {
    pattern: /SHA256:47DEQpj8HBSa\+\/TImW\+5JCeuQeRkm5NMpJWZG3hSuFU/,
    message: 'this is the fingerprint from the manual',
    help: 'replace it with the fingerprint of your server',
  },
  {
    pattern: /^(?:8056c2e21c84a027|0123456789abcdef)$/,
    file: 'services/zerotier.yaml',
    message: 'this is the ZeroTier network ID of an example, so the hosts would join a network that is not yours',
    help: 'replace it with the ID that your controller shows',
  },
  {
    pattern: /^(?:87c29dbef6|89e92ceee5|1d71939404|a{10}|b{10})$/,
    file: 'services/zerotier.yaml',
    message: 'this is the ZeroTier member ID of an example, so a device that is not yours could get access',
    help: 'replace it with the ID that "zerotier-cli info" prints on the device',
  },
  {
    pattern: /^(?:0{64}|0{128})$/,
    message: 'a checksum of zeros matches no download',
    help: 'replace it with the checksum that is published with the download',
  },
  {
    pattern: /^Replace this file with /,
    message: 'this file is still the placeholder of the example lab',
    help: 'replace it as its first line says',
  },
]

/** Returns the placeholder that a value or the text of a file has, if any. `file` is relative to the lab's folder. */
export function findPlaceholder(text: string, file: string): Placeholder | undefined {
  return placeholders.find((each) => (each.file ?? file) === file && each.pattern.test(text))
}

const documentationRule = 'documentation-address'

/**
 * Returns nothing for a lab that is itself an example. With `isLenient`, placeholders are warnings, so that the commit
 * that replaces one can be compared with its base.
 */
export function findExampleValues(lab: Lab, files: readonly DefinitionFile[], isLenient: boolean): readonly Finding[] {
  if (listNodes(lab).every((node) => isExampleNode(lab, node))) return []

  const findings: Finding[] = []
  const checkPlaceholder = (text: string, at: LabPath) => {
    const found = findPlaceholder(text, at.file)
    if (found === undefined) return
    const error = errorFinding('placeholder', at, found.message, found.help)
    findings.push(isLenient ? { ...error, severity: 'warning' } : error)
  }

  // The guests have inherited the values of guest-defaults.yaml.
  for (const { path, value } of files.filter(({ kind }) => !['guest-defaults', 'requirements'].includes(kind.defines)))
    visitTexts(value, { file: path, path: [] }, (text, at, onKey) => {
      checkPlaceholder(text, at)
      for (const subject of listDocumentationValues(text)) findings.push({ ...describeReserved(subject, at), onKey })
    })

  // A user's own files may list documentation addresses for good reasons, as a firewall does to block them.
  for (const [folder, texts] of Object.entries({ 'files/': lab.files, [asFoundFolder]: lab.asFound ?? {} }))
    for (const [path, text] of Object.entries(texts))
      checkPlaceholder(text.replaceAll(/^[ \t]*#.*/gm, ''), { file: `${folder}${path}`, path: [] })
  return findings
}

function describeReserved(subject: string, at: LabPath): Finding {
  const message = `${subject} is reserved for documentation, but the nodes of this lab have real addresses`
  const help = `replace it with your own ${parseIpAddress(subject) === null ? 'name' : 'address'}`
  return { ...acceptableErrorFinding(documentationRule, at, message, help), subject }
}

/** The private networks between the nodes say nothing, because an example has the same ones as a real lab. */
function isExampleNode({ management }: Lab, node: Host): boolean {
  const attachments = Object.values(node.addresses)
  const documented = attachments.filter(({ addresses }) => {
    const telling = addresses.filter(({ ip, family }) => family === 4 || !isPrivateAddress(ip))
    return telling.length > 0 && telling.every(({ ip }) => isDocumentationAddress(ip))
  })
  if (documented.some(({ network }) => network === management.network)) return true
  return documented.length > 0 && attachments.every((each) => each.gateways.length === 0 || documented.includes(each))
}

/** These keys have text for people, which may mention anything. */
const proseKeys = new Set(['title', 'description', 'comment', 'acceptWarnings'])

function visitTexts(value: unknown, at: LabPath, visit: (text: string, at: LabPath, isKey: boolean) => void): void {
  if (typeof value === 'string') return visit(value, at, false)
  const below = (step: string | number) => ({ ...at, path: [...at.path, step] })
  if (Array.isArray(value)) return value.forEach((item, index) => visitTexts(item, below(index), visit))
  if (!isRecord(value)) return

  for (const [key, item] of Object.entries(value)) {
    if (proseKeys.has(key) && (typeof item === 'string' || at.file === labFile)) continue
    visit(key, below(key), true)
    visitTexts(item, below(key), visit)
  }
}

/** RFC 5737, RFC 3849 and RFC 9637. */
const documentationSubnets = ['192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24', '2001:db8::/32', '3fff::/20']

function isDocumentationAddress(ip: string): boolean {
  return findContainingSubnet(ip, documentationSubnets) !== null
}

const addressPattern = /(?<![\w.])(?:192|198|203)(?:\.\d{1,3}){3}(?!\.?\w)|(?<![\w:])(?:2001|3fff):[\da-f:]*[\da-f:]/gi
/**
 * RFC 2606 also reserves .test, .invalid and .localhost, but not for documentation, and real labs use them. After a
 * single slash, ".example" ends the name of a file.
 */
const namePattern =
  /(?<![\w.-])(?:[\w-]+\.){0,20}example\.(?:com|net|org)(?![\w-]|\.\w)|(?<![\w.-]|(?<!\/)\/)(?:[\w-]+\.){1,20}example(?![\w-]|\.\w)/gi

function listDocumentationValues(text: string): readonly string[] {
  // The last word of an SSH key is a comment.
  if (!/example|192\.0|198\.51|203\.0|2001:|3fff:/i.test(text) || /\bAAAA[\w+/]{20}/.test(text)) return []
  const addresses = (text.match(addressPattern) ?? []).flatMap((each) => parseIpAddress(each)?.ip ?? [])
  return unique([...addresses.filter(isDocumentationAddress), ...(text.match(namePattern) ?? [])])
}

/** For a lab that quorate writes, whose values the user has given or already uses. `definition` is that of `sources`. */
export function acceptDocumentationValues(
  sources: readonly LabSourceFile[],
  { lab, definitionFiles }: LabDefinition,
  reason: string,
): readonly LabSourceFile[] {
  const findings = lab === null ? [] : findExampleValues(lab, definitionFiles, true)
  const subjects = unique(findings.filter(({ rule }) => rule === documentationRule).map(({ subject }) => subject))
  return sources.map((source) => {
    if (source.path !== labFile || subjects.length === 0) return source
    const settings = asMap(parseYaml(source.text).value)
    const earlier = [settings['acceptWarnings'] ?? []].flat().map(asMap)
    const added = subjects
      .filter((subject) => !earlier.some((each) => each['rule'] === documentationRule && each['subject'] === subject))
      .map((subject) => ({ rule: documentationRule, subject, reason }))
    return {
      ...source,
      text: patchYaml(source.text, { ...settings, acceptWarnings: [...earlier, ...added] }) ?? source.text,
    }
  })
}
