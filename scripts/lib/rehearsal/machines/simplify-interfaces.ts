/**
 * Adapts network interfaces for a rehearsal. A bond becomes a single port, because rehearsal machines have no real NICs
 * to bond and few container hosts have the bonding driver. Addresses from an external DHCP server become static. Pure.
 */
import { replaceDhcpWithStaticAddresses } from '../../../../renderers/shared/formats/interfaces.ts'
import type { FileContent } from '../../../../renderers/renderer.ts'
import { canonicalJson, sha256 } from '../../bundle/canonical.ts'
import type { ManagedFileMetadata, LabRendering, Sha256 } from '../../bundle/rendering.ts'

/** Matches the bond options of ifupdown2 (ifupdown-addons-interfaces(5)). */
const bondOptionPattern = /^[ \t]+bond-.*\n/gm

/** Returns the sorted names of the hosts that use a bond. */
export function hostsWithNetworkBonds({ hosts, contents }: LabRendering): readonly string[] {
  const isBonded = ({ path, content }: ManagedFileMetadata) =>
    isInterfacesFile(path) && mapLiteralText(contents[content], withoutBonds) !== null
  const found = Object.values(hosts).filter(({ parts }) => parts.some(({ files }) => files.some(isBonded)))
  return found.map(({ host }) => host).toSorted()
}

/** Replaces each bond with a plain port of the same name, and makes all addresses static. */
export function simplifyInterfaces(rendering: LabRendering): LabRendering {
  const contents = new Map(Object.entries(rendering.contents))
  const simplifyFile = (file: ManagedFileMetadata): ManagedFileMetadata => {
    const text = isInterfacesFile(file.path) ? mapLiteralText(contents.get(file.content), simplify) : null
    if (text === null) return file
    const content: Sha256 = sha256(canonicalJson(text))
    contents.set(content, text)
    return { ...file, content, renderHash: sha256(canonicalJson([file.renderHash, content])) }
  }
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) => ({ ...part, files: part.files.map(simplifyFile) }))
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts), contents: Object.fromEntries(contents) }
}

function isInterfacesFile(path: string): boolean {
  return path === '/etc/network/interfaces' || path.startsWith('/etc/network/interfaces.d/')
}

function withoutBonds(text: string): string {
  return text.replaceAll(bondOptionPattern, '')
}

function simplify(text: string): string {
  return replaceDhcpWithStaticAddresses(withoutBonds(text))
}

/** Returns null if nothing changes. */
function mapLiteralText(text: FileContent = [], transform: (piece: string) => string): FileContent | null {
  const mapped = text.map((piece) => (typeof piece === 'string' ? transform(piece) : piece))
  return mapped.every((piece, index) => piece === text[index]) ? null : mapped
}
