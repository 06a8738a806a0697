/** The text that a host's shell reads: functions by their subject, and last the call of one of them. It is kept in every generation, too. A shell that goes on gets it in parts: as-needed.ts. */
import activate from './activate.sh'
import base from './base.sh'
import bootGuard from './boot-guard.sh'
import cluster from './cluster.sh'
import clusterConfig from './cluster-config.sh'
import clusterLeave from './cluster-leave.sh'
import clusterReplaceNode from './cluster-replace-node.sh'
import clusterSettings from './cluster-settings.sh'
import clusterSshKeys from './cluster-ssh-keys.sh'
import clusterStatus from './cluster-status.sh'
import confirm from './confirm.sh'
import containerMtu from './container-mtu.sh'
import createGuest from './create-guest.sh'
import fileStatus from './file-status.sh'
import generations from './generations.sh'
import guestConfig from './guest-config.sh'
import guestStatus from './guest-status.sh'
import haStatus from './ha-status.sh'
import highAvailability from './high-availability.sh'
import inspect from './inspect.sh'
import inspectFiles from './inspect-files.sh'
import journal from './journal.sh'
import keys from './keys.sh'
import lease from './lease.sh'
import lockstep from './lockstep.sh'
import main from './main.sh'
import managedFiles from './managed-files.sh'
import packageStatus from './package-status.sh'
import packages from './packages.sh'
import plan from './plan.sh'
import pmxcfsLocks from './pmxcfs-locks.sh'
import probe from './probe.sh'
import quorumDevice from './quorum-device.sh'
import record from './record.sh'
import release from './release.sh'
import replication from './replication.sh'
import repository from './repository.sh'
import restartGuest from './restart-guest.sh'
import rollback from './rollback.sh'
import rollbackAtBoot from './rollback-at-boot.sh'
import rollbackFiles from './rollback-files.sh'
import rollbackLocalCopies from './rollback-local-copies.sh'
import rollbackTimer from './rollback-timer.sh'
import rollbackUnits from './rollback-units.sh'
import serials from './serials.sh'
import showFiles from './show-files.sh'
import stage from './stage.sh'
import stateDifferences from './state-differences.sh'
import stateRestore from './state-restore.sh'
import stateSnapshot from './state-snapshot.sh'
import swapFiles from './swap-files.sh'
import task from './task.sh'
import traffic from './traffic.sh'
import unitState from './unit-state.sh'
import updateGuest from './update-guest.sh'
import validate from './validate.sh'
import writeFiles from './write-files.sh'

const files = [
  base,
  guestConfig,
  packageStatus,
  activate,
  bootGuard,
  cluster,
  clusterConfig,
  clusterLeave,
  clusterReplaceNode,
  clusterSettings,
  clusterSshKeys,
  clusterStatus,
  confirm,
  containerMtu,
  createGuest,
  fileStatus,
  generations,
  guestStatus,
  haStatus,
  highAvailability,
  inspect,
  inspectFiles,
  journal,
  keys,
  lease,
  lockstep,
  managedFiles,
  packages,
  plan,
  pmxcfsLocks,
  probe,
  quorumDevice,
  record,
  release,
  replication,
  repository,
  restartGuest,
  rollback,
  rollbackAtBoot,
  rollbackFiles,
  rollbackLocalCopies,
  rollbackTimer,
  rollbackUnits,
  serials,
  showFiles,
  stage,
  stateDifferences,
  stateRestore,
  stateSnapshot,
  swapFiles,
  task,
  traffic,
  unitState,
  updateGuest,
  validate,
  writeFiles,
  main,
]

export const hostScript = files.map(({ text }) => text).join('\n')
