/** Ceph storage and its key files, Ceph in `status`, and the removal of Ceph nodes. Runs on simulated hosts. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { queryCephStatus } from '../../../scripts/lib/proxmox/ceph/read-cluster.ts'
import { openHostSession, type Session } from '../../../scripts/lib/hosts/session.ts'
import { refuseRemovingNodesWithCephDaemons } from '../../../scripts/lib/proxmox/cluster/ceph-daemons.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { runReplacePreparation, startNodeReplacementLab } from '../../deployment/labs/replaced-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { installSimulatedCeph } from '../../deployment/labs/simulated-ceph.ts'

const labOf = (storage: object = {}) =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'services/proxmox.yaml': JSON.stringify({
      version: 9,
      storage: { plain: { dir: '/srv/p', content: ['iso'] }, ...storage },
    }),
  })
const rbd = (pool: string, keys: object = {}) => ({ rbd: { pool, ...keys }, content: ['images'] })
const keyring = '[client.admin]\n\tkey = YWRtaW4ta2V5IQ==\n'
const nodes = [{ host: 'pve1', ceph: { daemons: ['mon.pve1'], subnets: [] } }]

let bench: TestBench
let session: Session
let ceph: ReturnType<typeof installSimulatedCeph>
const pathOf = (name: string) => join(bench.lab.folder('pve1'), 'etc/pve', name)
const read = (name: string) => (existsSync(pathOf(name)) ? readFileSync(pathOf(name), 'utf8') : null)
function put(name: string, text: string) {
  mkdirSync(dirname(pathOf(name)), { recursive: true })
  writeFileSync(pathOf(name), text)
}

const test = suite('Ceph in a Proxmox VE cluster')
test.before(async () => {
  bench = await startTestBench(labOf(), 40, renderers, { proxmox: 'clustered' })
  await expectSuccess(bench.deploy(labOf()))
  const layout = { monitors: ['pve1'], osds: ['pve1'], metadataServers: ['pve1'], pools: ['vms', 'old'] }
  ceph = installSimulatedCeph((host) => bench.lab.folder(host), layout)
  put('priv/ceph.client.admin.keyring', keyring)
  session = openHostSession(bench.connect, { pve1: labOf().hosts['pve1']!.way }, '-', bench.lab.clock)
})
test.after(async () => {
  session.close()
  await bench.close()
})

async function refusalOf(storage: object): Promise<string> {
  const before = read('storage.cfg')
  const { exit, failure } = await bench.deploy(labOf(storage))
  assert.equal([exit, failure?.code, read('storage.cfg')], [4, 'cluster-config-unsafe', before])
  return failure?.what ?? ''
}

async function removalRefusal(node: string): Promise<string> {
  const error = await refuseRemovingNodesWithCephDaemons(session, nodes, [node], 'be replaced').catch(
    (thrown: unknown) => thrown,
  )
  assert.ok(error instanceof FailureError)
  assert.is(error.failure.code, 'node-has-ceph-daemons')
  return `${error.failure.what} | ${error.failure.next}`
}

test('a missing pool, file system or key is reported before the first step', async () => {
  const what = await refusalOf({
    aa: rbd('typo'),
    bb: { cephfs: { name: 'other' }, content: ['iso'] },
    cc: rbd('vms', { monitors: ['192.0.2.99'] }),
  })
  assert.match(what, /"aa" needs the Ceph pool typo, but Ceph has only vms, old.*file system other.*"cc" has no key/)
})

const storages = { vms: rbd('vms'), old: rbd('old'), files: { cephfs: {}, content: ['iso'] } }
const readKeys = () => ['vms.keyring', 'files.secret', 'old.keyring'].map((name) => read(`priv/ceph/${name}`))

test('a step that fails removes the key files that it created', async () => {
  put('priv/ceph/old.keyring', 'mine\n')
  // A folder in place of the temporary file makes the last key fail.
  const lab = labOf({ ...storages, zz: rbd('vms', { namespace: 'z' }) })
  mkdirSync(pathOf('priv/ceph/zz.keyring.new'))
  const { exit } = await bench.deploy(lab)
  assert.is.not(exit, 0)
  assert.equal(readKeys(), [null, null, 'mine\n'])
  assert.not.match(read('storage.cfg') ?? '', 'rbd')
})

test("Ceph key files are copied from the node's keyring, and an existing key file is kept", async () => {
  await expectSuccess(bench.deploy(labOf(storages)))
  assert.equal(readKeys(), [keyring, 'YWRtaW4ta2V5IQ==\n', 'mine\n'])
})

test('a storage in use is neither removed nor pointed at another pool', async () => {
  put('nodes/pve1/qemu-server/300.conf', 'scsi0: vms:vm-300-disk-0\n')
  assert.match(await refusalOf({}), '"vms" would be removed')
  assert.match(await refusalOf({ vms: rbd('old'), files: storages.files }), '"vms" would point to rbd old')
})

test('a dead node with a monitor and OSDs is not removed, and status shows what is down', async () => {
  await refuseRemovingNodesWithCephDaemons(session, nodes, ['pve9'], 'be replaced')
  assert.match(await removalRefusal('pve1'), /mon\.pve1, osd\.0, osd\.1 .*safe-to-destroy 0 1/)
  for (const name of ['osd.0', 'osd.1']) ceph.breakDaemon(name)
  assert.match(await removalRefusal('pve1'), /ceph osd out 0 1; check .*ceph osd purge 1 .*ceph mon remove pve1/)
  const status = await queryCephStatus(session, nodes)
  assert.ok(status)
  const text = formatLabStatus({ format: 1, lab: 'a', hosts: {}, ceph: status }, 0)
  assert.match(text, /1 of 1 monitors in quorum · 0 of 2 OSDs up[^]*! OSD_DOWN[^]*! osd\.1 on pve1 is down/)
})

test('no node is removed while Ceph does not answer', async () => {
  ceph.hang()
  assert.match(await removalRefusal('pve9'), 'Ceph does not answer')
  assert.is((await queryCephStatus(session, nodes))?.health, null)
})

test('replace and deploy both ask Ceph before they remove a node', () =>
  useAndClose(startNodeReplacementLab(20), async (lab) => {
    const { bench: cluster, target } = lab
    // The new server has no daemons, so pve2 is only known to Ceph.
    installSimulatedCeph((host) => cluster.lab.folder(host), { monitors: ['pve1', 'pve2', 'pve3'], osds: ['pve2'] })
    rmSync(join(cluster.lab.folder('pve2'), 'var/lib/ceph'), { recursive: true })
    const error = await runReplacePreparation(lab).catch((thrown: unknown) => thrown)
    assert.ok(error instanceof FailureError)
    assert.match(error.failure.what, 'pve2 cannot be replaced, because Ceph still lists mon.pve2, osd.0, osd.1')
    const { pve2: _removed, ...others } = target.hosts
    const dropFromNodeLists = (_key: string, value: unknown) =>
      Array.isArray(value)
        ? value.filter(
            (item) =>
              !/"(?:name|host)":"pve2"/.test(JSON.stringify(item)) || !/"(?:node)?id":\d/i.test(JSON.stringify(item)),
          )
        : value
    const hosts = JSON.parse(JSON.stringify(others), dropFromNodeLists) as typeof others
    const { failure } = await cluster.deploy({ ...target, hosts }, { without: ['pve2'] })
    assert.match(failure?.what ?? '', 'pve2 cannot leave the cluster, because Ceph still lists', failure?.what)
  }))

test.run()
