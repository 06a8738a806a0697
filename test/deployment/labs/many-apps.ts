/** The lab of app-lab.ts with several small applications. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { listContainers } from '../simulated-docker.ts'
import { renderAppLab, withoutShop } from './app-lab.ts'

/** One application for each entry, whose only service has the image with that tag. */
export function renderApps(tags: Readonly<Record<string, string>>, more: Readonly<Record<string, string>> = {}) {
  const files = Object.entries(tags).map(([name, tag]) => {
    const main = { image: `lab/${name}:${tag}`, restart: 'unless-stopped' }
    return [`apps/${name}/compose.yaml`, JSON.stringify({ services: { main } })] as const
  })
  const entries = Object.keys(tags).map((name) => `${name}: { hosts: [docker], healthyWithinSeconds: 30 }\n`)
  return renderAppLab(withoutShop, { 'services/apps.yaml': entries.join('') }, Object.fromEntries(files), more)
}

/** A Compose file whose service is on the network "edge". */
export function composeOnEdge(image: string, edge: { name: 'edge' } | { external: true }): string {
  return JSON.stringify({ services: { main: { image, networks: ['edge'] } }, networks: { edge } })
}

/** Such as "books:2". */
export function listRunning(folder: string): readonly string[] {
  return listContainers(folder).flatMap(({ image, state }) => (state === 'running' ? image.replace('lab/', '') : []))
}

export function hasMark(folder: string): boolean {
  return existsSync(join(folder, 'var/lib/quorate/left-out'))
}

/** HAProxy on pve1, with one backend on the host "docker". */
export function proxyTo(port: number, backend = 'shop'): Readonly<Record<string, string>> {
  const frontends = { web: { backend, listen: [{ network: 'lan', port: 80 }] } }
  const backends = { [backend]: { network: 'lan', port, servers: { docker: {} } } }
  return { 'services/haproxy.yaml': JSON.stringify({ hosts: ['pve1'], frontends, backends }) }
}
