/**
 * A shell script that stops a VM and starts it again. qmeventd runs `qm cleanup` after the stop. If the VM is running
 * again by then, the cleanup holds the lock of its configuration for 30 s, and every change to the VM fails.
 */
export const restartVmScript = (vmid: number): string =>
  `qm stop ${vmid}; timeout 120 sh -c 'while pgrep --parent "$(pidof qmeventd)" >/dev/null; do sleep 0.5; done' && qm start ${vmid}`
