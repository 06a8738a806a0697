/**
 * Guests that a deployment creates, on simulated hosts. The deployer is killed at some of the messages. To kill it at
 * the first message of each kind:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- new-guest
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { deployWithDisturbance, type MessageSelector } from '../../deployment/faults/disturbance.ts'
import { renderGuestLab as withNodeFiles, guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { useAndClose } from '../../tools/closing.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const pace = 20
/** Only the guest gets a file, because steps on the nodes would take half of each test's time. */
const guestLab = (changed: Readonly<Record<string, string | null>> = {}) =>
  withNodeFiles({ 'services/hosts.yaml': 'network: public\nhosts: [guests]\n', ...changed })
const lab = guestLab()
const definition = 'etc/pve/nodes/pve1/lxc/110.conf'
const note = 'etc/pve/quorate/guests/110'

/** `uncreatedGuests` lists the guests that do not exist yet. */
async function onHosts(
  does: (
    bench: TestBench,
    node: { read(path: string): string; write(path: string, text: string): void },
  ) => Promise<void>,
  uncreatedGuests: readonly string[] = ['wiki'],
  rendering: LabRendering = lab,
) {
  await useAndClose(
    startTestBench(rendering, pace, renderers, { proxmox: 'clustered', uncreatedGuests }),
    async (bench) => {
      const at = (path: string) => join(bench.lab.folder('pve1'), path)
      await does(bench, {
        read: (path) => readFileSync(at(path), 'utf8'),
        write(path, text) {
          mkdirSync(dirname(at(path)), { recursive: true })
          writeFileSync(at(path), text)
        },
      })
    },
  )
}

const disksOn = (bench: TestBench): Readonly<Record<string, string>> => {
  const folder = join(bench.lab.folder('pve1'), 'run/volumes')
  const names = existsSync(folder) ? readdirSync(folder) : []
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name), 'utf8')]))
}

test('no guest is created, and nothing is written to /etc/pve, while /etc/pve is not mounted', () =>
  onHosts(async (bench) => {
    const tree = join(bench.lab.folder('pve1'), 'etc/pve')
    rmSync(join(tree, '.version'))
    const outcome = await bench.deploy(lab)
    assert.not(existsSync(join(tree, '.version')), 'the simulated pmxcfs is still unmounted')
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'pmxcfs-unavailable', ['wiki', 'pve1'])
    assert.not(existsSync(join(tree, 'quorate')))
    assert.equal(disksOn(bench), {})
  }))

test('a missing guest is created before its first step, and the next run has nothing to do', () =>
  onHosts(async (bench, { read }) => {
    const whole = withNodeFiles()
    const looked = await bench.deploy(whole, { apply: false })
    assert.equal([looked.exit, looked.hosts['wiki']?.detail], [0, 'not created; step 3 would run'])
    assert.not(existsSync(join(bench.lab.folder('pve1'), definition)), 'a dry run creates nothing')
    const outcome = await expectSuccess(bench.deploy(whole))
    assert.is(outcome.hosts['wiki']?.outcome, 'applied')
    assert.match(read(definition), /^hostname: wiki$/m)
    assert.match(read(definition), /^net0: name=eth0,bridge=vmbr0,hwaddr=\S{17},ip=192\.0\.2\.110\/24,/m)
    assert.is(read(note), 'made wiki\n')
    assert.ok(existsSync(join(bench.lab.folder('wiki'), 'etc/hosts')))
    const disks = disksOn(bench)
    const again = await bench.deploy(whole)
    assert.equal([again.exit, again.steps, disksOn(bench)], [0, [], disks])
  }))

const vmFile = `type: vm
vmid: 110
node: pve1
work: wiki
addresses: { public: 192.0.2.110 }
create: { image: 'local:import/debian.qcow2', disk: 20GiB }
`

test('the host key of a VM without a guest agent is read from its console, and saved for later runs', () => {
  const vm = guestLab({ 'guests/wiki.yaml': vmFile })
  return onHosts(
    async (bench, { read, write }) => {
      write('run/sim/no-agent', '')
      await expectSuccess(bench.deploy(vm))
      assert.match(read('etc/pve/quorate/guests/110.keys'), /^ssh-ed25519 \S+$/m)
      const again = await bench.deploy(vm)
      assert.equal([again.exit, again.steps], [0, []])
    },
    ['wiki'],
    vm,
  )
})

