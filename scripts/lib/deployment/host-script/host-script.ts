/** The text that a host's shell reads: functions by their subject, and last the call of one of them. It is kept in every generation, too. A shell that goes on gets it in parts: as-needed.ts. */
import activate from './activate.sh'
import arm from './arm.sh'
import base from './base.sh'
import bootGuard from './boot-guard.sh'
import cluster from './cluster.sh'
import clusterConfig from './cluster-config.sh'
import clusterCopies from './cluster-copies.sh'
import clusterSettings from './cluster-settings.sh'
import confirm from './confirm.sh'
import containerMtu from './container-mtu.sh'
import generations from './generations.sh'
import guests from './guests.sh'
import highAvailability from './high-availability.sh'
import inspect from './inspect.sh'
import keys from './keys.sh'
import lease from './lease.sh'
import lockstep from './lockstep.sh'
import main from './main.sh'
import making from './making.sh'
import packages from './packages.sh'
import probe from './probe.sh'
import record from './record.sh'
import release from './release.sh'
import repository from './repository.sh'
import restarting from './restarting.sh'
import revert from './revert.sh'
import serials from './serials.sh'
import sharedLock from './shared-lock.sh'
import stage from './stage.sh'
import stateDifferences from './state-differences.sh'
import stateRestore from './state-restore.sh'
import stateSnapshot from './state-snapshot.sh'
import takePlace from './take-place.sh'
import task from './task.sh'
import traffic from './traffic.sh'
import unitState from './unit-state.sh'

const tools = [
  base,
  lease,
  generations,
  inspect,
  cluster,
  clusterConfig,
  clusterSettings,
  sharedLock,
  guests,
  containerMtu,
  making,
  restarting,
  highAvailability,
  serials,
  takePlace,
  keys,
  packages,
  repository,
  task,
  traffic,
]
const runningState = [unitState, stateSnapshot, stateDifferences, stateRestore]
const phases = [stage, probe, arm, bootGuard, activate, confirm, lockstep, revert, clusterCopies, record, release]

export const hostScript = [...tools, ...runningState, ...phases, main].map(({ text }) => text).join('\n')
