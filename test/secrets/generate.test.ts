/** `secrets generate` on small labs, without sops or openssl. */
import { X509Certificate } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { fillPlaceholders } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { fingerprintBackupKey } from '../../scripts/lib/proxmox/backup-keys.ts'
import { formatSopsConfig } from '../../scripts/lib/secrets/creation-rule.ts'
import { decryptSecretsFile } from '../../scripts/lib/secrets/decrypt.ts'
import { generateSelfSignedCertificate } from '../../scripts/lib/secrets/self-signed-certificate.ts'
import { loadSopsSecrets } from '../../scripts/lib/secrets/sources.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { quorate } from '../docs/typing.ts'
import { addVpn, patchService } from '../renderers/small-lab-patches.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { withEnvironment } from '../tools/environment.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('secrets generate')

function inLab(title: string, patches: readonly string[], run: () => Promise<void>): void {
  test(title, async ({ folder }) => {
    const [home, repository] = [join(folder, 'home'), join(folder, 'my-lab')]
    mkdirSync(home)
    for (const { path, text } of labValuesToSources(buildSmallLab(...patches))) {
      mkdirSync(dirname(join(repository, 'lab', path)), { recursive: true })
      writeFileSync(join(repository, 'lab', path), text)
    }
    writeFileSync(join(repository, 'package.json'), '{}\n')
    writeFileSync(join(repository, '.sops.yaml'), formatSopsConfig('lab/secrets.yaml', []))

    await withEnvironment({ HOME: home, PATH: '/nonexistent' }, repository, async () => {
      await runCommand('secrets keygen')
      await run()
    })
  })
}

async function runCommand(line: string, expectedExit = 0): Promise<string> {
  const { exit, said } = await quorate(line.split(' '))
  assert.is(exit, expectedExit, said)
  return said
}

const findCommand = (text: string): string => /quorate (secrets generate [^\s;]+)/.exec(text)?.[1] ?? text
const readStored = async () => Object.fromEntries(await decryptSecretsFile('lab/secrets.yaml'))

const k3s = patchService('k3s', 'network: lan, servers: [n1], agents: [n2], agentToken: true')
const services = [
  k3s,
  'networks.yaml: { lan: { router: 10.9.0.254 } }',
  patchService('keepalived', 'routers: { lan: { network: lan, id: 1, password: true, priorities: { n1: 250 } } }'),
  patchService('slapd', 'hosts: [n1, n2], network: lan, base: "dc=small,dc=lab", readers: { wiki: wiki.bind }'),
]

for (const [carrier, keys] of Object.entries({ tinc: '', wireguard: 'keys: secrets' })) {
  const patches = [...services, ...addVpn(carrier, [1, 2]), patchService(carrier, `networks: { vpn: { ${keys} } }`)]
  inLab(`the suggested command creates every value that a lab with ${carrier} needs`, patches, async () => {
    const listed = await runCommand('secrets generate')
    assert.is(findCommand(await runCommand('secrets check', 1)), findCommand(listed))
    const said = await runCommand(findCommand(listed))

    const values = await readStored()
    assert.is(new Set(Object.values(values)).size, 8)
    for (const [id, value] of Object.entries(values)) {
      assert.match(listed, `\n  ${id}\n`)
      assert.not.match(said, value)
    }
    assert.is(new X509Certificate(values['slapd.certificate']!).checkIP('10.9.0.2'), '10.9.0.2')

    const { secrets, contents } = renderLabFiles(buildSmallLab(...patches))
    const source = await loadSopsSecrets('lab', secrets)
    for (const content of Object.values(contents)) fillPlaceholders(content, source, {})
  })
}

inLab('a name selects only that secret, and no value is replaced', [k3s], async () => {
  await runCommand('secrets generate k3s.token')
  assert.equal(Object.keys(await readStored()), ['k3s.token'])

  await runCommand(findCommand(await runCommand('check')))
  await runCommand('secrets check')

  const values = await readStored()
  await runCommand('secrets generate --all')
  assert.match(await runCommand('secrets generate k3s.token', 2), 'already has a value')
  assert.match(await runCommand('secrets generate k3s.tokn', 2), 'where secrets generate')
  assert.match(await runCommand('secrets get k3s.tokn', 2), 'where secrets get')
  assert.equal(await readStored(), values)
})

const pbs = 'pbs: { server: 10.9.0.9, datastore: vms, username: lab@pbs, encrypted: true }, content: [backup]'
const withOutsideParties = [
  patchService('proxmox', `storage: { far: { ${pbs} } }`),
  patchService('custom', 'app: { hosts: [web], files: [{ path: /etc/app.conf, secrets: [db] }] }'),
  'files/all/etc/app.conf.njk: "db={{ secrets.db }}\\n"',
]

inLab('--all lists the secrets of outside parties and of own files', withOutsideParties, async () => {
  const said = await runCommand('secrets generate --all')
  assert.match(said, 'secrets set NAME\n  proxmox.storage.far.password\n')
  assert.match(said, 'secrets generate NAME\n  custom.app.db\n')
  await runCommand('secrets generate proxmox.storage.far.password', 2)

  const values = await readStored()
  assert.equal(Object.keys(values), ['proxmox.storage.far.key'])
  const { data, fingerprint, created } = JSON.parse(values['proxmox.storage.far.key']!) as Record<string, string>
  assert.is(Buffer.from(data!, 'base64').length, 32)
  assert.is(fingerprint, fingerprintBackupKey(JSON.stringify({ data })))
  assert.match(created!, /T\d\d:\d\d:\d\d\+00:00$/)

  await runCommand(findCommand(said).replace('NAME', 'custom.app.db'))
  assert.match((await readStored())['custom.app.db'] ?? '', /^[\da-f]{64}$/)
})

test('a generated certificate is valid for exactly its names, and is not a CA', () => {
  const certificate = new X509Certificate(generateSelfSignedCertificate(['a', 'a.home.arpa', '10.0.0.1', 'fd00::1']))
  assert.ok(certificate.verify(certificate.publicKey))
  assert.is(certificate.subjectAltName, 'DNS:a, DNS:a.home.arpa, IP Address:10.0.0.1, IP Address:FD00:0:0:0:0:0:0:1')
  assert.is(certificate.ca, false)
})

test.run()
