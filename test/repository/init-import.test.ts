/** `quorate init --import` on a simulated cluster, with the commands of its page in the manual. */
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runInitCommand } from '../../scripts/commands/init.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { assertContract } from '../contracts/contract.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { importPage, listYamlBlocks, readPage, testedElsewhere } from '../docs/manual.ts'
import { enter, quorate, stepsOf } from '../docs/typing.ts'
import { createTempFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const folder = createTempFolder()
const [here, environment] = [process.cwd(), { ...process.env }]
const addresses = { pve1: '192.168.1.11', pve2: '192.168.1.12', pve3: '192.168.1.13' }
const servers = Object.values(addresses)
const wiki = listYamlBlocks('README.md')[0]!
let lab: SimulatedLab
let leave: () => void

const onNode = (path: string, node = 'pve1') => join(lab.folder(node), path)
const shell = (line: string) => void execFileSync('bash', ['-euc', line], { stdio: 'pipe' })

async function run(line: string, expected = 0) {
  const result = await quorate(line.split(' '))
  assert.is(result.exit, expected, `${line}\n${result.said}`)
  return result
}

test.before(async () => {
  const nodes = Object.entries(addresses).map(([name, address], index) => {
    const nic = `{ port: nic0, address: ${address}, gateway: 192.168.1.1 }`
    return [`nodes/${name}.yaml`, `id: ${index + 1}\naddresses: { lan: ${nic} }`] as const
  })
  const rendering = renderLabFiles({
    'lab.yaml': 'name: old\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }',
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.168.1.0/24], bridge: vmbr0, gateway: 192.168.1.1 }',
    'services/corosync.yaml': 'cluster: old\nlinks: [lan]',
    'services/proxmox.yaml': 'version: 9',
    'guests/wiki.yaml': wiki,
    ...Object.fromEntries(nodes),
  })
  const hosts = { rendering, proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  lab = await startSimulatedLab({ ...hosts, folder: join(folder, 'hosts'), pace: 40 })
  leave = enter(lab, rendering)
  for (const [node, address] of Object.entries(addresses)) {
    const bridge = `address ${address}/24\n\tgateway 192.168.1.1\n\tbridge-ports nic0\n\tbridge-stp off\n\tbridge-fd 0`
    const interfaces = `auto lo\niface lo inet loopback\n\niface nic0 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\t${bridge}\n`
    writeWithFolders(onNode('etc/network/interfaces', node), interfaces)
    writeFileSync(onNode('etc/os-release', node), 'ID=debian\nVERSION_ID="13"\n')
    writeFileSync(onNode('etc/debian_version', node), '13.1\n')
  }
  const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup,import\n'
  const thin = 'lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n'
  writeFileSync(onNode('etc/pve/storage.cfg'), `${local}\n${thin}`)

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

test('a refusal says how to go on, and leaves no folder', async () => {
  const all = `--server ${servers.join(' ')}`
  for (const [options, exit, advice] of [
    [all, 4, `quorate init ../refused --import ${all}`],
    ['--import --server 192.168.1.12', 4, '--server 192.168.1.12 192.168.1.11 192.168.1.13'],
    [`--import ${all} 192.168.1.11`, 4, 'list each server once'],
    [`--import --known-hosts /dev/null ${all}`, 4, '192.168.1.11=SHA256:…'],
    ['--import --server 127.0.0.1:1', 4, 'nothing was written next check the address after --server'],
    [`--import --repository no-subscription ${all}`, 2, 'omit --repository'],
    ['--import --node pve1=192.168.1.11/24', 2, 'with --server'],
    [`--import --name No ${all}`, 2, '--name'],
    ['--import', 2, '--import --server ADDRESS'],
  ] as const)
    assert.match((await run(`init ../refused ${options}`, exit)).said.replaceAll(/\s+/g, ' '), advice)
  assert.equal(readdirSync(folder).toSorted(), ['home', 'hosts'])
})

test("the page's commands change no host, and then the README's container is created", async () => {
  const guest = 'etc/pve/nodes/pve2/lxc/100.conf'
  const config = `hostname: printer\nmemory: 512\nnet0: name=eth0,bridge=vmbr0,ip=192.168.1.21/24,type=veth\nostype: alpine\nrootfs: local-lvm:vm-100-disk-0,size=4G\nunprivileged: 1\n`
  writeFileSync(onNode(guest), config)
  let said = ''
  for (const { line } of stepsOf(readPage(importPage)).filter((step) => testedElsewhere[step.line] === undefined)) {
    if (line.startsWith('quorate ')) said += (await run(line.replace('quorate ', ''))).said
    else if (line.startsWith('cd ')) process.chdir(line.replace('cd ', ''))
    else shell(line)
  }
  assert.match(said, /the first deployment will not change any host[^]* 0 steps confirmed/)
  assert.is(readFileSync(onNode(guest), 'utf8'), config)
  assert.match(
    readFileSync('lab/guests/wiki.yaml', 'utf8'),
    /# vmid: 110\n# node: pve1\n.*\n# {3}lan: 192\.168\.1\.20\n/,
  )
  assert.match(readFileSync('lab/guests/docker.yaml', 'utf8'), 'lan: 192.168.1.22')
  assert.not.match(readFileSync('README.md', 'utf8'), /quorate trust|--import|--adopt/)

  writeFileSync('lab/guests/wiki.yaml', wiki)
  shell("git commit -am 'Add the wiki'")
  await run('deploy --apply')
  const created = readFileSync(onNode('etc/pve/nodes/pve1/lxc/110.conf'), 'utf8')
  assert.match(created, /^net0: .*bridge=vmbr0,gw=192\.168\.1\.1,.*ip=192\.168\.1\.20\/24/m)

  // A clone that has not pulled the merge must not be told to destroy the new guest.
  shell('git reset -q --hard HEAD~')
  const { out } = await run('status')
  assert.match(out, 'not in the history of this checkout')
  assert.not.match(out, 'pct destroy')

  // A branch without commits has no history to compare with.
  shell('git checkout -q --orphan empty')
  assert.match((await run('status')).out, 'wiki (container 110) is no longer in the lab')
})

test('secrets stay on the servers without a key, and are encrypted for one that the user agrees to', async () => {
  const auth = 'authentication {\n auth_type PASS\n auth_pass hunter22\n }'
  for (const [index, node] of Object.keys(addresses).entries()) {
    const instance = `interface vmbr0\n virtual_router_id 10\n priority ${100 - index}\n ${auth}\n virtual_ipaddress {\n 192.168.1.5/24\n }`
    writeWithFolders(onNode('etc/keepalived/keepalived.conf', node), `vrrp_instance web {\n ${instance}\n}\n`)
  }
  const { out } = await run(`init ../keyless --import --json --server ${servers.join(' ')}`)
  const document = JSON.parse(out) as { import: { secrets: { unset: unknown[] } } }
  assertContract('init', document)
  assert.is(document.import.secrets.unset.length, 1)
  assert.not.ok(existsSync('.config/sops'))
  await run('check --lab ../keyless/lab')
  // The guest from the previous test is not replaced by the example.
  assert.match(readFileSync('../keyless/lab/guests/wiki.yaml', 'utf8'), /^vmid: 110$/m)
  rmSync('../keyless', { recursive: true })

  const keyboard = Object.assign(new PassThrough(), { isTTY: true }).end(`${servers.join(' ')}\ny\n`)
  const { printed, terminal } = recordingTerminal()
  const options = { positionals: ['../asked'], import: true, node: [], json: false }
  assert.is(await runInitCommand(options, terminal, keyboard), 0)
  assert.not.match(printed.out + printed.note, 'hunter22')
  assert.throws(() => shell('grep -r hunter22 ../asked'))
  const [, id] = /encrypted in secrets\.yaml: (\S+)/.exec(printed.out) ?? []
  assert.match((await run(`secrets get ${id} --lab ../asked/lab`)).out, 'hunter22')
  await run('secrets check --lab ../asked/lab')
})

test.run()
