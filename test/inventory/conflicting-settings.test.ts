/** A guest that could not start on its node does not make the imported lab invalid. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'

test('the conflicts of imported guests are reported, and none is an error', () => {
  const { sources } = importNodeWithGuests({
    [guestConfigPath('lxc', 101)]:
      'hostname: files\nnet0: name=eth0,bridge=vmbr0,ip=dhcp\nostype: debian\nrootfs: tank:subvol-101-disk-0,quota=1,size=8G\nunprivileged: 1\n',
    [guestConfigPath('vm', 102)]: 'name: desk\nhotplug: disk,memory\nmemory: 2048\nnuma: 0\nostype: win11\n',
  })
  const { errors, warnings } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(errors, [])
  assert.equal(warnings.flatMap(({ rule, at }) => (rule === 'settings-conflict' ? at.file : [])).toSorted(), [
    'guests/desk.yaml',
    'guests/files.yaml',
  ])
})

test.run()
