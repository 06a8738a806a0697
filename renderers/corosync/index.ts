/** corosync.conf, one for the whole cluster, and what makes the unit wait for its links. */
import { filesAndUnits, quiet, servicePlace, type Part, type Place, type Renderer } from '../renderer.ts'
import { flows } from './flows.ts'
import { witnessPart } from './witness-part.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitDropIn } from '../shared/units/unit-drop-in.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { cluster } from './cluster.ts'
import { clustering } from './clustering.ts'
import { confFile } from './conf-file.ts'
import { groups } from './groups.ts'
import { morePings } from './pings.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { secondLink } from './second-link.ts'
import { settings, type CorosyncSettings } from './settings.ts'
import { transition } from './transition.ts'

export const corosync: Renderer<CorosyncSettings> = {
  service: 'corosync',
  version: 2,
  schema,
  problems,
  flows,
  settings,
  parts: (_host, mine) => [confPart(mine), unitPart(mine), ...witnessPart(mine)],
  groups,
  transition,
  rollback: filesAndUnits,
  clustering,
  cluster,
  advice: (lab) => [...secondLink(lab), ...morePings(lab)],
  reader: async () => (await import('./read.ts')).reader,
}

const unit = 'corosync.service'
/** corosync-keygen(8) writes it, for root alone. */
const sharedKey =
  'on one node: corosync-keygen; then bring its /etc/corosync/authkey to all others, as it is and with mode 0400'

function confPart(mine: CorosyncSettings): Part {
  const file = confFile(mine)
  return {
    id: 'corosync',
    layer: 8,
    reach: 'cluster',
    files: [file],
    onRemove: quiet,
    needs: {
      packages: { corosync: '/usr/sbin/corosync' },
      directories: ['/etc/corosync'],
      // On Proxmox VE pvecm makes it, and hands it out.
      ...(mine.cluster.crypto && mine.platform === 'debian' ? { byHand: { '/etc/corosync/authkey': sharedKey } } : {}),
    },
    check: [
      {
        title: `corosync accepts ${file.path}`,
        run: ['corosync', '-t', '-c', file.path],
        exit: [0],
        stderrNot: 'error|warn|unknown|invalid',
        withinSeconds: 0,
      },
    ],
    // The first deployment writes the file everywhere before any corosync is started; later the group is asked.
    probe: [],
  }
}

function unitPart(mine: CorosyncSettings): Part {
  const places: readonly Place[] = [servicePlace('corosync', 'links')]
  const waiting = unitDropIn(
    { unit, after: ['networking.service'], interfaces: mine.interfaces, startPost: null, stopPost: null },
    places,
    {
      // On a running corosync "start" does nothing.
      acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'start' }],
      interrupts: [],
      maxSeconds: 0,
    },
  )
  return {
    id: 'corosync.unit',
    layer: 8,
    reach: 'host',
    // The cluster of Proxmox VE goes on where the lab knows it no more.
    files: [mine.platform === 'proxmox' ? { ...waiting, stays: true } : waiting],
    onRemove: {
      acts: unitGone(unit),
      interrupts: [`corosync@${mine.node}`],
      maxSeconds: 30,
    },
    needs: { packages: { corosync: '/usr/sbin/corosync' }, directories: [] },
    check: [],
    probe: [unitActive(unit, 30)],
  }
}
