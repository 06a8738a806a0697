/** The state that is assumed to exist on a host although no manifest lists it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostConfigBundle, LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { addAssumedServiceParts } from '../../../scripts/lib/hosts/state/assumed-state.ts'

/** A host with these parts, and one group for each router of its keepalived. */
function labWith(parts: readonly string[], routers: readonly string[]): LabRendering {
  const groups = routers.map((name) => ({
    id: `keepalived.${name}`,
    members: [{ id: `keepalived.${name}@n1`, host: 'n1' }],
  }))
  const own = parts.map((id) => ({ id, service: id, files: [] }))
  const bundle = { host: 'n1', parts: own, groups, services: {} } as unknown as HostConfigBundle
  return { format: 1, lab: 'small', hosts: { n1: bundle }, contents: {}, secrets: {} }
}

const groupsOf = (held: LabRendering, target: LabRendering, running: readonly string[]) =>
  addAssumedServiceParts(held, target, new Map([['n1', new Set(running)]]), []).hosts['n1']?.groups.map(({ id }) => id)

test('a service that runs on an adopted host is assumed to exist, with its group', () => {
  const target = labWith(['hosts', 'keepalived'], ['web'])
  assert.equal(groupsOf(labWith(['hosts'], []), target, ['keepalived']), ['keepalived.web'])
})

test('a newly added router is not assumed to exist, even if another service on its host is adopted', () => {
  const target = labWith(['hosts', 'keepalived'], ['web', 'wiki'])
  assert.equal(groupsOf(labWith(['keepalived'], ['web']), target, ['hosts']), ['keepalived.web'])
})

test.run()
