/** The conflicts between the applications of one host. */
import type { Host } from '../../renderer.ts'
import { showValue } from '../../shared/display-value.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { resolveComposeProject } from '../compose/project.ts'
import { toFinding } from '../compose/reader.ts'
import { getText, getValue } from '../compose/values.ts'
import type { AppDefinition } from '../definitions.ts'
import { findPortsPublishedTwice } from './ports.ts'

export function checkNeighbors(report: Reporter, host: Host, apps: readonly AppDefinition[]): void {
  for (const [index, app] of apps.entries())
    for (const other of apps.slice(0, index)) {
      checkProjectNames(report, host, app, other)
      checkPaths(report, host, app, other)
    }
  checkContainerNames(report, host, apps)
  checkNetworkCycles(report, apps)
  report.add(findPortsPublishedTwice(host, apps))
}

function checkProjectNames(report: Reporter, host: Host, app: AppDefinition, other: AppDefinition): void {
  const { project } = resolveComposeProject(app).application
  if (project !== resolveComposeProject(other).application.project) return

  // The application that is named like the project keeps it.
  const [renamed, kept] = app.name === project ? [other, app] : [app, other]
  const message = `"${kept.name}" is also the project ${project} on ${host.name}, so the two would share containers and volumes`
  const help = `write  project: ${renamed.name}  here, unless this application already has data under the old name`
  report.at(renamed.name, 'project').error('app-project-taken', message, help)
}

function checkPaths(report: Reporter, host: Host, app: AppDefinition, other: AppDefinition): void {
  const [outer, inner] = app.path.length < other.path.length ? [app, other] : [other, app]
  if (!`${inner.path}/`.startsWith(`${outer.path}/`)) return

  const [moved, kept] = inner.entry.path === undefined ? [outer, inner] : [inner, outer]
  const message = `"${kept.name}" has the folder ${kept.path} on ${host.name}, so the files and data of the two would mix`
  const help = `use a folder of its own, such as /srv/${moved.name}`
  const atPath = report.at(moved.name, 'path')
  if (inner.path === outer.path) atPath.error('app-path-taken', message, help)
  else atPath.acceptableError('app-path-taken', message, help)
}

function checkContainerNames(report: Reporter, host: Host, apps: readonly AppDefinition[]): void {
  const users = new Map<string, string>()
  for (const app of apps)
    for (const { summary, definition } of resolveComposeProject(app).services) {
      const { name, containerName } = summary
      if (containerName === undefined) continue
      const user = `the service ${name} of "${app.name}"`
      const first = users.getOrInsert(containerName, user)
      if (first === user) continue
      const message = `${first} also has a container ${showValue(containerName)} on ${host.name}`
      const problem = {
        rule: 'app-container-name-taken',
        message,
        help: 'choose another name, or remove "container_name"',
      }
      report.add([toFinding(app.name, getText(definition, 'container_name')!.place, problem)])
    }
}

/** Reports the first cycle, in which no application could be deployed first. */
function checkNetworkCycles(report: Reporter, apps: readonly AppDefinition[]): void {
  const describe = (app: AppDefinition) => resolveComposeProject(app).application
  const creators = new Map<string, AppDefinition[]>()
  for (const app of apps) for (const network of describe(app).networks) creators.getOrInsert(network, []).push(app)

  const waiting = new Set(apps)
  const findAwaited = (app: AppDefinition) =>
    describe(app).externalNetworks.find((network) => creators.get(network)?.every((each) => waiting.has(each)))
  for (let size = Infinity; waiting.size < size;) {
    size = waiting.size
    for (const app of waiting) if (findAwaited(app) === undefined) waiting.delete(app)
  }

  const chain: AppDefinition[] = []
  let [app] = waiting
  if (app === undefined) return
  for (; !chain.includes(app); app = creators.get(findAwaited(app)!)![0]!) chain.push(app)
  const cycle = chain.slice(chain.indexOf(app))
  const links = cycle.map(
    (each, index) =>
      `"${each.name}" needs the network ${showValue(findAwaited(each))} of "${cycle[(index + 1) % cycle.length]!.name}"`,
  )
  const awaited = findAwaited(app)
  const { definition } = resolveComposeProject(app).networks.find(({ name }) => name === awaited)!
  const message = `no application can start first: ${links.join(', and ')}`
  const help = 'let one application create all of these networks, and mark them as external in the others'
  report.add([
    toFinding(app.name, getValue(definition, 'external')!.place, { rule: 'app-network-cycle', message, help }),
  ])
}
