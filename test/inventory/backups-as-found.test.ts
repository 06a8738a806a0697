/** `import` and `pull` start no backups, although a guest with "create" gets them by default. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'
import { listDeployedChanges, loadLab, pull } from './pull-bench.ts'

const container = (vmid: number, name: string) => ({
  [guestConfigPath('lxc', vmid)]:
    `hostname: ${name}\nnet0: name=eth0,bridge=vmbr0,ip=dhcp\nostype: debian\nrootfs: local-lvm:vm-${vmid}-disk-0,size=8G\nunprivileged: 1\n`,
})
const readBackupKey = (text = '') => (parse(text) as { backup?: unknown }).backup

for (const [selection, schedule, expected] of [
  ['vmid 201', '21:00', ['daily', false]],
  ['vmid 202', 'sun 21:00', [false, 'weekly']],
  ['all 1\n\texclude 202', '21:00', [undefined, undefined]],
] as const)
  test(`an import leaves the nodes as they are with a job for ${JSON.stringify(selection)}`, () => {
    const { sources, files, definition } = importNodeWithGuests({
      ...container(201, 'mail'),
      ...container(202, 'cache'),
      '/etc/pve/storage.cfg': 'dir: vault\n\tpath /vault\n\tcontent backup\n',
      '/etc/pve/jobs.cfg': `vzdump: nightly\n\tschedule ${schedule}\n\tstorage vault\n\t${selection}\n`,
    })
    const keys = ['mail', 'cache'].map((name) => sources.find(({ path }) => path === `guests/${name}.yaml`)?.text)
    assert.equal(keys.map(readBackupKey), expected)
    assert.match(files.find(({ path }) => path === '/etc/pve/jobs.cfg')?.same ?? '', /^(?:bytes|meaning)$/)

    const { parts } = renderLab(definition.lab!, renderers, {}).rendering.hosts['pve1']!
    const added = parts.flatMap((part) => part.files).filter(({ path }) => path.includes('quorate'))
    assert.equal(added, [])
  })

test("a pulled guest is backed up only if the lab's job already has it", () => {
  const lab = loadLab({
    'services/proxmox.yaml':
      'version: 9\nstorage: { vault: { dir: /vault, content: [backup] } }\nbackups: { storage: vault }\n',
    'guests/wiki.yaml': 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: dhcp }\nbackup: daily\n',
  })
  const job = lab.shared.find(({ path }) => path === '/etc/pve/jobs.cfg')!.entries!['quorate-daily']!
  const jobs = { '/etc/pve/jobs.cfg': job.replace('vmid 110', 'vmid 110,201') }

  const { written, notes, after } = pull(lab, { ...container(201, 'mail'), ...container(202, 'cache'), ...jobs })
  assert.equal([written['guests/mail.yaml'], written['guests/cache.yaml']].map(readBackupKey), ['daily', false])
  assert.match(notes.join('\n'), 'cache has "backup: false"')
  assert.equal(listDeployedChanges(lab, after, jobs), [])
})

test.run()
