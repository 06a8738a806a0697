/** The files of a k3s server or agent: its configuration, its tokens, and the commands that run before it starts. */
import {
  noEffect,
  serviceLabPath,
  hostLabPath,
  type PartPrerequisites,
  type ManagedFile,
  type Part,
} from '../renderer.ts'
import {
  daemonReloadAction,
  unitActiveProbe,
  stopAndDisableActions,
  enableAndRestartActions,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import { layers, type ProgramInstaller } from '../shared/model/part.ts'
import { defineFile, definePart } from '../shared/model/defaults.ts'
import type { FileContent } from '../shared/model/managed-file.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import type { K3sSettings } from './settings.ts'
import flannelScript from './flannel.sh'
import installScript from './install.sh'
import rejoinScript from './rejoin.sh'

export const k3sTokenPath = '/etc/rancher/k3s/token'
export const k3sTokenSecretId = 'k3s.token'
export const k3sAgentTokenPath = '/etc/rancher/k3s/agent-token'
export const k3sAgentTokenSecretId = 'k3s.agent-token'
/** Written on the host by rejoin.sh. Its options override those in config.yaml. */
export const k3sRejoinConfigPath = '/etc/rancher/k3s/config.yaml.d/quorate-rejoin.yaml'
/** Written on the host by flannel.sh. Its name sorts first, so that an administrator's own file overrides it. */
export const k3sFlannelConfigPath = '/etc/rancher/k3s/config.yaml.d/00-quorate-flannel.yaml'

export function k3sParts(host: string, settings: K3sSettings): readonly Part[] {
  const { kind, network, role, rejoinAddresses, release, cluster } = settings
  const unit = role === 'server' ? 'k3s.service' : 'k3s-agent.service'
  const acceptsAgentToken = role === 'server' && cluster.agentToken === true
  const onChange = { acts: enableAndRestartActions(unit), interrupts: [k3sMemberId(role, host)], maxSeconds: 90 }
  const from = [serviceLabPath('k3s'), hostLabPath({ name: host, kind }, 'addresses', network)]
  const file = (path: string, text: FileContent) => defineFile({ path, mode: '0600', text, from, onChange })
  const files = [file('/etc/rancher/k3s/config.yaml', [renderK3sConfig(settings)])]
  for (const [path, secret] of Object.entries(tokenSecretsByPath(settings)))
    files.push(file(path, [{ secret, kind: 'text', half: 'whole' }, '\n']))
  const needs = k3sPrerequisites(settings)
  const main = definePart({
    id: `k3s.${role}`,
    // Like other services between guests, k3s fails if its VPN (`layers.vpn`) fails, and it expects DNS and the routers
    // to be up. Servers must accept an agent token before the agents use it, so they come one layer earlier.
    layer: acceptsAgentToken ? layers.nameServices : layers.infrastructure,
    files,
    onRemove: { ...onChange, acts: stopAndDisableActions(unit) },
    needs: release === undefined ? needs : { ...needs, installers: { [binary]: defineInstaller(release) } },
    probe: [unitActiveProbe(unit, 90)],
  })
  const hooks = rejoinAddresses === undefined ? [] : [rejoinHook(rejoinAddresses)]
  if (acceptsAgentToken) hooks.push(passwdHook())
  if (findsInterfaceAtStart(settings)) hooks.push(flannelHook(unit))
  return [main, ...hooks.map((hook) => definePart({ ...hook, layer: layers.applications, needs }))]
}

/** For example "k3s.server@k1". */
export function k3sMemberId(role: K3sSettings['role'], host: string): string {
  return `k3s.${role}@${host}`
}

/** The server token gives full access to the cluster, and the agent token can only add agents (docs.k3s.io/cli/token). */
function tokenSecretsByPath({ role, cluster }: K3sSettings): Readonly<Record<string, string>> {
  if (cluster.agentToken !== true) return { [k3sTokenPath]: k3sTokenSecretId }
  if (role === 'agent') return { [k3sTokenPath]: k3sAgentTokenSecretId }
  return { [k3sTokenPath]: k3sTokenSecretId, [k3sAgentTokenPath]: k3sAgentTokenSecretId }
}

/**
 * Renders config.yaml, which contains the flags of "k3s server" or "k3s agent" without their dashes
 * (docs.k3s.io/installation/configuration). The file is written as JSON, which is valid YAML, so that no value can
 * break out of its field. An empty list produces no flag (pkg/configfilearg/parser.go). Names and defaults are from
 * k3s's pkg/cli/cmds/server.go and agent.go. transition.ts lists which flags
 * must match and which ones a restart applies.
 */
export function renderK3sConfig(settings: K3sSettings): string {
  const { name, role, address, cluster } = settings
  const flags = {
    'node-name': name,
    'node-ip': address,
    'token-file': k3sTokenPath,
    'flannel-iface': cluster.podInterface ?? settings.flannelInterface?.name,
    ...(role === 'server' ? serverFlags(settings) : { server: apiUrl(cluster.api[0] ?? cluster.servers[0]?.address) }),
  }
  // flannel.sh reads this line.
  const lookup = `# flannel-iface: the interface that has ${address}, which ${flannelScriptPath} finds at each start.\n`
  const header = `# Written by quorate: edit the lab, not this file.\n${findsInterfaceAtStart(settings) ? lookup : ''}`
  return `${header}${JSON.stringify(flags, null, 2)}\n`
}

function findsInterfaceAtStart({ flannelInterface }: K3sSettings): boolean {
  return flannelInterface !== undefined && flannelInterface.name === undefined
}

function serverFlags({ name, address, cluster }: K3sSettings): object {
  const { servers, api, pods, services, datastore, disable, agentToken } = cluster
  // Other servers join through the first server's own address, because the host with the virtual IP may not be up yet.
  const clusterFlags = servers[0]?.name === name ? { 'cluster-init': true } : { server: apiUrl(servers[0]?.address) }
  return {
    ...(datastore.length > 0 ? { 'datastore-endpoint': datastore.join(',') } : clusterFlags),
    ...(agentToken === true && { 'agent-token-file': k3sAgentTokenPath }),
    'advertise-address': address,
    'tls-san': api,
    'cluster-cidr': pods,
    'service-cidr': services,
    disable,
  }
}

function apiUrl(address = ''): string {
  return `https://${formatHostAndPort(address, 6443)}`
}

const binary = '/usr/local/bin/k3s'

export function k3sPrerequisites(settings: K3sSettings): PartPrerequisites {
  return {
    packages: settings.role === 'agent' ? { curl: '/usr/bin/curl' } : {},
    directories: [],
    byHand: { [binary]: `on the host: ${installCommand(settings)}` },
  }
}

function defineInstaller({ version, sha256 }: NonNullable<K3sSettings['release']>): ProgramInstaller {
  return {
    version,
    packages: { 'ca-certificates': '/usr/sbin/update-ca-certificates', curl: '/usr/bin/curl' },
    run: ['sh', '-c', installScript.text, 'sh', version, '--new', ...sha256],
    help: {
      10: 'check "release.version" in services/k3s.yaml, and that the host reaches github.com and has free space in /usr/local/bin',
      11: `set "release.sha256" in services/k3s.yaml to the checksum that https://github.com/k3s-io/k3s/releases/tag/${version} publishes for that file`,
    },
  }
}

/**
 * Installs the binary and its unit without starting it (docs.k3s.io/installation/configuration). A binary whose
 * checksum is not in the lab is renamed, so that the next deployment does not start it.
 */
function installCommand({ role, release }: K3sSettings): string {
  const version = release === undefined ? '' : `INSTALL_K3S_VERSION=${release.version} `
  const install = `curl -sfL https://get.k3s.io | ${version}INSTALL_K3S_SKIP_ENABLE=true INSTALL_K3S_SKIP_START=true sh -s - ${role}`
  if (release === undefined) return install
  const patterns = release.sha256.map((sum) => `-e ${sum}`).join(' ')
  return `${install} && (sha256sum ${binary} | grep ${patterns} || ! mv -v ${binary} ${binary}.wrong-checksum)`
}

/**
 * A command that systemd runs before k3s starts. It is a part of its own in an earlier layer, so it is in
 * place before the step of k3s and during its rollback, and deploying it restarts nothing.
 */
type StartHook = Pick<Part, 'id' | 'files' | 'onRemove'>

/** Makes a first server that has lost its data join the other servers. */
function rejoinHook(addresses: readonly string[]): StartHook {
  const script = '/etc/rancher/k3s/quorate-rejoin.sh'
  const removeOverride = { run: ['sh', '-c', `rm -f "\${QUORATE_ROOT-}${k3sRejoinConfigPath}"`] }
  return {
    id: 'k3s.rejoin',
    files: [hookFile(script, rejoinScript.text), dropIn('rejoin', `/bin/sh ${script} ${addresses.join(' ')}`)],
    onRemove: { ...noEffect, acts: [daemonReloadAction, removeOverride] },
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
  return { id: 'k3s.passwd', files: [{ ...file, stays: true }], onRemove: daemonReloadEffect }
}

const flannelScriptPath = '/etc/rancher/k3s/quorate-flannel.sh'

/** The hook stays on the host, because it also removes its option once config.yaml no longer asks for it. */
function flannelHook(unit: string): StartHook {
  const files = [
    hookFile(flannelScriptPath, flannelScript.text),
    dropIn('flannel', `/bin/sh ${flannelScriptPath}`, unit),
  ]
  return { id: 'k3s.flannel', files: files.map((file) => ({ ...file, stays: true })), onRemove: daemonReloadEffect }
}

function dropIn(name: string, command: string, unit = 'k3s.service'): ManagedFile {
  const text = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPre=${command}\n`
  return hookFile(`/etc/systemd/system/${unit}.d/quorate-${name}.conf`, text)
}

function hookFile(path: string, text: string): ManagedFile {
  return defineFile({ path, text: [text], from: [serviceLabPath('k3s')], onChange: daemonReloadEffect })
}
