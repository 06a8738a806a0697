/** A node has the name that Proxmox VE has for it, with its capitals, from the import to later deployments. */
import { execFileSync } from 'node:child_process'
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { enter, quorate } from '../docs/typing.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = createTempFolder()
const [here, environment] = [process.cwd(), { ...process.env }]
const addresses = { Attic: '192.168.4.11', BigBox: '192.168.4.12' }
const printerPath = 'etc/pve/nodes/BigBox/lxc/100.conf'
const printer =
  'hostname: printer\nmemory: 512\nnet0: name=eth0,bridge=vmbr0,ip=192.168.4.21/24,type=veth\nostype: alpine\nrootfs: fast:vm-100-disk-0,size=4G\nunprivileged: 1\n'
const wiki =
  'type: lxc\nvmid: 110\nnode: BigBox\naddresses: { lan: 192.168.4.20 }\nmemory: 1GiB\ncreate: { storage: fast }\n'
let lab: SimulatedLab
let leave: () => void

const onNode = (path: string, node = 'Attic') => join(lab.folder(node), path)
const commit = () => execFileSync('bash', ['-euc', 'git add -A; git commit -qm Change'])

async function run(line: string) {
  const { exit, said } = await quorate(line.split(' '))
  assert.is(exit, 0, `${line}\n${said}`)
  return said
}

test.before(async () => {
  const nodes = Object.entries(addresses).map(([name, address], index) => {
    const nic = `{ port: nic0, address: ${address}, gateway: 192.168.4.1 }`
    return [`nodes/${name}.yaml`, `id: ${index + 1}\naddresses: { lan: ${nic} }`] as const
  })
  const rendering = renderLabFiles({
    'lab.yaml': 'name: old\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }',
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.168.4.0/24], bridge: vmbr0, gateway: 192.168.4.1 }',
    'services/corosync.yaml': 'cluster: old\nlinks: [lan]',
    'services/proxmox.yaml': 'version: 9\nstorage: { fast: { lvmthin: pve/data, content: [rootdir, images] } }',
    'guests/wiki.yaml': wiki,
    ...Object.fromEntries(nodes),
  })
  const hosts = { rendering, proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  lab = await startSimulatedLab({ ...hosts, folder: join(folder, 'hosts'), pace: 40 })
  leave = enter(lab, rendering)
  for (const [node, address] of Object.entries(addresses)) {
    const bridge = `address ${address}/24\n\tgateway 192.168.4.1\n\tbridge-ports nic0\n\tbridge-stp off\n\tbridge-fd 0`
    const interfaces = `auto lo\niface lo inet loopback\n\niface nic0 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\t${bridge}\n`
    writeWithFolders(onNode('etc/network/interfaces', node), interfaces)
    writeFileSync(onNode('etc/os-release', node), 'ID=debian\nVERSION_ID="13"\n')
    writeFileSync(onNode('etc/debian_version', node), '13.1\n')
  }
  const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup,import\n'
  const thin = 'lvmthin: fast\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n\tnodes BigBox\n'
  writeFileSync(onNode('etc/pve/storage.cfg'), `${local}\n${thin}`)
  writeFileSync(onNode(printerPath), printer)

  writeWithFolders(join(folder, 'home/.ssh/known_hosts'), lab.knownHosts)
  writeFileSync(join(folder, 'home/.ssh/id_ed25519'), lab.privateKey, { mode: 0o600 })
  writeFileSync(join(folder, 'home/.gitconfig'), '[user]\nname = you\nemail = you@localhost\n')
  for (const name of Object.keys(process.env))
    if (/^(?:SOPS_|XDG_CONFIG_HOME|SSH_AUTH_SOCK|QUORATE_SSH_CONFIG)/.test(name)) delete process.env[name]
  process.env['HOME'] = join(folder, 'home')
})

test.before.each(() => process.chdir(join(folder, 'home')))

test.after(async () => {
  leave()
  process.chdir(here)
  Object.assign(process.env, environment)
  await lab.close()
})

