import type { Renderer } from '../renderer.ts'
import { often } from './pings.ts'
import type { CorosyncService } from './schema.ts'

/** What lab/services/corosync.yaml says in a new lab. */
export const clustering: NonNullable<Renderer['clustering']> = (lab, networks, witness, detours = false) => {
  const service: CorosyncService = {
    cluster: clusterName(lab),
    links: networks.length === 1 ? networks : networks.map(linkWithPriority),
    ...(detours ? { token: patient } : {}),
    pingInterval: often,
    ...(witness === null ? {} : { device: witness }),
  }
  return service
}

/**
 * Milliseconds. A VPN needs some 5 s to find its way round a broken line, and knet takes a link back only after two answers, which it asks for every
 * quarter of the token. Where 3 % of the packets are lost and a round trip takes 0.1 s, a node lost the quorum in 1 of 2 cuts at 5000, and in none of
 * 4 at 8000. A dead node is noticed within 20 s; HA's watchdog waits for 60.
 */
const patient = 8000

/** As far as pvecm create takes it: 15 characters, and none but a letter or digit at its end. */
function clusterName(lab: string): string {
  return lab.slice(0, 15).replace(/-+$/, '')
}

/** knet uses the link with the highest number; without one, all have the same. */
function linkWithPriority(network: string, index: number, { length }: readonly string[]) {
  return { network, priority: (length - index) * 10 }
}