test('a VM is created from an image, its agent reports its host key, and a later cloud-init change keeps its disk', () => {
  const vm = guestLab({ 'guests/wiki.yaml': vmFile })
  return onHosts(
    async (bench, { read }) => {
      await expectSuccess(bench.deploy(vm))
      const conf = read('etc/pve/nodes/pve1/qemu-server/110.conf')
      assert.match(conf, /^ipconfig0: ip=192\.0\.2\.110\/24$/m)
      assert.match(conf, /^scsi0: local-lvm:vm-110-disk-0,discard=on,size=20G$/m)
      const again = await bench.deploy(vm)
      assert.equal([again.exit, again.steps], [0, []])
      const disks = disksOn(bench)
      const other = guestLab({ 'guests/wiki.yaml': vmFile.replace('192.0.2.110 ', '192.0.2.120 ') })
      await expectSuccess(bench.deploy(other, { previousRoutes: { wiki: vm.hosts['wiki']!.way } }))
      assert.match(read('etc/pve/nodes/pve1/qemu-server/110.conf'), /^ipconfig0: ip=192\.0\.2\.120\/24$/m)
      assert.equal(disksOn(bench), disks, 'a cloud-init change does not replace the VM')
    },
    ['wiki'],
    vm,
  )
})

test('an image is not mistaken for a leftover volume, and an image larger than the disk is refused', () => {
  const vm = guestLab({ 'guests/wiki.yaml': vmFile })
  return onHosts(
    async (bench, { write }) => {
      const storage = 'run/sim/api/nodes/pve1/storage'
      write(`${storage}/local/content/110.json`, '[{ "content": "import", "volid": "local:import/debian.qcow2" }]')
      write(`${storage}/local/content/local:import/debian.qcow2.json`, `{ "size": ${20 * 2 ** 30 + 1} }`)
      assert.match((await bench.deploy(vm)).failure?.next ?? '', 'disk: 21GiB')
      assert.equal(disksOn(bench), {})
      write(`${storage}/local/content/local:import/debian.qcow2.json`, `{ "size": ${20 * 2 ** 30} }`)
      write('run/sim/fails-to-resize', 'no space left')
      assert.match(
        (await bench.deploy(vm)).failure?.what ?? '',
        'scsi0 of guest 110 did not grow to 20G: no space left',
      )
      rmSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-resize'))
      await expectSuccess(bench.deploy(vm))
    },
    ['wiki'],
    vm,
  )
})

test("the newest template for the node's architecture is used, and a failed download is reported", () =>
  onHosts(async (bench, { write }) => {
    const names = ['13.1-2_amd64', '13.10-1_amd64', '13.11-1_arm64'].map((end) => `debian-13-standard_${end}.tar.zst`)
    write('run/sim/templates', `${names.join('\n')}\n`)
    write('run/sim/fails-to-download', 'download failed: connection refused\n')
    assert.match((await bench.deploy(lab)).failure?.what ?? '', /connection refused.*was not downloaded to local/)
    rmSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-download'))
    await expectSuccess(bench.deploy(lab))
    assert.equal(readdirSync(join(bench.lab.folder('pve1'), 'var/lib/vz/template/cache')), [names[1]])
  }))

test('a new guest with "survives" gets its replication jobs before it is added to HA', () => {
  const surviving = guestLab({
    'nodes/pve3.yaml': 'id: 3\naddresses: { public: { port: eno1, address: 192.0.2.13, gateway: 192.0.2.1 } }\n',
    'services/proxmox.yaml': 'version: 9\nstorage: { tank: { zfspool: rpool/data, content: [images, rootdir] } }\n',
    'guests/wiki.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: {}\nsurvives: { node: 15m }\n',
  })
  return onHosts(
    async (bench, { read }) => {
      const has = (path: string) => existsSync(join(bench.lab.folder('pve1'), 'etc/pve', path))
      const connect = interceptMessages(bench.connect, (_at, send) => {
        assert.ok(!has('ha/resources.cfg') || has('replication.cfg'))
        return send()
      })
      await expectSuccess(bench.deploy(surviving, { connect, acceptOutage: ['watchdog'] }))
      assert.equal(read('etc/pve/replication.cfg').match(/target \w+/g), ['target pve2', 'target pve3'])
      assert.equal((await expectSuccess(bench.deploy(surviving))).steps, [])
    },
    ['wiki'],
    surviving,
  )
})

