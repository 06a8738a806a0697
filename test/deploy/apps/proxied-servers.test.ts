/** Which of a proxy's servers an application provides, and which of them must work after its step. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildBackendQuery } from '../../../renderers/haproxy/backend-query.ts'
import type { HaproxySettings } from '../../../renderers/haproxy/settings.ts'
import { listApplications } from '../../../scripts/lib/bundle/item-projects.ts'
import { awaitsHandover, listProxyServers, providesServer } from '../../../scripts/lib/deploy/apps/proxied-servers.ts'
import { renderAppLab, withoutShop } from '../../deployment/labs/app-lab.ts'

/** By application, the keys of its only service. */
function renderApps(services: Readonly<Record<string, object>>) {
  const files = Object.entries(services).map(([name, keys]) => {
    const compose = { services: { main: { image: `${name}:1`, ...keys } } }
    return [`apps/${name}/compose.yaml`, JSON.stringify(compose)] as const
  })
  const entries = Object.keys(services).map((name) => `${name}: { hosts: [docker] }\n`)
  const lab = renderAppLab(withoutShop, Object.fromEntries(files), { 'services/apps.yaml': entries.join('') })
  return listApplications(lab.hosts['docker'])
}

function renderQuery(name: string, keys: object = {}) {
  const backend = { network: 'lan', port: 8080, servers: { docker: {} }, ...keys }
  const frontends = { web: { listen: [{ network: 'lan', port: 80 }], backend: name } }
  const service = JSON.stringify({ hosts: ['pve1'], frontends, backends: { [name]: backend } })
  const { services } = renderAppLab({ 'services/haproxy.yaml': service }).hosts['pve1']!
  return buildBackendQuery(services['haproxy']!.settings as HaproxySettings)
}

const site = renderQuery('site')

function buildServer(endpoint: string) {
  const query = { ...site, backends: [{ name: 'site', routes: [], servers: { docker: endpoint } }] }
  return listProxyServers(query, query)[0]!
}

test('an application provides the TCP ports that it publishes on that address, before or after its step', () => {
  const apps = {
    deployed: renderApps({ wiki: { ports: ['81:80', '53:53/udp'] } }),
    wanted: renderApps({
      wiki: { ports: ['7000-7002:7000-7002', '127.0.0.1:82:82', '0.0.0.0:83:83', '[fd00:0::7]:84:84'] },
    }),
    pendingParts: [],
  }
  const provided = ['10.0.0.7:81', '[fd00::7]:81', '10.0.0.7:7002', '127.0.0.1:82', '10.0.0.7:83', '[fd00::7]:84']
  const others = ['10.0.0.7:53', '10.0.0.7:80', '10.0.0.7:7003', '10.0.0.7:82', '[fd00::7]:83', '[fd00::8]:84']
  assert.equal(
    [...provided, ...others].filter((endpoint) => providesServer(apps, 'wiki', buildServer(endpoint))),
    provided,
  )
})

test("an application in the host's network has the unpublished ports, and one in a container's network has that one's", () => {
  const wanted = renderApps({
    home: { network_mode: 'host' },
    vpn: { container_name: 'tunnel', ports: ['9091:9091'] },
    feeds: { network_mode: 'container:tunnel' },
    wiki: { ports: ['81:80'] },
  })
  const apps = { deployed: [], wanted, pendingParts: [] }
  const listProviders = (port: number) =>
    wanted.map(({ name }) => name).filter((name) => providesServer(apps, name, buildServer(`10.0.0.7:${port}`)))
  assert.equal([8123, 9091, 81].map(listProviders), [['home'], ['feeds', 'vpn'], ['wiki']])
})

test('a port that changes hands is not judged before the last step that concerns it', () => {
  const deployed = renderApps({ wiki: { ports: ['81:80'] }, blog: { ports: ['82:80'] } })
  const wanted = renderApps({ wiki: {}, edge: { ports: ['81:80'] }, blog: { ports: ['82:80'] } })
  const awaits = (name: string, port: number, ...pendingParts: readonly string[]) =>
    awaitsHandover({ deployed, wanted, pendingParts }, name, buildServer(`10.0.0.7:${port}`))

  assert.ok(awaits('wiki', 81, 'apps.edge'))
  assert.ok(awaits('edge', 81, 'apps.wiki'))
  assert.ok(awaits('wiki', 81, 'custom.nginx'))
  assert.not.ok(awaits('wiki', 81, 'apps.blog'))
  assert.not.ok(awaits('blog', 82, 'apps.edge', 'apps.wiki', 'custom.nginx'))
})

test('a server is kept under another name, but not with another port or check, or without its proxy', () => {
  const findServer = (final: typeof site | null) => listProxyServers(site, final)[0]!
  const renamed = findServer(renderQuery('www', { servers: { box: { address: '192.0.2.120' } } }))
  assert.equal([renamed.isKept, renamed.names.at(-1)], [true, { backend: 'www', server: 'box' }])

  const changes = [{ port: 8081 }, { check: { path: '/ready' } }, { tls: { verify: false } }]
  for (const final of [null, ...changes.map((keys) => renderQuery('site', keys))])
    assert.not.ok(findServer(final).isKept)
})

test.run()
