import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { assertContract } from '../contracts/contract.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'

const test = suite<{ base: string; lab: string }>('check')

test.before.each((context) => {
  context.base = createTempFolder()
  context.lab = join(context.base, 'lab')
  cpSync(join(quoratePackageRoot, 'docs/examples/demo'), context.lab, { recursive: true })
})

async function run(lab: string, json: boolean) {
  const { printed, terminal } = recordingTerminal()
  const exit = await runCheckCommand({ lab, json }, terminal)
  return { exit, ...printed }
}

test('a lab without problems exits with 0 and prints a summary', async ({ lab }) => {
  assert.equal(await run(lab, false), {
    exit: 0,
    out: [
      'lab example: 3 nodes, 2 guests, 6 services in 16 files; no problems',
      'requirements: 6 of 6 mandatory met',
      '  optional, not met: There is a shared network for storage (there is no network "storage")',
      '  optional, not met: Users come from an LDAP provider (Proxmox VE has only its built-in realms)',
      'optional recommendations:',
      '  lab/services/corosync.yaml:3  all votes depend on the VPN "cluster", so a node loses quorum if its VPN daemon stops or hangs',
      '    help: add a second link:  links: [{ network: cluster, priority: 20 }, { network: public, priority: 10 }];  this needs UDP port 5406 open between the nodes in "public", and remove "onlyFor: corosync" from requirements.yaml\n',
    ].join('\n'),
    note: '',
  })
})

test('following the recommendations leaves a lab without problems', async ({ lab }) => {
  const links = 'links: [{ network: cluster, priority: 20 }, { network: public, priority: 10 }]'
  writeFileSync(join(lab, 'services', 'corosync.yaml'), `cluster: example\n${links}\npingInterval: 200\n`)
  const requirements = join(lab, 'requirements.yaml')
  writeFileSync(requirements, readFileSync(requirements, 'utf8').replace(', onlyFor: corosync', ''))
  const { exit, out } = await run(lab, false)
  assert.equal([exit, out.includes('no problems'), out.includes('recommended')], [0, true, false])
})

test('a recommendation mentions a requirement only if it conflicts with that requirement', async ({ lab }) => {
  writeFileSync(join(lab, 'services', 'corosync.yaml'), 'cluster: example\nlinks: [cluster]\n')
  const { exit, out } = await run(lab, false)
  assert.is(exit, 0)
  assert.equal(out.split('\n').slice(-3), [
    '  lab/services/corosync.yaml:2  a single lost ping in the VPN "cluster" takes the corosync link down for several seconds',
    '    help: add  pingInterval: 200  to this file; corosync applies it without a restart',
    '',
  ])
})

test('an error exits with 1', async ({ lab }) => {
  writeFileSync(join(lab, 'nodes', 'pve2.yaml'), 'id: two\n')
  const { exit, out } = await run(lab, false)
  assert.is(exit, 1)
  assert.match(out, /^lab\/nodes\/pve2\.yaml:1:5 {2}error {2}wrong-type$/m)
  assert.match(out, /2 errors in 16 files\n$/)
})

test('a warning is printed, and the exit code is 0', async ({ lab }) => {
  writeFileSync(join(lab, 'notes.txt'), 'a\n')
  const { exit, out } = await run(lab, false)
  assert.is(exit, 0)
  assert.match(out, /unexpected-file[^]*1 warning in 17 files/)
})

test('an unmet "must" requirement is reported on its line, and the exit code is 1', async ({ lab }) => {
  writeFileSync(join(lab, 'requirements.yaml'), mustFour)
  const { exit, out } = await run(lab, false)
  assert.is(exit, 1)
  assert.match(out, /^lab\/requirements\.yaml:1:\d+ {2}error {2}must-fails$/m)
  assert.match(out, /\n1 error in 16 files\nrequirements: 0 of 1 mandatory met\n$/)
  const document = JSON.parse((await run(lab, true)).out) as { requirements: unknown[] }
  assertContract('problems', document)
  assert.is(document.requirements.length, 1)
})

const mustFour = `- { priority: must, text: 'The cluster has four nodes.', check: { nodes: 4 } }\n`

test('a VRRP password that keepalived would truncate is refused without decrypting it', async ({ lab }) => {
  const data = (size: number) => Buffer.alloc(size).toString('base64')
  const secrets = (size: number) =>
    `keepalived:\n  services:\n    password: ENC[AES256_GCM,data:${data(size)},iv:aXY=,tag:dGFn,type:str]\n`
  writeFileSync(join(lab, 'secrets.yaml'), secrets(8))
  assert.is((await run(lab, false)).exit, 0)
  writeFileSync(join(lab, 'secrets.yaml'), secrets(9))
  const { exit, out } = await run(lab, false)
  assert.is(exit, 1)
  assert.match(out, /^lab\/secrets\.yaml:3:5 {2}error {2}password-too-long$/m)
})

test('--json prints one document that matches its contract, with or without problems', async ({ lab }) => {
  const clean = JSON.parse((await run(lab, true)).out) as { lab: string | null; problems: unknown[] }
  assertContract('problems', clean)
  assert.equal([clean.lab, clean.problems], ['example', []])
  writeFileSync(join(lab, 'lab.yaml'), 'name: [\n')
  writeFileSync(join(lab, 'notes.txt'), 'a\n')
  const broken = JSON.parse((await run(lab, true)).out) as { lab: null; problems: unknown[]; requirements: null }
  assertContract('problems', broken)
  assert.is(broken.requirements, null, "a broken lab's requirements are unknown")
  assert.is(broken.lab, null)
  assert.is(broken.problems.length, 2)
})

test('the contract rejects an unknown key', () => {
  const wrong = { format: 1, lab: 'a', files: 1, problems: [], more: true }
  assert.throws(() => assertContract('problems', wrong), /more/)
})

test.run()
