/** Describes what a change of a guest's `os` means. Pure. */
import {
  defineEffect,
  isManagedHost,
  type Host,
  type Lab,
  type LabEffect,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { cachedServiceSettings } from '../definition/service-settings.ts'

const loginEnded = defineEffect('guest-login-ended', 'notice', 'Stops logging in to', 'guest')
const loginStarted = defineEffect('guest-login-started', 'notice', 'Starts logging in to', 'guest')
const systemChanged = defineEffect('guest-system-changed', 'notice', 'Changes the declared system of', 'guest')

export function describeGuestSystemChanges(
  before: Lab,
  after: Lab,
  renderers: readonly Renderer[],
): readonly LabEffect[] {
  return Object.values(after.hosts).flatMap((next) => {
    const { name } = next
    const old = before.hosts[name]
    if (old?.guest == null || next.guest === null || old.guest.os === next.guest.os) return []
    if (!isManagedHost(next)) return loginEnded(name, describeLoginEnd(name, listServices(before, name, renderers)))
    if (!isManagedHost(old)) return loginStarted(name, describeLoginStart(next))
    return systemChanged(name, `${name} is now treated as ${systemName(next)}. The guest is not reinstalled.`)
  })
}

function describeLoginEnd(name: string, services: readonly string[]): string {
  const left =
    services.length === 0
      ? ''
      : ` Its files for ${services.join(', ')} stay, and those services keep running with their old settings until you stop them.`
  return `quorate no longer logs in to ${name}, updates it or checks it for drift.${left} The guest is not reinstalled.`
}

function describeLoginStart(host: Host): string {
  const { name } = host
  return [
    `quorate manages ${name} as ${systemName(host)} from now on, and needs SSH access to it. The guest is not reinstalled.`,
    'Files that quorate did not write, or that were edited since, are not replaced without your consent.',
    'If it still has files from an earlier deployment, the steps may differ from this plan.',
    `If its host key is not known, run: quorate trust ${name}`,
  ].join(' ')
}

function listServices(lab: Lab, host: string, renderers: readonly Renderer[]): readonly string[] {
  return renderers
    .filter(
      (each) => Object.hasOwn(lab.services, each.service) && Object.hasOwn(cachedServiceSettings(lab, each), host),
    )
    .map(({ service }) => service)
}

function systemName({ guest }: Host): string {
  return guest?.os === 'ubuntu' ? 'Ubuntu' : 'Debian'
}
