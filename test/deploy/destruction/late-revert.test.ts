/** A revert after the deployer's key and the guest's backup job have changed. Each test continues the previous one. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { notesFile } from '../../hosts/state/released-records.ts'
import { deploySmallLab, storagesFile, type SmallBench } from './small-lab.ts'

let bench: SmallBench
let manual: readonly string[]

const keysPath = 'root/.ssh/authorized_keys'
const oldKey = 'ssh-ed25519 AAAAold deployer'
const otherKey = 'from="192.0.2.9" ssh-ed25519 AAAAother ci'
const limitedKey = 'ssh-ed25519 AAAAlimited anna'

const shopFile = (keys: object) =>
  notesFile({
    type: 'vm',
    vmid: 120,
    addresses: { public: '192.0.2.120' },
    create: { image: 'local:import/a.qcow2' },
    ...keys,
  })
const plainFile = (keys: object) => notesFile({ vmid: 130, addresses: { public: '192.0.2.130' }, ...keys })

/** The lab has no files for plain, so nothing logs in to it. */
const guests = (notes: object = {}) => ({
  'guests/notes.yaml': notesFile(notes),
  'guests/shop.yaml': shopFile({}),
  'guests/plain.yaml': plainFile({}),
  'services/hosts.yaml': 'network: public\nhosts: [notes, shop]\n',
})

test.before(async () => {
  bench = await deploySmallLab({ ...guests({ backup: false }), 'services/proxmox.yaml': storagesFile('safe') })
  bench.sh('pve1', 'for _ in 1 2; do vzdump 140 --storage safe --remove 0; done')
  manual = bench.list('pve1', 'run/backups')

  await bench.deployChange({
    'guests/notes.yaml': notesFile({ backup: false, destroy: 'notes' }),
    'guests/shop.yaml': shopFile({ destroy: 'shop' }),
    'guests/plain.yaml': plainFile({ destroy: 'plain' }),
    'services/hosts.yaml': null,
  })

  // The folder of a simulated guest outlasts it, and stands for its backup.
  for (const guest of ['notes', 'shop', 'plain']) bench.write(guest, keysPath, `restrict ${limitedKey}\n${oldKey}`)
  bench.sh('pve1', `printf '%s\\n' '# ssh-ed25519 AAAArevoked' '${otherKey}' '${limitedKey}' >>${keysPath}`)
})
test.after(() => bench.close())

test('a guest joins no job while its earlier backups cannot be protected', async () => {
  const storagesPath = 'etc/pve/storage.cfg'
  const storages = bench.read('pve1', storagesPath)
  await bench.commit(guests())
  bench.write('pve1', storagesPath, storages.replace(/^\w+: safe\n/m, '$&\tmax-protected-backups 1\n'))
  const { failure } = await bench.deploy()
  bench.write('pve1', storagesPath, storages)

  assert.match(failure?.now ?? '', 'notes has not joined the job')
  assert.is(bench.listJobVmids(), undefined)
})

test('a VM that refuses the deployer and has no guest agent stops the revert with advice', async () => {
  bench.write('pve1', 'run/sim/no-agent', '')
  const { failure } = await bench.deploy()
  bench.sh('pve1', 'rm run/sim/no-agent')

  assert.match(failure?.what ?? '', /^shop .*cannot add its own: QEMU guest agent is not running/)
})

test('each guest keeps its keys, and gets those of its node', async () => {
  await bench.deployChange({})

  for (const guest of ['notes', 'shop', 'plain']) {
    const lines = bench.read(guest, keysPath).split('\n')
    const found = lines.filter((line) => /AAAA[a-z]+\b/.test(line))
    assert.equal(found, [`restrict ${limitedKey}`, oldKey, otherKey], guest)
  }
})

test('a guest joins a job that it never had, which cannot prune its earlier backups', async () => {
  const unprotected = manual.filter((name) => !bench.list('pve1', 'run/protected').includes(name))
  assert.equal([manual.length, unprotected, bench.listJobVmids()], [2, [], '120,130,140'])
  await bench.assertIdle()
})

test.run()
