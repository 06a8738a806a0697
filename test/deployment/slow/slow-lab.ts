/** Edits that turn the lab "trio" into one host with one custom item. The item's action sleeps as long as its file says. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import type { LabEdit } from '../../rehearsal/edited-lab.ts'

export const slowLabFolder = 'test/labs/trio'
const source = 'files/nodes/etc/rebuild.conf'

const unused = readdirSync(join(repositoryRoot, slowLabFolder), { recursive: true, encoding: 'utf8' }).filter((path) =>
  /^(services\/|files\/.*\.(conf|njk)$|nodes\/n[23]|networks|requirements)/.test(path),
)

export const slowLabEdits: readonly LabEdit[] = [
  ...unused.map((path): LabEdit => [path, null, null]),
  ['networks.yaml', null, 'public: { carrier: physical }\n'],
  ['nodes/n1.yaml', '  cluster: 10.7.0.11\n', ''],
  [source, null, 'seconds=0 status=0\n'],
  [
    'services/custom.yaml',
    null,
    `rebuild:
  title: A slow command
  hosts: [nodes]
  layer: monitoring
  files: [/etc/rebuild.conf]
  onChange: [{ run: [sh, -c, '. "$QUORATE_ROOT/etc/rebuild.conf"; sleep $seconds; echo $seconds >>"$QUORATE_ROOT/var/rebuilt"; exit $status'] }]
`,
  ],
]

export const actionTakes = (seconds: number, status = 0): LabEdit => [
  source,
  'seconds=0 status=0',
  `seconds=${seconds} status=${status}`,
]
export const withMaxSeconds = (seconds: number): LabEdit => [
  'services/custom.yaml',
  '  layer:',
  `  maxSeconds: ${seconds}\n  layer:`,
]
export const withLabFactor = (factor: number): LabEdit => [
  'lab.yaml',
  '\nplatform:',
  `\ntimeoutFactor: ${factor}\nplatform:`,
]
export const withNodeFactor = (factor: number): LabEdit => ['nodes/n1.yaml', '\nid:', `\ntimeoutFactor: ${factor}\nid:`]
