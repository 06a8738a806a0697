/** Which nodes can form one cluster, judged from the facts that they report. Every refusal comes before any change. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import {
  planClusterMembership,
  refusePartialClusterJoinOrLeave,
} from '../../../scripts/lib/proxmox/cluster/plan-membership.ts'
import type { PveNodeClusterFacts, HostFacts, LabFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { renderInitLab } from '../../deployment/labs/new-lab.ts'

const nodes = ['pve1', 'pve2', 'pve3', 'pve4']
const three = await renderInitLab(nodes.slice(0, 3))
const four = await renderInitLab(nodes)
const nothing: LabRendering = { ...three, hosts: {} }

const alone: PveNodeClusterFacts = {
  isMounted: true,
  cluster: null,
  nodes: [],
  guests: {},
  confHashAfterJoin: null,
  pvecmStatus: 'none',
}
const inside = (...members: readonly string[]): PveNodeClusterFacts => ({ ...alone, cluster: 'K', nodes: members })

type FactsByNode = Readonly<Record<string, PveNodeClusterFacts | null>>

/** Builds the facts that the hosts report about themselves and about HA. */
function facts(reported: FactsByNode, ha: HostFacts['ha'] = 'none'): LabFacts {
  return new Map(Object.entries(reported).map(([host, pve]) => [host, { host, pve, ha } as HostFacts]))
}

function refused(reported: FactsByNode, target = three, before = nothing, ha: HostFacts['ha'] = 'none'): string {
  try {
    planClusterMembership(before, target, renderers, facts(reported, ha))
  } catch (error) {
    if (error instanceof FailureError) return `${error.failure.code}: ${error.failure.what}; ${error.failure.next}`
    throw error
  }
  return 'not refused'
}

test('the node with guests creates the cluster, because it cannot join one; two such nodes are refused', () => {
  const reported = { pve1: alone, pve2: { ...alone, guests: { pve2: 3 } }, pve3: alone }
  const formation = planClusterMembership(nothing, three, renderers, facts(reported))
  assert.is(formation?.founder?.host, 'pve2')
  assert.equal(
    formation?.joiningNodes.map(({ host }) => host),
    ['pve1', 'pve3'],
  )
  const two = { ...reported, pve3: { ...alone, guests: { pve3: 1 } } }
  assert.match(refused(two), /^node-has-guests: pve3 .*pve2.*\(1 on pve3\)/)
})

test('nodes that already form one cluster are left alone, even if it was created manually', () => {
  const all = inside('pve1', 'pve2', 'pve3')
  assert.is(planClusterMembership(nothing, three, renderers, facts({ pve1: all, pve2: all, pve3: all })), null)
})

test('forming or joining a cluster is refused for mismatched or missing nodes, armed HA or a quorum at risk', () => {
  const other = { ...inside('pve3'), cluster: 'L' }
  assert.match(refused({ pve1: inside('pve1'), pve2: alone, pve3: other }), 'the nodes are in different clusters')
  assert.match(
    refused({ pve1: alone, pve2: { ...alone, isMounted: false }, pve3: alone }),
    'systemctl start pve-cluster',
  )
  const written = { ...alone, nodes: ['pve1', 'pve2', 'pve3'] }
  assert.match(
    refused({ pve1: written, pve2: alone, pve3: alone }),
    /^cluster-mismatch: pve1 .*rm \/etc\/pve\/corosync.conf/,
  )
  assert.match(refused({ pve1: alone, pve2: alone }), /^node-excluded: pve3 /)
  assert.match(refused({ pve1: alone, pve2: alone, pve3: alone }, three, nothing, 'armed'), 'HA is armed on pve1')
  // One of three nodes is down. Once a fourth is listed, two votes are not a quorum.
  const two = inside('pve1', 'pve2', 'pve3')
  assert.match(refused({ pve1: two, pve2: two, pve4: alone }, four), /^quorum-at-risk: .*needs 3 .*pve4/)
})

test('a node can leave only if it is reachable and has no guests; a dead one needs pvecm delnode first', () => {
  const all = inside(...nodes)
  const reported = Object.fromEntries(nodes.map((node) => [node, all]))
  assert.equal(planClusterMembership(four, three, renderers, facts(reported))?.leavingNodes, ['pve4'])
  const { pve4: _, ...rest } = reported
  assert.match(refused(rest, three, four), /^node-excluded: pve4 .*on pve1: pvecm delnode pve4/)
  const full = { ...reported, pve4: { ...all, guests: { pve4: 2, pve1: 1 } } }
  assert.match(refused(full, three, four), /^node-has-guests: pve4 .*qm migrate/)
})

test('a cluster name that is too long for Proxmox VE is refused', () => {
  const named = (name: string) =>
    renderers.map((renderer): Renderer => {
      const { cluster } = renderer
      if (cluster === undefined) return renderer
      return { ...renderer, cluster: (settings) => ({ ...cluster(settings)!, name }) }
    })
  const reported = facts({ pve1: alone, pve2: alone, pve3: alone })
  assert.is(planClusterMembership(nothing, three, named('a'.repeat(15)), reported)?.founder?.host, 'pve1')
  assert.throws(() => planClusterMembership(nothing, three, named('a'.repeat(16)), reported), /16 characters/)
})

test('--only must include every node that joins or leaves the cluster', () => {
  const formation = planClusterMembership(nothing, three, renderers, facts({ pve1: alone, pve2: alone, pve3: alone }))
  assert.throws(
    () => refusePartialClusterJoinOrLeave(formation, ['pve1']),
    /pve2, pve3 would join or leave the cluster/,
  )
  refusePartialClusterJoinOrLeave(formation, ['pve1', 'pve2', 'pve3'])
})

test.run()
