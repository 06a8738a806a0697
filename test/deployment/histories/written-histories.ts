/**
 * Short histories that together use every everyday command and meet every kind of fault. `npm run test:release` runs them too,
 * so each must send the same calls every time: kill the deployer only while it talks to a single host.
 */
import {
  addGuest,
  changeGuest,
  changePool,
  changeService,
  deploy,
  editAndPull,
  editDiskByHand,
  editFileByHand,
  makeMistake,
  moveGuest,
  removeGuest,
  renameGuest,
  revertCommit,
  type HistoryCommand,
} from './commands.ts'
import { deployOlderDestruction, destroyGuest, keepGuests, reuseVmid } from './destruction.ts'

/** Whatever a history leaves undeployed is deployed at its end. */
export const writtenHistories: Readonly<Record<string, readonly HistoryCommand[]>> = {
  'a VM is renamed': [renameGuest(120)],
  'a migration is followed by a failing probe and a revert': [
    moveGuest(110),
    makeMistake('failing probe'),
    deploy({}, null, 'revert'),
  ],
  'a shorter retention would prune backups': [makeMistake('short retention')],
  'the deployer is killed between the rename of a VM and its reboot': [
    renameGuest(120),
    deploy({}, { how: 'killed', nth: 2, when: 'before' }, 'recover'),
  ],
  'a call fails once while a disk grows': [
    changeGuest(120, 'larger disk'),
    deploy({}, { among: 'changing', nth: 1, how: 'fails' }, 'recover'),
  ],
  'a call keeps failing while a guest gets more memory': [
    changeGuest(110, 'memory'),
    deploy({}, { among: 'changing', nth: 1, how: 'keeps-failing' }, 'revert'),
  ],
  'a call does its work and then reports a failure, while a VM migrates': [
    moveGuest(120),
    deploy({}, { among: 'changing', nth: 1, how: 'fails-afterwards' }, 'recover'),
  ],
  'the backup before a restart is slow': [
    changeGuest(110, 'with a restart'),
    deploy({ backupFirst: true }, { among: 'changing', nth: 1, how: 'slow', seconds: 45 }, 'recover'),
  ],
  'an administrator moves a disk and detaches two, one of which leaves the lab and returns': [
    changeGuest(110, 'second disk'),
    editDiskByHand(120, 'move the second disk'),
    editDiskByHand(120, 'detach the second disk'),
    editDiskByHand(110, 'detach the second disk'),
    changeGuest(110, 'second disk'),
    deploy({}, null, 'recover'),
    revertCommit(),
  ],
  'an administrator edits a file and a guest, and one guest replaces another': [
    editAndPull(120, 'memory'),
    editFileByHand('pve1'),
    changeService('motd on nodes'),
    removeGuest(110),
    addGuest(130, 'pve1'),
  ],
  'a member of a pool is down while the other one changes, and then while both do': [
    changePool(['pve1'], ['pve2']),
    deploy({}, null, 'go on'),
    changePool(['pve2'], []),
  ],
  'a guest is destroyed with a backup and one without, and both are taken back': [
    destroyGuest(110, true),
    destroyGuest(120, false),
    deploy({}, null, 'go on'),
    keepGuests(),
  ],
  'an older commit would destroy a guest, and a stranger takes the VMID of a destroyed one': [
    deployOlderDestruction(110),
    reuseVmid(120, true),
  ],
}
