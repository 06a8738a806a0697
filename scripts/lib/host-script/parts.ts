/** The parts of the host script, one for each .sh file. test/host-script/parts.test.ts checks this table against the shell code. */
import actions from './actions.sh'
import activate from './activate.sh'
import backupJobs from './backup-jobs.sh'
import backupKeys from './backup-keys.sh'
import base from './base.sh'
import bootGuard from './boot-guard.sh'
import bootUnits from './boot-units.sh'
import cephKeys from './ceph-keys.sh'
import cloneGuest from './clone-guest.sh'
import cluster from './cluster.sh'
import clusterConfig from './cluster-config.sh'
import clusterLeave from './cluster-leave.sh'
import clusterRecord from './cluster-record.sh'
import clusterReplaceNode from './cluster-replace-node.sh'
import clusterSettings from './cluster-settings.sh'
import clusterSshKeys from './cluster-ssh-keys.sh'
import clusterStatus from './cluster-status.sh'
import confirm from './confirm.sh'
import containerHosts from './container-hosts.sh'
import containerMtu from './container-mtu.sh'
import createGuest from './create-guest.sh'
import creationSettings from './creation-settings.sh'
import deleteSecrets from './delete-secrets.sh'
import downloadImage from './download-image.sh'
import enableUnits from './enable-units.sh'
import fileOrigins from './file-origins.sh'
import fileStatus from './file-status.sh'
import folderStatus from './folder-status.sh'
import folders from './folders.sh'
import generations from './generations.sh'
import growDisk from './grow-disk.sh'
import guestConfig from './guest-config.sh'
import guestNics from './guest-nics.sh'
import guestFiles from './guest-files.sh'
import guestHardware from './guest-hardware.sh'
import guestOptions from './guest-options.sh'
import idMap from './id-map.sh'
import guestStatus from './guest-status.sh'
import haStatus from './ha-status.sh'
import highAvailability from './high-availability.sh'
import inspect from './inspect.sh'
import inspectFiles from './inspect-files.sh'
import job from './job.sh'
import journal from './journal.sh'
import keys from './keys.sh'
import lease from './lease.sh'
import lockstep from './lockstep.sh'
import main from './main.sh'
import managedFiles from './managed-files.sh'
import nextBoot from './next-boot.sh'
import packageStatus from './package-status.sh'
import packagedFiles from './packaged-files.sh'
import packages from './packages.sh'
import plan from './plan.sh'
import pmxcfsLocks from './pmxcfs-locks.sh'
import probe from './probe.sh'
import qnetd from './qnetd.sh'
import quorumDevice from './quorum-device.sh'
import record from './record.sh'
import recovery from './recovery.sh'
import release from './release.sh'
import relocations from './relocations.sh'
import replication from './replication.sh'
import repository from './repository.sh'
import restartGuest from './restart-guest.sh'
import rollback from './rollback.sh'
import rollbackAtBoot from './rollback-at-boot.sh'
import rollbackFailures from './rollback-failures.sh'
import rollbackFiles from './rollback-files.sh'
import rollbackLocalCopies from './rollback-local-copies.sh'
import rollbackSshd from './rollback-sshd.sh'
import rollbackTimer from './rollback-timer.sh'
import rollbackUnits from './rollback-units.sh'
import serials from './serials.sh'
import showFiles from './show-files.sh'
import sshd from './sshd.sh'
import stage from './stage.sh'
import stateDifferences from './state-differences.sh'
import stateRestore from './state-restore.sh'
import stateSnapshot from './state-snapshot.sh'
import storageFolder from './storage-folder.sh'
import swapFiles from './swap-files.sh'
import task from './task.sh'
import traffic from './traffic.sh'
import unarchive from './unarchive.sh'
import unitOrigins from './unit-origins.sh'
import unitState from './unit-state.sh'
import updateOptions from './update-options.sh'
import updateGuest from './update-guest.sh'
import updateHardware from './update-hardware.sh'
import updateMounts from './update-mounts.sh'
import validate from './validate.sh'
import vendorFile from './vendor-file.sh'
import vitalActions from './vital-actions.sh'
import writeFiles from './write-files.sh'

