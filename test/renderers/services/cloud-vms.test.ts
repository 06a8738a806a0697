/** What dnsmasq and /etc/hosts need in a VM that may come from a cloud image. vm/cloud-services runs the daemons. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { filesOfBundle } from '../../../scripts/lib/hosts/state/bundle-lookup.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { guestLabFiles, guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

type Files = Readonly<Record<string, string>>

const script = '/etc/dnsmasq.upstream'
const dnsmasq = (more = '') => ({
  'services/dnsmasq.yaml': `network: public\nservers: { wiki: {}, pve1: {} }\n${more}`,
})
const resolver = (servers: string) => ({ 'services/resolver.yaml': `hosts: [wiki]\nservers: [${servers}]\n` })
const resolved = {
  '/sbin/resolvconf': '',
  '/etc/resolv.conf': 'nameserver 127.0.0.53\n',
  '/run/systemd/resolve/resolv.conf': '',
}

function renderVm(lab: Files = {}): Files {
  const vm = { 'guests/wiki.yaml': 'type: vm\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n' }
  const { hosts, contents } = renderGuestLab(vm, dnsmasq(), lab)
  return Object.fromEntries(
    filesOfBundle(hosts['wiki']).map(({ path, content }) => [path, formatWithPlaceholders(contents[content]!)]),
  )
}

/** Runs the script in a folder with these files, and returns the file that it selects. */
function selectResolvFile(files: Files): string | undefined {
  const root = mkdtempSync(join(tmpdir(), 'quorate-upstream-'))
  try {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text, { mode: 0o755 })
    }

    const relative = files[script]!.replaceAll(/\/(?:etc|run|sbin)\//g, '.$&')
    return /^resolv-file=\.(.*)/m.exec(execFileSync('sh', ['-c', relative], { cwd: root, encoding: 'utf8' }))?.[1]
  } finally {
    rmSync(root, { recursive: true })
  }
}

test("dnsmasq gets the servers behind systemd-resolved, and keeps Debian's default without that package", () => {
  const files = renderVm()
  const plain = { '/etc/resolv.conf': 'nameserver 203.0.113.1\n' }
  assert.match(files['/etc/dnsmasq.d/quorate-upstream.conf']!, `conf-script=${script}\n`)
  assert.is(selectResolvFile({ ...files, ...resolved }), '/run/systemd/resolve/resolv.conf')
  assert.is(selectResolvFile({ ...files, ...resolved, ...plain }), '/etc/resolv.conf')
  assert.is(selectResolvFile({ ...files, ...plain }), undefined)
  assert.is(selectResolvFile({ ...files, ...resolved, '/run/resolvconf/resolv.conf': '' }), undefined)
})

test("dnsmasq forwards to the resolver's servers, except to itself and its peers", () => {
  const files: Files = { ...renderVm(resolver('192.0.2.110, 192.0.2.11, 203.0.113.1')), ...resolved }
  assert.equal(files[selectResolvFile(files)!]?.match(/^nameserver.*/gm), ['nameserver 203.0.113.1'])
  assert.is(selectResolvFile({ ...renderVm(resolver('127.0.0.1')), ...resolved }), '/run/systemd/resolve/resolv.conf')
})

test('a lab that chooses the upstream servers itself gets no script', () => {
  for (const keys of ['upstream: [203.0.113.1]', 'options: [no-resolv]', 'options: [server=203.0.113.1]'])
    assert.not(script in renderVm(dnsmasq(keys)), keys)
  assert.ok(script in renderVm(dnsmasq('options: [server=/corp/203.0.113.1]')))
})

test('a Debian node gets the script too, but a Proxmox VE node and a Debian container do not', () => {
  const listHosts = (files: Readonly<Record<string, string | null>>) =>
    Object.values(renderGuestLab(dnsmasq(), files).hosts)
      .filter((bundle) => filesOfBundle(bundle).some(({ path }) => path === script))
      .map(({ host }) => host)
  const debian = {
    'lab.yaml': guestLabYaml.replace('proxmox', 'debian'),
    'guests/wiki.yaml': guestLabFiles['guests/wiki.yaml'].replace('create: {}', ''),
    'services/proxmox.yaml': null,
  }

  assert.equal(listHosts({}), [])
  assert.equal(listHosts(debian), ['pve1'])
})

test("a VM without create gets cloud-init's template of /etc/hosts, unless the lab has its own", () => {
  const path = '/etc/cloud/templates/hosts.debian.tmpl'
  assert.match(renderVm()[path]!, '192.0.2.11')

  const own = customItemFiles({ names: { hosts: ['wiki'], layer: 'names', files: { [path]: 'own\n' } } })
  assert.is(renderVm(own)[path], 'own\n')
})

test.run()
