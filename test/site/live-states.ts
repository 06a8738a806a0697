/** Sample states, as hosts would report them. */
import type { HostDriftStatus } from '../../scripts/lib/procedures/status/host-drift.ts'
import type { LiveLabState } from '../../scripts/lib/site/live-state.ts'

export const healthyHostState: HostDriftStatus = {
  reachable: true,
  why: null,
  commit: 'a1b2c3d'.padEnd(40, '0'),
  deployedAt: '2026-01-02T03:04:05Z',
  drift: [],
  pending: [],
  lease: null,
  ha: 'none',
  generations: [],
}
const unknown = { commit: null, deployedAt: null, ha: null }
export function sampleLiveState(hosts: LiveLabState['state']['hosts']): LiveLabState {
  return { at: '2026-01-03T10:20:30.400Z', state: { format: 1, lab: 'example', hosts } }
}

export const mixedLiveState = sampleLiveState({
  pve1: healthyHostState,
  pve2: {
    ...healthyHostState,
    drift: [{ path: '/etc/hosts<b>', kind: 'edited' }],
    pending: ['step 3 is <i>armed</i>'],
  },
  pve3: { ...healthyHostState, ...unknown, reachable: false, why: 'timed out <script>' },
})