interface PartDeclaration {
  readonly file: { readonly text: string }
  /** The commands that this script part implements, as `dispatch` in main.sh spells them. */
  readonly verbs?: readonly string[]
  /** The script parts whose functions or variables this part uses, except those in `alwaysSentHostScriptSections`. */
  readonly requires?: readonly string[]
}

export const alwaysSentHostScriptSections = ['base', 'journal', 'main']

/**
 * The script parts, in the order in which a shell reads them. The order only matters to top-level assignments that use
 * another part's variable.
 */
// prettier-ignore
export const hostScriptSectionDeclarations: Readonly<Record<string, PartDeclaration>> = {
  // The parts base and journal are sent with every call. So is main, at the end of this table.
  base: { file: base },
  journal: { file: journal },
  // Helpers that many commands share.
  'managed-files': { file: managedFiles },
  'file-status': { file: fileStatus },
  'folder-status': { file: folderStatus },
  job: { file: job },
  serials: { file: serials },
  generations: { file: generations, requires: ['lease'] },
  lease: { file: lease, verbs: ['fence', 'lease'], requires: ['generations', 'managed-files'] },
  'guest-nics': { file: guestNics },
  'guest-hardware': { file: guestHardware },
  'guest-options': { file: guestOptions },
  'guest-config': { file: guestConfig, requires: ['guest-hardware', 'guest-nics', 'guest-options'] },
  plan: { file: plan, requires: ['guest-config'] },
  'packaged-files': { file: packagedFiles, requires: ['file-status'] },
  'pmxcfs-locks': { file: pmxcfsLocks, requires: ['generations'] },
  task: { file: task, verbs: ['ask', 'task', 'tasked'], requires: ['job', 'lease'] },
  // Parts that read the state of a host.
  'package-status': { file: packageStatus },
  'boot-units': { file: bootUnits },
  'guest-status': { file: guestStatus, requires: ['guest-config', 'job'] },
  'ha-status': { file: haStatus, verbs: ['fencing'] },
  'cluster-status': { file: clusterStatus, requires: ['job'] },
  'next-boot': { file: nextBoot, requires: ['file-status', 'plan'] },
  'inspect-files': { file: inspectFiles, verbs: ['look'], requires: ['boot-units', 'file-status', 'folder-status', 'guest-config', 'guest-status', 'keys', 'managed-files', 'package-status', 'packaged-files', 'repository', 'serials'] },
  inspect: { file: inspect, verbs: ['inspect'], requires: ['cluster-status', 'file-status', 'generations', 'guest-config', 'guest-status', 'ha-status', 'inspect-files', 'lease', 'managed-files', 'next-boot', 'package-status', 'plan', 'task'] },
  'show-files': { file: showFiles, verbs: ['show'], requires: ['file-status', 'generations', 'managed-files'] },
  probe: { file: probe, verbs: ['probe'] },
  traffic: { file: traffic, verbs: ['sockets', 'pvefirewall'], requires: ['guest-config'] },
  'cluster-config': { file: clusterConfig, verbs: ['parse'] },
  // Parts that carry out a rollout step.
  stage: { file: stage, verbs: ['open', 'stage', 'discard'], requires: ['file-status', 'generations', 'guest-config', 'lease', 'managed-files', 'packaged-files', 'plan', 'pmxcfs-locks', 'serials', 'task', 'unit-state'] },
  validate: { file: validate, verbs: ['validate', 'inside', 'copied'], requires: ['generations', 'plan', 'probe'] },
  'boot-guard': { file: bootGuard },
  'rollback-timer': { file: rollbackTimer, verbs: ['arm'], requires: ['boot-guard', 'generations'] },
  'unit-state': { file: unitState, requires: ['plan'] },
  'state-snapshot': { file: stateSnapshot, requires: ['guest-config', 'plan', 'pmxcfs-locks'] },
  'swap-files': { file: swapFiles, requires: ['file-status'] },
  'ceph-keys': { file: cephKeys, requires: ['write-files'] },
  'backup-keys': { file: backupKeys },
  'write-files': { file: writeFiles, requires: ['backup-keys', 'file-status', 'pmxcfs-locks', 'swap-files'] },
  folders: { file: folders, requires: ['folder-status', 'plan'] },
  sshd: { file: sshd, requires: ['plan', 'unit-state'] },
  'file-origins': { file: fileOrigins, requires: ['plan'] },
  'unit-origins': { file: unitOrigins, requires: ['plan'] },
  'vital-actions': { file: vitalActions },
  actions: { file: actions, requires: ['generations', 'plan', 'restart-guest', 'sshd', 'state-snapshot', 'unit-state', 'vital-actions'] },
  activate: { file: activate, verbs: ['begin', 'activate'], requires: ['actions', 'ceph-keys', 'file-status', 'folders', 'generations', 'guest-config', 'next-boot', 'plan', 'pmxcfs-locks', 'sshd', 'state-restore', 'state-snapshot', 'swap-files', 'unit-state', 'update-guest', 'write-files'] },
  confirm: { file: confirm, verbs: ['prepare', 'confirm', 'settle', 'prune'], requires: ['file-origins', 'file-status', 'generations', 'lease', 'lockstep', 'managed-files', 'packaged-files', 'plan', 'rollback-timer', 'unit-origins', 'write-files'] },
  lockstep: { file: lockstep, verbs: ['hold'], requires: ['generations', 'lease', 'plan', 'rollback-units'] },
  record: { file: record, verbs: ['record', 'failed'], requires: ['confirm', 'generations', 'lease', 'plan'] },
  // Parts that roll a step back.
  rollback: { file: rollback, verbs: ['revert', 'timer'], requires: ['folders', 'generations', 'lease', 'lockstep', 'plan', 'rollback-at-boot', 'rollback-failures', 'rollback-files', 'rollback-local-copies', 'rollback-timer', 'rollback-units', 'state-restore', 'unit-state'] },
  'rollback-failures': { file: rollbackFailures, requires: ['plan', 'restart-guest', 'rollback-units', 'unit-state', 'vital-actions'] },
  'rollback-files': { file: rollbackFiles, requires: ['backup-keys', 'ceph-keys', 'file-status', 'guest-config', 'plan', 'pmxcfs-locks', 'serials', 'swap-files', 'update-guest', 'write-files'] },
  'rollback-units': { file: rollbackUnits, requires: ['generations', 'plan', 'restart-guest', 'rollback-failures', 'rollback-sshd', 'sshd', 'unit-state', 'vital-actions'] },
  'rollback-sshd': { file: rollbackSshd, requires: ['rollback-units', 'sshd'] },
  'rollback-local-copies': { file: rollbackLocalCopies, requires: ['file-status', 'managed-files', 'plan', 'pmxcfs-locks', 'rollback-files', 'rollback-units', 'serials', 'write-files'] },
  'rollback-at-boot': { file: rollbackAtBoot, verbs: ['early', 'guard'], requires: ['generations', 'ha-status', 'lockstep', 'plan', 'rollback', 'rollback-failures', 'rollback-files', 'rollback-timer', 'rollback-units'] },
  'state-differences': { file: stateDifferences },
  'state-restore': { file: stateRestore, requires: ['plan', 'rollback-units', 'state-differences', 'state-snapshot'] },
  // Parts that manage guests.
  'cluster-record': { file: clusterRecord },
  relocations: { file: relocations, verbs: ['relocations'], requires: ['cluster-record', 'lease'] },
  'guest-files': { file: guestFiles, verbs: ['guestfiles'], requires: ['cluster-record', 'lease'] },
  'create-guest': { file: createGuest, verbs: ['make', 'making', 'made', 'seen', 'stop'], requires: ['clone-guest', 'cluster-record', 'container-mtu', 'creation-settings', 'download-image', 'guest-config', 'guest-status', 'id-map', 'job', 'lease', 'restart-guest', 'storage-folder'] },
  'creation-settings': { file: creationSettings, requires: ['guest-config', 'guest-nics', 'update-guest'] },
  recovery: { file: recovery, verbs: ['recovery', 'configure'], requires: ['cluster-record', 'creation-settings', 'lease'] },
  'id-map': { file: idMap, requires: ['guest-config'] },
  'clone-guest': { file: cloneGuest, requires: ['create-guest', 'guest-config'] },
  'storage-folder': { file: storageFolder },
  'download-image': { file: downloadImage, requires: ['storage-folder'] },
  'vendor-file': { file: vendorFile, verbs: ['vendor'], requires: ['guest-config', 'lease', 'storage-folder'] },
  'update-hardware': { file: updateHardware, requires: ['guest-hardware'] },
  'update-mounts': { file: updateMounts, requires: ['update-guest'] },
  'update-options': { file: updateOptions, requires: ['guest-options'] },
  'update-guest': { file: updateGuest, requires: ['container-hosts', 'container-mtu', 'grow-disk', 'guest-config', 'guest-nics', 'plan', 'pmxcfs-locks', 'replication', 'update-hardware', 'update-mounts', 'update-options', 'write-files'] },
  'restart-guest': { file: restartGuest, requires: ['guest-config'] },
  replication: { file: replication },
  'container-hosts': { file: containerHosts, requires: ['container-mtu', 'guest-config'] },
  'grow-disk': { file: growDisk, requires: ['cluster-record', 'guest-config', 'guest-hardware', 'update-guest'] },
  'container-mtu': { file: containerMtu, requires: ['guest-config'] },
  // Parts that manage the Proxmox VE cluster.
  'high-availability': { file: highAvailability, verbs: ['note-ha', 'disarm-ha', 'arm-ha', 'drop-ha', 'forget-ha', 'timer-ha'], requires: ['boot-guard', 'ha-status', 'lease', 'rollback-timer'] },
  cluster: { file: cluster, verbs: ['moving', 'cluster-*'], requires: ['boot-guard', 'cluster-leave', 'cluster-replace-node', 'cluster-settings', 'cluster-ssh-keys', 'cluster-status', 'delete-secrets', 'job', 'lease', 'quorum-device'] },
  'cluster-ssh-keys': { file: clusterSshKeys, requires: ['pmxcfs-locks'] },
  'cluster-settings': { file: clusterSettings, requires: ['backup-keys', 'lease', 'pmxcfs-locks'] },
  'cluster-leave': { file: clusterLeave, requires: ['cluster-settings', 'cluster-status', 'lease'] },
  'delete-secrets': { file: deleteSecrets, requires: ['file-status'] },
  'cluster-replace-node': { file: clusterReplaceNode, requires: ['cluster-ssh-keys', 'pmxcfs-locks'] },
  'quorum-device': { file: quorumDevice, requires: ['managed-files', 'serials'] },
  // Parts that change a host outside of a rollout step.
  keys: { file: keys, verbs: ['keys'], requires: ['file-status', 'lease'] },
  packages: { file: packages, verbs: ['packages', 'installing', 'installer', 'holding', 'held'], requires: ['job', 'lease', 'managed-files', 'package-status'] },
  'enable-units': { file: enableUnits, verbs: ['enable'], requires: ['lease'] },
  unarchive: { file: unarchive, verbs: ['unarchive'], requires: ['cluster-settings', 'lease'] },
  'backup-jobs': { file: backupJobs, verbs: ['jobs'], requires: ['cluster-record', 'file-status', 'lease', 'pmxcfs-locks'] },
  qnetd: { file: qnetd, verbs: ['qnetd'], requires: ['packages'] },
  repository: { file: repository, verbs: ['repository'], requires: ['lease'] },
  release: { file: release, verbs: ['release'], requires: ['boot-guard', 'ha-status', 'lease', 'stage'] },
  // main comes last, because it runs the requested command if the script is executed as a file.
  main: { file: main },
}
