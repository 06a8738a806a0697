/** How a review shows guests: their settings by name, the same change once, and only what really happens. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { displayGuestLine } from '../../renderers/shared/guests/display.ts'
import { formatGuestKey, guestKeyKinds } from '../../renderers/shared/guests/keys.ts'
import { formatFileDiffsAsMarkdown } from '../../scripts/lib/review/markdown/changes-markdown.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { formatFileDiffs } from '../../scripts/lib/review/text/changes-text.ts'
import { formatManualFileEditDiff } from '../../scripts/lib/review/text/outcome-text.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { runCli } from '../../scripts/quorate.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'
import { everydayLab, planEdit, reviewEdit, wiki } from './everyday-lab.ts'

function print(review: ReviewData) {
  const { plan, changes } = review
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  return {
    plan: formatRolloutPlan(plan!, { columns: 100, from: null, to: null, lines: () => 1, effects }),
    diff: formatFileDiffs(changes!.diffs, { colour: false }),
    markdown: formatFileDiffsAsMarkdown(changes!.diffs),
    comment: reviewCommentBody(review, null),
  }
}

test('every kind of line that Proxmox VE lacks has a name', () => {
  const keys = guestKeyKinds.flatMap((kind) =>
    kind.lines.map((line) => formatGuestKey({ ...kind, lines: [line] }, line.endsWith('PATH') ? '/x' : 'x')),
  )
  const unnamed = keys.filter((key) => /^\w+\/|^copies/.test(displayGuestLine(`${key}: 1`)))
  // No diff has these.
  assert.equal(unnamed, ['dhcp/x', 'alias/x', 'deleted/x'])
})

test('a line keeps its value, and a line of Proxmox VE stays as it is', () => {
  for (const [line, shown = line] of [
    ['card/vmbr0/30: ip=dhcp', 'NIC on vmbr0 (VLAN 30): ip=dhcp'],
    ['card/vmbr0: ', 'NIC on vmbr0'],
    ['option/card/vmbr0/30,firewall: 1', 'firewall of the NIC on vmbr0 (VLAN 30): 1'],
    ['machine/unpinned: q35', 'machine: q35'],
    ['mount/srv/my%20data: 4G,backup=1', 'disk at /srv/my data: 4G,backup=1'],
    ['pci/0000-01-00: 0000:01:00,pcie=1', 'PCI device 0000:01:00: pcie=1'],
    ['description: a%3A b%0Ac', String.raw`description: a: b\nc`],
    ['onboot: 1'],
  ] as const)
    assert.is(displayGuestLine(line), shown)
})

test("every diff names a guest's settings, and the JSON keeps its lines", () => {
  const review = reviewEdit(
    everydayLab,
    applyMergePatch(everydayLab, { [wiki]: { addresses: { lan: { address: '192.0.2.99' } } } }),
  )
  const { path, hunks } = review.changes!.diffs.find(({ part }) => part.endsWith('.wiki'))!
  assert.match(hunks ?? '', '+card/vmbr0: ')
  const { diff, markdown, comment } = print(review)
  const manualEdit = formatManualFileEditDiff({
    host: 'pve1',
    path,
    kind: 'edited',
    from: 'deployed',
    hunks,
    why: null,
  })
  for (const text of [diff, markdown, comment, manualEdit]) {
    assert.match(text, /^ *\+NIC on vmbr0: .*ip=192\.0\.2\.99/m)
    assert.not.match(text, /card\/|copies:/)
  }
})

/** Ten guests on two nodes, named app101 to app110, with the VMIDs 201 to 210. */
function withGuests(keys: Json, last: Json = {}): LabValues {
  const guests = Array.from({ length: 10 }, (_, index) => {
    const addresses = { lan: { address: `192.0.2.${201 + index}`, gateway: '192.0.2.1' } }
    const create = { storage: 'local-lvm', image: 'local:import/debian.qcow2', disk: '8GiB' }
    const guest = { type: 'vm', vmid: 201 + index, node: `pve${1 + (index % 2)}`, memory: '1GiB', addresses, create }
    const name = `guests/app${101 + index}.yaml`
    return applyMergePatch(applyMergePatch({ [name]: guest }, { [name]: keys }), { [name]: index === 9 ? last : {} })
  })
  return Object.assign({}, everydayLab, ...guests)
}

test('the same change of many guests is one row, one diff and one sentence of each kind', () => {
  const review = reviewEdit(withGuests({}), withGuests({ memory: '2GiB', create: { disk: '9GiB' } }))
  const { plan, diff, comment } = print(review)
  assert.match(
    plan,
    /^steps 1–10: 10 guests on pve1, pve2.*\n +changes +settings of 10 guests ~1 line\n +actions +qm reboot VMID$/m,
  )
  assert.is(plan.match(/will reboot|cannot undo/g)?.length, 2, plan)
  assert.match(plan, 'the larger disk of guests 201–210.')
  assert.match(comment, /^.*settings of 10 guests.* → `qm reboot VMID`/m)
  assert.is(comment.match(/^\| \d/gm)?.length, 1, comment)
  assert.match(
    diff,
    /^pve1 pve2 {2}\/etc\/pve\/nodes\/NODE\/qemu-server\/VMID\.conf .* settings of 10 guests: app101, .*app110\n/,
  )
  for (const text of [diff, comment.slice(comment.indexOf('<details>'))])
    assert.is(text.match(/\+memory: 2048/g)?.length, 1, text)
})

