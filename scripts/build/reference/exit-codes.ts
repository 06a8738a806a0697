/** What each command's exit codes mean, as Markdown. A word such as (`lease-held`) is a failure code. */
import type { ExitCode } from '../../lib/failure.ts'

export type ExitCodeMeanings = Readonly<Partial<Record<ExitCode, string>>>

export const generalExitCodes: Required<ExitCodeMeanings> = {
  0: 'The command succeeded.',
  1: 'The lab has errors (`lab-invalid`), a revision cannot be rendered (`revision-unrenderable`), or a secret is missing or invalid (`secret-missing`, `secret-invalid`).',
  2: 'The command line is invalid (`usage`), or names a lab, host or revision that does not exist.',
  3: 'A step failed, and no step of the run remains applied. Operations, such as installing packages, are not undone.',
  4: 'The command was refused or stopped partway, or quorate itself failed. The line `now` of the message says whether anything was changed.',
  5: 'Another run holds the lock (`lease-held`), or a task of an earlier run is still running (`host-busy`).',
}

const locked = { 5: 'Another run is active (`lease-held`, `host-busy`).' }

const recovery: ExitCodeMeanings = {
  3: 'A deployment failed and was rolled back, and no guest was restored.',
  4: 'The run was refused, a guest could not be restored or started (`backup-not-found`, `guest-incomplete`), or a deployment failed.',
  ...locked,
}

const maintenance: ExitCodeMeanings = {
  4: 'It is not safe to go on (`maintenance-blocked`), or the run stopped partway. Run it again to continue.',
  ...locked,
}

const gitHubReport: ExitCodeMeanings = {
  0: 'The report was posted or printed, even if it describes a failure.',
  2: 'An option, the token or the API address is missing or invalid.',
  4: 'GitHub does not answer or refused the request, or a saved result is unusable (`malformed-document`).',
}

const undecryptable = { 4: 'The secrets cannot be decrypted or encrypted.' }

