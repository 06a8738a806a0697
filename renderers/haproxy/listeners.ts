/** HAProxy's metrics need no password. A frontend is meant to be public, unless a server behind it is not. */
import { serviceLabPath, type Lab } from '../renderer.ts'
import type { Listener, Relay } from '../shared/model/listener.ts'
import { haproxySettingsByHost, type ListenSocket } from './settings.ts'

export function listMetricsListeners(lab: Lab): readonly Listener[] {
  const at = serviceLabPath('haproxy', 'metrics')
  return Object.entries(haproxySettingsByHost(lab)).flatMap(([host, { metrics }]) =>
    metrics.map((socket) => ({ ...locateSocket(host, socket), title: "HAProxy's metrics", at })),
  )
}

export function listFrontendRelays(lab: Lab): readonly Relay[] {
  const relays: Relay[] = []
  for (const [host, { frontends, backends }] of Object.entries(haproxySettingsByHost(lab)))
    for (const { name, sockets, backend, routes } of frontends) {
      const names = [backend, ...routes.map((route) => route.backend)]
      const servers = backends.filter((each) => names.includes(each.name)).flatMap((each) => each.servers)
      const targets = servers.map(({ target }) => target)
      const frontend = { title: `the frontend "${name}"`, at: serviceLabPath('haproxy', 'frontends', name), targets }
      for (const socket of sockets) relays.push({ ...locateSocket(host, socket), ...frontend })
    }
  return relays
}

function locateSocket(host: string, { ip, port }: ListenSocket): Omit<Listener, 'title' | 'at'> {
  return { host, addresses: [ip], protocol: 'tcp', port }
}
