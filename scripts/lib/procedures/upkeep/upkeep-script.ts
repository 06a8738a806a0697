import storageHealth from '../../../../renderers/shared/health/storage-health.py'
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import cephDaemons from './ceph-daemons.sh'
import kernelTrialBoot from './kernel-trial-boot.sh'
import upkeep from './upkeep.sh'

/** The shell script for updates and reboots. upkeep.sh comes last, because it runs the requested action. */
export const upkeepScript = `${kernelTrialBoot.text}${cephDaemons.text}storage_health=${quoteShellWord(storageHealth.text)}\n${upkeep.text}`
