/** How an administrator closes the HA watchdogs, and opens them again. */

export const disarmHaAdvice =
  'run "ha-manager crm-command disarm-ha freeze" first, and "ha-manager crm-command arm-ha" afterwards'

/**
 * For pve-ha-manager before 5.1.3, which has no disarm-ha. A stopping LRM waits until the CRM has frozen its guests,
 * which keep running (PVE/HA/LRM.pm). ha-status.sh counts its watchdog as closed after 120 s of silence.
 */
export const stopHaServicesAdvice =
  'run "systemctl stop pve-ha-lrm" on every node, then "systemctl stop pve-ha-crm" on every node, and wait three minutes before you run again; afterwards, start both services on every node'

export const disarmAnyHaVersionAdvice = `${disarmHaAdvice}. With pve-ha-manager before 5.1.3, as in Proxmox VE 8, instead ${stopHaServicesAdvice}`
