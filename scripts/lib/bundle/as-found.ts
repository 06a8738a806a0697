/**
 * Files that were found on hosts and stand in for what the services would write there, until a person takes them out of the lab: the first deployment to a lab
 * that runs changes nothing then, and each later one as much as its reviewer wants.
 */
import { doubt, mistake } from '../../../renderers/shared/model/mistake.ts'
import {
  foundFolder,
  servicePlace,
  type File,
  type Finding,
  type Lab,
  type Needs,
  type Part,
  type Place,
  type Text,
} from '../../../renderers/renderer.ts'
import { accessesIn, accessFile, accessFindings } from './found-access.ts'
import type { ServiceFile, ServicePart } from './service-part.ts'
import { shownText } from './text.ts'

/** Only a file that its host has for itself: what several share, or others write too, cannot be as it was found on one of them. */
export function maybeAsFound({ reach }: Pick<Part, 'reach'>, { store, own }: Pick<File, 'store' | 'own'>): boolean {
  return reach === 'host' && store === 'disk' && own === undefined
}

/** Goes through the hosts of a lab with what was found there. */
export interface Found {
  /** The parts as they are with it; `parts`: as the services give them. */
  partsOf(host: string, parts: readonly ServicePart[]): readonly ServicePart[]
  /** What a person should know of these files, once all hosts were gone through. */
  findings(): readonly Finding[]
}

export function foundIn({ asFound }: Lab): Found {
  if (asFound === undefined) return { partsOf: (_host, parts) => parts, findings: () => [] }
  const rendered: Record<string, readonly ServicePart[]> = {}
  const used: Record<string, readonly ServicePart[]> = {}
  return {
    partsOf: (host, parts) => {
      rendered[host] = parts
      used[host] = withFound(asFound, host, parts)
      return used[host]
    },
    findings: () => foundFindings(asFound, rendered, used),
  }
}

/** The host's parts, with the texts that were found there, and without the files that are left to it. */
function withFound(asFound: Texts, host: string, parts: readonly ServicePart[]): readonly ServicePart[] {
  return parts.map((part) => {
    const files = part.files.map((file) => found(asFound, host, part, file))
    const left = new Set(files.filter((file) => isLeft(asFound, host, file)))
    if (left.size === 0 && files.every((file, index) => file === part.files[index])) return part
    const written = files.filter((file) => !left.has(file))
    const kept = files.filter((file) => !left.has(file) || isNamed(file, written))
    const isTheirs = kept.every((file) => file.asFound === true)
    return { ...part, files: kept, needs: isTheirs ? thereAlready(part) : part.needs }
  })
}

function found(asFound: Texts, host: string, part: ServicePart, file: ServiceFile): ServiceFile {
  const name = `${host}${file.path}`
  const text = maybeAsFound(part, file) ? asFound[name] : undefined
  const access = maybeAsFound(part, file) ? accessesIn(asFound).get(name) : undefined
  if (text === undefined || text === '') return access === undefined ? file : { ...file, ...access }
  return { ...file, ...access, text: withHoles(text, file.text), from: [placeOf(name)], asFound: true }
}

type Texts = Readonly<Record<string, string>>

/** An empty file stands for one that the lab leaves to its host, whether there is any. What all nodes share is left to all of them by one. */
function isLeft(asFound: Texts, host: string, { path, store }: File): boolean {
  return asFound[`${host}${path}`] === '' || (store === 'pmxcfs' && leftToAll(asFound).has(path))
}

const shared = new WeakMap<Texts, ReadonlySet<string>>()

function leftToAll(asFound: Texts): ReadonlySet<string> {
  const known = shared.get(asFound)
  if (known !== undefined) return known
  const names = Object.keys(asFound).filter((name) => asFound[name] === '' && pathIn(name).startsWith('/etc/pve/'))
  const paths = new Set(names.map(pathIn))
  shared.set(asFound, paths)
  return paths
}

/** What the lab writes beside it reads it: "addn-hosts=/etc/dnsmasq.names". A secret by itself was left to the host because it has it. */
function isNamed({ path, text }: File, all: readonly ServiceFile[]): boolean {
  if (text.every((piece) => typeof piece !== 'string' || piece.trim() === '')) return false
  return all.some((other) => other.asFound !== true && shownText(other.text).includes(path))
}

