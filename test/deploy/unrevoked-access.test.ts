/** A host that lacks a change is said to grant the access that the change takes away. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Json } from '../../renderers/renderer.ts'
import { describeUnrevokedAccess } from '../../scripts/lib/hosts/state/unrevoked-access.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { formatLabStatus } from '../../scripts/lib/review/text/lab-state-text.ts'
import { buildLanLab } from '../definition/base-labs.ts'
import { startTestBench } from '../deployment/bench.ts'
import { generateDeviceKeys } from '../renderers/wireguard-peers/device-keys.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const base = buildLanLab({ name: 'home', platform: 'proxmox', gateway: '192.0.2.1' })
const render = (...patches: readonly LabValues[]) =>
  requireValidLabState(patches.reduce((lab, patch) => applyMergePatch(lab, patch), base)).rendering

function describe(before: LabValues, edit: LabValues): readonly string[] {
  const [old, next] = [render(before), render(before, edit)]
  const texts = describeUnrevokedAccess(old.hosts['pve1'], next.hosts['pve1'], new Map(), renderers)
  return texts.map((text) => text.replace('access is not revoked yet on pve1: ', ''))
}

test('WireGuard peers that are removed, narrowed or given another key', () => {
  const peers = (laptop: Json) => ({ 'services/wireguard.yaml': { peers: { laptop } } })
  const before = peers({ publicKey: generateDeviceKeys().publicKey, reach: ['lan'] })
  assert.equal(describe(before, { 'services/wireguard.yaml': null }), ['the peer laptop can still connect'])
  assert.equal(describe(before, peers({ reach: ['pve2'] })), ['the peer laptop still has its earlier access'])
  assert.equal(describe(before, peers({ publicKey: generateDeviceKeys().publicKey })), [
    'the old key of the peer laptop can still connect',
  ])
})

test('the users, tokens and permissions of a standalone node', () => {
  const users = { 'anna@pve': { tokens: { ci: {} } }, 'ben@pve': { existing: true } }
  const access = [{ path: '/vms', users: ['ben@pve'], roles: ['PVEAuditor'] }]
  const before = { 'services/proxmox.yaml': { version: 9, users, access } }
  assert.equal(describe(before, { 'services/proxmox.yaml': { users: null, access: null } }), [
    'anna@pve can still log in',
    'the API token anna@pve!ci still works',
    'ben@pve still has PVEAuditor on /vms',
  ])
})

test('the run and status name a ZeroTier user that a gateway still lets in', () => {
  const withUsers = (users: readonly string[]) => {
    const access = { web: { users, network: 'lan', hosts: ['pve3'], tcp: [8006] } }
    const devices = { anna: ['aaaaaaaaaa'], cleo: ['cccccccccc'] }
    const network = { id: '8056c2e21c84a027', subnets: ['10.147.17.0/24'] }
    return render({ 'services/zerotier.yaml': { ...network, hosts: ['pve1', 'pve2'], users: devices, access } })
  }
  const [before, after] = [withUsers(['anna', 'cleo']), withUsers(['anna'])]
  const sentence =
    'access is not revoked yet on pve2: cleo can still reach pve3 (tcp 8006) over ZeroTier, with the device cccccccccc'

  return useAndClose(startTestBench(before, 40, renderers), async (bench) => {
    const listWarnings = async (options: object) => {
      const { warnings = [] } = await expectSuccess(bench.deployOnce(after, options))
      return warnings.filter((warning) => warning.includes('not revoked'))
    }
    const status = async () =>
      formatLabStatus(await queryLabDriftStatus(after, [], bench.connect, {}, false, renderers), 0)
    await expectSuccess(bench.deployOnce(before, {}))

    assert.equal(await listWarnings({ only: ['pve1'] }), [sentence])
    assert.match(await status(), sentence)
    assert.equal(await listWarnings({}), [])
    assert.not.match(await status(), 'not revoked')
  })
})

test.run()
