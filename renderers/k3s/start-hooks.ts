/**
 * Commands that systemd runs before a k3s server starts. They are parts of their own in an earlier layer, so they are in
 * place before the server's step and during its rollback, and deploying them restarts nothing.
 */
import { noEffect, serviceLabPath, type HostEffect, type ManagedFile, type Part } from '../renderer.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import { layers } from '../shared/model/part.ts'
import { defineFile } from '../shared/model/defaults.ts'
import { k3sRejoinConfigPath } from './config.ts'
import { k3sPrerequisites } from './prerequisites.ts'
import rejoinScript from './rejoin.sh'
import type { K3sSettings } from './settings.ts'

const reloadSystemd: HostEffect = { ...noEffect, acts: [systemdDaemonReloadAction] }

export function k3sStartHookParts(settings: K3sSettings): readonly Part[] {
  const { role, rejoinAddresses, cluster } = settings
  const part = {
    layer: layers.applications,
    reach: 'host',
    needs: k3sPrerequisites(settings),
    check: [],
    probe: [],
  } as const
  return [
    ...(rejoinAddresses === undefined ? [] : [{ ...part, ...rejoinHook(rejoinAddresses) }]),
    ...(role === 'server' && cluster.agentToken === true ? [{ ...part, ...passwdHook() }] : []),
  ]
}

type StartHook = Pick<Part, 'id' | 'files' | 'onRemove'>

/** Makes a first server that has lost its data join the other servers. */
function rejoinHook(addresses: readonly string[]): StartHook {
  const script = '/etc/rancher/k3s/quorate-rejoin.sh'
  const removeOverride = { run: ['sh', '-c', `rm -f "\${QUORATE_ROOT-}${k3sRejoinConfigPath}"`] }
  return {
    id: 'k3s.rejoin',
    files: [hookFile(script, rejoinScript.text), dropIn('rejoin', `/bin/sh ${script} ${addresses.join(' ')}`)],
    onRemove: { ...noEffect, acts: [systemdDaemonReloadAction, removeOverride] },
  }
}

/**
 * k3s writes the agent token to cred/passwd at every start, but saves that file in the datastore only when it creates
 * the cluster. It refuses to start if the file differs from the datastore's and is newer (isNewerFile in
 * pkg/cluster/bootstrap.go). With an old date, k3s restores the file and then applies the configured token again. The
 * hook stays on the host, because removing the agent token causes the same difference.
 */
function passwdHook(): StartHook {
  const file = dropIn('passwd', '/usr/bin/touch --no-create --date=@0 /var/lib/rancher/k3s/server/cred/passwd')
  return { id: 'k3s.passwd', files: [{ ...file, stays: true }], onRemove: reloadSystemd }
}

function dropIn(name: string, command: string): ManagedFile {
  const text = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPre=${command}\n`
  return hookFile(`/etc/systemd/system/k3s.service.d/quorate-${name}.conf`, text)
}

function hookFile(path: string, text: string): ManagedFile {
  const from = [serviceLabPath('k3s')]
  return defineFile({ path, text: [text], from, onChange: reloadSystemd })
}