test('a first deployment updates an existing guest without managed files, and does not plan to create it', () => {
  const larger = guestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\nmemory: 2GiB\naddresses: { public: 192.0.2.110 }\ncreate: {}\n',
  })
  return onHosts(async (bench, { read }) => {
    await expectSuccess(bench.deploy(larger))
    assert.match(read(definition), /^memory: 2048$/m)
    assert.not(bench.events.some((event) => event.kind === 'planned' && event.rollout.makes !== undefined))
    assert.equal((await expectSuccess(bench.deploy(larger))).steps, [])
  }, [])
})

test('if the node lacks the storage, the guest is not created and nothing is left behind', () => {
  const wrong = guestLab({
    'guests/wiki.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: { storage: elsewhere }\n',
  })
  return onHosts(async (bench) => {
    const outcome = await bench.deploy(wrong)
    assertFailure(outcome.failure, 'guest-create-failed', ['pve1', 'wiki', '"elsewhere"', 'pve1 has local ('])
    assert.is(outcome.failure?.now, 'nothing was changed on any host')
    assert.equal([existsSync(join(bench.lab.folder('pve1'), definition)), disksOn(bench)], [false, {}])
    assert.is((await bench.deploy(lab)).exit, 0)
  })
})

test('a guest without managed files is created too', () => {
  const alone = guestLab({ 'services/hosts.yaml': null })
  return onHosts(
    async (bench, { read }) => {
      await expectSuccess(bench.deploy(alone))
      assert.is(read(note), 'made wiki\n')
      assert.is((await bench.deploy(alone)).exit, 0)
      assert.is(bench.events.filter(({ kind }) => kind === 'guest').length, 2)
    },
    ['wiki'],
    alone,
  )
})

test('a guest that existed and has disappeared is recreated only with --create-empty', () =>
  onHosts(async (bench, { read }) => {
    assert.is((await bench.deploy(lab)).exit, 0)
    rmSync(join(bench.lab.folder('pve1'), definition))
    const outcome = await bench.deploy(lab)
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'guest-missing', ['wiki', '110'])
    assert.match(outcome.failure?.next ?? '', /"quorate restore wiki".* --create-empty wiki"$/)
    assert.is(read(note), 'made wiki\n')
    rmSync(join(bench.lab.folder('pve1'), 'run/guests/110'))
    await bench.lab.clock.sleep(5000)
    const createEmpty = () => bench.deploy(lab, { createEmpty: ['wiki'] })
    assertFailure((await createEmpty()).failure, 'guest-conflict', ['local-lvm:vm-110-disk-0'])
    rmSync(join(bench.lab.folder('pve1'), 'run/volumes'), { recursive: true })
    await expectSuccess(createEmpty())
  }))

test('a manually created guest is adopted as it is, and is not recreated if it disappears', () =>
  onHosts(async (bench, { read, write }) => {
    write(definition, read(definition).replace('hostname: wiki', 'hostname: Wiki.example.com'))
    await expectSuccess(bench.deploy(lab))
    assert.is(read(note), 'made wiki\n')
    assert.not(bench.events.some(({ kind }) => kind === 'guest'))
    rmSync(join(bench.lab.folder('pve1'), definition))
    assertFailure((await bench.deploy(lab)).failure, 'guest-missing', ['wiki', '110'])
  }, []))