export const exitCodesByCommand: Readonly<Record<string, ExitCodeMeanings>> = {
  announce: gitHubReport,
  bench: { 0: 'The measurements were printed.', 4: 'A timed run failed (`command-failed`).' },
  check: { 0: 'The lab has no errors. It may have warnings.', 1: 'The lab has errors.' },
  comment: gitHubReport,
  completion: { 0: 'The script was printed.' },
  demo: { 0: 'Every deployment ended as expected, including the rollback.', 4: 'A deployment ended differently.' },
  deploy: {
    0: 'The change is deployed, there was nothing to do, or the dry run found no obstacle.',
    1: 'The lab has errors (`lab-invalid`), or a secret is missing or invalid (`secret-missing`, `secret-invalid`). No host was changed.',
    3: 'A step failed, or something that worked before has stopped (`stopped-working`), and the steps of the run were rolled back. Typical causes are a rejected file (`validation-failed`), a failed command (`command-failed`) and a failed health check (`group-unhealthy`). If only applications have failed or could not be pulled (`image-pull-failed`), and the run had no other change, the commit counts as deployed, and the program that applications share stays on the hosts.',
    4: 'The run was refused (`unmanaged-files`, `files-drifted`, `no-safe-order`, `deployment-held`), stopped partway (`time-limit-reached`, `run-interrupted`, `manual-action-needed`), or failed and could not undo everything. Work after the last step can also fail (`task-failed`), and a new backup storage can be offline (`not-working`). A confirmed update of an application is never undone. An application can be left out while everything else is deployed, which `leftOut` lists; later runs and dry runs then also exit with 4 (`application-left-out`). These codes are examples. In the JSON document, `hosts` says which hosts were changed.',
    ...locked,
  },
  diff: { 0: 'The comparison was printed, whether or not files differ.' },
  drift: {
    0: 'Neither drift nor a fault was found. Stopped guests and hosts that are down for maintenance are not checked.',
    1: 'There is drift or a fault, a guest is missing, an application is left out, or a host has missed a deployment. Errors in the lab also give 1, but no JSON document.',
    4: 'A rollback is stuck, or a host does not answer and the others have neither drift nor a fault.',
  },
  explain: {
    0: 'The description or the search results were printed.',
    2: "No file, service or key matches, or the guest's file cannot be read because of an error.",
  },
  failures: { 0: 'The analysis was printed, even if it found single points of failure.' },
  import: {
    0: 'The lab was written, and its files match the hosts.',
    1: "No valid lab could be written, or it would change a host's configuration. The report lists the differences.",
  },
  init: {
    0: 'The repository was created.',
    1: "With --import, the repository was created, but its lab has errors or would change a host's configuration.",
    2: 'An answer is invalid, or the folder is not empty. Nothing was written.',
    4: 'A server cannot be verified or read, or has to be imported, or the servers to import are not one whole cluster.',
  },
  keep: {
    0: 'Every node has a recent backup.',
    2: 'No usable age recipients are configured.',
    4: 'A node could not be backed up. The other nodes were still tried.',
  },
  'maintenance end': { 0: 'The node is back in service, or the dry run found no obstacle.', ...maintenance },
  'maintenance start': { 0: 'The node is out of service, or the dry run found no obstacle.', ...maintenance },
  next: { 0: 'A free value was printed.', 2: 'No value is free, or an argument is invalid.' },
  notify: {
    0: 'Every message was sent, or the dry run found no obstacle.',
    2: 'The lab has no alert targets, or you named a guest.',
    4: 'A node could not send to a target.',
  },
  peer: {
    0: 'Every profile was printed or written.',
    4: "A node's public key could not be read, so its profile is missing.",
  },
  plan: { 0: 'There is a safe rollout, or nothing changes.', 4: 'There is no safe rollout. The output says why.' },
  pull: {
    0: 'Every change can be copied into the lab, or there is none.',
    1: 'A change conflicts with the lab or cannot be copied, or the lab has errors. `--apply` still writes the changes that can be copied.',
    4: 'It is not safe to pull, for example during a deployment.',
  },
  rebuild: { 0: 'The lab is rebuilt, or the dry run found no obstacle.', ...recovery },
  rehearse: {
    0: 'The rehearsal passed.',
    3: 'The rehearsal found a problem.',
    4: 'The rehearsal could not run, or was interrupted.',
  },
  release: {
    0: 'The hosts are released, or the dry run found no obstacle.',
    5: 'Another run holds the lock (`lease-held`), or a host has an unfinished step (`step-pending`).',
  },
  render: { 0: 'The files were rendered.' },
  replace: {
    0: 'The node is replaced, or the dry run found no obstacle.',
    3: 'The deployment failed and was rolled back. The removal of the old node from the cluster is not undone.',
    4: 'The run was refused, or stopped partway.',
    ...locked,
  },
  restore: { 0: 'The guests are restored, or the dry run found no obstacle.', ...recovery },
  'restore-test': {
    0: 'Every guest passed, or the dry run found no obstacle.',
    2: 'You named a node, or you named nothing and no guest has `backup` in its file.',
    4: 'A guest failed or was not tested (`backup-not-found`, `restore-no-capacity`, `restore-unhealthy`). In the JSON document, each guest has its own `failure`.',
    ...locked,
  },
  'secrets check': { 0: 'The secrets have no errors.', 1: 'The secrets or the lab have errors.' },
  'secrets edit': {
    0: 'The secrets have no errors.',
    1: 'The edited secrets or the lab have errors.',
    ...undecryptable,
  },
  'secrets generate': {
    0: 'The selected secrets are set. Others may still be missing.',
    2: 'A named secret cannot be generated, or already has a value.',
    ...undecryptable,
  },
  'secrets get': { 0: 'The value was printed.', 4: 'The secrets cannot be decrypted.' },
  'secrets keygen': {
    0: 'You have an age key. The output says whether it still has to be added to the lab.',
    4: 'A file could not be written.',
  },
  'secrets rotate': {
    0: 'The secrets were re-encrypted.',
    1: 'There are no secrets, or their recipients cannot be determined.',
    ...undecryptable,
  },
  'secrets set': {
    0: 'The secret is set.',
    1: 'The value has the wrong form (`secret-invalid`), or the lab has errors.',
    2: 'The value is empty or may be only part of a paste, the lab does not use this secret, or a host generates it.',
    ...undecryptable,
  },
  shutdown: {
    0: 'The nodes are powering off, or the dry run found no obstacle.',
    4: 'The shutdown was refused (`power-not-deployed`, `power-blocked`), or stopped partway (`shutdown-unfinished`).',
    ...locked,
  },
  site: { 0: 'The pages were written.' },
  startup: {
    0: 'The lab is running, or the dry run found no obstacle.',
    4: 'The startup was refused (`power-blocked`), or has left guests stopped or HA disarmed (`startup-unfinished`).',
    ...locked,
  },
  status: {
    0: 'Every host that should be running has answered. Drift, faults and warnings do not change the exit code.',
    4: 'A host does not answer, or its rollback is stuck.',
  },
  trust: { 0: 'Every key that is needed is pinned.', 4: 'A key is not pinned yet, has changed, or could not be read.' },
  upgrade: {
    0: 'The repository matches this version.',
    2: "A file that would be rewritten has uncommitted changes, or the lab's format is newer than this version.",
  },
  upkeep: {
    0: 'The updates are installed, there was nothing to do, or the dry run found no obstacle.',
    3: 'A guest could not be shut down before the restart of its storage server (`dependant-not-stopped`). Installed updates remain.',
    4: 'The run was refused (`upkeep-blocked`), or stopped partway (`kernel-boot-failed`, `time-limit-reached`). Installed updates are not rolled back.',
    ...locked,
  },
}
