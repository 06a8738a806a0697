import { localSshdBinaryPath } from '../../scripts/lib/bench/openssh-servers.ts'

/** The reason why tests against OpenSSH cannot run here, or null if they can. */
export const openSshSkipReason = localSshdBinaryPath === null ? 'no sshd here: apt-get install openssh-server' : null