test('a guest that is removed from the lab keeps running, and status reports it', () =>
  onHosts(async (bench, { read }) => {
    assert.is((await bench.deploy(lab)).exit, 0)
    const before = read(definition)
    const without = withNodeFiles({ 'guests/wiki.yaml': null })
    await expectSuccess(bench.deploy(without))
    assert.is(read(definition), before)
    const { hosts } = await queryLabDriftStatus(without, [], bench.connect)
    assert.match(
      hosts['pve1']?.pending.join() ?? '',
      /^wiki \(container 110\) is no longer in the lab but keeps running/,
    )
    assert.equal(hosts['pve2']?.pending, [])
    const whole = await queryLabDriftStatus(lab, ['pve1'], bench.connect)
    assert.equal(whole.hosts['pve1']?.pending, [])
  }))

test('a missing guest is not created if it was in the lab before it got "create"', () =>
  onHosts(async (bench) => {
    const { guest: _made, ...way } = lab.hosts['wiki']!.way
    await expectSuccess(bench.deploy(withNodeFiles({ 'guests/wiki.yaml': null })))
    const outcome = await bench.deploy(lab, { previousRoutes: { wiki: way } })
    assertFailure(outcome.failure, 'guest-missing')
  }))

test('the first deployment creates a guest that lacked "create" in the commit before', () =>
  onHosts(async (bench, { read }) => {
    const { guest: _made, ...way } = lab.hosts['wiki']!.way
    // Without a commit, the hosts record the same as after an unfinished run.
    await expectSuccess(bench.deploy(withNodeFiles({ 'guests/wiki.yaml': null }), { commit: null }))
    await expectSuccess(bench.deploy(lab, { previousRoutes: { wiki: way } }))
    assert.is(read(note), 'made wiki\n')
  }))

test('a new guest is created before it is added to HA', () => {
  const ha = guestLab({
    'services/hosts.yaml': null,
    'services/proxmox.yaml': 'version: 9\nha: { resources: { wiki: {} } }\n',
  })
  return onHosts(
    async (bench, { read }) => {
      const order: string[] = []
      const connect = interceptMessages(bench.connect, ({ verb, host }, send) => {
        order.push(verb === 'activate' && read('etc/pve/nodes/pve1/lxc/110.conf') !== '' ? 'told' : `${verb} ${host}`)
        return send()
      })
      await expectSuccess(bench.deploy(ha, { connect }))
      assert.match(read('etc/pve/ha/resources.cfg'), /^ct: 110$/m)
      assert.ok(order.indexOf('make pve1') !== -1 && order.indexOf('make pve1') < order.indexOf('told'), order.join())
    },
    ['wiki'],
    ha,
  )
})

test('a guest that takes the VMID just before the creation is left alone, and the run fails', () =>
  onHosts(async (bench, { write, read }) => {
    const theirs = 'hostname: wiki\nrootfs: local-lvm:vm-110-disk-0,size=8G\n'
    const connect = interceptMessages(bench.connect, ({ verb }, send) => {
      if (verb === 'make') write(definition, theirs)
      return send()
    })
    const outcome = await bench.deploy(lab, { connect })
    assert.match(outcome.failure?.what ?? '', 'another guest with VMID 110 was created on pve1')
    assert.is(read(definition), theirs)
  }))

test('a VMID is refused if another guest has it, or if an earlier guest has left a backup under it', async () => {
  await onHosts(async (bench, { write }) => {
    write(definition, 'hostname: shop\nrootfs: local-lvm:vm-110-disk-0,size=8G\n')
    const outcome = await bench.deploy(lab)
    assertFailure(outcome.failure, 'guest-conflict', ['110', 'wiki', '"shop"', 'pve1'])
  })
  await onHosts(async (bench, { write }) => {
    write('run/sim/api/nodes/pve1/storage.json', '[{ "storage": "local" }]')
    write(
      'run/sim/api/nodes/pve1/storage/local/content/110.json',
      '[{ "volid": "local:backup/vzdump-lxc-110.tar.zst", "vmid": 110 }]',
    )
    const outcome = await bench.deploy(lab)
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'guest-conflict', ['local:backup/vzdump-lxc-110.tar.zst'])
    assert.not(existsSync(join(bench.lab.folder('pve1'), definition)))
  })
})

