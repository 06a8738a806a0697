# Pauses and resumes the pruning of backup jobs, and records the places that they have left.

# Input: config HASH TEXT, with the new jobs.cfg in base64 and the hash of the one that it was derived from | former JSON.
verb_jobs() {
  check_fence
  ensure_temp_dir
  IFS=$TAB read -r jobs_kind jobs_value jobs_text
  if [ "$jobs_kind" = former ]; then
    write_cluster_record former-backup-jobs "$jobs_value" || refuse pmxcfs 'cannot record the backup jobs in /etc/pve'
  else
    printf '%s' "$jobs_text" | base64 -d >"$T/jobs.cfg" || refuse input 'cannot decode jobs.cfg'
    require_cfs_lock /etc/pve/jobs.cfg
    has_hash "$R/etc/pve/jobs.cfg" "$jobs_value" || refuse_concurrent_write /etc/pve/jobs.cfg inspected
    change_pmxcfs cp "$T/jobs.cfg" "$R/etc/pve/jobs.cfg.new"
    change_pmxcfs mv -f "$R/etc/pve/jobs.cfg.new" "$R/etc/pve/jobs.cfg"
    release_cfs_lock
  fi
  record jobs
}
