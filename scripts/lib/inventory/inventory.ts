/** What running hosts have → a lab that renders to it, and how well it does. Pure. */
import type {
  Disagreement,
  Fact,
  Finding,
  FoundSecret,
  Json,
  Lab,
  PerHost,
  ReadService,
  Remark,
  Renderer,
} from '../../../renderers/renderer.ts'
import { accessesIn } from '../bundle/found-access.ts'
import { fileId } from '../bundle/guest-file.ts'
import { emptyRendering, renderLab } from '../bundle/render.ts'
import type { Rendering, Way } from '../bundle/rendering.ts'
import { define, type Definition } from '../definition/definition.ts'
import { schemaCheck } from '../definition/schema/schema-check.ts'
import type { Source } from '../definition/source.ts'
import { asFoundOn } from './as-found.ts'
import { blamedSpot } from './blamed-spot.ts'
import { comparedFiles, type ComparedFile } from './compared-file.ts'
import { fitting, type Draft } from './fitting.ts'
import { withoutCreation } from './fitting-lab.ts'
import { leftAlone, leftOn, type LeftFile } from './left-over.ts'
import { mergedLab } from './merged-lab.ts'
import type { NamedReader } from './readers.ts'
import type { FoundHost } from './running-host.ts'
import { maySecret } from './secrets/secretive.ts'
import { writtenLab } from './written-lab.ts'

export interface Inventory {
  /** The lab's files. */
  readonly sources: readonly Source[]
  /** What they say, with every problem. */
  readonly definition: Definition
  /** Empty where the definition has an error. */
  readonly rendering: Rendering
  /** The proof: every file that the lab writes, or would write if it were not as found, beside the host's own. */
  readonly files: readonly ComparedFile[]
  /** What was found besides, and stays as it is. Like the proof, none where the definition has an error. */
  readonly left: readonly LeftFile[]
  readonly remarks: readonly Remark[]
  readonly disagreements: readonly Disagreement[]
  /** Those that the lab needs, each once. */
  readonly secrets: readonly FoundSecret[]
  /** Every value that was seen, and that nobody may see. */
  readonly hidden: readonly FoundSecret[]
}

/** Where the lab will be. */
export interface LabPlace {
  /** Its folder from the repository's root, with "/". */
  readonly labPath: string
  /** lab.schema.json from its folder. */
  readonly schema: string
}

/** `ways`: how the hosts were reached. */
export function inventoryOf(
  hosts: readonly FoundHost[],
  renderers: readonly Renderer[],
  readers: readonly NamedReader[],
  ways: PerHost<Way>,
  place: LabPlace,
): Inventory {
  const facts = readers.flatMap(({ reader }) => reader.facts?.(hosts) ?? [])
  const merged = mergedLab(hosts, facts, ways)
  const isLast = ({ reader }: NamedReader) => reader.takesRest === true
  const isLegal = (of: string) => (service: Json) => schemaCheck(renderers)(of, '', service).length === 0
  const remarks: Remark[] = []
  const fit = (lab: Lab, all: readonly ReadBack[]) =>
    fitting(
      { lab, services: servicesIn(all) },
      (draft) => drafted(draft, renderers, place).definition.errors,
      (service, error, what) => remarks.push(leftOut(service, error, what, hosts, readers)),
    )
  const first = readers
    .filter((each) => !isLast(each))
    .map(({ of, reader }) => ({ of, read: reader.service(hosts, merged.lab, isLegal(of), maySecret) }))
  const known = fit(merged.lab, first)
  const { rendering } = drafted(known, renderers, place)
  const rest = readers.filter(isLast).map(({ of, reader }) => {
    const left = hosts.map((host) => leftOn(host, reader, rendering))
    return { of, read: reader.service(left, known.lab, isLegal(of), maySecret) }
  })
  const read = [...first, ...rest].map((each) => each.read)
  const files = Object.fromEntries(read.flatMap((each) => Object.entries(each.files ?? {})))
  const whole = fit({ ...known.lab, files }, [
    ...Object.entries(known.services).map(([of, service]) => ({ of, read: { service } })),
    ...rest,
  ])
  const hidden = read.flatMap(({ secrets = [] }) => secrets)
  const kept = asTheyAre(whole, drafted(whole, renderers, place).rendering, hosts, remarks)
  const own = drafted(kept, renderers, place)
  const secrets = Object.keys(own.rendering.secrets).flatMap((id) => hidden.find((secret) => secret.id === id) ?? [])
  const compared = comparedFiles(own.rendering, hosts, secrets)
  const said = [...merged.remarks, ...read.flatMap((each) => each.remarks ?? []), ...remarks]
  const isUnderstood = ({ host, path }: Pick<ComparedFile, 'host' | 'path'>) =>
    !said.some(({ at }) => at.host === host && at.path === path)
  const found = asFoundOn(own.rendering, hosts, compared, secrets, hidden, isUnderstood)
  const shared = new Set(Object.keys(found.texts).map((name) => name.slice(name.indexOf('/'))))
  const isFound = ({ host, path }: Pick<ComparedFile, 'host' | 'path'>) =>
    Object.hasOwn(found.texts, `${host}${path}`) || (path.startsWith('/etc/pve/') && shared.has(path))
  const asFound = Object.keys(found.texts).length === 0 ? {} : { asFound: found.texts }
  const draft = drafted({ ...kept, lab: { ...kept.lab, ...asFound } }, renderers, place)
  const plain = readers.flatMap(({ reader }) => reader.plain ?? [])
  const accesses = accessesIn(found.texts)
  return {
    ...draft,
    files: compared.map((file) => {
      const notes = accesses.has(`${file.host}${file.path}`) ? [] : file.notes
      const stays = isFound(file) && (['meaning', 'other'].includes(file.same) || file.notes.length > 0)
      return { ...file, notes, same: stays ? 'found' : file.same }
    }),
    left:
      draft.definition.lab === null
        ? []
        : [...hosts.flatMap((host) => leftAlone(host, own.rendering, toldBy(facts), plain)), ...found.left],
    remarks: said.map((one) =>
      isFound(one.at) ? { ...one, message: `${one.message}: the file stays as it was found` } : one,
    ),
    disagreements: [
      ...merged.disagreements,
      ...read.flatMap(({ disagreements = [] }) => disagreements),
      ...secrets.flatMap((secret) => otherValues(secret, hidden)),
    ],
    secrets,
    hidden,
  }
}

