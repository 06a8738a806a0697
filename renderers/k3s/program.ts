/** k3s itself, as `quorate upkeep` brings it: servers one at a time, then agents. */
import { serviceOf, type Lab, type PerHost, type Program } from '../renderer.ts'
import install from './install.sh'
import type { K3sService } from './schema.ts'
import { settings } from './settings.ts'

export function program(lab: Lab): Program | null {
  const release = serviceOf<K3sService>(lab, 'k3s')?.release
  if (release === undefined) return null
  const all = Object.values(settings(lab))
  const [servers = [], agents = []] = ['server', 'agent'].map((role) =>
    all.filter((mine) => mine.role === role).map(({ name }) => name),
  )
  const { version, sha256 } = release
  return {
    name: 'k3s',
    version,
    hosts: [...servers, ...agents],
    ask: ['sh', '-c', install.text, 'sh'],
    install: (host) => [
      'sh',
      '-c',
      install.text,
      'sh',
      version,
      servers.includes(host) ? 'k3s' : 'k3s-agent',
      ...sha256,
    ],
    refusal: (_host, versions) => tooFar(version, versions, servers, 1) ?? tooFar(version, versions, agents, 3),
  }
}

/** kubernetes.io/releases/version-skew-policy: API servers are one minor version apart at most and skip none; a kubelet is up to three behind, and never ahead. */
function tooFar(wanted: string, versions: PerHost<string>, hosts: readonly string[], most: number): string | null {
  for (const host of hosts) {
    const runs = versions[host] ?? ''
    const behind = minorOf(wanted) - minorOf(runs)
    if (Number.isNaN(behind)) return `the version of k3s on ${host} is not known: bring it back first`
    if (behind < 0)
      return `${host} runs k3s ${runs}, and Kubernetes cannot go back to ${wanted}: write that version into services/k3s.yaml`
    if (behind > most)
      return `${host} runs k3s ${runs}, too far behind ${wanted}: go to v1.${minorOf(runs) + most} first`
  }
  return null
}

function minorOf(version: string): number {
  return Number(/^v1\.(\d+)\./.exec(version)?.[1])
}
