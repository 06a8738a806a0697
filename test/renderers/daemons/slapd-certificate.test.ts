/** The LDAP clients of lab/ against a real slapd, which has the lab's certificate or another one for the same address. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { slapd } from '../../../renderers/slapd/index.ts'
import { generateSecretValue } from '../../../scripts/cli/generate-secret-value.ts'
import { fillPlaceholders } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { readLabSourceFiles } from '../../../scripts/lib/definition/read-sources.ts'
import { createFakeSecrets, generateFakeCertificate } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { parseValidLab } from '../../definition/valid-lab.ts'
import { createTempFolder } from '../../tools/folders.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

const lab = parseValidLab(readLabSourceFiles(join(repositoryRoot, 'lab')))
const generateCertificate = () => generateSecretValue(slapd.secretRecipes!(lab)['slapd.certificate']!)
const certificate = generateCertificate()
const folder = createTempFolder()
const read = (path: string) => readFileSync(join(folder, path), 'utf8')

test.before(() => {
  const secrets = createFakeSecrets(new Map([['certificate-and-key slapd.certificate', certificate]]))
  for (const renderer of renderers.filter(({ service }) => ['slapd', 'proxmox', 'custom'].includes(service)))
    for (const [host, settings] of Object.entries(renderer.settings(lab)))
      for (const { path, text } of renderer.parts(host, settings).flatMap(({ files }) => files)) {
        mkdirSync(dirname(join(folder, host, path)), { recursive: true })
        writeFileSync(join(folder, host, path), fillPlaceholders(text, secrets, {}))
      }
})

/** The files that the realm and nslcd are told to trust, and whether they demand a valid certificate. */
function readClients() {
  const [realm, nslcd] = [read('pve1/etc/pve/domains.cfg'), read('vdi1/etc/nslcd.conf')]
  return {
    realm: { file: `pve1${/capath (.*)/.exec(realm)?.[1]}`, mode: /\tverify 1$/m.test(realm) ? 'demand' : 'never' },
    desktop: { file: `vdi1${/^tls_cacertfile (.*)/m.exec(nslcd)?.[1]}`, mode: /^tls_reqcert (.*)/m.exec(nslcd)?.[1] },
  }
}

const testDouble = join(repositoryRoot, 'scripts/lib/simulator/bin/ldapwhoami')

/** Returns who accepts a primary with this certificate. ldapwhoami stands in for Proxmox VE and nslcd. */
function listAccepting(served: string): readonly string[] {
  writeFileSync(join(folder, 'served.pem'), served)
  const clients = Object.entries(readClients()).map(
    ([name, { file, mode }]) =>
      `LDAPTLS_CACERT=${file} LDAPTLS_REQCERT=${mode} ldapwhoami -x -H ldaps://10.0.1.55 >&2 && echo ${name}`,
  )
  const probe = slapd.parts('ldap1', slapd.settings(lab)['ldap1']!)[0]!.probe.at(-1)!
  const script = `cd "$1"
mount -t tmpfs tmpfs /run && mkdir /run/ldap1 /run/ldap2 || exit 199
ip link set lo up; ip addr add 10.0.1.55/32 dev lo
configure() { sed "s#/var/lib/ldap#/run/$1#; s#/run/slapd/#/run/$1/#; s#/etc/ldap/slapd.pem#$PWD/$2#" $1/etc/ldap/slapd.conf >/run/$1.conf; }
configure ldap1 served.pem; configure ldap2 ldap2/etc/ldap/slapd.pem
slapd -f /run/ldap1.conf -h 'ldaps://10.0.1.55 ldapi://%2Frun%2Fprimary' || exit 199
until ldapwhoami -Q -Y EXTERNAL -H ldapi://%2Frun%2Fprimary >&2; do sleep 0.1; done
ldapadd -Q -Y EXTERNAL -H ldapi://%2Frun%2Fprimary -f ldap1/etc/ldap/frame.ldif >&2 || exit 199
${clients.join('\n')}
${probe.run.join(' ').replace('/etc/ldap/slapd.pem', 'served.pem')} >&2 && echo probe
mkdir -p /run/host/etc/ldap /run/host/run/sim/loaded; touch /run/host/run/sim/loaded/slapd; cp served.pem /run/host/etc/ldap/slapd.pem
QUORATE_ROOT=/run/host ${probe.run.join(' ').replace('ldapwhoami', `'${testDouble}'`)} >&2 && echo 'test double'
touch /run/log; slapd -d sync -f /run/ldap2.conf -h ldapi://%2Frun%2Freplica 2>>/run/log &
until grep -q 'ldap_sasl_bind_s failed' /run/log; do
  ldapsearch -Q -Y EXTERNAL -H ldapi://%2Frun%2Freplica -b dc=example,dc=lab -s base >&2 && echo replica && break
  kill -0 $! || exit 199
  sleep 0.1
done`
  const { status, stdout, stderr } = inNamespace(script, folder)
  assert.is(status, 0, stderr)
  return stdout.split('\n').slice(0, -1)
}

test('the clients get the certificate without its key', () => {
  for (const { file } of Object.values(readClients())) assert.is(read(file), certificate.split(/(?=-+BEGIN PRIV)/)[0])
})

const why = daemonSkipReason('slapd', 'ldapsearch', 'ip')
const it = (title: string, run: () => void) =>
  why === null ? test(title, run) : test.skip(`${title} (skipped: ${why})`, () => {})

it("the realm, the desktops and the replica accept the lab's certificate", () => {
  assert.equal(listAccepting(certificate), ['realm', 'desktop', 'probe', 'test double', 'replica'])
})

it('they reject another certificate for the same address', () => {
  assert.equal(listAccepting(generateCertificate()), ['probe', 'test double'])
})

it("a server's probe fails if its own certificate lacks its address", () => {
  assert.equal(listAccepting(generateFakeCertificate()), [])
})

test.run()
