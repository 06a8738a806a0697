/**
 * Keeps simulated hosts from running what the lab's author wrote. Their programs are processes of this machine, and can
 * change every file that the user can.
 */
import { join } from 'node:path'
import type { Group, HostAction, HostEffect, Renderer } from '../../../renderers/renderer.ts'
import { appsFolder } from '../../../renderers/shared/model/lab.ts'
import { createContentStore } from '../bundle/content-store.ts'
import { belongsToService } from '../bundle/lab-authored-services.ts'
import type { FileManifest, HostConfigBundle, LabRendering, PartManifest } from '../bundle/rendering.ts'
import { mapHostBundles } from './bundles.ts'
import { readFileLines, simStateFolder, writeWithFolders } from './host-folder.ts'

type CommandTest = (command: readonly string[]) => boolean

/** Test doubles carry these out. Built-in services may need their effect, such as a bridge. */
const simulatedCommands = ['ifreload -a', 'sysctl --system', 'systemctl daemon-reload']

/**
 * Removes the commands of `services`, except those that `isSimulated` accepts, and the probes that the author gave to
 * applications. Files and unit actions stay.
 */
export function omitLabCommands(
  rendering: LabRendering,
  services: readonly string[],
  isSimulated: CommandTest = (command) => simulatedCommands.includes(command.join(' ')),
): LabRendering {
  const omitProbes = (group: Group): Group => {
    const members = group.members.map((member) => ({ ...member, up: member.up.filter(({ run }) => isSimulated(run)) }))
    return { ...group, members, agree: [] }
  }

  return mapHostBundles(rendering, (bundle) => ({
    ...bundle,
    parts: bundle.parts.map((part) =>
      services.includes(part.service) ? omitPartCommands(part, isSimulated) : omitApplicationProbes(part),
    ),
    groups: bundle.groups.map((group) => (belongsToService(group.id, services) ? omitProbes(group) : group)),
  }))
}

/** Only quorate's own probe of the containers has `inOwnStep`. The author's may name the same program. */
function omitApplicationProbes(part: PartManifest): PartManifest {
  if (part.application === undefined) return part
  return { ...part, probe: part.probe.filter(({ inOwnStep }) => inOwnStep !== undefined) }
}

function omitPartCommands({ task: _task, risk: _risk, ...part }: PartManifest, isSimulated: CommandTest): PartManifest {
  // An action stays in its place, so that the step is planned as on real hosts.
  const skipAction = (action: HostAction) => ('run' in action && !isSimulated(action.run) ? { run: ['true'] } : action)
  const skipActions = <T extends Pick<HostEffect, 'acts'>>(effect: T) => ({
    ...effect,
    acts: effect.acts.map(skipAction),
  })

  const files = part.files.map((file) => ({
    ...file,
    onChange: skipActions(file.onChange),
    ...(file.copy !== undefined && { copy: skipActions(file.copy) }),
  }))
  const check = part.check.filter(({ run }) => isSimulated(run))
  const probe = part.probe.filter(({ run }) => isSimulated(run))
  const { installers: _installers, ...needs } = part.needs
  return { ...part, files, needs, check, probe, onRemove: skipActions(part.onRemove) }
}

/** A renderer can also supply commands while a rollout is planned. Those of `services` no longer do. */
export function omitRendererCommands(renderers: readonly Renderer[], services: readonly string[]): readonly Renderer[] {
  return renderers.map((renderer): Renderer => {
    if (!services.includes(renderer.service)) return renderer

    const { reloadCheck: _check, packetFilter: _filter, backendQuery: _query, ...rest } = renderer
    const transition: Renderer['transition'] = (...sides) => {
      const planned = renderer.transition(...sides)
      return planned.kind === 'refuse' ? planned : { kind: 'rolling' }
    }
    return { ...rest, transition }
  })
}

/** Replaces the scripts in as-found/ with those that their services generate. A VPN does not work without its tinc-up. */
export function replaceAsFoundScripts(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  const store = createContentStore({})
  const replaceInPart = ({ host, services }: HostConfigBundle, part: PartManifest): PartManifest => {
    const { id, service } = part
    const renderer = renderers.find((each) => each.service === service)
    if (renderer === undefined || !part.files.some(({ asFound }) => asFound === true)) return part

    const generated = renderer.parts(host, services[service]!.settings).find((each) => each.id === id)
    const scripts = generated === undefined ? [] : store.add({ ...generated, service }).files.filter(isScript)
    const replaceFile = (file: FileManifest) => scripts.find(({ path }) => path === file.path) ?? file
    return { ...part, files: part.files.map((file) => (file.asFound === true ? replaceFile(file) : file)) }
  }

  const adapted = mapHostBundles(rendering, (bundle) => ({
    ...bundle,
    parts: bundle.parts.map((part) => replaceInPart(bundle, part)),
  }))
  return { ...adapted, contents: { ...rendering.contents, ...store.all().contents } }
}

function isScript({ path, mode }: FileManifest): boolean {
  return path.endsWith('.sh') || (Number.parseInt(mode, 8) & 0o111) !== 0
}

/**
 * Lists the files of `services`, of applications and of as-found/ for the test doubles, which then run none of them as a
 * unit or a hook. Earlier entries are kept, because a file may stay on its host.
 */
export function disableLabScripts(hostsFolder: string, { hosts }: LabRendering, services: readonly string[]): void {
  for (const { host, parts } of Object.values(hosts)) {
    const list = join(hostsFolder, host, simStateFolder, 'disabled-scripts')
    const paths = new Set(readFileLines(list))
    for (const part of parts)
      for (const file of part.files)
        if (file.asFound === true || services.includes(part.service) || isApplicationFile(part, file))
          paths.add(file.path)

    writeWithFolders(list, [...paths].map((path) => `${path}\n`).join(''))
  }
}

/** As opposed to what quorate generates for the application. */
function isApplicationFile({ application }: PartManifest, { from }: FileManifest): boolean {
  return application !== undefined && from.some(({ file }) => file.startsWith(appsFolder))
}
