/** Failover with anti-affinity, devices and additional disks. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { importPveHaConfig } from '../../renderers/proxmox/read/read-ha.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { pveConfigFileNames, type PveConfigFiles } from '../../scripts/lib/proxmox/cluster/config/config-files.ts'
import { findPveConfigConflicts } from '../../scripts/lib/proxmox/cluster/config/conflicts.ts'
import { editEveryMember, withFailover, editGuestGroupLab } from '../deployment/labs/guest-group-lab.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { requireValidLabState, renderLabValues } from '../settings/state.ts'

const apart = (...guests: readonly string[]) => ({ 'services/proxmox.yaml': { antiAffinity: { talos: guests } } })

/** Returns where cp1 goes if pve1 fails, and whether it starts there. */
function predict(...edits: readonly LabValues[]): string {
  const { lab, rendering } = requireValidLabState(editGuestGroupLab(withFailover, ...edits))
  const impact = analyzeFailureScenarios(lab, rendering, renderers, ['node']).find(({ hosts }) => hosts[0] === 'pve1')
  const [{ to, runs } = { to: null, runs: 'missing' }] = impact?.restarts ?? []
  return `${to} ${runs}`
}

function readHaFile(name: string, ...edits: readonly LabValues[]): string {
  const parts = renderLabValues(editGuestGroupLab(withFailover, ...edits)).hosts['pve1']?.parts ?? []
  const file = parts.flatMap(({ files }) => files).find(({ path }) => path === `/etc/pve/ha/${name}`)
  return Object.values(file?.entries ?? {}).join('\n')
}

test('a guest fails over only to a node that its anti-affinity rule allows', () => {
  assert.equal(
    [predict(), predict(apart('cp1', 'cp2')), predict(apart('cp1', 'cp2', 'cp3'))],
    ['pve2 yes', 'pve3 yes', 'null no'],
  )
  assert.is(
    predict(apart('cp1', 'cp2'), { 'services/proxmox.yaml': { version: 8 }, 'lab.yaml': { debian: 12 } }),
    'pve2 yes',
  )
})

test('the anti-affinity rule lists only HA guests, and import reads it back but skips a positive rule', () => {
  const text = readHaFile('rules.cfg', apart('cp1', 'cp2', 'cp3'), { 'guests/cp3.yaml': { survives: null } })
  assert.match(text, /^resource-affinity: talos\n\taffinity negative\n\tresources ct:101,ct:102$/m)
  const positive = '\nresource-affinity: near\n\taffinity positive\n\tresources ct:101,ct:103\n'
  const entries = importPveHaConfig(
    { path: 'resources.cfg', text: readHaFile('resources.cfg') },
    [{ path: 'rules.cfg', text: text + positive }],
    requireValidLabState(editGuestGroupLab()).lab,
  )
  assert.equal(
    entries.slice(-2).map(({ addToService }) => addToService({ version: 9 })),
    [{ version: 9, antiAffinity: { talos: ['cp1', 'cp2'] } }, 'the lab has no rules that keep guests together'],
  )
})

test('a manually added rule is a conflict only if HA would ignore both rules', () => {
  const countConflicts = (rule: string) => {
    const empty = Object.fromEntries(pveConfigFileNames.map((name) => [name, ''])) as PveConfigFiles
    const resources = '\tresources ct:101,ct:102\n'
    const rules = `resource-affinity: talos\n\taffinity negative\n${resources}\n${rule}\n${resources}`
    return findPveConfigConflicts({ ...empty, 'ha/rules.cfg': rules }, { 'ha/rules.cfg': ['talos'] }).length
  }
  const rules = [
    'node-affinity: own\n\tnodes pve1:2,pve2',
    'node-affinity: own\n\tnodes pve1,pve2',
    'resource-affinity: own\n\taffinity positive',
    'resource-affinity: own\n\taffinity negative',
  ]
  assert.equal(rules.map(countConflicts), [1, 0, 1, 0])
})

const vm = (create: LabValues[string]) => ({
  'guests/cp1.yaml': { type: 'vm', create: { template: null, image: 'local:import/a.qcow2', ...(create as object) } },
})

test('an unshared bind mount prevents a failover, and a mapped PCI device makes the result unknown', () => {
  const listed = (shared: boolean) => ({
    ...editEveryMember({ survives: null }),
    'guests/cp1.yaml': {
      survives: null,
      create: { storage: 'nas', bindMounts: { '/media': { source: '/tank/media', shared } } },
    },
    'services/proxmox.yaml': {
      storage: { nas: { dir: '/mnt/nas', shared: true, content: ['rootdir'] } },
      ha: { resources: { cp1: { storage: 'nas' } } },
    },
  })
  assert.equal([predict(listed(false)), predict(listed(true))], ['pve2 no', 'pve2 yes'])
  assert.is(predict(vm({ pci: [{ mapping: 'gpu' }] })), 'pve2 unknown')
})

test('a guest fails over only to nodes that have the storages of all its disks', () => {
  const storage = { fast: { zfspool: 'fast', content: ['images'], nodes: ['pve1', 'pve3'] } }
  const disks = { scsi1: { disk: '1GiB', storage: 'fast' } }
  assert.is(predict(vm({ storage: 'tank', disks }), { 'services/proxmox.yaml': { storage } }), 'pve3 yes')
})

test.run()
