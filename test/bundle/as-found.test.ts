/** Files in the lab's as-found/ folder replace the files that the services render. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Part, SecretPlaceholder } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { formatWithPlaceholders } from '../../scripts/lib/bundle/text.ts'
import { sampleFile, sampleHost, sampleLab, samplePart, toyRenderer } from './sample.ts'

const password: SecretPlaceholder = { secret: 'toy.password', kind: 'text', half: 'whole' }

function rendered(asFound: Readonly<Record<string, string>>, over: Partial<Part> = {}) {
  const parts = () => [samplePart('toy', [sampleFile('/etc/toy', ['word ', password, '\n'])], over)]
  const { rendering, findings } = renderLab(
    sampleLab([sampleHost('a'), sampleHost('bb')], { asFound }),
    [toyRenderer(parts)],
    {},
  )
  const textOn = (name: string) => {
    const [own] = rendering.hosts[name]?.parts[0]?.files ?? []
    return { text: formatWithPlaceholders(rendering.contents[own?.content ?? ''] ?? []), asFound: own?.asFound }
  }
  return { rendering, textOn, findings: findings.map(({ rule, at }) => `${rule} ${at.file}`) }
}

test('an as-found file replaces the rendered file on its host only, and its secret stays a placeholder', () => {
  const { rendering, textOn, findings } = rendered({ 'a/etc/toy': '# mine\nword = <secret toy.password>\n' })
  assert.equal(textOn('a'), { text: '# mine\nword = <secret toy.password>\n', asFound: true })
  assert.equal(textOn('bb'), { text: 'word <secret toy.password>\n', asFound: undefined })
  assert.equal(Object.keys(rendering.hosts['a']?.parts[0]?.files[0]?.secrets ?? {}), ['toy.password'])
  assert.equal(findings, ['as-found services/toy.yaml'])
})

test('a placeholder for a secret that the service does not use in that file is reported', () => {
  const { findings } = rendered({ 'a/etc/toy': 'word = <secret other.password>\n' })
  assert.equal(findings, ['as-found-secret as-found/a/etc/toy', 'as-found services/toy.yaml'])
})

test('an as-found file that replaces nothing, or a cluster-wide file, is reported as unused', () => {
  const unused = ['as-found-unused as-found/a/etc/toy']
  assert.equal(rendered({ 'a/etc/motd': 'hello\n' }).findings, ['as-found-unused as-found/a/etc/motd'])
  assert.equal(rendered({ 'c/etc/toy': 'hello\n' }).findings, ['as-found-unused as-found/c/etc/toy'])
  const { findings, textOn } = rendered({ 'a/etc/toy': 'hello\n' }, { reach: 'cluster' })
  assert.equal([findings, textOn('a').text], [unused, 'word <secret toy.password>\n'])
})

test('an empty as-found file leaves the file unmanaged, and a service with no rendered file installs no package', () => {
  const needs = { packages: { toy: '/usr/sbin/toy' }, directories: ['/etc/toy.d'] }
  const parts = () => [samplePart('toy', [sampleFile('/etc/toy'), sampleFile('/etc/toy.more')], { needs })]
  const partsOn = (asFound: Readonly<Record<string, string>>) => {
    const { rendering, findings } = renderLab(sampleLab([sampleHost('a')], { asFound }), [toyRenderer(parts)], {})
    const [own] = rendering.hosts['a']?.parts ?? []
    return { files: own?.files.map(({ path }) => path), needs: own?.needs, findings: findings.map(({ rule }) => rule) }
  }
  const all = partsOn({ 'a/etc/toy': '# mine\n', 'a/etc/toy.more': '' })
  const installed = { packages: {}, directories: [], installed: needs.packages }
  assert.equal(all, { files: ['/etc/toy'], needs: installed, findings: ['as-found'] })
  assert.equal(partsOn({ 'a/etc/toy.more': '' }), { files: ['/etc/toy'], needs, findings: ['as-found'] })
})

test('an unmanaged file is written anyway if a rendered file includes it', () => {
  const parts = () => [
    samplePart('toy', [sampleFile('/etc/toy', ['include /etc/toy.more\n']), sampleFile('/etc/toy.more')]),
  ]
  const filesWith = (asFound: Readonly<Record<string, string>>) => {
    const { rendering } = renderLab(sampleLab([sampleHost('a')], { asFound }), [toyRenderer(parts)], {})
    return rendering.hosts['a']?.parts[0]?.files.map(({ path }) => path)
  }
  assert.equal(filesWith({ 'a/etc/toy': 'mine\n', 'a/etc/toy.more': '' }), ['/etc/toy'])
  assert.equal(filesWith({ 'a/etc/toy': '', 'a/etc/toy.more': '' }), [])
  assert.equal(filesWith({ 'a/etc/toy.more': '' }), ['/etc/toy', '/etc/toy.more'])
})

test('an unmanaged file that holds only a secret stays unmanaged, even if a rendered file refers to it', () => {
  const parts = () => [
    samplePart('toy', [sampleFile('/etc/toy', ['key /etc/toy.key\n']), sampleFile('/etc/toy.key', [password, '\n'])]),
  ]
  const { rendering } = renderLab(
    sampleLab([sampleHost('a')], { asFound: { 'a/etc/toy.key': '' } }),
    [toyRenderer(parts)],
    {},
  )
  assert.equal(
    rendering.hosts['a']?.parts[0]?.files.map(({ path }) => path),
    ['/etc/toy'],
  )
})

test('an empty as-found file on one node leaves a cluster-wide file unmanaged on all nodes', () => {
  const shared = sampleFile('/etc/pve/toy', ['toy\n'], { store: 'pmxcfs' })
  const parts = () => [samplePart('toy', [shared], { reach: 'cluster' })]
  const { rendering, findings } = renderLab(
    sampleLab([sampleHost('a'), sampleHost('bb')], { asFound: { 'a/etc/pve/toy': '' } }),
    [toyRenderer(parts)],
    {},
  )
  assert.equal(
    Object.values(rendering.hosts).map(({ parts: [own] }) => own?.files),
    [[], []],
  )
  assert.equal(
    findings.map(({ rule }) => rule),
    ['as-found'],
  )
})

test('an as-found file gets its mode and owner from access.txt, and may have CRLF and no final newline', () => {
  const asFound = { 'a/etc/toy': 'mine\r\nlast', 'access.txt': '# why\n0640 root:toy a/etc/toy\n' }
  const { rendering, findings } = rendered(asFound)
  const [own] = rendering.hosts['a']?.parts[0]?.files ?? []
  assert.equal([own?.mode, own?.owner, findings], ['0640', 'root:toy', ['as-found services/toy.yaml']])
  const wrong = rendered({ 'a/etc/toy': 'mine\n', 'access.txt': '0640 a/etc/toy\n0644 root:root a/etc/other\n' })
  assert.equal(wrong.findings, ['as-found-access as-found/access.txt', 'as-found services/toy.yaml'])
})

test('access.txt also sets the mode and owner of a rendered file', () => {
  const { rendering, textOn, findings } = rendered({ 'access.txt': '0640 root:toy a/etc/toy\n' })
  const own = ['a', 'bb'].map((name) => rendering.hosts[name]?.parts[0]?.files[0])
  assert.equal(
    own.map((one) => [one?.mode, one?.owner]),
    [
      ['0640', 'root:toy'],
      ['0644', 'root:root'],
    ],
  )
  assert.equal([textOn('a').asFound, findings], [undefined, []])
})

test.run()
