/** The paths of mount points, bind mounts and devices: what a lab may write, and that two spellings are one path. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { formatGuestLines, parseGuestKey } from '../../renderers/shared/guests/keys.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { formatContainer, guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

function load(create: string, defaults?: string) {
  const files = {
    ...guestLabFiles,
    'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0, gateway: 192.0.2.1 }',
    'guests/wiki.yaml': formatContainer(110, 'pve1', create),
    ...(defaults !== undefined && { 'guest-defaults.yaml': `lxc: { create: { ${defaults} } }\n` }),
  }
  const sources = labValuesToSources(files)
  const { lab, problems } = parseAndValidateLab(sources, '', renderers)
  return {
    create: lab?.hosts['wiki']?.guest?.create,
    problems: problems.filter(({ file }) => file.startsWith('guest')),
  }
}

const places = {
  'a mount point': (path: string) => `mounts: { ${JSON.stringify(path)}: { disk: 1GiB } }`,
  "a bind mount's mount point": (path: string) => `bindMounts: { ${JSON.stringify(path)}: { source: /tank } }`,
  "a bind mount's source": (path: string) => `bindMounts: { /srv: { source: ${JSON.stringify(path)} } }`,
  'a device': (path: string) => `devices: { ${JSON.stringify(`/dev${path}`)}: {} }`,
}

for (const [place, format] of Object.entries(places)) {
  test(`doubled and trailing slashes in ${place} do not reach the resolved lab`, () => {
    const { create, problems } = load(format('//srv//My Films/'))
    assert.equal(problems, [])
    assert.equal(create, load(format('/srv/My Films')).create)
  })

  test(`${place} can have punctuation, and the key of its line is one word that gives the path back`, () => {
    const path = String.raw`/..a/ b:c/%3A 100%|@+~#;{x}[*?]/Tom & Jerry's ("$1")\n`
    const lines = [...formatGuestLines(load(format(path)).create ?? {})]
    assert.equal(lines.length, 1)
    const [key, value] = lines[0]!
    assert.match(key, /^[^ :|]+$/)
    assert.ok([parseGuestKey(key).name, value].some((each) => each.endsWith(path)))
  })

  test(`a refusal of ${place} names the character at fault`, () => {
    const causes = {
      '/a,b': 'it contains ","',
      '/a/../b': 'it has "." at position',
      '/a/.': 'it ends with "."',
      '/a ': 'a leading or trailing space',
      '/a /': 'it has a space at position',
      '/a\nb': 'a line break',
      '/Bücher': 'it contains "ü"',
    }
    for (const [path, cause] of Object.entries(causes)) {
      const { create, problems } = load(format(path))
      assert.is(create, undefined, path)
      assert.match(problems[0]?.message ?? '', cause, problems[0]?.message)
    }
  })
}

test('only a mount point can have an equals sign, and only a source can be the root', () => {
  const listValid = (path: string) => Object.values(places).map((format) => load(format(path)).create !== undefined)
  assert.equal(listValid('/year=2026'), [true, true, false, false])
  assert.equal(listValid('//'), [false, false, true, false])
})

test('two spellings of one path in a guest are reported where the second is written', () => {
  const mounts = 'mounts: { /srv: { disk: 1GiB },\n  /srv/: { disk: 2GiB } }'
  const list = (...files: Parameters<typeof load>) =>
    load(...files).problems.map(({ rule, file, line }) => `${rule} ${file}:${line}`)
  assert.equal(list(mounts), ['duplicate-entry guests/wiki.yaml:6'])
  assert.equal(list(mounts, 'cores: 1'), ['duplicate-entry guests/wiki.yaml:6'])
  assert.equal(list('', mounts), ['duplicate-entry guest-defaults.yaml:2'])
  const bindMount = 'bindMounts: {\n  /srv/: { source: /tank } }'
  assert.equal(list(`mounts: { //srv: { disk: 1GiB } }, ${bindMount}`), ['mount-point-taken guests/wiki.yaml:6'])
  assert.equal(list('mounts: { /srv: { disk: 1GiB } }', bindMount), ['mount-point-taken guest-defaults.yaml:2'])
})

test('a guest overrides or removes a default that has another spelling', () => {
  for (const [own, inherited] of [
    ['/srv/', '/srv'],
    ['/srv', '//srv/'],
  ]) {
    const defaults = `bindMounts: { ${inherited}: { source: /tank, readOnly: true } }`
    const merged = { bindMounts: { '/srv': { source: '/pool', readOnly: true } } }
    assert.equal(load(`bindMounts: { ${own}: { source: /pool/ } }`, defaults), { create: merged, problems: [] })
    assert.equal(load(`bindMounts: { ${own}: }`, defaults), { create: {}, problems: [] })
  }
})

test.run()
