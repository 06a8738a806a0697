import cephDaemons from './ceph-daemons.sh'
import kernelTrialBoot from './kernel-trial-boot.sh'
import upkeep from './upkeep.sh'

/** The shell script for updates and reboots. upkeep.sh comes last, because it runs the requested action. */
export const updateAndRebootShellScript = kernelTrialBoot.text + cephDaemons.text + upkeep.text
