/** The commands with which an administrator does the quorum device's part of the setup. Pure. */
import type { SshRoute } from '../../../bundle/rendering.ts'

type Login = Pick<SshRoute, 'addresses' | 'port' | 'user'>

/** See quorum-device.sh. */
const pendingFolder = '/etc/corosync/qdevice/net/pending'

const sshCommand = ({ addresses, port, user }: Login, option = '') =>
  `ssh ${option}${port === 22 ? '' : `-p ${port} `}${user}@${addresses[0]}`
const asRoot = ({ user }: Login, command: string) => (user === 'root' ? command : `sudo ${command}`)

/** "-t" lets sudo ask for a password. */
function runOnDevice(device: Login, commands: readonly string[]): string {
  const script = commands.map((command) => asRoot(device, command)).join(' && ')
  return `${sshCommand(device, device.user === 'root' ? '' : '-t ')} '${script}'`
}

/** --no-upgrade avoids a restart of a daemon that serves other clusters. */
const installCommands = ['apt-get update', 'apt-get install -y --no-upgrade corosync-qnetd']

export const formatQnetdInstallCommand = (device: Login) => runOnDevice(device, installCommands)

/**
 * Returns commands for the administrator's workstation. They transfer only public data, and need no SSH access between
 * the node and the device.
 */
export function listCertificateSigningCommands(cluster: string, node: Login, device: Login): readonly string[] {
  const [request, signed] = [`qdevice-${cluster}.crq`, `qdevice-${cluster}.tar`]
  return [
    formatQnetdInstallCommand(device),
    `${sshCommand(node)} '${asRoot(node, `cat ${pendingFolder}/${cluster}.crq`)}' | ${sshCommand(device)} 'cat >${request}'`,
    runOnDevice(device, [
      `corosync-qnetd-certutil -s -c ${request} -n ${cluster}`,
      `tar -C /etc/corosync/qnetd/nssdb -cf - qnetd-cacert.crt cluster-${cluster}.crt >${signed}`,
    ]),
    `${sshCommand(device)} 'cat ${signed}' | ${sshCommand(node)} '${asRoot(node, `tee ${pendingFolder}/signed.tar`)} >/dev/null'`,
  ]
}
