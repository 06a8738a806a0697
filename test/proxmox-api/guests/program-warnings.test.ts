/** What a deployment reports about guests that it has created or changed successfully. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

function render(...guests: readonly object[]) {
  const files = guests.map((keys, index) => {
    const guest = { vmid: 110 + index, node: 'pve1', os: 'other', addresses: { public: `192.0.2.${110 + index}` } }
    return [`guests/g${index}.yaml`, JSON.stringify({ ...guest, ...keys })]
  })
  const omitted = { 'nodes/pve2.yaml': null, 'services/hosts.yaml': null, 'guests/wiki.yaml': null }
  return renderGuestLab({ ...omitted, ...Object.fromEntries(files) })
}

function withNode(lab: ReturnType<typeof render>, run: (bench: TestBench) => Promise<void>) {
  const options = { proxmox: 'clustered', uncreatedGuests: Object.keys(lab.guests ?? {}) } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), run)
}

test('the warnings of a creation and of a change are in the outcome, and do not disturb a rollback', () => {
  const lab = (cores: number, disk = '8GiB') => render({ type: 'lxc', os: 'debian', create: { cores, disk } })
  return withNode(lab(1), async (bench) => {
    const pct = hostFilePath(bench, 'pve1', '../.lab/bin/pct')
    const warn = String.raw`case $1 in create | start) printf 'WARN: old\tsystemd\033\n1\n2\n3\n' ;; set) echo 'WARN: few cores' >&2 ;; esac`
    writeFileSync(
      `${pct}.new`,
      readFileSync(pct, 'utf8').replace('\n', () => `\n${warn}\n`),
      { mode: 0o755 },
    )
    renameSync(`${pct}.new`, pct)
    const deploy = async (cores: number) =>
      (await expectSuccess(bench.deploy(lab(cores)))).warnings?.filter((text) => text.includes('WARN'))
    assert.equal(await deploy(1), ['pve1, VMID 110: WARN: old systemd'])
    assert.equal(await deploy(2), ['pve1, VMID 110: WARN: few cores'])

    // The step sets the cores before it fails, so its rollback prints the warning too.
    writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/fails-to-resize'), 'no space left')
    const { exit, failure } = await bench.deploy(lab(3, '9GiB'))
    assert.is(exit, 3, failure?.now)
    assert.match(readHostFile(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/110.conf'), 'cores: 2')
  })
})

test("a clone's cloud-init drive moves to SCSI if its kernel would miss it, or else the run names the drive", () => {
  const templates = [
    ['sata1', 'bios: ovmf\nscsihw: virtio-scsi-single', 'scsi30'],
    ['ide0', 'machine: pc-q35-9.2\nscsihw: virtio-scsi-pci', 'scsi30'],
    ['ide0', 'scsihw: virtio-scsi-pci', 'ide0'],
    ['ide1', 'bios: ovmf\nostype: win11\nscsihw: virtio-scsi-pci', 'ide1'],
    ['ide3', 'bios: ovmf', 'ide3'],
  ]
  const lab = render(...templates.map((_, index) => ({ type: 'vm', create: { clone: 900 + index } })))
  return withNode(lab, async (bench) => {
    const folder = 'etc/pve/nodes/pve1/qemu-server'
    mkdirSync(hostFilePath(bench, 'pve1', folder), { recursive: true })
    for (const [index, [slot, lines]] of templates.entries()) {
      const config = `${slot}: local-lvm:vm-${900 + index}-cloudinit,media=cdrom\n${lines}\ntemplate: 1\n`
      writeFileSync(hostFilePath(bench, 'pve1', `${folder}/${900 + index}.conf`), config)
    }

    const { warnings = [] } = await expectSuccess(bench.deploy(lab))
    for (const [index, [, lines, slot]] of templates.entries()) {
      const config = readHostFile(bench, 'pve1', `${folder}/${110 + index}.conf`)
      assert.equal(config.match(/^\w+(?=:.*cloudinit)/gm), [slot], lines)
    }
    assert.equal(warnings.join('\n').match(/VMID.* stays on \w+/g), [
      'VMID 114: WARN: the cloud-init drive stays on ide3',
    ])
  })
})

test.run()
