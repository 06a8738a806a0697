/**
 * A shell script that stops a VM, runs `meanwhile`, and starts the VM again. qmeventd runs `qm cleanup` after the stop. If
 * the VM is running again by then, the cleanup holds the lock of its configuration for 30 s, and every change fails.
 */
export function restartVmScript(vmid: number, meanwhile = 'true'): string {
  const waitForCleanup = `timeout 120 sh -c 'while pgrep --parent "$(pidof qmeventd)" >/dev/null; do sleep 0.5; done'`
  return `qm stop ${vmid}; ${waitForCleanup} || exit; ${meanwhile}; qm start ${vmid}`
}
