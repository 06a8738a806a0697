/** Which changes stand or fall with that of an application. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listPartLinks } from '../../scripts/lib/rollout/ordering/applications/links.ts'
import { renderAppLab, shopCompose, withoutShop } from '../deployment/labs/app-lab.ts'
import { proxyTo as proxy } from '../deployment/labs/many-apps.ts'

type Files = Readonly<Record<string, string | null>>

function describeLinks(old: Files, next: Files): readonly string[] {
  const after = renderAppLab(old, next)
  const links = listPartLinks({ before: renderAppLab(old), after }, Object.keys(after.hosts))
  return links.map(({ kind, needed, dependant }) => `${kind}: ${needed.part} > ${dependant.part}`).toSorted()
}

const shop = (from: string, to: string) => ({ 'apps/shop/compose.yaml': shopCompose.replace(from, to) })
const item = (command: string) => ({
  'services/custom.yaml': JSON.stringify({
    old: { hosts: ['docker'], files: ['/etc/old'], onChange: [{ run: command.split(' ') }] },
  }),
  'files/docker/etc/old': 'text\n',
})
const withoutItem = { 'services/custom.yaml': null, 'files/docker/etc/old': null }
const withShop = { 'services/apps.yaml': 'shop: { hosts: [docker] }\n', ...shop('', ''), 'apps/shop/web.conf': '1\n' }

test('a proxy depends on a new port, but not on a new image', () => {
  assert.equal(describeLinks(proxy(8080), { ...shop('8080:', '8081:'), ...proxy(8081) }), [
    'points-at: apps.shop > haproxy',
  ])
  assert.equal(describeLinks(proxy(8080), { ...shop('web:1.0', 'web:2.0'), ...proxy(8080, 'store') }), [])
})

test('the update of an application that shares an existing network holds no other', () => {
  const files = (tag: string) => ({
    'services/apps.yaml': 'shop: { hosts: [docker] }\nedge: { hosts: [docker] }\n',
    'apps/edge/compose.yaml': `services: { main: { image: 'edge:${tag}' } }\nnetworks: { default: { name: edge } }\n`,
    'apps/shop/compose.yaml': `${shopCompose.replace('1.0', tag)}networks: { default: { name: edge, external: true } }\n`,
  })
  assert.equal(describeLinks(files('1'), files('2')), [])
})

test('an item that gives up its project or its port stays with the application, and any other item does not', () => {
  const takeOver = (command: string) =>
    describeLinks({ ...withoutShop, ...item(command) }, { ...withShop, ...withoutItem }).filter((link) =>
      link.includes('custom'),
    )
  const both = ['handover: apps.shop > custom.old', 'handover: custom.old > apps.shop']
  assert.equal(takeOver('docker compose -p shop up -d'), both)
  assert.equal(takeOver('serve --listen :8080'), both)
  assert.equal(takeOver('serve --listen :9090'), [])
})

test('an application that moves is removed only if it is added', () => {
  const spare = { 'guests/spare.yaml': 'type: vm\nvmid: 121\nnode: pve1\naddresses: { lan: 192.0.2.121 }\n' }
  const links = describeLinks(spare, { 'services/apps.yaml': 'shop: { hosts: [spare] }\n' })
  assert.equal(links, [
    'handover: apps.shop > apps.shop',
    'handover: apps.shop > apps.shop',
    'needs: apps > apps.shop',
    'needs: apps.shop > apps',
  ])
})

test.run()
