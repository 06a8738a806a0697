import kernelTrialBoot from './kernel-trial-boot.sh'
import upkeep from './upkeep.sh'

/** The shell script for updates and reboots. upkeep.sh comes last, because it runs the verb. */
export const upkeepScript = kernelTrialBoot.text + upkeep.text