test('import takes the capitals from the host, whichever the command line has', async () => {
  await run(`import attic=${addresses.Attic} BIGBOX=${addresses.BigBox} --out cased --known-hosts .ssh/known_hosts`)
  assert.equal(readdirSync('cased/nodes').toSorted(), ['Attic.yaml', 'BigBox.yaml'])
  assert.match(readFileSync('cased/guests/printer.yaml', 'utf8'), 'node: BigBox')
})

test('a node under another name loses its guests, and the advice brings them back', async () => {
  const importAs = (name: string) =>
    run(`import Attic=${addresses.Attic} ${name}=${addresses.BigBox} --out as-${name} --known-hosts .ssh/known_hosts`)
  const [, advised = ''] =
    /but "second" on the command line; import again with (\w+)=ADDRESS/.exec(await importAs('second')) ?? []
  await importAs(advised)
  assert.equal(readdirSync(`as-${advised}/guests`), ['printer.yaml'])
})

test('the first deployment is idle, and a later one changes and creates guests on that node', async () => {
  await run(`init ../home-lab --import --server ${Object.values(addresses).join(' ')}`)
  process.chdir('../home-lab')
  assert.match(
    readFileSync('lab/services/proxmox.yaml', 'utf8'),
    /fast:\n +lvmthin: pve\/data\n.*\n +nodes: \[BigBox\]/,
  )
  commit()
  assert.match(await run('deploy --apply'), ' 0 steps confirmed')
  assert.is(readFileSync(onNode(printerPath), 'utf8'), printer)

  const file = 'lab/guests/printer.yaml'
  writeFileSync(file, readFileSync(file, 'utf8').replace('512MiB', '768MiB'))
  writeFileSync('lab/guests/wiki.yaml', wiki)
  appendFileSync('lab/services/proxmox.yaml', 'datacenter: { keyboard: de }\n')
  commit()
  await run('deploy --apply')
  assert.match(readFileSync(onNode(printerPath), 'utf8'), 'memory: 768')
  assert.match(readFileSync(onNode('etc/pve/nodes/BigBox/lxc/110.conf'), 'utf8'), 'hostname: wiki')
  assert.equal(readdirSync(onNode('etc/pve/nodes')).toSorted(), ['Attic', 'BigBox'])
  await run('site --out ../site')
})

test('only a node may have capitals, and no two hosts differ only in case', () => {
  const node = (name: string) => `nodes/${name}.yaml: { id: 4, addresses: { lan: { port: eno1, address: 10.9.0.4 } } }`
  const guest = 'guests/Mail.yaml: { type: lxc, vmid: 101, node: n1, addresses: { lan: 10.9.0.21 } }'
  const listNameErrors = (patch: string) =>
    listLabProblems(buildSmallLab(patch)).flatMap(({ rule, message }) => (rule === 'host-name' ? [message] : []))
  assert.equal([node('Shed'), node('N1'), node('Web'), node('All'), guest].map(listNameErrors), [
    [],
    ['"n1" differs from the node "N1" only in case'],
    ['"web" differs from the node "Web" only in case'],
    ['"All" is reserved and cannot be used as a host name'],
    ['"Mail" is not a valid host name'],
  ])
})

test('k3s is probed under the lower-case name that Kubernetes gives a node', () => {
  const node = 'nodes/Shed.yaml: { id: 4, addresses: { lan: { port: eno1, address: 10.9.0.4 } } }'
  const { hosts } = renderLabFiles(buildSmallLab(node, 'services/k3s.yaml: { network: lan, servers: [Shed, n1, n2] }'))
  const probes = hosts['n1']!.groups.flatMap(({ members }) => members).flatMap(({ up }) => up)
  const pattern = probes.find(({ title }) => title.includes('sees all servers'))?.stdout ?? '$^'
  assert.match(
    ['n1', 'n2', 'shed'].map((name) => `${name} Ready control-plane,etcd\n`).join(''),
    new RegExp(pattern, 'm'),
  )
})

test.run()
