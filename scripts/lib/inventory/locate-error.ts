/** Finds the place on a host from which a value was imported that the lab rejects. Pure. */
import type { Finding, HostFileLocation, ImportFact, RunningHost } from '../../../renderers/renderer.ts'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { listGuestNames } from './import-guests.ts'
import { matchesAnyGlob, type ServiceImportReader } from './scan-hosts.ts'

interface ImportSources {
  readonly hosts: readonly RunningHost[]
  readonly readers: readonly ServiceImportReader[]
  readonly facts: readonly ImportFact[]
}

/**
 * Searches only the files that the value can have come from. Returns the first line that contains a quoted word, an IP
 * address or the refused number from the error's message, or else the first such file. `service` is set if the value
 * was removed from that service.
 */
export function locateErrorSource(sources: ImportSources, error: Finding, service?: string): HostFileLocation {
  const guest = service === undefined ? findGuest(sources.facts, error) : undefined
  if (guest !== undefined) return guest.at

  const all = service === undefined ? listFactSources(sources.facts, error) : listServiceFiles(sources, service)
  const isNamed = ({ host }: HostFileLocation) => error.at.file === `nodes/${host}.yaml` || error.at.path.includes(host)
  const places = all.some(isNamed) ? all.filter(isNamed) : all

  const matches = error.message.matchAll(/"([^"\s]{2,})"|(\d+(?:\.\d+){3}|[\da-f]*:[\da-f]*:[\da-f:]*|^\d{3,})/g)
  const words = [...matches].flatMap(([, quoted, ip]) => (quoted ?? ip ?? '').split('-'))
  for (const word of words.filter(({ length }) => length > 1))
    for (const { host, path } of places) {
      const lines = sources.hosts.find(({ name }) => name === host)?.files[path]?.text.split('\n') ?? []
      const index = lines.findIndex((line) => !/^\s*#/.test(line) && line.includes(word))
      if (index >= 0) return { host, path, line: index + 1 }
    }
  return { host: sources.hosts[0]?.name ?? '', path: '/etc', ...places[0], line: 0 }
}

/** A guest whose name is taken or invalid has its VMID in the name of its file. */
function findGuest(facts: readonly ImportFact[], { at: { file } }: Finding): ImportFact | undefined {
  const name = /^guests\/(.+)\.yaml$/.exec(file)?.[1]
  const guests = facts.filter((fact) => fact.kind === 'guest').filter(({ isTemplate }) => isTemplate !== true)
  const byVmid = guests.toSorted((a, b) => a.vmid - b.vmid)
  return (
    byVmid.find((guest) => guest.name === name) ?? byVmid.find((guest) => listGuestNames(guest).includes(name ?? ''))
  )
}

function listFactSources(facts: readonly ImportFact[], { at: { file, path } }: Finding): readonly HostFileLocation[] {
  let kinds: readonly ImportFact['kind'][] = ['link', 'carried']
  if (file === labFile) kinds = path[0] === 'domain' ? ['domain'] : ['lab']
  else if (!file.startsWith('nodes/'))
    kinds = path[1] === 'router' || path[1] === 'virtual' ? ['moving'] : ['link', 'carried', 'guest']
  return kinds.flatMap((kind) => facts.filter((fact) => fact.kind === kind).map(({ at }) => at))
}

function listServiceFiles({ hosts, readers }: ImportSources, service: string): readonly HostFileLocation[] {
  const patterns = readers.find(({ serviceName }) => serviceName === service)?.reader.paths ?? []
  // In the reader's order, which starts with the service's main file.
  return patterns.flatMap((pattern) =>
    hosts.flatMap(({ name, files }) => {
      const paths = Object.keys(files).filter((path) => matchesAnyGlob([pattern], path))
      return paths.map((path) => ({ host: name, path, line: 0 }))
    }),
  )
}
