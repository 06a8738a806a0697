/** Synchronises changed LDAP realms after the last step, because the same run may have deployed their directory. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { variableTime } from '../../rollout/typical-times.ts'
import { selectDueRealmSyncJobs, syncRealm } from '../../proxmox/cluster/config/realms.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { defineOperation } from './define.ts'

export const realmSync: OperationKind = {
  plan: ({ state }) =>
    (state === null ? [] : listDueJobs(state)).map(({ host, job }) =>
      defineOperation('realm-sync', `${job.get('realm')} on ${host}`, {
        title: 'synchronise the realm',
        done: 'synchronised the realm',
        when: 'after-rollout',
        queue: 'realms',
        duration: variableTime('realm-sync', job.get('realm') ?? host),
        async run({ run }) {
          run.report({ kind: 'waiting', detail: `synchronising the realm "${job.get('realm')}" on ${host}` })
          const warning = await syncRealm(run.commands, host, job)
          if (warning === null) return
          reportWarningsOnce(run, [warning])
          return 'tolerated-failure'
        },
      }),
    ),
}

function listDueJobs(state: RolloutState) {
  // A read-back has names only if its file changed and the node has the real API.
  const written = (state.readBacks ?? []).filter(({ names }) => names.length > 0).map(({ file }) => `/etc/pve/${file}`)
  const changes = listPlannedChanges(state.rollout).filter(({ path }) => written.includes(path))
  const writers = changes.flatMap(({ host }) => state.facts.get(host) ?? [])
  const entries = (bundle: HostConfigBundle | null | undefined, file: string) =>
    (bundle && findBundleFile(bundle, `/etc/pve/${file}`))?.entries ?? {}
  const oneWriterPerCluster = new Map(writers.map((fact) => [pmxcfsInstanceId(fact), fact])).values()
  return [...oneWriterPerCluster].flatMap(({ host, manifest }) => {
    const target = state.target.hosts[host]
    const jobs = selectDueRealmSyncJobs(
      (file) => entries(written.includes(`/etc/pve/${file}`) ? manifest : target, file),
      (file) => entries(target, file),
    )
    return jobs.map((job) => ({ host, job }))
  })
}
