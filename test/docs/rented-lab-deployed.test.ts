/** Deploys all of lab/ to simulated new servers, with the commands of docs/examples/rented-lab.md. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { renderLabSources } from '../definition/valid-lab.ts'
import { k3sTestDoubleChecksum } from '../deployment/labs/k3s-double.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { applyLabEdit } from '../rehearsal/edited-lab.ts'
import { withEnvironment } from '../tools/environment.ts'
import { initOptions, pinNodesSteps, readSection } from './first-day.ts'
import { rentedLabPage } from './manual.ts'
import { enter, quorate, withKeys } from './typing.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-rented-'))
const identity = join(folder, 'identity')
test.after(() => removeHostFolders(folder))

test('all of lab/ deploys to new servers, and a second run has nothing to do', async () => {
  const repository = join(folder, 'my-lab')
  await type(`quorate init ${repository} ${initOptions('Rented')}`)

  const home = join(folder, 'home')
  writeWithFolders(join(home, '.gitconfig'), '[user]\nname = you\nemail = you@localhost\n')
  await withEnvironment({ HOME: home, PATH: process.env['PATH'] ?? '' }, repository, async () => {
    await copyLab()
    await deployLab(renderLabSources(readLabSourceFiles('lab')))
  })
})

async function type(line: string, expected = 0): Promise<string> {
  const [program, ...words] = line.split(' ')
  if (program !== 'quorate') return execFileSync('bash', ['-euc', line], { encoding: 'utf8', stdio: 'pipe' })

  const { exit, said } = await quorate(words[0] === 'deploy' ? [...words, '--identity', identity] : words)
  assert.is(exit, expected, `${line}\n${said}`)
  return said
}

async function copyLab(): Promise<void> {
  // The page needs only this part of "npm install".
  cpSync(join(repositoryRoot, 'lab'), 'node_modules/quorate/lab', { recursive: true })
  writeFileSync('lab/known_hosts', '# pinned by init\n')
  for (const { line } of readSection(rentedLabPage, 'Copy the lab')) await type(line)
  assert.is(readFileSync('lab/known_hosts', 'utf8'), '# pinned by init\n')
  rmSync('node_modules', { recursive: true })
  assert.match(readFileSync('lab/nodes/pve1.yaml', 'utf8'), '=../../node_modules/quorate/lab.schema.json#')

  // The other placeholders suit the simulated servers.
  applyLabEdit('lab', ['services/k3s.yaml', '0'.repeat(64), k3sTestDoubleChecksum])
  applyLabEdit('lab', ['guest-defaults.yaml', 'https://images.example.com', 'http://127.0.0.1:9'])
}

async function deployLab(rendering: LabRendering): Promise<void> {
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 10, manualInstalls: 'none' })
  const leave = enter(lab, rendering)
  try {
    writeFileSync(identity, lab.privateKey, { mode: 0o600 })
    writeInstallerFiles(lab, rendering)
    addTestDoubles(join(folder, 'hosts/.lab/bin'))

    for (const { line, exit } of [...pinNodesSteps, ...readSection(rentedLabPage, 'Deploy')]) {
      const said = await type(withKeys(line, lab, rendering), exit)
      if (exit !== 0) assert.match(said, '/etc/network/interfaces')
    }

    assertLabRuns(lab, rendering)
    assert.match(await type('quorate deploy --apply'), 'nothing to do, so nothing was written')
  } finally {
    leave()
    await lab.close('permanently')
  }
}

function writeInstallerFiles(lab: SimulatedLab, { hosts }: LabRendering): void {
  for (const { host, way } of Object.values(hosts).filter(({ kind }) => kind === 'node')) {
    const [address = ''] = way.addresses
    const bridge = `address ${address}/24\n\tgateway ${address.replace(/\d+$/, '1')}\n\tbridge-ports eno1`
    const interfaces = `auto lo\niface lo inet loopback\n\nauto vmbr0\niface vmbr0 inet static\n\t${bridge}\n`
    writeWithFolders(join(lab.folder(host), 'etc/network/interfaces'), interfaces)
    writeWithFolders(join(lab.folder(host), 'etc/os-release'), 'VERSION_CODENAME=trixie\n')
  }
}

/** The simulator has no Prometheus and no PAM. test/proxmox/example-lab*.test.ts run the real ones. */
function addTestDoubles(bin: string): void {
  const exporter = 'systemctl is-active prometheus-node-exporter.service >/dev/null'
  const printSocket = String.raw`sed -n 's/.*listen-address=\([^ ]*\).*/LISTEN 0 4096 \1 *:*/p' "$QUORATE_ROOT/etc/default/prometheus-node-exporter"`
  const scripts = {
    amtool: 'exit 0',
    promtool: 'exit 0',
    'pam-auth-update': 'exit 0',
    find: 'case $* in *quorate.prom\\ -newermt*) echo quorate.prom ;; *) exec /usr/bin/find "$@" ;; esac',
    ss: `case $* in *:9100) ${exporter} && ${printSocket}; exit ;; esac\n${readFileSync(join(bin, 'ss'), 'utf8')}`,
  }

  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
}

function assertLabRuns(lab: SimulatedLab, { guests = {} }: LabRendering): void {
  const read = (host: string, path: string): string => readFileSync(join(lab.folder(host), path), 'utf8')

  assert.is(Object.keys(guests).length, 13)
  for (const { node, vmid } of Object.values(guests))
    assert.ok(existsSync(join(lab.folder(node), `run/guests/${vmid}`)), `guest ${vmid} is not running`)

  assert.match(read('pve3', 'etc/pve/corosync.conf'), /name: pve1[^]*name: pve2[^]*name: pve3/)
  assert.match(read('pve3', 'etc/pve/ha/resources.cfg'), /vm: 121[^]*vm: 122/)
  assert.match(read('kube1', 'etc/rancher/k3s/config.yaml'), 'cluster-init')

  const [, password] = /^bindpw (.+)$/m.exec(read('vdi1', 'etc/nslcd.conf')) ?? []
  assert.match(read('ldap2', 'etc/ldap/slapd.conf'), `"cn=desktops,dc=example,dc=lab"\nrootpw "${password}"`)
}

test.run()
