/** Tells whether another part points at an application, as a proxy does at its backend. */
import type { HostAction } from '../../../../../renderers/renderer.ts'
import { getOwn } from '../../../../../renderers/shared/collections.ts'
import type { Application, PublishedPort } from '../../../../../renderers/shared/model/application.ts'
import { isCustomPart, layers } from '../../../../../renderers/shared/model/part.ts'
import { listChangeActions, usesProject } from '../../../bundle/item-projects.ts'
import type { LabRendering, PartManifest } from '../../../bundle/rendering.ts'
import { findHostBundle, findServicePartOnHost } from '../../planner-model.ts'
import type { PartWrites } from '../folder-providers.ts'
import type { DraftStep } from '../../steps/draft.ts'

/** `ports` are those of the application on `host` that count. */
type ReferenceTest = (host: string, application: Application, ports: readonly PublishedPort[]) => boolean

interface Endpoint {
  readonly name: string
  readonly port: number
}

const dnsPort = 53
const defaultPorts: Readonly<Record<string, string>> = { http: '80', https: '443' }
const loopbackNames = ['localhost', '127.0.0.1']

/** `contents` is empty for the old rendering, because a deployment knows only the hashes of the old files. */
export function createReferenceTest(
  rendering: LabRendering,
  draft: PartWrites & Pick<DraftStep, 'reach' | 'ownMembers'>,
  contents: LabRendering['contents'],
): ReferenceTest {
  const ownHost = draft.writes[0]!.host
  const part = findServicePartOnHost(rendering, ownHost, draft.part)
  if (part === undefined) return () => false

  const listNames = (host: string) => [host, ...(findHostBundle(rendering, host)?.way.addresses ?? [])]
  if (isCustomPart(part.id)) {
    const commands = listItemCommands(part)
    const texts = part.files
      .flatMap(({ content }) => contents[content] ?? [])
      .filter((piece) => typeof piece === 'string')
    const endpoints = listEndpoints([...commands.flatMap((act) => ('run' in act ? act.run : [])), ...texts].join(' '))
    return (host, application, ports) => {
      if (host === ownHost && usesProject(commands, application)) return true
      const names = [...listNames(host), ...(host === ownHost ? loopbackNames : [])]
      return endpoints.some(({ name, port }) => names.includes(name) && hasPort(ports, port))
    }
  }

  const isProxy = part.layer === layers.applications && draft.reach === 'host' && draft.ownMembers.length > 0
  if (!isProxy && part.layer !== layers.nameServices) return () => false

  const settings = findHostBundle(rendering, ownHost)?.services[part.service]?.settings
  const words = new Set(JSON.stringify(settings ?? null).split(/[^\w.-]+/))
  const numbers = isProxy ? [...words].filter((word) => /^\d+$/.test(word)).map(Number) : [dnsPort]
  return (host, _application, ports) =>
    numbers.some((port) => hasPort(ports, port)) && listNames(host).some((name) => words.has(name))
}

export function listItemCommands(item: PartManifest): readonly HostAction[] {
  return [...listChangeActions(item), ...item.onRemove.acts, ...item.check, ...item.probe]
}

function listEndpoints(text: string): readonly Endpoint[] {
  const matches = text.matchAll(/\b(https?):\/\/([\w.-]+)(?::(\d+))?|(?<![\w.-])([\w.-]+):(\d+)/g)
  return Array.from(matches, ([, scheme = '', urlName, urlPort, name = '', port]) => ({
    name: urlName ?? name,
    port: Number(urlPort ?? port ?? getOwn(defaultPorts, scheme)),
  }))
}

function hasPort(ports: readonly PublishedPort[], port: number): boolean {
  return ports.some(({ first, last }) => first <= port && port <= last)
}
