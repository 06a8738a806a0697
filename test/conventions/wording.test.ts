/** Rewording a message must not change a decision. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'

const root = join(import.meta.dirname, '../..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

const field = String.raw`\b(?:what|why|now|next|help|detail|message|reason|objection)`
const searchesProse = new RegExp(
  String.raw`${field}\??\.(?:includes|startsWith|endsWith|match|matchAll)\(['\x60/][^'\x60/]*[a-z] [a-z]|/[^/]*[a-z] [a-z][^/]*/i?\.(?:test|exec)\([\w.]*${field}\)`,
)

/** These files read the messages of another program. */
const foreignMessages = [
  'renderers/shared/yaml/parse-foreign-yaml.ts',
  'scripts/cli/command-hints.ts',
  'scripts/lib/bundle/revisions/git.ts',
  'scripts/lib/definition/load-renderers.ts',
  'scripts/lib/review/github/github-api.ts',
  'scripts/lib/ssh/connection.ts',
  'scripts/lib/ssh/ssh-library.ts',
]

/**
 * A host or another release prints these words, or a comment is built from a JSON document that has them, so there is no
 * field to read instead. If you reword one, its reader must still accept the old words. The readers are below scripts/lib.
 */
// prettier-ignore
const fixedWords: readonly (readonly [words: string, writer: string, reader: string])[] = [
  ['the cluster does not list ', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  ['HA has given ', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  ['the newest backup of ', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  [' has no backup', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  [' has no copy', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  [' cannot start on another node', 'renderers/shared/health/health.py', 'hosts/state/host-problems.ts'],
  ['is missing', 'renderers/shared/health/storage-health.py', 'proxmox/storages.ts'],
  ['is not active', 'renderers/shared/health/storage-health.py', 'proxmox/storages.ts'],
  ['the shutdown has stopped on', 'renderers/shared/power/program/shutdown.py', 'procedures/power/follow-nodes.ts'],
  ['the shutdown has stopped on', 'renderers/shared/power/program/stop_guests.py', 'procedures/power/follow-nodes.ts'],
  ['waiting up to ', 'scripts/lib/host-script/packages.sh', 'hosts/packages/install-packages.ts'],
  ['W: some package lists could not be updated', 'scripts/lib/host-script/packages.sh', 'hosts/packages/install-errors.ts'],
  ['E: these packages are only partly installed, and cannot be configured:', 'scripts/lib/host-script/packages.sh', 'hosts/packages/install-errors.ts'],
  [' other than to kernel variables, nftables and the network', 'renderers/shared/units/infer-rollback.ts', 'review/text/failure-wording.ts'],
  [' of guest ', 'scripts/lib/host-script/state-restore.sh', 'review/text/outcome-text.ts'],
  ['for more time, raise timeoutFactor in lab.yaml', 'scripts/lib/host-script/base.sh', 'ssh/too-slow.ts'],
  [' changed last, because ', 'scripts/lib/rollout/ordering/reasons.ts', 'review/text/safety-text.ts'],
  [' is changed after less critical services, ', 'scripts/lib/rollout/ordering/reasons.ts', 'review/text/safety-text.ts'],
  [' is shared by all its hosts, ', 'scripts/lib/rollout/ordering/reasons.ts', 'review/text/safety-text.ts'],
  [' change goes to ', 'scripts/lib/rollout/ordering/canary.ts', 'review/text/safety-text.ts'],
  [' via ', 'scripts/lib/analysis/reachability.ts', 'review/actual-effects.ts'],
  [' via ', 'scripts/lib/analysis/reachability.ts', 'review/headline.ts'],
  ['the lab has ', 'scripts/lib/bundle/load-lab.ts', 'bundle/revisions/render-with-own-version.ts'],
]

test('no code searches one of our messages for a phrase', () => {
  const files = ['scripts', 'renderers'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`),
  )
  const hasSearch = (file: string) =>
    read(file)
      .split('\n')
      .some((line) => searchesProse.test(line))
  const readers = fixedWords.map(([, , reader]) => `scripts/lib/${reader}`)

  const found = files.filter((file) => file.endsWith('.ts') && !readers.includes(file) && hasSearch(file))
  assert.equal(found.toSorted(), foreignMessages)
})

test('the words that code has to read are still written', () => {
  const lost = fixedWords.filter(([words, writer, reader]) =>
    [writer, `scripts/lib/${reader}`].some((file) => !read(file).includes(words)),
  )
  assert.equal(lost, [])
})

test.run()
