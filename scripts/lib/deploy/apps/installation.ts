/** Gives a host the distribution's Docker, unless it has one with Compose 2. Another Docker is never replaced. */
import { dpkgRequirement } from '../../../../renderers/shared/model/part.ts'
import { applicationRuntimePartId } from '../../../../renderers/shared/model/application.ts'
import { listDockerPackages } from '../../bundle/docker-packages.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { LockedRun } from '../../engine/run.ts'
import { failed, nothingChangedMessage, refused, type FailureError } from '../../failure.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { installMissingPackages } from '../../hosts/packages/install-packages.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import type { DockerPrograms } from './survey.ts'

/** Returns the packages that the host lacks. Throws a FailureError if the administrator has to install Docker. */
export function chooseDockerPackages(
  host: string,
  programs: DockerPrograms,
  { packages: policy, hosts }: Pick<LabRendering, 'packages' | 'hosts'>,
): readonly string[] {
  if (programs.hasCompose) return []

  const { hasDocker, packages: installed, hasAppArmor } = programs
  const what = `${host} has ${hasDocker ? 'Docker without Compose 2' : 'no Docker'}, which its applications need`
  const refuse = (reason: string, next: string): FailureError =>
    refused('docker-missing', host, { what: `${what}${reason}`, next: `${next}; then deploy again` })
  const vendorGuide = 'https://docs.docker.com/engine/install/'

  const fromVendor = `on ${host}: apt-get install docker-ce docker-ce-cli docker-compose-plugin`
  if (installed.some(isVendorPackage)) throw refuse('', fromVendor)
  if (hasDocker && !installed.includes('docker.io'))
    throw refuse('', `install the Compose plugin for that Docker, so that "docker compose version" works on ${host}`)
  if (programs.os === 'debian' && Number.parseInt(programs.release) < 13)
    throw refuse(
      `, and Debian ${programs.release} has only Compose 1`,
      `upgrade ${host} to Debian 13, or add Docker's apt source (${vendorGuide}debian/) and run ${fromVendor}`,
    )
  if (listOwnDockerPackages(hosts[host]).some(isVendorPackage))
    throw refuse(
      ', and the item that installs Docker has not done so yet',
      'deploy that item, with docker-compose-plugin among its packages, before you add the applications',
    )

  // apt installs nothing that is only recommended. containerd is named, so that its unit may start too.
  const extras = hasDocker ? [] : ['containerd', 'ca-certificates', ...(hasAppArmor ? ['apparmor'] : [])]
  const usual = listDockerPackages(programs.os || hosts[host]?.os)
  const missing = [...usual.filter((name) => !installed.includes(name)), ...extras]
  if (missing.length === 0) throw refuse('', `on ${host}: apt-get install --reinstall ${usual.join(' ')}`)
  if (policy !== 'install')
    throw refuse('', `set "packages: install" in lab.yaml, or run on ${host}: apt-get install ${missing.join(' ')}`)
  return missing
}

function isVendorPackage(name: string): boolean {
  return name.startsWith('docker-ce')
}

/** The packages of Docker that the lab's own items name. */
export function listOwnDockerPackages(bundle: LabRendering['hosts'][string] | undefined): readonly string[] {
  const names = bundle?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
  return names.filter((name) => name.startsWith('docker'))
}

/** No file of the lab configures Docker, so its units are not held back, and start as after "apt install". */
export async function installDockerPackages(
  run: LockedRun,
  target: LabRendering,
  host: string,
  names: readonly string[],
  isUnused: boolean,
): Promise<void> {
  const bundle = target.hosts[host]!
  const packages = Object.fromEntries(names.map((name) => [name, dpkgRequirement(name)]))
  const part = {
    ...findBundlePart(bundle, applicationRuntimePartId)!,
    needs: { packages, directories: [], replaces: [] },
  }
  const onlyDocker = { ...target, hosts: { [host]: { ...bundle, parts: [part] } } }

  const installed = await installMissingPackages(run, onlyDocker, host, { isUnused })
  if (installed !== null) run.progress.installed.push(installed)
}

/** Returns what systemctl has said, which explains a daemon that still does not answer. */
export async function startDocker({ session }: LockedRun, host: string): Promise<string> {
  const { stderr } = await runChangingHostCommand(session, host, ['systemctl', 'start', 'docker.service'])
  return stderr.trim().split('\n')[0] ?? ''
}

export function dockerSilentError(host: string, reason: string): FailureError {
  return failed('docker-unavailable', host, {
    what: `Docker does not answer on ${host}: ${truncateOutput(reason, 300)}`,
    now: nothingChangedMessage,
    next: `"journalctl -u docker" on ${host} shows why; start Docker, and deploy again`,
  })
}