/** Who runs a service has what it needs, or does without: that is asked once the lab writes something of it. */
function thereAlready({ needs }: ServicePart): Needs {
  return { packages: {}, directories: [], installed: needs.packages }
}

const mark = /(<secret [^<>\n]*>)/

/** A secret stands in such a text as people see it anywhere: "<secret keepalived.services.password>". */
function withHoles(text: string, wanted: Text): Text {
  const holes = new Map(wanted.flatMap((one) => (typeof one === 'string' ? [] : [[shownText([one]), one] as const])))
  return text.split(mark).map((piece) => holes.get(piece) ?? piece)
}

/** `rendered`: the parts of all hosts as their services give them. `parts`: the same with what was found. */
function foundFindings(asFound: Texts, rendered: PartsOf, parts: PartsOf): readonly Finding[] {
  const names = Object.keys(asFound).filter((name) => name !== accessFile)
  const written = new Set(filesIn(parts).map(({ name }) => name))
  if (names.length === 0) return accessFindings(asFound, written)
  const used = filesIn(parts).filter(({ file }) => file.asFound === true)
  const left = filesIn(rendered).filter(({ name }) => !written.has(name))
  const standing = [...used, ...left]
  const known = new Set(standing.map(({ name }) => name))
  // One of a node stands for those of all.
  const paths = new Set(
    left
      .map(({ file }) => file)
      .filter(({ store }) => store === 'pmxcfs')
      .map(({ path }) => path),
  )
  const services = [...new Set(standing.map(({ service }) => service))]
  return [
    ...services.map((service) =>
      stays(
        service,
        names,
        standing.filter((one) => one.service === service),
      ),
    ),
    ...used.flatMap(({ name, file }) => strangers(name, file.text)),
    ...names.filter((name) => !known.has(name) && !paths.has(pathIn(name))).map(unused),
    ...accessFindings(asFound, written),
  ]
}

type PartsOf = Readonly<Record<string, readonly ServicePart[]>>

interface Placed {
  readonly name: string
  readonly service: string
  readonly file: ServiceFile
}

function filesIn(parts: PartsOf): readonly Placed[] {
  return Object.entries(parts).flatMap(([host, own]) =>
    own.flatMap(({ service, files }) => files.map((file) => ({ name: `${host}${file.path}`, service, file }))),
  )
}

function stays(service: string, names: readonly string[], all: readonly Placed[]): Finding {
  const theirs = new Set(all.map(({ name }) => name))
  const own = names.filter((name) => theirs.has(name))
  const [first = ''] = own
  const files = own.length === 1 ? 'a file stays' : `${own.length} files stay`
  const message = `${files} as found on the hosts, and what is written here does not change ${own.length === 1 ? 'it' : 'them'}: lab/${foundFolder}${first}${own.length === 1 ? '' : ', …'}`
  const help = 'to have a file written from the lab, delete it there; "quorate diff" shows what that changes'
  return doubt('as-found', servicePlace(service), message, help)
}

/** A secret that the service does not have in this file would be written as it stands here, with its brackets. */
function strangers(name: string, text: Text): readonly Finding[] {
  const hole = text.find((piece) => typeof piece === 'string' && piece.startsWith('<secret ') && mark.test(piece))
  if (typeof hole !== 'string') return []
  const help = 'name one that the service puts into this file: "quorate render" shows it'
  return [mistake('as-found-secret', placeOf(name), `there is no ${hole.slice(1, -1)} in this file`, help)]
}

function unused(name: string): Finding {
  const help = 'remove it; files of your own belong in files/, with an entry in services/custom.yaml'
  const message = `no service writes ${pathIn(name)} for ${name.slice(0, name.indexOf('/'))} alone, so this file has no effect`
  return doubt('as-found-unused', placeOf(name), message, help)
}

/** "/etc/dnsmasq.conf" of "dns1/etc/dnsmasq.conf". */
function pathIn(name: string): string {
  return name.slice(name.indexOf('/'))
}

function placeOf(name: string): Place {
  return { file: `${foundFolder}${name}`, path: [] }
}