test('an error from Proxmox VE during a creation is reported, and the next run creates the guest', () =>
  onHosts(async (bench, { write, read }) => {
    write('run/sim/fails-to-create', 'not enough space')
    const outcome = await bench.deploy(lab)
    assertFailure(outcome.failure, 'guest-create-failed', ['pve1', 'wiki', '110', 'not enough space'])
    assert.match(outcome.failure?.what ?? '', 'container 110 does not exist')
    rmSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-create'))
    write('run/sim/fails-to-boot', '')
    assert.match((await bench.deploy(lab)).failure?.what ?? '', 'container 110 exists on pve1')
    rmSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-boot'))
    assert.is((await bench.deploy(lab)).exit, 0)
    assert.is(read(note), 'made wiki\n')
  }))

test('a guest whose services need packages is created only with "packages: install"', () => {
  const more = { 'services/dnsmasq.yaml': 'network: public\nservers: { wiki: {} }\n' }
  const bare = guestLab(more)
  return onHosts(
    async (bench) => {
      const { failure } = await bench.deploy(bare)
      assertFailure(failure, 'prerequisite-missing', ['wiki', 'bind9-dnsutils, dnsmasq'])
      assert.match(failure?.next ?? '', 'packages: install')
      const whole = guestLab({ ...more, 'lab.yaml': `${guestLabYaml}packages: install\n` })
      await expectSuccess(bench.deploy(whole))
    },
    ['wiki'],
    bare,
  )
})

test('if a node went down while creating a guest, the error gives the commands to remove it', () =>
  onHosts(async (bench, { write }) => {
    write(definition, 'hostname: wiki\nlock: create\n')
    write(note, 'making wiki\n')
    const outcome = await bench.deploy(lab)
    assert.match(outcome.failure?.next ?? '', /on pve1: pct unlock 110 && pct destroy 110/)
  }))

test('a new guest whose first step fails is stopped but kept, and the next run starts it', () =>
  onHosts(async (bench, { read }) => {
    // The guest's sshd responds, but the file cannot be installed there.
    const full = join(bench.lab.folder('wiki'), 'etc/hosts')
    mkdirSync(full, { recursive: true })
    writeFileSync(join(full, 'own'), 'own\n')
    const outcome = await bench.deploy(lab)
    assert.is.not(outcome.exit, 0)
    assert.is(read(note), 'stopped wiki\n')
    const disks = disksOn(bench)
    rmSync(full, { recursive: true })
    await expectSuccess(bench.deploy(lab))
    assert.equal(disksOn(bench), disks)
    assert.is(read(note), 'made wiki\n')
  }))

test('after a kill at any message, the next run creates the guest exactly once', async () => {
  const all: MessageSelector[] = []
  await onHosts(async (bench) => {
    const connect = interceptMessages(bench.connect, ({ host, verb, nth }, send) => {
      all.push({ host, verb, nth })
      return send()
    })
    assert.is((await bench.deploy(lab, { connect })).exit, 0)
  })
  const verbs = ['fence', 'make', 'made', 'stage', 'arm', 'activate', 'confirm', 'record', 'prune']
  const writing = isExhaustiveRun ? verbs : ['fence', 'make', 'activate']
  const cases = all.filter(
    ({ host, verb, nth }) =>
      nth === 1 && writing.includes(verb) && (host === 'wiki' || ['make', 'made'].includes(verb)),
  )
  assert.ok(cases.some(({ verb }) => verb === 'make') && cases.some(({ host }) => host === 'wiki'))
  const faults: string[] = []
  for (const at of cases) {
    await onHosts(async (bench, { read }) => {
      const held = { bench, clock: bench.lab.clock, note: () => {} }
      const { wasInjected } = await deployWithDisturbance(
        held,
        { kind: 'fault', fault: 'killed', when: 'after', at },
        lab,
      )
      await bench.lab.clock.sleep(65_000)
      const outcome = await bench.deploy(lab)
      const words = `after ${at.verb} to ${at.host}`
      if (!wasInjected) faults.push(`${words}: the message was never sent`)
      if (outcome.exit !== 0) faults.push(`${words}: ${outcome.failure?.what}`)
      if (read(note) !== 'made wiki\n' || Object.keys(disksOn(bench)).length !== 1)
        faults.push(`${words}: ${read(note)}`)
    })
  }
  assert.equal(faults, [])
})

test.run()