test('a guest with another change keeps its own row and diff', () => {
  const review = reviewEdit(withGuests({}), withGuests({ tags: ['web'] }, { memory: '2GiB' }))
  const { plan, diff } = print(review)
  assert.match(plan, 'qm reboot 210')
  assert.equal(diff.match(/settings of (?:\d+ guests|\w+)/g)?.toSorted(), [
    'settings of 9 guests',
    'settings of app110',
  ])
})

test('the configuration of a destroyed guest is not said to remain', () => {
  const { comment } = print(reviewEdit(everydayLab, applyMergePatch(everydayLab, { [wiki]: { destroy: 'wiki' } })))
  assert.match(comment, /#### Files removed\n\n(?:- .*\n)*- .*110\.conf/)
})

test('a dry run does not say that it creates a guest that the hosts already have', () => {
  const { result, effects } = planEdit(applyMergePatch(everydayLab, { [wiki]: null }), everydayLab)
  if (result.kind !== 'rollout') throw new Error('refused')
  const format = (rollout = result.rollout) =>
    formatRolloutPlan({ ...result, rollout }, { columns: 400, from: null, to: null, lines: () => null, effects })
  assert.match(format(), /Creates wiki[^]*wiki is created/)
  assert.not.match(format({ ...result.rollout, makes: [] }), /Creates wiki|wiki is created/)
})

const prometheus = { 'services/prometheus.yaml': { network: 'lan', servers: ['wiki'], exporters: ['all'] } }

test('ports open and close only on hosts that have the firewall', () => {
  const unfiltered = applyMergePatch(everydayLab, { 'services/firewall.yaml': null })
  const monitored = applyMergePatch(unfiltered, prometheus)
  for (const review of [reviewEdit(unfiltered, monitored), reviewEdit(monitored, unfiltered)]) {
    assert.match(JSON.stringify(review.changes?.reach), 'tcp 9100')
    const { plan, comment } = print(review)
    assert.not.match(plan + comment, /(?:opens|closes) .*tcp/i)
  }

  const { plan, comment } = print(reviewEdit(everydayLab, applyMergePatch(everydayLab, prometheus)))
  assert.equal(comment.match(/^- .*opens .*/gim), ['- ⚠️ Opens tcp 9100 on pve1, pve2, pve3 for wiki.'])
  assert.equal(plan.match(/Opens tcp \d+ on .*/g), ['Opens tcp 9100 on pve1, pve2, pve3 for wiki.'])
})

test('plan and diff agree on files that change without a step, and a plan knows a VMID from the history', async () => {
  const repository = await createTemporaryRepository()
  const run = async (command: string) => {
    const { printed, terminal } = recordingTerminal({ columns: 400 })
    const args = [...command.split(' '), '--lab', join(repository.folder, 'lab'), '--base', 'HEAD']
    assert.is(await runCli(args, terminal, plainCliHooks), 0, printed.note)
    return printed.out.replaceAll(/\s+/g, ' ')
  }
  const guest = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: {}\n'
  try {
    await repository.commit({
      'lab/lab.yaml': 'name: home\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\n',
      'lab/networks.yaml': 'lan: { carrier: physical, bridge: vmbr0, subnets: [192.0.2.0/24], gateway: 192.0.2.1 }\n',
      'lab/nodes/pve1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
      'lab/services/proxmox.yaml': 'version: 9\n',
    })
    await repository.write({ 'lab/guests/blog.yaml': guest })
    assert.match(await run('diff'), '1 file on 1 host: 1 new')
    assert.match(await run('plan'), /^Creates blog\..* no steps are needed for 1 file on 1 host: 1 new/)

    await repository.commit({})
    await rm(join(repository.folder, 'lab/guests/blog.yaml'))
    await repository.commit({})
    await repository.write({ 'lab/guests/wiki.yaml': guest })
    assert.match(await run('plan'), /May be unable to create wiki\..* belonged to blog, .* is refused.* existing: true/)
    assert.match(await run('comment --dry-run'), /### ⚠️ May be unable to create wiki\..* belonged to blog/)

    await rm(join(repository.folder, 'lab/guests/wiki.yaml'))
    await repository.write({ 'lab/guests/blog.yaml': guest })
    assert.match(await run('plan'), /^Reuses or creates blog\..* it is managed again and keeps its data/)
  } finally {
    await repository.remove()
  }
})

test.run()
