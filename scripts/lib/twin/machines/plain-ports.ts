/**
 * What a twin has another way than the real hosts: a bond is one cable, its ports are no more than names there, and few kernels of containers have the
 * driver; and where a DHCP server outside of the lab gives an address, a host has it by itself. Pure.
 */
import { withFixedAddresses } from '../../../../renderers/shared/formats/interfaces-form.ts'
import type { Text } from '../../../../renderers/renderer.ts'
import { canonicalJson, sha256 } from '../../bundle/canonical.ts'
import type { FileManifest, Rendering, Sha256 } from '../../bundle/rendering.ts'

/** What ifupdown2 is told of a bond besides its name (ifupdown-addons-interfaces(5)). */
const bondLine = /^[ \t]+bond-.*\n/gm

/** The hosts whose network rests on a bond, sorted. */
export function hostsWithBonds({ hosts, contents }: Rendering): readonly string[] {
  const isBonded = ({ path, content }: FileManifest) =>
    isOfInterfaces(path) && replaced(contents[content], withoutBonds) !== null
  const found = Object.values(hosts).filter(({ parts }) => parts.some(({ files }) => files.some(isBonded)))
  return found.map(({ host }) => host).toSorted()
}

/** The same lab with plain ports, which have the bonds' names, and with all addresses in its files. */
export function withPlainPorts(rendering: Rendering): Rendering {
  const contents = new Map(Object.entries(rendering.contents))
  const plainFile = (file: FileManifest): FileManifest => {
    const text = isOfInterfaces(file.path) ? replaced(contents.get(file.content), asOnTwin) : null
    if (text === null) return file
    const content: Sha256 = sha256(canonicalJson(text))
    contents.set(content, text)
    return { ...file, content, renderHash: sha256(canonicalJson([file.renderHash, content])) }
  }
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) => ({ ...part, files: part.files.map(plainFile) }))
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts), contents: Object.fromEntries(contents) }
}

function isOfInterfaces(path: string): boolean {
  return path === '/etc/network/interfaces' || path.startsWith('/etc/network/interfaces.d/')
}

function withoutBonds(text: string): string {
  return text.replaceAll(bondLine, '')
}

function asOnTwin(text: string): string {
  return withFixedAddresses(withoutBonds(text))
}

/** Null where nothing changes. */
function replaced(text: Text = [], as: (piece: string) => string): Text | null {
  const other = text.map((piece) => (typeof piece === 'string' ? as(piece) : piece))
  return other.every((piece, index) => piece === text[index]) ? null : other
}
