/** Describes how `quorate upkeep` upgrades the k3s binary: servers one at a time, then agents. */
import { serviceDefinition, type Lab, type PerHost, type UpgradableProgram } from '../renderer.ts'
import install from './install.sh'
import type { K3sService } from './schema.ts'
import { k3sSettingsByHost, readK3sRelease } from './settings.ts'

export function k3sBinaryUpgradeSpec(lab: Lab): UpgradableProgram | null {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  const release = service === null ? undefined : readK3sRelease(service)
  if (release === undefined) return null
  const members = Object.values(k3sSettingsByHost(lab))
  const servers = members.filter(({ role }) => role === 'server').map(({ name }) => name)
  const agents = members.filter(({ role }) => role === 'agent').map(({ name }) => name)
  const script = ['sh', '-c', install.text, 'sh']
  const { version, sha256 } = release
  return {
    name: 'k3s',
    version,
    hosts: [...servers, ...agents],
    ask: script,
    install: (host) => [...script, version, servers.includes(host) ? 'k3s' : 'k3s-agent', ...sha256],
    refusal: (_host, versions) =>
      versionSkewError(version, versions, servers, 1) ?? versionSkewError(version, versions, agents, 3),
  }
}

/**
 * Enforces kubernetes.io/releases/version-skew-policy. API servers may be at most one minor version apart and must not
 * skip one. A kubelet may be up to three minor versions behind, but never ahead.
 */
function versionSkewError(
  wanted: string,
  versions: PerHost<string>,
  hosts: readonly string[],
  maxBehind: number,
): string | null {
  for (const host of hosts) {
    const running = versions[host] ?? ''
    const minorVersionGap = minorVersion(wanted) - minorVersion(running)
    if (Number.isNaN(minorVersionGap)) return `the k3s version on ${host} is unknown: bring the host back online first`
    if (minorVersionGap < 0)
      return `${host} runs k3s ${running}, and Kubernetes cannot be downgraded to ${wanted}: set the version in services/k3s.yaml to ${running}`
    if (minorVersionGap > maxBehind)
      return `${host} runs k3s ${running}, which is too far behind ${wanted}: upgrade to v1.${minorVersion(running) + maxBehind} first`
  }
  return null
}

function minorVersion(version: string): number {
  return Number(/^v1\.(\d+)\./.exec(version)?.[1])
}
