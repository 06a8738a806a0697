/** Which changes of a template count as code in a review. */
import { rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { hasSameTemplateCode, template } from '../../renderers/shared/templates/template.ts'
import { listSensitiveChanges } from '../../scripts/lib/bundle/revisions/code-changes.ts'
import { suiteWithRepository } from './temporary-repository.ts'

const test = suiteWithRepository('template changes')

const loop = (line: string) => `{% for name, other in lab.hosts %}\n${line}\n{% endfor %}\n`

test('literal text, comments and plain secrets are not code', () => {
  const pairs: readonly (readonly [string, string])[] = [
    ['port 80\n', 'port 81\nworkers 2\n'],
    ['', 'TOKEN={{ secrets.token }}\nKEY={{ secrets["api-key"] }}\n'],
    ['a {{ host.name }} b', '\n\n{{host.name}} {# why #} c'],
    [loop('allow {{ name }}'), `# hosts\n${loop('deny {{ name }};')}`],
    ['{% raw %}{{ .Name }}{% endraw %}', '{% raw %}{{ .ID }}{% endraw %}'],
  ]
  for (const [old, next] of pairs) assert.ok(hasSameTemplateCode(old, next), next)
})

test('every other change is code, also one that looks like text', () => {
  const pairs: readonly (readonly [string, string])[] = [
    ['', '{{ host.name }}'],
    ['{{ host.name }}', ''],
    ['', '{{ secrets }}'],
    ['', '{{ secrets.token.length }}'],
    ['', '{{ secrets[host.name] }}'],
    ['', '{{ secrets.token | upper }}'],
    ['', '{{ secrets.token() }}'],
    ['', '{{ other.token }}'],
    ['', '{% set secrets = lab %}'],
    ['{{ "one\ntwo\nthree" }}', '{{ "one\n2\nthree" }}'],
    ['{{ a and b }}', '{{ a or b }}'],
    ['{{ a | replace(r/x/, "") }}', '{{ a | replace(r/y/, "") }}'],
    ['{# {{ host.name }} #}', '{{ host.name }}'],
    ['{% raw %}{{ host.name }}{% endraw %}', '{% raw %}{% endraw %}{{ host.name }}'],
    ['{% if a %}{{ b }}{% endif %}', '{% if a %}{% endif %}{{ b }}'],
    ['{% set a %}one{% endset %}', '{% set a %}two{% endset %}'],
    ['{{ one', '{{ one '],
    ['', `{{ ${'('.repeat(20_000)} }}`],
  ]
  for (const [old, next] of pairs) assert.not.ok(hasSameTemplateCode(old, next), next.slice(0, 80))
})

test('nunjucks prints literal text as it is, whatever JavaScript it resembles', () => {
  const text = '"; throw 1; //\\"; throw 2; `${3}` */ \u2028\u2029\r\n\\'
  assert.equal(template({ name: 'text', text }, {}), [text])
})

test('a template for the hosts is listed only if its code changes', async ({ repository }) => {
  const folder = 'lab/files/web/etc'
  const commit = await repository.commit({
    [`${folder}/text.njk`]: 'listen {{ host.name }}:80\n',
    [`${folder}/code.njk`]: 'listen {{ host.name }}:80\n',
    [`${folder}/gone.njk`]: 'KEY={{ secrets.key }}\n',
    'renderers/motd/files/motd.njk': 'Hello\n',
  })
  await repository.write({
    [`${folder}/text.njk`]: 'listen {{ host.name }}:81\n',
    [`${folder}/code.njk`]: 'listen {{ lab.name }}:80\n',
    [`${folder}/new.njk`]: 'KEY={{ secrets.key }}\n',
    'lab/.gitattributes': '*.png binary\n',
    'renderers/motd/files/motd.njk': 'Welcome\n',
  })
  await rm(join(repository.folder, folder, 'gone.njk'))
  await symlink('new.njk', join(repository.folder, folder, 'link.njk'))

  assert.equal(await listSensitiveChanges(join(repository.folder, 'lab'), commit), [
    'lab/.gitattributes',
    `${folder}/code.njk`,
    `${folder}/link.njk`,
    'renderers/motd/files/motd.njk',
  ])
})

test.run()