/** Guests of which the lab would change something by saying how they are made do not say it. */
function asTheyAre(draft: Draft, rendering: Rendering, hosts: readonly FoundHost[], remarks: Remark[]): Draft {
  const other = comparedFiles(rendering, hosts, []).filter(
    ({ path, same }) => fileId(path) !== path && same === 'other',
  )
  let { lab } = draft
  for (const { name, guest } of Object.values(draft.lab.hosts)) {
    const file = other.find(({ path }) => guest !== null && path.endsWith(`/${guest.vmid}.conf`))
    if (file === undefined || guest?.create === undefined) continue
    lab = withoutCreation(lab, name)
    const changes = file.changes?.join(' ').replaceAll('card/', 'NIC on ') ?? ''
    const message = `the guest "${name}" (${guest.vmid}) has no "create": a deployment would change it (${changes})`
    remarks.push({ at: { host: file.host, path: file.path, line: 0 }, message })
  }
  return { ...draft, lab }
}

interface ReadBack {
  readonly of: string
  readonly read: ReadService
}

function servicesIn(all: readonly ReadBack[]): Draft['services'] {
  return Object.fromEntries(all.flatMap(({ of, read }) => (read.service === null ? [] : [[of, read.service]])))
}

/** The lab with these services, as it would be read from its files. */
function drafted({ lab, services }: Draft, renderers: readonly Renderer[], { labPath, schema }: LabPlace) {
  const sources = writtenLab({ ...lab, services }, schema)
  const defined = define(sources, labPath, renderers)
  if (defined.lab === null) return { sources, definition: defined, rendering: emptyRendering(lab.name) }
  const { rendering, findings } = renderLab(defined.lab, renderers, {})
  const definition = defined.withFindings(findings)
  return { sources, definition, rendering: definition.lab === null ? emptyRendering(lab.name) : rendering }
}

/** What a check would have refused, by the line that it is from. */
function leftOut(
  service: string | null,
  { message }: Finding,
  what: string,
  hosts: readonly FoundHost[],
  readers: readonly NamedReader[],
): Remark {
  const paths = readers.filter(({ of }) => service === null || of === service).flatMap(({ reader }) => reader.paths)
  return { at: blamedSpot(message, hosts, { paths }), message: `${what} is not in the lab: ${message}` }
}

/** What a guest is like stands in its own file, which is its node's. */
function toldBy(facts: readonly Fact[]): ReadonlySet<string> {
  return new Set(facts.filter(({ kind }) => kind === 'guest').map(({ at }) => at.path))
}

/** The same secret with another value on another host. */
function otherValues({ id, value, at }: FoundSecret, all: readonly FoundSecret[]): readonly Disagreement[] {
  const others = all.filter((secret) => secret.id === id && secret.value !== value)
  if (others.length === 0) return []
  const places = [{ at, says: 'a value' }, ...others.map((other) => ({ at: other.at, says: 'another value' }))]
  return [{ what: `the secret "${id}"`, places }]
}
