/** What a rehearsal leaves out of a lab with applications, and what its report says about that. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedGroups } from '../../scripts/lib/bundle/list-groups.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { listChangedParts } from '../../scripts/lib/rehearsal/failing-items.ts'
import { findUntestedChanges } from '../../scripts/lib/rehearsal/limitations.ts'
import {
  listHostApplications,
  listPartsWithoutContainers,
  omitBackendQueries,
  omitContainers,
} from '../../scripts/lib/rehearsal/omit-containers.ts'
import type { RehearsalReport } from '../../scripts/lib/rehearsal/report.ts'
import type { RehearsalRequest } from '../../scripts/lib/rehearsal/request.ts'
import { formatRehearsalVerdict } from '../../scripts/lib/review/text/rehearsal-text.ts'
import { renderAppLab, withoutShop } from '../deployment/labs/app-lab.ts'

const adapt = (rendering: LabRendering) => omitContainers(rendering, listHostApplications([rendering]))
const findPart = ({ hosts }: LabRendering, id: string) => hosts['docker']!.parts.find((part) => part.id === id)!

test('an application keeps its files, and gets the folders that a real host would have', () => {
  const directories = ['/mnt/nas', { path: 'data', owner: '70:70' }, { path: '/srv/a/b', owner: 'root:docker' }]
  const probe = [{ title: 'it answers', run: ['curl', 'localhost'] }]
  const real = renderAppLab({
    'services/apps.yaml': JSON.stringify({ shop: { hosts: ['docker'], directories, probe } }),
  })
  const part = findPart(adapt(real), 'apps.shop')

  const listContents = ({ files }: typeof part) => files.map(({ path, content }) => [path, content])
  assert.equal(listContents(part), listContents(findPart(real, 'apps.shop')))
  const actions = [part.onRemove, ...part.files.map(({ onChange }) => onChange)].flatMap(({ acts }) => acts)
  assert.equal([part.application, actions, part.probe, part.needs.directories], [undefined, [], [], []])
  assert.is(
    part.needs.folders?.map(({ path, owner }) => (owner === undefined ? path : `${path}=${owner}`)).join(' '),
    '/mnt/nas /opt/shop /opt/shop/data=70:70 /srv/a/b',
  )
})

const probing = (...run: readonly string[]) => ({ probe: [{ title: 'it works', run }] })
const items: readonly (readonly [host: string, item: object, script: string, needsContainers: boolean])[] = [
  ['docker', probing('curl', 'http://127.0.0.1:8080/'), '', true],
  ['docker', probing('nc', '-z', 'localhost', '8080'), '', true],
  ['pve1', probing('curl', 'http://192.0.2.120:8080/'), '', true],
  ['docker', { onChange: [{ unit: 'docker.service', do: 'restart' }] }, '', true],
  ['docker', probing('/usr/local/bin/job'), '/usr/bin/docker exec shop-db-1 dump', true],
  ['docker', probing('/usr/local/bin/job'), '# not with docker \ntrue', false],
  ['docker', probing('curl', 'http://docker:9100/'), '', false],
  ['pve1', probing('curl', 'http://localhost:8080/'), '', false],
  ['pve1', probing('docker', 'info'), '', false],
]

for (const [host, item, script, needsContainers] of items)
  test(`${JSON.stringify([item, script])} on ${host} ${needsContainers ? 'loses' : 'keeps'} its commands`, () => {
    const files = [{ path: '/usr/local/bin/job', mode: '0755' }]
    const real = renderAppLab({
      'services/custom.yaml': JSON.stringify({ job: { hosts: [host], files, ...item } }),
      'files/all/usr/local/bin/job': `#!/bin/sh\n${script}\n`,
    })
    const part = adapt(real).hosts[host]!.parts.find(({ id }) => id === 'custom.job')!

    assert.is(part.probe.length + part.files[0]!.onChange.acts.length, needsContainers ? 0 : 1)
    assert.is(listPartsWithoutContainers([real], listHostApplications([real])).includes(part.id), needsContainers)
  })

test('a proxy needs only the backends that have no server on a host with applications', () => {
  const backend = (servers: object) => ({ network: 'lan', port: 8080, needed: true, servers })
  const backends = {
    shop: backend({ docker: {} }),
    alias: backend({ web: { address: '192.0.2.120' } }),
    native: backend({ pve1: {} }),
  }
  const frontends = Object.fromEntries(
    Object.keys(backends).map((name, index) => [
      name,
      { backend: name, listen: [{ network: 'lan', port: 81 + index }] },
    ]),
  )
  const real = renderAppLab({ 'services/haproxy.yaml': JSON.stringify({ hosts: ['pve1'], frontends, backends }) })

  const { members } = listRenderedGroups(adapt(real)).find(({ id }) => id === 'haproxy')!
  assert.equal(
    members[0]!.up.flatMap(({ peers = [] }) => peers),
    ['pve1'],
  )
  const haproxy = omitBackendQueries(renderers, real, ['docker']).find(({ service }) => service === 'haproxy')!
  const query = haproxy.backendQuery!(real.hosts['pve1']!.services['haproxy']!.settings)
  assert.equal(
    query.backends.map(({ name }) => name),
    ['native'],
  )
})

function describeVerdict(before: LabRendering, after: LabRendering): string {
  const parts = listPartsWithoutContainers([before, after], listHostApplications([before, after]))
  const request = { after, changedParts: listChangedParts({ before, after }), omittedContainers: { parts } }
  const untestedChanges = findUntestedChanges(request as unknown as RehearsalRequest, {}) ?? undefined
  const report = { machines: { nodes: 2, guests: 1 }, seconds: { total: 9 }, groups: [], offers: [], well: true }
  return formatRehearsalVerdict({ ...report, untestedChanges } as unknown as RehearsalReport)
}

test('the verdict claims no impact only for what has run', () => {
  const sysctl = { 'services/sysctl.yaml': 'values: { docker: { net.ipv4.tcp_mtu_probing: 1 } }\n' }
  const edit = { 'apps/shop/web.conf': 'workers 2\n' }
  const lab = renderAppLab()

  assert.match(describeVerdict(renderAppLab(withoutShop), lab), /^little was rehearsed .* only to apps\.shop,/)
  assert.match(describeVerdict(lab, renderAppLab(edit, sysctl)), /: apps\.shop did not run · no impact .* the rest$/)
  assert.match(describeVerdict(lab, renderAppLab(sysctl)), /: no impact on users$/)
})

test.run()
